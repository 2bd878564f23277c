/** Message sets as producers older than Kafka 0.11 write them. */
import { crc32 } from '../../src/base/crc32.ts';
import { type Compression, CompressionCodec } from '../../src/record/types.ts';

export interface OldMessage {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly timestamp: number;
}

export function messageSet(magic: 0 | 1, messages: readonly OldMessage[], compression?: Compression): Buffer {
  const plain = Buffer.concat(messages.map((one, offset) => entry(magic, one, 0, offset)));
  if (compression === undefined) return plain;
  const value = compression.compress(plain);
  const timestamp = Math.max(...messages.map((one) => one.timestamp));
  return entry(magic, { key: null, value, timestamp }, CompressionCodec[compression.name], 0);
}

export function entry(magic: number, { key, value, timestamp }: OldMessage, attributes: number, offset: number): Buffer {
  const time = Buffer.alloc(magic === 0 ? 0 : 8);
  if (magic > 0) time.writeBigInt64BE(BigInt(timestamp));
  const summed = Buffer.concat([Buffer.of(magic, attributes), time, sized(key), sized(value)]);
  const head = Buffer.alloc(16);
  head.writeBigInt64BE(BigInt(offset));
  head.writeInt32BE(summed.length + 4, 8);
  head.writeUInt32BE(crc32(summed), 12);
  return Buffer.concat([head, summed]);
}

function sized(bytes: Uint8Array | null): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes?.length ?? -1);
  return Buffer.concat([length, bytes ?? new Uint8Array()]);
}
