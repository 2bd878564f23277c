/** The Protobuf format. Like Confluent's serializers, it registers the descriptor of a message's file, and each import as a reference. */
import { type DescFile, type DescMessage, fromBinary, toBinary } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { FlotillaError } from '../../base/errors.ts';
import { indexesOf, readIndexes, writeIndexes } from '../../schema/protobuf/message-indexes.ts';
import { protobuf as bare } from '../topics/serdes.ts';
import { WriterMessages } from './protobuf-writer.ts';
import { type OwnSchema, type SerdeFormat, unreadable } from './serde.ts';

/** Every registry knows these files. */
const BUILT_IN = /^(?:google\/protobuf|google\/type|confluent)\//;

export function protobufSerdeFormat(message: DescMessage, normalize = false): SerdeFormat {
  const indexes = writeIndexes(indexesOf(message, normalize));
  const followsMap = indexesOf(message, true).join() !== indexesOf(message, false).join();
  const serde = bare(message);
  return {
    type: 'PROTOBUF',
    own: ownFile(message.file, new Map()),
    fetchedAs: 'serialized',
    checkRegistered: followsMap ? (schema) => checkPosition(schema, message, normalize) : undefined,
    encode(value) {
      const bytes = serde.encode(value as never) as Uint8Array;
      const body = new Uint8Array(indexes.length + bytes.length);
      body.set(indexes);
      body.set(bytes, indexes.length);
      return body;
    },
    reader(source) {
      const writer = new WriterMessages(source, message);
      return (body) => {
        const named = readIndexes(body);
        if (named === undefined) throw new TypeError("It does not identify a message in its schema's file.");
        const differences = writer.differencesAt(named.indexes);
        if (differences.length > 0) throw unreadable(differences);
        return fromBinary(message, body.subarray(named.length));
      };
    },
  };
}

/** The registry may have normalized the schema by its own setting, or may have found one that was registered differently. */
function checkPosition(schema: string, message: DescMessage, normalize: boolean): void {
  if (new WriterMessages({ schema, references: [] }, message).isReaderAt(indexesOf(message, normalize))) return;
  throw new FlotillaError(
    'INVALID_SCHEMA',
    `${message.typeName} follows a map field, and has another position in the registered schema. Give the serde normalize: ${!normalize}.`,
  );
}

function ownFile(file: DescFile, known: Map<DescFile, OwnSchema>): OwnSchema {
  const imported = file.dependencies.filter(({ proto }) => !BUILT_IN.test(proto.name));
  const own = known.get(file) ?? {
    schema: base64Encode(toBinary(FileDescriptorProtoSchema, file.proto)),
    references: imported.map((each) => ({ name: each.proto.name, subject: each.proto.name, source: ownFile(each, known) })),
  };
  known.set(file, own);
  return own;
}
