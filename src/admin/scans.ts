/** Reads the committed records of a topic, up to its end at the time of the call. It does not check the user's permissions. */

import { copyOf } from '../base/bytes.ts';
import { FlotillaError } from '../base/errors.ts';
import type { Client, NormalizedOffsetSpec, OffsetRange, RecordHeader } from '../client/index.ts';
import { VIEW_HEADER } from '../contracts/sql-state.ts';
import { RESYNC_HEADER } from '../contracts/table-topics.ts';
import { offsetsAt } from './offsets-at.ts';

/**
 * The part of a topic that a query needs to read. An unset field sets no limit. Reading more does no harm, because the query still applies
 * its own conditions to each record.
 */
export interface Extent {
  /** The partitions to read. It may name partitions that the topic does not have. */
  readonly partitions?: readonly number[] | undefined;
  /** The first offset to read in each partition. It may lie before the partition's start, or after its end. */
  readonly fromOffset?: number | undefined;
  /** The first offset that is not needed. */
  readonly toOffset?: number | undefined;
  /** Each partition may begin at its first record with this timestamp or a later one. */
  readonly fromTime?: number | undefined;
}

/** How many bytes a scan prefetches from each broker. */
export const SCAN_BYTES = 1 << 20;
/** How long a scan waits for records that the brokers cannot read from storage, before it reports the error. */
const STORAGE_ERROR_MS = 10_000;
const SAMPLE_RECORDS = 100;
const SAMPLE_PARTITIONS = 16;
const SAMPLE_BYTES = 4 << 20;
/** How many offsets a sample reads in each successive try. The first tries may find only markers, aborted records and tombstones. */
const SAMPLE_OFFSETS = [200, 3_200, 51_200];

/** Returns one range for each partition of the extent. Some may be empty. */
export async function resolveRanges(
  client: Client,
  topic: string,
  count: number,
  extent: Extent,
  signal: AbortSignal,
): Promise<OffsetRange[]> {
  const { fromOffset = 0, toOffset = Number.POSITIVE_INFINITY, fromTime = 0 } = extent;
  const chosen = extent.partitions && new Set(extent.partitions);
  const places = Array.from({ length: count }, (_, partition) => ({ topic, partition })).filter(
    (each) => chosen?.has(each.partition) ?? true,
  );
  if (places.length === 0) return [];
  const find = (where: NormalizedOffsetSpec) => offsetsAt(client.admin, places, where, { signal, isolation: 'read_committed' });
  // Look up the ends first, so that the later lookup by time sees every record before them.
  const ends = await find('end');
  const starts = await find(fromTime > 0 ? { time: Math.min(fromTime, Number.MAX_SAFE_INTEGER) } : 'beginning');
  return places.map(({ partition }, at) => ({
    partition,
    from: Math.max(starts[at] as number, fromOffset),
    to: Math.min(ends[at] as number, toOffset),
  }));
}

export async function* readBatches(
  client: Client,
  topic: string,
  all: readonly OffsetRange[],
  signal: AbortSignal,
  isolation: 'read_committed' | 'read_uncommitted' = 'read_committed',
) {
  const ranges = all.filter(({ from, to }) => from < to);
  if (ranges.length === 0) return;
  const open = new Map(ranges.map(({ partition, to }) => [partition, to]));
  const reading = { from: { offset: ranges[0]?.from ?? 0 }, until: 'end', isolation, onOutOfRange: 'beginning' } as const;
  await using consumer = client.consumer({
    topics: [{ topic, partitions: [...open.keys()] }],
    ...reading,
    creditBytes: SCAN_BYTES,
    signal,
  });
  consumer.limitStorageErrors(STORAGE_ERROR_MS);
  await consumer.seekRanges(topic, ranges);
  for await (const { partition, records, header } of consumer.batches()) {
    const to = open.get(partition) ?? 0;
    const isLast = (records.at(-1)?.offset ?? -1) + 1 >= to;
    if (isLast && open.delete(partition)) consumer.finish(topic, partition);
    const wanted = isLast ? records.filter(({ offset }) => offset < to) : records;
    if (wanted.length > 0) yield { partition, records: wanted, header };
  }
  // Check that every range was read to its end, because the loop also ends when the client closes.
  if ([...open].some(([partition, to]) => (consumer.position(topic, partition) ?? 0) < to))
    throw new FlotillaError('NETWORK_EXCEPTION', `The reading of ${topic} ended early.`);
}

export interface SampledRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array;
  readonly timestamp: number;
  /** The headers that name a schema, or the materialized view that wrote the record. All others are left out. */
  readonly headers: readonly RecordHeader[];
}

/**
 * Returns some of the newest records that have a value, with the newest last. It looks past the deletes of a resync's sweep, however many
 * they are, because those have the key and the columns that their table had before a migration.
 */
export async function sampleRecords(client: Client, topic: string, count: number, signal: AbortSignal) {
  const filled = (await resolveRanges(client, topic, count, {}, signal)).filter(({ from, to }) => from < to);
  const stride = Math.ceil(filled.length / SAMPLE_PARTITIONS);
  const ranges = filled.filter((_, at) => at % stride === 0);
  const maxRecords = Math.ceil(SAMPLE_RECORDS / ranges.length);
  const maxBytes = SAMPLE_BYTES / ranges.length;
  const kept = new Map<number, SampledRecord[]>();
  let hasSweep = false;
  for (const offsets of [...SAMPLE_OFFSETS, Infinity]) {
    if (offsets === Infinity && !hasSweep) break;
    const tails = ranges.map((range) => ({ ...range, from: Math.max(range.from, range.to - Math.ceil(offsets / ranges.length)) }));
    for await (const { partition, records } of readBatches(client, topic, tails, signal)) {
      const own = kept.get(partition) ?? [];
      for (const { key, value, timestamp, headers } of records) {
        if (headers.some((header) => header.key === RESYNC_HEADER)) hasSweep = true;
        else if (value !== null)
          own.push({ key: key && copyOf(key), value: copyOf(value), timestamp, headers: describingHeaders(headers) });
      }
      own.splice(0, Math.max(0, own.length - maxRecords));
      let bytes = own.reduce((sum, { key, value }) => sum + (key?.length ?? 0) + value.length, 0);
      for (; bytes > maxBytes && own.length > 1; own.shift()) bytes -= (own[0]?.key?.length ?? 0) + (own[0]?.value.length ?? 0);
      if (own.length > 0) kept.set(partition, own);
    }
    if (kept.size > 0 || tails.every(({ from }, at) => from === ranges[at]?.from)) break;
  }
  return [...kept.values()].flat().sort((a, b) => a.timestamp - b.timestamp);
}

function describingHeaders(headers: readonly RecordHeader[]): RecordHeader[] {
  return headers
    .filter(({ key }) => /^__(?:key|value)_schema_id$/.test(key) || key === VIEW_HEADER)
    .map(({ key, value }) => ({ key, value: value && copyOf(value) }));
}
