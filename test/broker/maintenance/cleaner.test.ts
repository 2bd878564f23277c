import { beforeEach, describe, expect, it } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import type { Cleaning, CleaningOptions } from '../../../src/base/compute.ts';
import { type LogFields, type Logger, silentLogger } from '../../../src/base/environment.ts';
import { type CleanedLog, Cleaner, type CompactionBounds, findDirtyRange, RETRY_MS } from '../../../src/broker/maintenance/cleaner.ts';
import { DEFAULT_MAX_LAG_MS } from '../../../src/broker/maintenance/compaction-lag.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { CLOCK_PAUSE_MS, TrustedClock } from '../../../src/broker/time/trusted-clock.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { decodeBatch, splitBatches, stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { inlineCompute } from '../../../src/record/cleaning.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { mapBytesFor } from '../../../src/record/offset-map.ts';
import type { BatchRun, CleanableSegment } from '../../../src/storage/types.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const codecs = { compression: new CompressionTable(), crc32c };
const text = new TextEncoder();
const BACKOFF_MS = 15_000;
/** A rate so high that it does not slow cleaning down. */
const FAST = 2 ** 50;

type Written = { readonly key: string; readonly value: string | null; readonly time?: number };
interface FakeSegment {
  batches: Uint8Array[];
  readonly from: number;
  readonly until: number;
  cleaned: boolean;
  readonly time: number;
}

/** An in-memory log with segments of one-record batches. */
class FakeCleanedLog implements CleanedLog {
  readonly segments: FakeSegment[] = [];
  tombstoneFloor = 0;
  logStartOffset = 0;
  rolls = 0;
  cleanings = 0;
  failure: Error | undefined;
  /** If set, nothing is rewritten, because the log is being read for a follower. */
  pinned = false;

  add(...written: Written[]): this {
    const from = this.segments.at(-1)?.until ?? 0;
    const batches = written.map(({ key, value, time = 1_000 }, at) => {
      const builder = new BatchBuilder({ crc32c });
      builder.append(text.encode(key), value === null ? null : text.encode(value), [], time);
      const bytes = builder.build();
      stampBatch(bytes, from + at, 1);
      return bytes;
    });
    const time = Math.max(...written.map((each) => each.time ?? 1_000));
    this.segments.push({ batches, from, until: from + written.length, cleaned: false, time });
    return this;
  }

  get cleanedTo(): number {
    return this.segments.findLast(({ cleaned }) => cleaned)?.until ?? 0;
  }

  appendTimes = [];

  get offsets(): number[] {
    return this.segments.flatMap(({ batches }) =>
      batches.flatMap((bytes) => decodeBatch(bytes, { ...codecs, maxBytes: 1e6 })).map(({ offset }) => offset),
    );
  }

  get nextOffset(): number {
    return this.segments.at(-1)?.until ?? 0;
  }

  closeSegment(): void {}

  rollIfOld(): void {
    this.rolls++;
  }

  cleanable(): readonly CleanableSegment[] {
    return this.segments.map(({ batches, from, until, cleaned, time }) => ({
      base: { index: from + 1, offset: from },
      lastIndex: until,
      nextOffset: until,
      cleaned,
      maxTimestamp: async () => time,
      sizeBytes: batches.reduce((sum, { length }) => sum + length, 0),
    }));
  }

  async read(from: number, until: number): Promise<BatchRun> {
    if (this.failure !== undefined) throw this.failure;
    const found = this.segments.filter(({ from: start, until: end }) => end > from && start < until).flatMap(({ batches }) => batches);
    const bytes = concat(found.filter((each) => Number(new DataView(each.buffer).getBigInt64(0)) >= from));
    return { chunks: bytes.length === 0 ? [] : [bytes.slice()], bytes: bytes.length, nextOffset: until };
  }

  async clean(throughIndex: number, clean: (batches: Uint8Array) => Promise<Uint8Array>, signal: AbortSignal) {
    this.cleanings++;
    for (const segment of this.segments) {
      if (segment.until > throughIndex || this.pinned) break;
      signal.throwIfAborted();
      const left = await clean(concat(segment.batches).slice());
      if (signal.aborted) break;
      segment.batches = splitBatches(left);
      segment.cleaned = true;
    }
    return { before: 0, after: 0 };
  }
}

const at = (time: number) => ({ key: 'a', value: 'v', time });
const bounds = (more: Partial<CompactionBounds> = {}): CompactionBounds => ({
  minCleanableRatio: 0.5,
  minCompactionLagMs: 0,
  ...more,
});

describe('the dirty segments of a log', () => {
  const log = new FakeCleanedLog().add(at(100), at(100)).add(at(200)).add(at(300));
  const [first] = log.segments as [FakeSegment];
  first.cleaned = true;

  it.each([
    ['are returned if the dirty ratio is reached', bounds(), 1_000, 2],
    ['are not returned below the dirty ratio', bounds({ minCleanableRatio: 0.6 }), 1_000, undefined],
    ['include only those past the minimum lag', bounds({ minCleanableRatio: 0.3, minCompactionLagMs: 700 }), 999, 1],
    ['are not returned if none is past the minimum lag', bounds({ minCleanableRatio: 0, minCompactionLagMs: 900 }), 1_000, undefined],
    ['are not returned if there is a minimum lag and the clock is not trusted', bounds({ minCompactionLagMs: 1 }), undefined, undefined],
  ] as const)('%s', async (_what, given, nowMs, segments) => {
    expect((await findDirtyRange(log, given, nowMs, 4))?.segments.length).toBe(segments);
  });

  it('are returned below the dirty ratio if a record is overdue', async () => {
    expect((await findDirtyRange(log, bounds({ minCleanableRatio: 1 }), 1_000, 4, true))?.segments.length).toBe(2);
  });

  it('do not exist if everything was cleaned', async () => {
    const clean = new FakeCleanedLog().add(at(100));
    for (const segment of clean.segments) segment.cleaned = true;
    expect(await findDirtyRange(clean, bounds({ minCleanableRatio: 0 }), 1_000, 1)).toBeUndefined();
  });

  it('include only those that end at or below the last stable offset', async () => {
    const counts = [1, 2, 3, 4].map(
      async (stableTo) => (await findDirtyRange(log, bounds({ minCleanableRatio: 0 }), 1_000, stableTo))?.segments.length,
    );
    expect(await Promise.all(counts)).toEqual([undefined, undefined, 1, 2]);
  });
});

describe('the cleaner', () => {
  let environment: ManualEnvironment;
  let logs: FakeCleanedLog[];
  let cleaner: Cleaner;
  let events: [string, LogFields][];
  let compaction: CompactionBounds & { compacts: boolean; maxCompactionLagMs: number };
  /** How much producers have written. */
  let written: number;
  let wipes: number;
  /** The number of cleanings that hold memory. */
  let held: number;
  let markerLimits: CleaningOptions['transactions'][];

  function start(config: { dedupeBufferBytes?: number; maxDedupeBufferBytes?: number; ioBytesPerSecond?: number } = {}): void {
    const partitions = logs.map((log, partition) => ({
      topic: 'orders',
      partition,
      compaction,
      replica: { log, quarantined: undefined },
      state: {},
      readableTo: () => Number.POSITIVE_INFINITY,
      abortedBetween: () => [],
      forgetAborted: () => {},
    }));
    const note = (event: string, fields: LogFields = {}) => void events.push([event, fields]);
    const log: Logger = { ...silentLogger, info: note, warn: note, error: note };
    const compute = inlineCompute(codecs);
    const counted = (options: CleaningOptions): Cleaning => {
      const cleaning = compute.beginCleaning(options);
      markerLimits.push(options.transactions);
      held++;
      const end = () => {
        held--;
        cleaning.end();
      };
      return { note: (batches) => cleaning.note(batches), clean: (batches) => cleaning.clean(batches), end };
    };
    cleaner = new Cleaner({
      keptByLinkFrom: () => Number.POSITIVE_INFINITY,
      partitions: { all: () => partitions as unknown as Partition[] },
      compute: { ...compute, beginCleaning: counted },
      environment,
      clock: new TrustedClock(environment, log),
      log,
      writtenBytes: () => written,
      wipeWal: () => wipes++,
      config: {
        dedupeBufferBytes: 1 << 20,
        maxDedupeBufferBytes: config.dedupeBufferBytes ?? 1 << 20,
        ioBytesPerSecond: FAST,
        backoffMs: BACKOFF_MS,
        ...config,
      },
    });
    cleaner.start();
  }

  beforeEach(() => {
    environment = new ManualEnvironment();
    logs = [];
    events = [];
    written = 0;
    wipes = 0;
    held = 0;
    markerLimits = [];
    compaction = { ...bounds(), compacts: true, maxCompactionLagMs: Number.MAX_SAFE_INTEGER };
  });

  async function pass(ms = BACKOFF_MS): Promise<void> {
    environment.advance(ms);
    await settled();
    await settled();
  }

  it('keeps the markers that this replica has not cleaned past, although the tombstone floor is beyond them', async () => {
    const log = new FakeCleanedLog().add({ key: 'a', value: '1' }, { key: 'a', value: '2' });
    log.tombstoneFloor = 2;
    logs = [log];
    start();
    await pass();
    const aWeekAgoMs = environment.wallMs() - 7 * 86_400_000;
    expect(markerLimits).toMatchObject([{ markerFloor: 0, oldMarkers: { offset: 0, timeMs: aWeekAgoMs } }]);
  });

  it('keeps the newest record of each key at its offset, and rolls old segments', async () => {
    const log = new FakeCleanedLog()
      .add({ key: 'a', value: '1' }, { key: 'b', value: '1' })
      .add({ key: 'a', value: '2' }, { key: 'c', value: '1' })
      .add({ key: 'c', value: '2' });
    logs = [log];
    start();
    await pass(BACKOFF_MS - 1);
    expect(log.cleanings).toBe(0);
    await pass(1);
    expect(log.offsets).toEqual([1, 2, 4]);
    expect(log.rolls).toBe(1);
    expect(events).toEqual([
      ['compaction.finished', expect.objectContaining({ topic: 'orders', partition: 0, to: 5, ratio: 1, unreadable: 0 })],
    ]);
    await pass();
    expect(log.cleanings).toBe(1);
  });

  it.each([
    ['a current timestamp', 0, 60_000, 60_000, 1],
    ['a timestamp from before a restart', -50_000, 60_000, 10_000, 1],
    ['a timestamp in the future', 3_000_000, 60_000, BACKOFF_MS + 60_000, 1],
    ['no maximum lag', 0, Number.MAX_SAFE_INTEGER, DEFAULT_MAX_LAG_MS, 0],
  ])('cleans below the dirty ratio once a record with %s is overdue', async (_what, aheadMs, maxCompactionLagMs, dueMs, laterWipes) => {
    const log = new FakeCleanedLog().add(at(0)).add(at(environment.wallMs() + aheadMs));
    log.segments[0]!.cleaned = true;
    logs = [log];
    compaction = { ...compaction, minCleanableRatio: 1, maxCompactionLagMs };
    start();
    if (dueMs > BACKOFF_MS) {
      await pass();
      await pass(dueMs - BACKOFF_MS);
      expect(log.cleanings).toBe(0);
    }
    await pass();
    // The first wipe is for the compaction before the start.
    expect([log.offsets, wipes]).toEqual([[1], 2 * laterWipes]);
  });

  it('keeps the last record of the log, even if it is a tombstone below the floor', async () => {
    const log = new FakeCleanedLog().add({ key: 'a', value: null }, { key: 'b', value: '1' }, { key: 'b', value: null });
    log.tombstoneFloor = 3;
    logs = [log];
    start();
    await pass();
    expect(log.offsets).toEqual([2]);
  });

  it('cleans the dirtiest log first, one at a time', async () => {
    const order: number[] = [];
    logs = [0.5, 1, 0.75].map((ratio, number) => {
      const log = new FakeCleanedLog();
      for (let at = 0; at < 4; at++) log.add({ key: 'a', value: 'v' });
      for (const segment of log.segments.slice(0, 4 * (1 - ratio))) segment.cleaned = true;
      const clean = log.clean.bind(log);
      log.clean = (...given) => {
        order.push(number);
        return clean(...given);
      };
      return log;
    });
    start();
    await pass();
    expect(order).toEqual([1, 2, 0]);
  });

  it('leaves logs alone whose topics are not compacted', async () => {
    compaction.compacts = false;
    logs = [new FakeCleanedLog().add({ key: 'a', value: 'v' })];
    start();
    await pass();
    expect([logs[0]?.cleanings, logs[0]?.rolls]).toEqual([0, 0]);
  });

  it.each([
    ['before its turn comes', 'rollIfOld'],
    ['while its keys are collected', 'read'],
    ['while it is cleaned', 'clean'],
  ] as const)('leaves a log alone if compaction is turned off %s', async (_when, method) => {
    const log = new FakeCleanedLog().add({ key: 'a', value: '1' }, { key: 'a', value: '2' }).add({ key: 'a', value: '3' });
    const told = log[method].bind(log) as (...given: unknown[]) => never;
    log[method] = (...given: unknown[]) => {
      compaction.compacts = false;
      return told(...given);
    };
    logs = [log];
    start();
    await pass();
    expect(log.offsets).toEqual([0, 1, 2]);
  });

  it('keeps tombstones at or above the floor', async () => {
    const log = new FakeCleanedLog()
      .add({ key: 'a', value: '1' }, { key: 'a', value: null })
      .add({ key: 'b', value: '1' }, { key: 'b', value: null });
    log.tombstoneFloor = 2;
    logs = [log];
    start();
    await pass();
    expect(log.offsets).toEqual([3]);
  });

  it('cleans as many segments as its key map can hold, and the others in later passes', async () => {
    const log = new FakeCleanedLog();
    for (let segment = 0; segment < 3; segment++)
      log.add(...Array.from({ length: 10 }, (_, key) => ({ key: `${segment}.${key}`, value: 'v' })), { key: `${segment}.0`, value: 'new' });
    logs = [log];
    compaction = { ...compaction, minCleanableRatio: 0 };
    start({ dedupeBufferBytes: mapBytesFor(15) });
    await pass();
    expect(log.cleanedTo).toBe(11);
    await pass();
    expect(log.cleanedTo).toBe(22);
    await pass();
    expect(log.offsets).toHaveLength(30);
  });

  it('grows a buffer that little memory has shrunk, for a segment that was written with more', async () => {
    const log = new FakeCleanedLog().add(...Array.from({ length: 30 }, (_, key) => ({ key: `${key % 29}`, value: 'v' })));
    logs = [log];
    start({ dedupeBufferBytes: mapBytesFor(15), maxDedupeBufferBytes: mapBytesFor(100) });
    await pass();
    expect(log.offsets).toHaveLength(29);
  });

  it('logs a single segment that has too many keys, and waits before it retries', async () => {
    const log = new FakeCleanedLog().add(...Array.from({ length: 30 }, (_, key) => ({ key: `${key}`, value: 'v' })));
    logs = [log];
    start({ dedupeBufferBytes: mapBytesFor(15) });
    await pass();
    await pass();
    expect(log.cleanings).toBe(0);
    expect(events).toEqual([
      ['compaction.buffer-too-small', expect.objectContaining({ advice: expect.stringContaining('log.cleaner.dedupe.buffer.size') })],
    ]);
    await pass(RETRY_MS);
    expect(events).toHaveLength(2);
  });

  it.each(['an error', 'a follower'])('skips a log for a while if %s prevents cleaning it', async (why) => {
    const log = new FakeCleanedLog().add({ key: 'a', value: '1' }, { key: 'a', value: '2' });
    const other = new FakeCleanedLog().add({ key: 'a', value: '1' }, { key: 'a', value: '2' });
    if (why === 'an error') log.failure = new Error('EIO');
    else log.pinned = true;
    logs = [log, other];
    start();
    await pass();
    expect(other.offsets).toEqual([1]);
    log.failure = undefined;
    log.pinned = false;
    await pass(RETRY_MS - 1);
    expect(log.offsets).toEqual([0, 1]);
    await pass();
    expect(log.offsets).toEqual([1]);
  });

  it('does not clean a corrupt log', async () => {
    const log = new FakeCleanedLog().add({ key: 'a', value: '1' }, { key: 'a', value: '2' });
    const [bytes] = log.segments[0]?.batches ?? [];
    if (bytes !== undefined) bytes[65] = (bytes[65] ?? 0) ^ 4;
    logs = [log];
    start();
    await pass();
    expect(events).toEqual([['compaction.failed', expect.objectContaining({ error: expect.stringContaining('CRC32C') })]]);
    expect(log.segments[0]?.cleaned).toBe(false);
  });

  it('releases its memory after a failure or a stop, and still cleans the other logs', async () => {
    const dirty = () => new FakeCleanedLog().add({ key: 'a', value: '1' }, { key: 'a', value: '2' });
    const broken = dirty();
    const fine = dirty();
    const slow = dirty();
    broken.clean = () => Promise.reject(new Error('EIO'));
    logs = [broken, fine];
    start();
    await pass();
    expect([fine.offsets, held, cleaner.statistics.failures]).toEqual([[1], 0, 1]);
    await cleaner.stop();

    logs = [slow];
    start({ ioBytesPerSecond: 1 });
    await pass();
    expect(held).toBe(1);
    await cleaner.stop();
    expect([held, slow.offsets, cleaner.statistics.failures]).toEqual([0, [0, 1], 0]);
  });

  it('keeps to its I/O rate, and can be stopped while it is throttled', async () => {
    const log = new FakeCleanedLog();
    for (let segment = 0; segment < 10; segment++) log.add({ key: `${segment}`, value: 'v'.repeat(1_000) });
    logs = [log];
    start({ ioBytesPerSecond: 1_000 });
    await pass();
    // Ten segments of 1.1 kB are read in 11 s, and then each is read and written in 2.2 s.
    for (let ms = 0; ms < 10_000; ms += 100) await pass(100);
    expect(log.cleanings).toBe(0);
    for (let ms = 0; ms < 10_000; ms += 100) await pass(100);
    const cleaned = log.segments.filter((each) => each.cleaned).length;
    expect(cleaned).toBeGreaterThan(1);
    expect(cleaned).toBeLessThan(7);
    await cleaner.stop();
    expect(log.segments.filter((each) => each.cleaned).length).toBeLessThanOrEqual(cleaned + 1);
    expect(environment.timers).toBe(0);
  });

  it('pauses after each piece of work while producers write, in both passes', async () => {
    const log = new FakeCleanedLog();
    for (let segment = 0; segment < 4; segment++) log.add({ key: 'a', value: 'v' });
    const read = log.read.bind(log);
    const clean = log.clean.bind(log);
    const takes = (ms: number) => {
      written++;
      environment.now += ms;
    };
    log.read = (from, until) => {
      takes(10);
      return read(from, until);
    };
    log.clean = (through, each, signal) =>
      clean(
        through,
        (batches) => {
          takes(10);
          return each(batches);
        },
        signal,
      );
    logs = [log];
    start();
    await pass();
    for (let run = 1; run <= 4; run++) {
      expect(log.cleanings).toBe(0);
      await pass(69);
      expect(environment.timers).toBe(1);
      await pass(1);
    }
    for (let run = 1; run <= 4; run++) {
      expect(log.segments.filter(({ cleaned }) => cleaned).length).toBe(run - 1);
      await pass(70);
    }
    expect(log.offsets).toEqual([3]);
  });

  it('treats no record as old for a while after a clock jump (B41)', async () => {
    Object.assign(compaction, { minCompactionLagMs: 86_400_000, minCleanableRatio: 0 });
    const log = new FakeCleanedLog().add(
      { key: 'a', value: '1', time: environment.wallMs() },
      { key: 'a', value: '2', time: environment.wallMs() },
    );
    logs = [log];
    start();
    environment.wall += 365 * 86_400_000;
    for (let ms = 0; ms < CLOCK_PAUSE_MS; ms += BACKOFF_MS) await pass();
    expect(log.offsets).toEqual([0, 1]);
    await pass();
    expect(log.offsets).toEqual([1]);
  });
});
