/** Batches with a right checksum that no careful producer builds. test/interop sends them to Apache Kafka too. */
import { deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { compressSync as snappyBlock } from 'snappy';
import { concat } from '../../src/base/bytes.ts';
import { lz4Compression } from '../../src/platform/compression/lz4.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchAttribute, BatchField } from '../../src/record/batch.ts';
import { BatchBuilder, compressedBatch } from '../../src/record/builder.ts';
import { withHeaderChecksum } from '../../src/record/lz4-frame.ts';
import type { CompressionName } from '../../src/record/types.ts';
import { writeVarlong } from '../../src/record/varint.ts';
import { forged } from './fixtures.ts';

/** The values of the three records that every batch here is meant to hold. */
export const VALUES = ['first', 'second', 'third'];

export interface OddBatch {
  readonly what: string;
  readonly bytes: Uint8Array;
  /** Whether a broker appends the batch. Readers must then get {@link VALUES} at consecutive offsets. */
  readonly isTaken: boolean;
}

function varint(value: number): Uint8Array {
  const bytes = new Uint8Array(10);
  return bytes.subarray(0, writeVarlong(bytes, 0, value));
}

const text = (value: string) => concat([varint(value.length), Buffer.from(value)]);
const NULL = varint(-1);
const NO_HEADERS = varint(0);

function record(at: number, { offsetDelta = at, headers = NO_HEADERS, extraLength = 0 } = {}): Uint8Array {
  const body = concat([Uint8Array.of(0), varint(at), varint(offsetDelta), NULL, text(VALUES[at] ?? 'more'), headers]);
  return concat([varint(body.length + extraLength), body]);
}

const numbered = (...deltas: number[]) => concat(deltas.map((offsetDelta, at) => record(at, { offsetDelta })));
const endingWith = (last: Uint8Array) => concat([record(0), record(1), last]);
const RIGHT = numbered(0, 1, 2);
const inTwo = (compress: (bytes: Uint8Array) => Uint8Array) => concat([compress(RIGHT.subarray(0, 15)), compress(RIGHT.subarray(15))]);
const ZEROS = new Uint8Array(8);

/** Returns the lz4 frame of the records, with other flags in its descriptor. */
function lz4Flagged(change: (flags: number) => number): Uint8Array {
  const frame = new Uint8Array(lz4Compression.compress(RIGHT));
  frame[4] = change(frame[4] as number);
  return withHeaderChecksum(frame);
}

/** The records are 1 ms apart, from `timestamp` on. */
export function oddBatches(timestamp: number): readonly OddBatch[] {
  const builder = new BatchBuilder({ crc32c });
  for (const at of VALUES.keys()) builder.append(null, null, [], timestamp + at);
  const header = builder.build();
  const batch = (codec: CompressionName, records: Uint8Array, change: (view: DataView) => void = () => {}) =>
    forged(compressedBatch(header, codec, records), change);
  const refused = (what: string, bytes: Uint8Array) => ({ what, bytes, isTaken: false });
  const taken = (what: string, bytes: Uint8Array) => ({ what, bytes, isTaken: true });
  const ofRecords = (codec: 'none' | 'gzip') => {
    const of = (records: Uint8Array, change?: (view: DataView) => void) =>
      batch(codec, codec === 'none' ? records : gzipSync(records), change);
    const misnumbered = codec === 'none' ? taken : refused;
    const newest = (time: bigint) => of(RIGHT, (view) => view.setBigInt64(BatchField.maxTimestamp, time));
    return [
      misnumbered(`${codec}: all records have number 0`, of(numbered(0, 0, 0))),
      misnumbered(`${codec}: the numbers have gaps`, of(numbered(0, 200, 70_000))),
      misnumbered(`${codec}: the numbers are negative`, of(numbered(-3, -2, -1))),
      taken(`${codec}: the newest time is missing`, newest(-1n)),
      taken(`${codec}: the newest time is too early`, newest(BigInt(timestamp))),
      taken(`${codec}: the newest time is beyond any clock`, newest(2n ** 62n)),
      taken(
        `${codec}: a header's key is not UTF-8`,
        of(endingWith(record(2, { headers: concat([varint(1), varint(1), Uint8Array.of(0xff), NULL]) }))),
      ),
      taken(
        `${codec}: the producer claims the append time`,
        of(RIGHT, (view) => view.setInt16(BatchField.attributes, view.getInt16(BatchField.attributes) | BatchAttribute.logAppendTime)),
      ),
      refused(`${codec}: a record is missing`, of(numbered(0, 1))),
      refused(`${codec}: a record is left over`, of(numbered(0, 1, 2, 3))),
      refused(`${codec}: zeros follow the records`, of(concat([RIGHT, ZEROS]))),
      refused(`${codec}: a record is cut off`, of(RIGHT.subarray(0, -2))),
      refused(`${codec}: a record states too few bytes`, of(concat([record(0, { extraLength: -1 }), record(1), record(2)]))),
      refused(`${codec}: a record states too many bytes`, of(concat([record(0, { extraLength: 1 }), record(1), record(2)]))),
      refused(`${codec}: a header has no key`, of(endingWith(record(2, { headers: concat([varint(1), NULL, NULL]) })))),
      refused(`${codec}: the number of headers is negative`, of(endingWith(record(2, { headers: NULL })))),
    ];
  };
  const lz4 = lz4Compression.compress(RIGHT);
  return [
    ...ofRecords('none'),
    ...ofRecords('gzip'),
    ...(['gzip', 'snappy', 'lz4', 'zstd'] as const).map((codec) => refused(`${codec}: nothing is compressed`, batch(codec, RIGHT))),
    refused('gzip: the format is zlib', batch('gzip', deflateSync(RIGHT))),
    refused('gzip: the trailer is cut off', batch('gzip', gzipSync(RIGHT).subarray(0, -4))),
    taken('gzip: two members', batch('gzip', inTwo(gzipSync))),
    taken('gzip: an empty member comes first', batch('gzip', concat([gzipSync(''), gzipSync(RIGHT)]))),
    taken('gzip: zeros follow the member', batch('gzip', concat([gzipSync(RIGHT), ZEROS]))),
    taken('snappy: one block without framing', batch('snappy', snappyBlock(Buffer.from(RIGHT)))),
    refused('lz4: a block without a frame', batch('lz4', lz4.subarray(11, -4))),
    refused(
      'lz4: linked blocks',
      batch(
        'lz4',
        lz4Flagged((flags) => flags & ~0x20),
      ),
    ),
    refused('lz4: the end mark is missing', batch('lz4', lz4.subarray(0, -4))),
    taken('lz4: zeros follow the frame', batch('lz4', concat([lz4, ZEROS]))),
    taken('zstd: two frames', batch('zstd', inTwo(zstdCompressSync))),
    refused('zstd: zeros follow the frame', batch('zstd', concat([zstdCompressSync(RIGHT), ZEROS]))),
    refused('zstd: the frame is cut off', batch('zstd', zstdCompressSync(RIGHT).subarray(0, -2))),
  ];
}
