/** Compares logs in memory. The oracle is the table of keys that a read_committed consumer builds from each. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareAll, compareSamples } from '../../../src/features/links/verify/compare-logs.ts';
import { LogPair } from '../../../src/features/links/verify/log-pair.ts';
import { nodeCompressions } from '../../../src/platform/compression/codecs.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { readBatchHeader, stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { MarkerBuilder, type TransactionOutcome } from '../../../src/record/marker.ts';

/** A record, or with `marker` the end of its producer's transaction. */
interface Entry {
  readonly offset: number;
  readonly key?: string;
  readonly value?: string | null;
  readonly producer?: number | undefined;
  readonly marker?: TransactionOutcome;
  readonly timestamp?: number;
  readonly header?: string;
}

const compression = new CompressionTable(nodeCompressions);
const numbered = (entries: readonly Omit<Entry, 'offset'>[]): Entry[] => entries.map((entry, offset) => ({ ...entry, offset }));
const plain = (count: number, value = 'v') => numbered(Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value })));
const without = (log: readonly Entry[], ...offsets: number[]) => log.filter(({ offset }) => !offsets.includes(offset));

/** Builds batches of up to `size` consecutive records. */
function batchesOf(log: readonly Entry[], size: number) {
  const runs: Entry[][] = [];
  for (const entry of log) {
    const run = runs.at(-1) ?? [];
    const last = run.at(-1);
    const fits = last?.offset === entry.offset - 1 && last.producer === entry.producer && !last.marker && !entry.marker;
    if (fits && run.length < size) run.push(entry);
    else runs.push([entry]);
  }
  return runs.map((run) => {
    const { offset, producer, marker } = run[0] as Entry;
    const builder = new BatchBuilder({ crc32c, isTransactional: producer !== undefined });
    for (const { key = '', value, timestamp = 1, header } of run) {
      const headers = header === undefined ? [] : [{ key: header, value: null }];
      builder.append(Buffer.from(key), typeof value === 'string' ? Buffer.from(value) : null, headers, timestamp);
    }
    if (producer !== undefined) builder.setProducer(producer, 0, 0);
    const identity = { producerId: producer ?? 0, epoch: 0, serial: 0 };
    const bytes = marker ? new MarkerBuilder(crc32c).build({ ...identity, outcome: marker }, 1) : builder.build();
    stampBatch(bytes, offset, 0);
    return { header: readBatchHeader(bytes), bytes, next: offset + run.length };
  });
}

interface Options {
  readonly end: number;
  readonly to?: number;
  readonly compacts?: boolean;
  readonly batchSizes?: readonly [number, number];
  readonly maxSuspects?: number;
  readonly compare?: typeof compareAll;
  /** What the mirror has from its read of this number on. */
  readonly later?: { readonly reads: number; readonly mirror: readonly Entry[] };
}

async function compared(source: readonly Entry[], mirror: readonly Entry[], options: Options) {
  const { end, to = end, compacts = false, batchSizes = [3, 3], maxSuspects = 1_000, compare = compareAll, later } = options;
  const reads = { source: 0, mirror: 0 };
  const stored = { source: batchesOf(source, batchSizes[0]), mirror: batchesOf(mirror, batchSizes[1]) };
  const readOf = (side: 'source' | 'mirror') => async (offset: number) => {
    if (++reads[side] === later?.reads && side === 'mirror') stored.mirror = batchesOf(later.mirror, batchSizes[1]);
    const batches = stored[side].filter(({ next }) => next > offset).slice(0, 2);
    return { batches, nextOffset: batches.at(-1)?.next ?? Math.max(offset, end), startOffset: 0, endOffset: end };
  };
  const logs = new LogPair({ compression, nextTurn: async () => {}, read: { source: readOf('source'), mirror: readOf('mirror') } });
  const progress = { position: 0, settledOffset: 0, records: 0 };
  const result = await compare({ logs, compacts: { source: compacts, mirror: compacts }, progress, maxSuspects }, { from: 0, to });
  return { ...result, ...progress, reads: reads.source };
}

const markerOf = (log: readonly Entry[], { offset, producer }: Entry) =>
  log.find((each) => each.marker && each.producer === producer && each.offset > offset);
const committed = (log: readonly Entry[]) =>
  log.filter((entry) => !entry.marker && (entry.producer === undefined || markerOf(log, entry)?.marker === 'commit'));

function tableOf(log: readonly Entry[]) {
  const newest = new Map(committed(log).map(({ key, value }) => [key, value]));
  return JSON.stringify([...newest].filter(([, value]) => value !== null).sort());
}

/** A mock of a cleaner. It compacts below `cleanedTo`, and drops tombstones and spent markers below `floor`. */
function cleaned(log: readonly Entry[], cleanedTo: number, floor: number): Entry[] {
  const newest = new Map(committed(log).flatMap(({ key, offset }) => (offset < cleanedTo ? [[key, offset]] : [])));
  const isOld = ({ offset }: Entry) => offset < Math.min(floor, cleanedTo);
  const isKept = (entry: Entry) =>
    entry.offset >= cleanedTo || (newest.get(entry.key) === entry.offset && (entry.value !== null || !isOld(entry)));
  const records = log.filter((entry) => !entry.marker && isKept(entry));
  const needed = new Set(records.map((record) => markerOf(log, record)));
  return log.filter((entry) => (entry.marker ? needed.has(entry) || !isOld(entry) : records.includes(entry)));
}

const producers = fc.constantFrom(1, 2);
const write = fc.record({
  key: fc.constantFrom('a', 'b', 'c', 'd'),
  isDelete: fc.boolean(),
  producer: fc.option(producers, { nil: undefined }),
});
const ending = fc.record({ producer: producers, marker: fc.constantFrom<TransactionOutcome>('commit', 'abort') });
const histories = fc.array(fc.oneof(write, write, ending), { maxLength: 40, size: 'max' }).map((steps) => {
  const entries = steps.map((step, at) => ('marker' in step ? step : { ...step, value: step.isDelete ? null : `v${at}` }));
  return numbered([...entries, { producer: 1, marker: 'commit' }, { producer: 2, marker: 'abort' }]);
});
const cleaning = fc.tuple(fc.nat(45), fc.nat(45));
const layouts = fc.record({
  batchSizes: fc.tuple(fc.integer({ min: 1, max: 4 }), fc.integer({ min: 1, max: 4 })),
  maxSuspects: fc.constantFrom(1, 3, 1_000),
});
const RUNS = { numRuns: 1_000 };

test('two logs of one history agree, however each was cleaned and wherever the comparison ends', async () => {
  await fc.assert(
    fc.property(histories, cleaning, cleaning, layouts, fc.nat(60), async (log, one, other, layout, to) => {
      const options = { ...layout, end: log.length, to: Math.min(to, log.length), compacts: true };
      const result = await compared(cleaned(log, ...one), cleaned(log, ...other), options);
      expect(result).toMatchObject({ difference: undefined, isComplete: true, settledOffset: options.to });
    }),
    RUNS,
  );
});

test('a lost record is found whenever it changes the table of a compacted log', async () => {
  let changed = 0;
  await fc.assert(
    fc.property(histories, cleaning, cleaning, layouts, fc.nat(), fc.boolean(), async (log, one, other, layout, pick, isSwapped) => {
      const whole = cleaned(log, ...one);
      const records = cleaned(log, ...other).filter(({ marker }) => !marker);
      const lacking = without(cleaned(log, ...other), records.at(-1 - (pick % 6))?.offset ?? -1);
      if (tableOf(lacking) === tableOf(whole)) return;
      changed++;
      const options = { ...layout, end: log.length, compacts: true };
      const { difference } = await (isSwapped ? compared(lacking, whole, options) : compared(whole, lacking, options));
      expect(difference).toBeDefined();
    }),
    RUNS,
  );
  expect(changed).toBeGreaterThan(100);
});

test.each([
  [{ value: 'w' }, 'a record with another value'],
  [{ value: null }, 'a tombstone'],
  [{ key: 'other' }, 'a record with another key'],
  [{ timestamp: 2 }, 'a record with another timestamp'],
  [{ header: 'h' }, 'a record with other headers'],
  [{ producer: 7 }, 'a record of another producer or transaction'],
])('the first record with %o is named, without its contents', async (change, mirror) => {
  const log = plain(20);
  const changed = log.map((entry) => (entry.offset === 7 || entry.offset === 15 ? { ...entry, ...change } : entry));
  for (const compacts of [false, true])
    expect((await compared(log, changed, { end: 20, compacts })).difference).toEqual({ offset: 7, source: 'a record', mirror });
});

test('batches with other boundaries are compared by their records', async () => {
  expect(await compared(plain(20), plain(20), { end: 20, batchSizes: [3, 5] })).toMatchObject({ difference: undefined, records: 20 });
});

test('without compaction, a later record of the key excuses nothing', async () => {
  const log = numbered([1, 2, 3].map((value) => ({ key: 'a', value: `${value}` })));
  expect((await compared(log, without(log, 1), { end: 3 })).difference).toEqual({ offset: 1, source: 'a record', mirror: 'no record' });
  expect((await compared(without(log, 1), log, { end: 3 })).difference).toEqual({ offset: 1, source: 'no record', mirror: 'a record' });
});

test('a lost key is named before a later record that was changed', async () => {
  const log = plain(9);
  const mirror = without(log, 1).map((entry) => (entry.offset === 5 ? { ...entry, value: 'w' } : entry));
  expect((await compared(log, mirror, { end: 9, compacts: true })).difference).toMatchObject({ offset: 1, lacking: 'mirror' });
});

test('a marker may be missing only together with the records of its transaction', async () => {
  const log = numbered([{ key: 'a', value: '1', producer: 1 }, { producer: 1, marker: 'commit' }, ...plain(2)]);
  const { difference } = await compared(log, without(log, 1), { end: 4, compacts: true });
  expect(difference).toMatchObject({ offset: 1, source: 'a commit marker', mirror: expect.stringContaining('at offset 0') });
});

test('a key is no difference if the cleaner removes it and its tombstone during the comparison', async () => {
  const log = numbered([{ key: 'gone', value: '1' }, ...plain(10), { key: 'gone', value: null }, { key: 'last', value: '1' }]);
  const clean = without(log, 0, 11);
  const result = await compared(clean, log, { end: 13, compacts: true, later: { reads: 2, mirror: clean } });
  expect(result.difference).toBeUndefined();
});

test('samples take the same work in a longer log, cover both ends, and never claim to be complete', async () => {
  const value = 'x'.repeat(4_000);
  const options = { compare: compareSamples, batchSizes: [4, 4] } as const;
  const log = plain(2_000, value);
  const short = await compared(log.slice(0, 500), log.slice(0, 500), { ...options, end: 500 });
  const long = await compared(log, log, { ...options, end: 2_000 });
  expect(long).toMatchObject({ difference: undefined, isComplete: false });
  expect(long.reads).toBeLessThanOrEqual(short.reads + 2);
  for (const offset of [0, 1_000, 1_999])
    expect((await compared(log, without(log, offset), { ...options, end: 2_000 })).difference).toMatchObject({ offset });
  expect(await compared(plain(20), plain(20), { ...options, end: 20 })).toMatchObject({ isComplete: true, records: 20 });
});
