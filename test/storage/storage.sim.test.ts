import { describe, expect, it } from 'vitest';
import { type Random, randomBelow } from '../../src/base/environment.ts';
import type { Entry } from '../../src/entry/entry.ts';
import type { StorageSettings } from '../../src/storage/storage.ts';
import type { PartitionLog } from '../../src/storage/types.ts';
import { seeds } from '../seeds.ts';
import { further } from '../variants.ts';
import { A, bytesOf, chainOf, entriesFrom, Fixture, groupKey, REPLICA, seeded, settings, write } from './fixture.ts';

describe('storage', () => {
  it('returns all acknowledged entries after a clean close', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log, whole } = await storage.openLog(A, settings, REPLICA);
    expect(whole).toBe(true);
    const entries = chainOf(50, { bytes: 900 });
    await storage.wal.append([write(entries, { hardState: { term: 1, vote: 3, commit: 40 } })]);
    log.append(entries.slice(0, 40));
    await storage.close();
    const again = await (await fixture.open()).openLog(A, settings, REPLICA);
    expect(again.whole).toBe(true);
    expect(again.hardState).toEqual({ term: 1, vote: 3, commit: 40 });
    expect(again.log.lastIndex).toBe(40);
    expect(bytesOf(again.tail)).toEqual(bytesOf(entries.slice(40)));
    expect(bytesOf(await again.log.readEntries(1, 1e9))).toEqual(bytesOf(entries.slice(0, (await again.log.readEntries(1, 1e9)).length)));
    expect(again.log.initial.base.index).toBe(40);
  });

  it('recycles files over many turns and keeps the uncommitted tail (B09)', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const other = await storage.openLog(groupKey(1), settings, REPLICA);
    const kept = chainOf(3, { bytes: 500 });
    await storage.wal.append([{ ...write(kept, { hardState: { term: 1, vote: 7, commit: 0 } }), group: groupKey(1) }]);
    let all: Entry[] = [];
    for (let round = 0; round < 60; round++) {
      const entries = chainOf(10, { after: all.at(-1), bytes: 900 });
      await storage.wal.append([write(entries)]);
      log.append(entries);
      all = [...all, ...entries];
    }
    expect(storage.wal.statistics.fileTurns).toBeGreaterThan(3);
    expect(other.log.lastIndex).toBe(0);
    fixture.disk.crash();
    fixture.disk.restart();
    const reopened = await fixture.open();
    const recovered = await reopened.openLog(groupKey(1), settings, REPLICA);
    expect(recovered.whole).toBe(true);
    expect(recovered.hardState).toEqual({ term: 1, vote: 7, commit: 0 });
    expect(bytesOf(recovered.tail)).toEqual(bytesOf(kept));
    const first = await reopened.openLog(A, settings, REPLICA);
    expect(first.whole).toBe(true);
    const stored = await entriesFrom(first.log);
    expect(bytesOf([...stored, ...first.tail])).toEqual(bytesOf(all));
    expect(fixture.disk.files().filter((name) => name.endsWith('.wal')).length).toBeLessThanOrEqual(5);
  });

  it('reopens a closed log intact in the same process', async () => {
    const storage = await new Fixture().open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    await expect(storage.openLog(A, settings, REPLICA)).rejects.toThrow('is already open');
    const entries = chainOf(5);
    await storage.wal.append([write(entries, { hardState: { term: 1, vote: 2, commit: 3 } })]);
    log.append(entries.slice(0, 3));
    await log.close();
    const again = await storage.openLog(A, settings, REPLICA);
    expect(again.whole).toBe(true);
    expect(again.hardState).toEqual({ term: 1, vote: 2, commit: 3 });
    expect(again.log.lastIndex).toBe(3);
    expect(bytesOf(again.tail)).toEqual(bytesOf(entries.slice(3)));
  });

  it('stops permanently when a sync fails (B25)', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    await storage.openLog(A, settings, REPLICA);
    fixture.disk.intercept = ({ kind, path }) => (kind === 'sync' && path.endsWith('.wal') ? 'EIO' : undefined);
    await expect(storage.wal.append([write(chainOf(1))])).rejects.toThrow('EIO');
    fixture.disk.intercept = undefined;
    await expect(storage.wal.append([write(chainOf(1))])).rejects.toThrow('EIO');
    expect(fixture.failures).toHaveLength(1);
  });

  it('after a failed sync, data that the next process recovers survives a power cut, although the cache marks it clean (B25)', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    await storage.openLog(A, settings, REPLICA);
    const entries = chainOf(2);
    await storage.wal.append([write(entries.slice(0, 1))]);
    fixture.disk.intercept = ({ kind }) => (kind === 'sync' ? 'EIO' : undefined);
    await expect(storage.wal.append([write(entries.slice(1))])).rejects.toThrow('EIO');
    fixture.disk.intercept = undefined;
    fixture.revive();
    const revived = await (await fixture.open()).openLog(A, settings, REPLICA);
    expect(bytesOf(revived.tail)).toEqual(bytesOf(entries));
    fixture.disk.crash();
    fixture.restart();
    const again = await (await fixture.open()).openLog(A, settings, REPLICA);
    expect(bytesOf(again.tail)).toEqual(bytesOf(entries));
    expect(again.whole).toBe(true);
  });

  it('reports a failure only once, whichever operations hit it', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const entries = chainOf(3);
    await storage.wal.append([write(entries)]);
    fixture.disk.intercept = ({ kind }) => (kind === 'write' || kind === 'sync' ? 'EIO' : undefined);
    log.append(entries);
    fixture.environment.advance(1_000);
    await expect(storage.wal.append([write(chainOf(1, { after: entries.at(-1) }))])).rejects.toThrow('EIO');
    await expect(log.flush()).rejects.toThrow('EIO');
    expect(fixture.failures).toHaveLength(1);
  });

  it('keeps the open segment files within the process limit', async () => {
    const fixture = new Fixture();
    fixture.disk.openFileLimit = 20;
    const storage = await fixture.open();
    let open = 0;
    let most = 0;
    fixture.disk.intercept = ({ kind, path }) => {
      if (!path.includes('/groups/') || !/\.(log|entries)$/.test(path)) return undefined;
      if (kind === 'open') most = Math.max(most, ++open);
      if (kind === 'close') open--;
      return undefined;
    };
    const written = new Map<number, Entry[]>();
    const logs: PartitionLog[] = [];
    for (let partition = 0; partition < 12; partition++) {
      const { log } = await storage.openLog(groupKey(partition), settings, REPLICA);
      const entries = chainOf(100, { bytes: 900 });
      for (let at = 0; at < 100; at += 10) log.append(entries.slice(at, at + 10));
      await log.flush();
      written.set(partition, entries);
      const [first] = logs;
      logs.push(log);
      // A closed file reopens by itself.
      if (first !== undefined) expect(bytesOf(await entriesFrom(first))).toEqual(bytesOf(written.get(0) as Entry[]));
    }
    expect(most).toBeGreaterThan(5);
    // Half of the limit, plus the files that two writers hold at once.
    expect(most).toBeLessThanOrEqual(10 + 4);
    await storage.close();
    expect(open).toBe(0);
    const reopened = await fixture.open();
    for (const [partition, entries] of written) {
      const { log } = await reopened.openLog(groupKey(partition), settings, REPLICA);
      expect(bytesOf(await entriesFrom(log))).toEqual(bytesOf(entries));
    }
  });

  it('reports a stall only during a flush, and not while it is idle (B38)', async () => {
    const fixture = new Fixture();
    fixture.environment.now = 1_000;
    const { wal } = await fixture.open();
    fixture.environment.now += 30_000;
    expect(wal.stalledMs()).toBe(0);
    const proceed = fixture.disk.stall();
    const written = wal.append([write(chainOf(1))]);
    await new Promise((resolve) => setImmediate(resolve));
    fixture.environment.now += 700;
    expect(wal.stalledMs()).toBe(700);
    proceed();
    await written;
    fixture.environment.now += 30_000;
    expect(wal.stalledMs()).toBe(0);
  });

  it('writes a mark-only frame after 50 ms', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    await storage.openLog(A, settings, REPLICA);
    const before = storage.wal.statistics.flushes;
    for (let i = 0; i < 5; i++) {
      fixture.environment.advance(60);
      await new Promise((resolve) => setImmediate(() => setImmediate(() => setImmediate(resolve))));
    }
    expect(storage.wal.statistics.flushes).toBe(before + 1);
  });

  it('fails a read of a group that is deleted meanwhile, and does not reopen its files', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const entries = chainOf(4, { bytes: 400 });
    await storage.wal.append([write(entries)]);
    log.append(entries);
    await log.flush();
    const reading = Promise.withResolvers<void>();
    const opened: string[] = [];
    fixture.disk.intercept = ({ kind, path }) => {
      if (kind === 'read') reading.resolve();
      if (kind === 'open' && path.includes('groups')) opened.push(path);
      return undefined;
    };
    const read = log.read(0, 4, 10_000).catch((error: unknown) => error);
    await reading.promise;
    // The read has opened the index, which the sync had closed.
    opened.length = 0;
    await storage.deleteLog(A);
    expect(await read).toMatchObject({ code: 'NOT_LEADER_OR_FOLLOWER' });
    expect(opened).toEqual([]);
    await storage.close();
    expect(fixture.failures).toEqual([]);
  });

  it('closes a group that is deleted during a segment sync, and does not reopen its files', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const entries = chainOf(4, { bytes: 400 });
    await storage.wal.append([write(entries)]);
    log.append(entries);
    let deleted: Promise<number> | undefined;
    let opened = 0;
    fixture.disk.intercept = ({ kind, path }) => {
      if (kind === 'sync' && path.endsWith('.log')) {
        deleted ??= Promise.resolve().then(() => storage.deleteLog(A));
        opened = 0;
      }
      if (kind === 'open' && path.includes('groups')) opened++;
      return undefined;
    };
    await log.flush();
    await deleted;
    expect(opened).toBe(0);
    await storage.close();
    expect(fixture.failures).toEqual([]);
  });

  it('a deleted group is forgotten and its data quarantined (B24)', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const entries = chainOf(4);
    await storage.wal.append([write(entries)]);
    log.append(entries);
    await storage.deleteLog(A);
    await storage.close();
    expect(fixture.disk.files().some((name) => name.includes('groups'))).toBe(false);
    expect(fixture.disk.files().some((name) => name.includes('quarantine'))).toBe(true);
    const again = await fixture.open();
    expect(again.recovered.has(A)).toBe(false);
    expect(again.groups()).toEqual([]);
  });
});

const SMALL_FILES: StorageSettings = { walFileBytes: 32 * 1024, walFiles: 2 };
const SHORT_FIRST_FILE: StorageSettings = { walFileBytes: 44 * 1024, walFirstFileBytes: 20 * 1024, walFiles: 2 };
/** After this many disk operations, the workload has removed that file. */
const SHORT_FILE_OPERATIONS = 120;

describe('crash at every operation', () => {
  // Acknowledged entries are intact after the crash. An unacknowledged suffix may or may not be there, but is never a mix.
  it.each(seeds([11], further(1)))('keeps all acknowledged entries (B01-B03, B06-B08, B22, B26), seed %i', async (seed) => {
    let crashed = true;
    for (let at = 1; crashed; at++) crashed = await crashAt(seed, at);
  });

  it('keeps all acknowledged entries while a short first file is used and removed', async () => {
    const seed = 11;
    for (let at = 1; at <= SHORT_FILE_OPERATIONS; at++) await crashAt(seed, at, SHORT_FIRST_FILE);
    const fixture = new Fixture(seed, SHORT_FIRST_FILE);
    const model: Model = { log: [], durable: [], committed: 0, term: 1, durableTerm: 0 };
    await fixture.cutPower(SHORT_FILE_OPERATIONS, () => workload(fixture, model, seed));
    const names = fixture.disk.files().filter((name) => name.endsWith('.wal'));
    expect([names.length > 0, names.some((name) => name.endsWith('00001.wal'))]).toEqual([true, false]);
  });
});

describe('power cuts in a row', () => {
  // Recovery also writes, and the next recovery starts from what it wrote.
  it.each([
    ['only power cuts', 0, 200],
    ['kills between them', 2, 200],
    ['kills between them, and entries that fill frames', 2, 2_500],
  ])('lose no acknowledged entries, even if they occur during recovery: %s', async (_how, kills, bytes) => {
    // Each fixed seed from 153 on found a bug: a row with holes, entries released before they were synced, a generation without a file, and
    // files reused based only on the page cache (also 22, 65, 174 and 209) or on an unfinished start (144).
    for (const seed of seeds([1, 2, 3, 4, 153, 34, 209, 22, 65, 174, 144], further(4))) {
      const fixture = new Fixture(seed, SMALL_FILES);
      const model: Model = { log: [], durable: [], committed: 0, term: 1, durableTerm: 0 };
      const random = seeded(seed);
      for (let life = 1; life <= 12; life++) {
        const cutAt = 20 + randomBelow(random, random.uint32() % 2 === 0 ? 20 : 200);
        await fixture.cutPower(cutAt, () => lag(fixture, model, random, bytes, `seed ${seed}, life ${life}`));
        if (kills > 0 && randomBelow(random, 3) < kills) fixture.revive();
        else fixture.restart();
      }
    }
  });

  // Smaller frames make the rewrite long. Larger files make it remove the old ones that it recycles.
  it('lose nothing of the oldest file if a startup is killed while it rewrites the last frame (B25)', async () => {
    const entries = chainOf(13, { bytes: 1_000 });
    for (let at = 1, isCut = true; isCut; at++) {
      const first = new Fixture(at);
      const storage = await first.open();
      await storage.openLog(A, settings, REPLICA);
      await storage.wal.append([write(entries)]);
      // Only the first entry of the first file stays.
      for (let time = 0; time < 4; time++) await storage.wal.append([write(entries.slice(1), { truncateTo: 1 })]);
      first.revive();
      const second = new Fixture(at, { walFileBytes: 256 * 1024, walFiles: 2, walMaxFrameBytes: 4_096 }, first.disk);
      isCut = await second.cutPower(at, () => second.open());
      second.revive();
      const { tail, whole } = await (await second.open()).openLog(A, settings, REPLICA);
      expect([whole, tail.length], `operation ${at}`).toEqual([true, entries.length]);
    }
  });
});

/** Recovers, checks and continues. Commits lag by a few files, so some entries of each recycled file are appended again. */
async function lag(fixture: Fixture, model: Model, random: Random, bytes: number, context: string): Promise<void> {
  const storage = await fixture.open();
  const { log, tail, whole } = await storage.openLog(A, settings, REPLICA);
  expect(whole, context).toBe(true);
  const found = [...(await entriesFrom(log)), ...tail];
  check(found, model, context);
  model.log = found;
  model.durable = found;
  for (let lagMax = 30; ;) {
    const truncates = model.log.length > log.lastIndex && randomBelow(random, 10) === 0;
    if (truncates) model.log = model.log.slice(0, model.committed + randomBelow(random, model.log.length - model.committed));
    const after = model.log.at(-1);
    const entries = chainOf(1 + randomBelow(random, 3), { after, bytes: 200 + randomBelow(random, bytes) });
    model.log = [...model.log, ...entries];
    await storage.wal.append([write(entries, { truncateTo: truncates ? (after?.index ?? 0) : undefined })]);
    model.durable = model.log;
    if (randomBelow(random, 10) === 0) lagMax = randomBelow(random, 30);
    model.committed = Math.max(model.committed, model.log.length - lagMax);
    if (log.lastIndex < model.committed) log.append(model.log.slice(log.lastIndex, model.committed));
    fixture.environment.advance(randomBelow(random, 60));
  }
}

/**
 * Runs a workload of appends, truncations, commits and recycling, crashes at operation `at`, and recovers twice. Returns false if the
 * workload never reached that operation.
 */
async function crashAt(seed: number, at: number, wal = SMALL_FILES): Promise<boolean> {
  const fixture = new Fixture(seed * 7919 + at, wal);
  const model = { log: [] as Entry[], durable: [] as Entry[], committed: 0, term: 1, durableTerm: 0 };
  if (!(await fixture.cutPower(at, () => workload(fixture, model, seed)))) return false;
  fixture.disk.restart();
  const storage = await fixture.open();
  // Cut the power again before anything new is written. Recovery must find the same entries again.
  const first = await storage.openLog(A, settings, REPLICA);
  const found = [...(await entriesFrom(first.log)), ...first.tail];
  const context = `seed ${seed}, operation ${at}`;
  expect(first.whole, context).toBe(true);
  check(found, model, context);
  expect(first.hardState.term, context).toBeGreaterThanOrEqual(model.durableTerm);
  fixture.disk.crash();
  fixture.disk.restart();
  const second = await (await fixture.open()).openLog(A, settings, REPLICA);
  expect(second.whole, context).toBe(true);
  expect(bytesOf([...(await entriesFrom(second.log)), ...second.tail]), context).toEqual(bytesOf(found));
  expect(second.hardState, context).toEqual(first.hardState);
  return true;
}

interface Model {
  log: Entry[];
  /** As of the last acknowledgement. */
  durable: Entry[];
  committed: number;
  term: number;
  durableTerm: number;
}

function check(found: readonly Entry[], model: Model, context: string): void {
  // Depending on what was in flight, `found` is either a prefix of the newest log that contains the durable log, or the durable log with
  // part of the old suffix.
  const durable = bytesOf(model.durable);
  const got = bytesOf(found);
  const newest = bytesOf(model.log);
  const agree = got.findIndex((entry, i) => entry !== newest[i]);
  const matchesNewest = agree < 0 ? got.length : agree;
  expect(bytesOf(model.log.slice(0, model.committed)), context).toEqual(got.slice(0, model.committed));
  if (matchesNewest === got.length) {
    const common = durable.findIndex((entry, i) => entry !== newest[i]);
    expect(got.length, context).toBeGreaterThanOrEqual(common < 0 ? durable.length : model.committed);
  } else expect(got, context).toEqual(durable);
}

async function workload(fixture: Fixture, model: Model, seed: number): Promise<void> {
  const random = seeded(seed);
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, { segmentBytes: 12_000 }, REPLICA);
  for (let round = 0; round < 25; round++) {
    const truncates = model.log.length > model.committed && randomBelow(random, 4) === 0;
    if (truncates) {
      model.term++;
      model.log = model.log.slice(0, model.committed + randomBelow(random, model.log.length - model.committed));
    }
    const after = model.log.at(-1);
    const truncateTo = truncates ? (after?.index ?? 0) : undefined;
    const entries = chainOf(1 + randomBelow(random, 4), { after, term: model.term, bytes: 200 + randomBelow(random, 2500) });
    model.log = [...model.log, ...entries];
    await storage.wal.append([write(entries, { hardState: { term: model.term, vote: 0, commit: model.committed }, truncateTo })]);
    model.durable = model.log;
    model.durableTerm = model.term;
    const commit = model.committed + randomBelow(random, model.log.length - model.committed + 1);
    log.append(model.log.slice(model.committed, commit));
    model.committed = commit;
    if (randomBelow(random, 5) === 0) await log.flush();
    if (randomBelow(random, 3) === 0) fixture.environment.advance(70);
  }
  await storage.close();
}
