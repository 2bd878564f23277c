import { type DescMessage, fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { lengthOf, viewOf } from '../base/bytes.ts';
import { transientBytes } from '../base/slab.ts';
import { FetchResponseSchema, ProduceRequestSchema, ProduceResponseSchema } from '../gen/flotilla/v1/data_pb.ts';
import { type PeerFrame, PeerFrameSchema } from '../gen/flotilla/v1/raft_pb.ts';
import {
  readFetchResponse,
  readProduceRequest,
  readProduceResponse,
  writeFetchResponse,
  writeProduceRequest,
  writeProduceResponse,
} from './data-codec.ts';
import { MessageParts } from './message-parts.ts';
import { payloadParts } from './parted-frame.ts';
import { varintSize, writeVarint } from './wire.ts';

/** The maximum size of one message on any stream or call, in either direction. */
export const MAX_MESSAGE_BYTES = 64 * 1024 * 1024;
/** The HTTP/2 flow control window of streams and connections. The default of 64 KiB halves the throughput. */
export const FLOW_CONTROL_WINDOW_BYTES = 8 * 1024 * 1024;

/** Encodes and decodes one message type. It uses protobuf-es, except for the messages that carry records. */
export interface MessageCodec {
  serialize(message: Message): Buffer;
  deserialize(bytes: Uint8Array): Message;
}

const codecs = new Map<DescMessage, MessageCodec>();

const PAYLOAD_TAG = (1 << 3) | 2;
const CHECKSUM_TAG = (2 << 3) | 5;
/** The checksum's tag and its four bytes. */
const CHECKSUM_BYTES = 5;
const LITTLE_ENDIAN = true;

/** Returns the cached codec of a message type. */
export function codecFor(schema: DescMessage): MessageCodec {
  const known = codecs.get(schema);
  if (known !== undefined) return known;
  const codec = byHand.get(schema.typeName) ?? protobufCodec(schema);
  codecs.set(schema, codec);
  return codec;
}

function protobufCodec(schema: DescMessage): MessageCodec {
  return {
    serialize(message) {
      const bytes = toBinary(schema, message);
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    },
    deserialize: (bytes) => fromBinary(schema, plain(bytes)),
  };
}

/** Returns a plain Uint8Array view. A Buffer's `slice` returns a view, which would surprise callers that expect a copy. */
function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Encodes the checksum and the payload's tag and length in one piece, followed by the payload's parts without copying them. */
const peerFrameCodec: MessageCodec = {
  serialize(message) {
    const { checksum } = message as PeerFrame;
    if (checksum === undefined) return protobufCodec(PeerFrameSchema).serialize(message);
    const parts = payloadParts(message as PeerFrame);
    const length = lengthOf(parts);
    const prefix = transientBytes(CHECKSUM_BYTES + 1 + varintSize(length));
    prefix[0] = CHECKSUM_TAG;
    viewOf(prefix).setUint32(1, checksum, LITTLE_ENDIAN);
    prefix[CHECKSUM_BYTES] = PAYLOAD_TAG;
    writeVarint(prefix, CHECKSUM_BYTES + 1, length);
    return new MessageParts(parts.length === 1 ? [prefix, parts[0] as Uint8Array] : [prefix, ...parts]).asBuffer();
  },
  deserialize(bytes) {
    const payload = bytes[0] === CHECKSUM_TAG ? lastField(bytes, CHECKSUM_BYTES) : undefined;
    if (payload === undefined) return fromBinary(PeerFrameSchema, plain(bytes));
    const checksum = viewOf(bytes).getUint32(1, LITTLE_ENDIAN);
    const frame: PeerFrame = { $typeName: 'flotilla.v1.PeerFrame', payload, checksum };
    return frame;
  },
};

/** Returns the payload if exactly its tag, length and bytes follow from `start` on. Otherwise protobuf-es must decode the message. */
function lastField(bytes: Uint8Array, start: number): Uint8Array | undefined {
  if (bytes[start] !== PAYLOAD_TAG) return undefined;
  let length = 0;
  for (let at = start + 1, unit = 1; at < start + 6; at++, unit *= 0x80) {
    const byte = bytes[at];
    if (byte === undefined) return undefined;
    length += (byte & 0x7f) * unit;
    if (byte < 0x80) {
      if (length !== bytes.length - at - 1) return undefined;
      return new Uint8Array(bytes.buffer, bytes.byteOffset + at + 1, length);
    }
  }
  return undefined;
}

/** Uses the hand-written functions, and falls back on protobuf-es if they return undefined. */
function handCodec<M extends Message>(
  schema: GenMessage<M>,
  write: (message: M) => MessageParts | undefined,
  read: (bytes: Uint8Array) => M | undefined,
): [string, MessageCodec] {
  const protobuf = protobufCodec(schema);
  return [
    schema.typeName,
    {
      serialize: (message) => write(message as M)?.asBuffer() ?? protobuf.serialize(message),
      deserialize: (bytes) => read(bytes) ?? protobuf.deserialize(bytes),
    },
  ];
}

const byHand = new Map<string, MessageCodec>([
  [PeerFrameSchema.typeName, peerFrameCodec],
  handCodec(ProduceRequestSchema, writeProduceRequest, readProduceRequest),
  handCodec(ProduceResponseSchema, writeProduceResponse, readProduceResponse),
  handCodec(FetchResponseSchema, writeFetchResponse, readFetchResponse),
]);
