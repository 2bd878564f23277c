/** What the formats of a storage connector's files have in common. */
import { FlotillaError, messageOf } from '../../../base/errors.ts';
import { DataError } from '../../api/errors.ts';
import type { Data, Schema } from '../../api/record.ts';
import type { Codec, Codecs } from '../../api/system.ts';
import type { SpooledGroup, SpooledRow } from '../spool.ts';

/** Encodes the rows of one schema, and builds files from them. */
export interface RowWriter {
  /**
   * Encodes a row for the spool, where rows wait until their file is written. It does all validation, so that `file` cannot fail on a bad
   * record.
   * @throws DataError
   */
  row(data: Data): SpooledRow;
  file(groups: Iterable<SpooledGroup>): AsyncIterable<Uint8Array>;
}

/** A format in which a sink writes its files. */
export interface FileFormat {
  /** The files' extension, including its dot. */
  readonly ending: string;
  /** About how many bytes of rows `file` wants at a time. */
  readonly groupBytes: number;
  /** Returns the schema of a file for this row, or undefined if any rows can share a file. @throws DataError */
  schemaOf(data: Data): Schema | undefined;
  /** Returns the writer for rows with this schema. @throws DataError */
  writerOf(schema: Schema | undefined): RowWriter;
}

/** A file that is being read. */
export interface FileContent {
  readonly size: number;
  read(start: number, end: number): Promise<Uint8Array>;
}

/** The largest part of a file that has to be in memory at once, such as a block of Avro or a row group of Parquet. */
export const MAX_BLOCK_BYTES = 256 << 20;
const CHUNK_BYTES = 4 << 20;

export async function* readChunks({ size, read }: FileContent): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < size; at += CHUNK_BYTES) yield read(at, Math.min(size, at + CHUNK_BYTES));
}

export function requireSchema(title: string, { schema }: Data): Schema {
  if (schema !== undefined) return schema;
  throw new DataError(`${title} needs a schema, and the record has none. Give plain JSON one with value.converter.schema.content.`);
}

export function codecOf({ blocks }: Codecs, name: keyof Codecs['blocks']): Codec {
  const codec = blocks[name];
  return {
    compress: codec.compress,
    decompress(bytes, maxBytes) {
      try {
        return codec.decompress(bytes, maxBytes);
      } catch (error) {
        // Pass on a codec's failure to load, because a DataError would report a sound file as damaged.
        if (error instanceof FlotillaError && error.code === 'UNSUPPORTED_COMPRESSION_TYPE') throw error;
        throw new DataError(`A block of ${name} is damaged, or has more than ${maxBytes} bytes: ${messageOf(error)}`);
      }
    },
  };
}
