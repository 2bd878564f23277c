/** Builds small batches that expand to very many records or headers. */
import { zstdCompressSync } from 'node:zlib';
import { brokerCompressions } from '../../src/platform/compression/reused/codecs.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchField, emptyBatch, stampCrc } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { CompressionCodec } from '../../src/record/types.ts';
import { writeVarint } from '../../src/record/varint.ts';

export const codecs = { compression: new CompressionTable(brokerCompressions), crc32c };

function varint(value: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(5);
  return bytes.subarray(0, writeVarint(bytes, 0, value));
}

/** Returns a batch with one record for each count, which has that many empty headers. A record's value is its position, as text. */
export function batchWithHeaders(counts: readonly number[]): Uint8Array {
  const records = counts.map((count, at) => {
    const value = Buffer.from(`${at}`);
    const body = Buffer.concat([
      Buffer.of(0, 0),
      varint(at),
      varint(-1),
      varint(value.length),
      value,
      varint(count),
      Buffer.alloc(2 * count),
    ]);
    return Buffer.concat([varint(body.length), body]);
  });
  const batch = Buffer.concat([emptyBatch(0, counts.length, 0, crc32c), zstdCompressSync(Buffer.concat(records))]);
  batch.writeInt32BE(batch.length - BatchField.leaderEpoch, BatchField.batchLength);
  batch.writeInt16BE(CompressionCodec.zstd, BatchField.attributes);
  for (const at of [BatchField.baseTimestamp, BatchField.maxTimestamp]) batch.writeBigInt64BE(BigInt(Date.now()), at);
  batch.writeInt32BE(counts.length, BatchField.recordCount);
  stampCrc(batch, crc32c);
  return batch;
}
