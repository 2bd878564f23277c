/** The write-ahead log's guarantees to its writers, and what the next process recovers. */
import { setImmediate as turn } from 'node:timers/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import { FIRST_FILE_BYTES } from '../../../src/storage/wal/files.ts';
import { type FrameHeader, readHeader } from '../../../src/storage/wal/frame.ts';
import { recoverWal } from '../../../src/storage/wal/recovery.ts';
import type { Wal } from '../../../src/storage/wal/wal.ts';
import { SECOND_FILE_MS } from '../../../src/storage/wal/writer.ts';
import { A, chainOf, checksums, groupKey, last, nextEntry, TestEnvironment } from '../fixture.ts';
import { B, C, idle, SMALL, state, WalMachine, write } from './machine.ts';

let machine: WalMachine;

beforeEach(async () => {
  machine = await WalMachine.create();
});

describe('the short first file of a new log', () => {
  const settings = { fileBytes: 2 * FIRST_FILE_BYTES + (1 << 20), files: 2, maxFrameBytes: 1 << 20 };
  const sizes = () => Promise.all(machine.disk.files().map(async (path) => (await machine.disk.open(path, { create: false })).size()));

  it('gets a full-size successor soon after startup', async () => {
    const { wal } = await machine.start(settings);
    expect(await sizes()).toEqual([FIRST_FILE_BYTES]);
    machine.environment.advance(SECOND_FILE_MS);
    await wal.close();
    expect(await sizes()).toEqual([FIRST_FILE_BYTES, settings.fileBytes]);
  });

  it('is skipped for an entry that is larger than it, and nothing is lost', async () => {
    const { wal } = await machine.start(settings);
    const first = nextEntry(undefined);
    await wal.append(write(A, [first]));
    await wal.append(write(A, [nextEntry(first, { payload: new Uint8Array(FIRST_FILE_BYTES) })]));
    machine.disk.crash();
    machine.disk.restart();
    const { recovered } = await recoverWal({
      disk: machine.disk,
      path: 'wal',
      fileBytes: settings.fileBytes,
      checksums,
      log: silentLogger,
    });
    expect(recovered.get(A)).toMatchObject({ whole: true, entries: [{ index: 1 }, { index: 2 }] });
  });
});

describe('a write to the write-ahead log', () => {
  it('resolves when it is durable, and writes that arrive while a frame is in flight share the next frame', async () => {
    const { wal } = await machine.start();
    const before = wal.statistics.flushes;
    const all = chainOf(10);
    expect(wal.pendingBytes).toBe(0);
    const writes = all.map((entry) => wal.append(write(A, [entry], state(1, 2, entry.index - 1))));
    // Each write has a row for the vote and a row for the entry.
    expect(wal.pendingBytes).toBe(10 * (64 + 64 + 48 + 100));
    await Promise.all(writes);
    expect([wal.statistics.flushes - before, wal.pendingBytes]).toEqual([2, 0]);
    expect(await machine.afterPowerCut()).toEqual({ term: 1, vote: 2, commit: 9, entries: all.map(({ index }) => index), whole: true });
  });

  it('of any kind rejects after a disk failure, whether it is in flight, queued or made later (B25)', async () => {
    const { wal } = await machine.start();
    await wal.append(write(A, chainOf(1)));
    const told: string[] = [];
    const tell = (what: string, done: Promise<void>) =>
      done.then(
        () => told.push(`${what} done`),
        ({ message }: Error) => told.push(message),
      );
    machine.disk.intercept = ({ kind }) => (kind === 'sync' ? 'EIO' : undefined);
    const first = tell('append', wal.append(write(A, [])));
    const rest = [wal.forget(A), wal.markDamaged(B), wal.markIntact(B), wal.restart(C), wal.rebase(C, 5)].map((done) => tell('more', done));
    await Promise.all([first, ...rest]);
    machine.disk.intercept = undefined;
    await tell('late', wal.append([]));
    await tell('late', wal.forget(B));
    const message = expect.stringMatching(/^The write-ahead log could not be written: EIO.*\. Check the disk, then restart\.$/);
    expect(told).toEqual(Array(8).fill(message));
    expect(machine.failures).toEqual([expect.objectContaining({ code: 'STORAGE_ERROR', message })]);
    wal.synced(A, 1);
    await wal.close();
  });

  it('completes if it is pending when the log closes, and is refused afterwards', async () => {
    const { wal } = await machine.start();
    const writes = [chainOf(3), []].map((entries) => wal.append(write(A, entries)));
    await Promise.all([wal.close(), ...writes]);
    await wal.close();
    await expect(wal.append([])).rejects.toMatchObject({ code: 'CLOSED', message: 'The write-ahead log is closed.' });
    await expect(wal.forget(A)).rejects.toMatchObject({ code: 'CLOSED' });
    const { recovered, unproven } = await machine.start();
    expect(recovered.get(A)?.entries).toHaveLength(3);
    // A frame after the last one records that it was durable.
    expect(unproven).toBe(0);
  });

  it('reports how long its frame has been waiting for the disk', async () => {
    const { wal } = await machine.start();
    machine.environment.advance(10);
    expect(wal.stalledMs()).toBe(0);
    const done = wal.append(write(A, chainOf(1)));
    machine.environment.advance(30);
    expect(wal.stalledMs()).toBe(30);
    await done;
    machine.environment.advance(5);
    expect(wal.stalledMs()).toBe(0);
  });

  it('is recorded as durable by close, which leaves no work running, not even the creation of a file', async () => {
    const { wal } = await machine.start(SMALL);
    await wal.append(write(A, chainOf(6, { bytes: 3_000 })));
    await wal.close();
    const { operations } = machine.disk;
    await idle();
    expect(machine.disk.operations).toBe(operations);
    expect((await machine.start()).unproven).toBe(0);
  });

  it.each([
    ['a frame', { ...SMALL, fileBytes: 1 << 20 }],
    ['a file', { ...SMALL, fileBytes: 64 * 1024, maxFrameBytes: 4 << 20 }],
  ])('may be larger than %s, and may have a single entry that is larger than a frame', async (_what, settings) => {
    const { wal } = await machine.start(settings);
    const many = chainOf(100, { bytes: 500 });
    const large = chainOf(1, { after: last(many), bytes: 30_000 });
    await wal.append(write(A, [...many, ...large]));
    expect(await machine.afterPowerCut()).toMatchObject({ entries: [...many, ...large].map(({ index }) => index), whole: true });
  });
});

it('each frame names its predecessor and the durable position, and the first frame of each file is flagged', async () => {
  const { wal } = await machine.start({ ...SMALL, files: 8 });
  let after: Entry | undefined;
  for (let i = 0; i < 16; i++) {
    after = last(chainOf(1, { after, bytes: 3_000 }));
    await wal.append(write(A, [after]));
  }
  const frames = machine.disk.files().flatMap((path) => {
    const bytes = machine.disk.bytes(path);
    const found: (FrameHeader & { readonly at: number })[] = [];
    for (
      let at = 0, header = readHeader(bytes, 0, checksums.crc32);
      header !== undefined;
      header = readHeader(bytes, at, checksums.crc32)
    ) {
      found.push({ ...header, at });
      at += header.length;
    }
    return found;
  });
  frames.sort((a, b) => a.lsn - b.lsn);
  expect(frames.length).toBeGreaterThan(16);
  expect(new Set(frames.map(({ generation }) => generation)).size).toBeGreaterThan(1);
  expect(frames.map(({ lsn }) => lsn)).toEqual(frames.map((_, i) => i + 1));
  expect(frames.filter(({ at, firstOfFile }) => (at === 0) !== firstOfFile)).toEqual([]);
  expect(frames.slice(1).filter(({ previousChecksum }, i) => previousChecksum !== frames[i]?.frameChecksum)).toEqual([]);
  // The first frames are an exception, because a start writes them before it knows what is durable.
  expect(frames.slice(3).filter(({ lsn, durableUpTo }) => durableUpTo !== lsn - 1)).toEqual([]);
  const nonces = new Map(frames.map(({ generation, nonce }) => [generation, nonce]));
  expect(frames.filter(({ generation, nonce }) => nonces.get(generation) !== nonce)).toEqual([]);
  expect(new Set(nonces.values()).size).toBe(nonces.size);
});

describe('an idle log', () => {
  it('records once, after 50 ms, that its last frame is durable, but a busy log does not', async () => {
    const { wal } = await machine.start();
    const flushes = () => wal.statistics.flushes;
    machine.environment.advance(1_000);
    await idle();
    let before = flushes();
    for (let i = 0; i < 10; i++) {
      await wal.append(write(A, [], state(1, 0, i)));
      machine.environment.advance(49);
      await idle();
    }
    expect(flushes() - before).toBe(10);
    before = flushes();
    for (const ms of [1, 50, 50, 1_000]) {
      machine.environment.advance(ms);
      await idle();
    }
    expect(flushes() - before).toBe(1);
    await wal.append(write(A, chainOf(1)));
    before = flushes();
    machine.environment.advance(49);
    await idle();
    expect(flushes() - before).toBe(0);
    for (const ms of [1, 1_000]) {
      machine.environment.advance(ms);
      await idle();
    }
    expect(flushes() - before).toBe(1);
  });
});

describe('the synced index of segments', () => {
  it('is recorded with the next frame or soon after, and recovery then trusts it', async () => {
    const { wal } = await machine.start();
    await wal.append(write(A, chainOf(10)));
    wal.written(A, 8);
    expect([wal.syncedIndex(A), wal.syncedDurably(A), wal.stateOf(A)?.entries.length]).toEqual([0, 0, 2]);
    wal.synced(A, 6);
    wal.synced(A, 4);
    expect([wal.syncedIndex(A), wal.syncedDurably(A)]).toEqual([6, 0]);
    machine.environment.advance(60);
    await idle();
    expect([wal.syncedIndex(A), wal.syncedDurably(A)]).toEqual([6, 6]);
    const rest = async () => {
      for (let times = 0; times < 3; times++) {
        machine.environment.advance(60);
        await idle();
      }
    };
    // This also works if nothing else is written.
    await rest();
    wal.synced(A, 7);
    await rest();
    expect(wal.syncedDurably(A)).toBe(7);
    // Entries that are written to segments but not synced are still in the write-ahead log.
    expect(await machine.afterPowerCut()).toMatchObject({ entries: [8, 9, 10], whole: true });
    wal.synced(B, 5);
    expect([wal.syncedIndex(B), wal.syncedDurably(B), wal.stateOf(B)]).toEqual([0, 0, undefined]);
  });
});

describe('a group of the write-ahead log', () => {
  beforeEach(async () => {
    const { wal } = await machine.start();
    await wal.append(write(A, chainOf(10), state(4, 7, 3)));
    wal.synced(A, 2);
    await wal.close();
  });

  it.each<[string, (wal: Wal) => Promise<void>, object | undefined]>([
    ['that is forgotten has no state', (wal) => wal.forget(A), undefined],
    [
      'that is truncated keeps the earlier entries',
      (wal) => wal.append(write(A, [], { truncateTo: 6 })),
      { term: 4, vote: 7, commit: 3, entries: [3, 4, 5, 6], whole: true },
    ],
    ['that gets a snapshot keeps its vote', (wal) => wal.rebase(A, 20), { term: 4, vote: 7, commit: 20, entries: [], whole: true }],
    ['that restarts keeps its vote and is incomplete', (wal) => wal.restart(A), { term: 4, vote: 7, commit: 0, entries: [], whole: false }],
    [
      'that is marked as damaged is incomplete',
      (wal) => wal.markDamaged(A),
      { term: 4, vote: 7, commit: 3, entries: [3, 4, 5, 6, 7, 8, 9, 10], whole: false },
    ],
  ])('%s, at once and after a power cut', async (_name, change, then) => {
    const { wal } = await machine.start();
    await change(wal);
    const now = wal.stateOf(A);
    expect(now && { ...now.hardState, entries: now.entries.map(({ index }) => index), whole: now.whole }).toEqual(then);
    expect(await machine.afterPowerCut()).toEqual(then);
  });

  it('is complete again only once it is marked as such', async () => {
    const { wal } = await machine.start();
    await wal.markDamaged(A);
    await wal.append(write(A, [], state(5, 0, 3)));
    expect((await machine.afterPowerCut())?.whole).toBe(false);
    const again = await machine.start();
    await again.wal.markIntact(A);
    expect(await machine.afterPowerCut()).toMatchObject({ term: 5, whole: true });
  });

  it('can begin as the successor of another, and overrides the rows of an earlier attempt', async () => {
    const { wal } = await machine.start();
    const entries = chainOf(30);
    const first = { hardState: { term: 9, vote: 0, commit: 22 }, synced: 20, entries: entries.slice(20, 24) } as const;
    await wal.begin(B, { ...first, synced: 5, entries: entries.slice(5, 29) });
    await wal.begin(B, first);
    expect([wal.syncedIndex(B), wal.stateOf(B)?.entries.length]).toEqual([20, 4]);
    expect(await machine.afterPowerCut(B)).toEqual({ term: 9, vote: 0, commit: 22, entries: [21, 22, 23, 24], whole: true });
  });

  it('that the log does not know is forgotten without a write', async () => {
    const { wal } = await machine.start();
    const { flushes } = wal.statistics;
    await wal.forget(C);
    expect(wal.statistics.flushes).toBe(flushes);
  });
});

describe('a process that is killed', () => {
  const entries = chainOf(8);
  it.each<[string, (wal: Wal) => Promise<void>]>([
    ['entries', (wal) => wal.append(write(A, entries.slice(5), state(7, 2, 4)))],
    ['entries that replace others', (wal) => wal.append(write(A, chainOf(2, { after: entries[2], term: 5 }), { truncateTo: 3 }))],
    ['only a truncation', (wal) => wal.append(write(A, [], { truncateTo: 3 }))],
    ['a forgotten group', (wal) => wal.forget(A)],
    ['a damage mark', (wal) => wal.markDamaged(A)],
  ])('has its last frame rewritten by the next process at startup: %s (B25)', async (_what, change) => {
    const { wal } = await machine.start();
    await wal.append(write(A, entries.slice(0, 5), state(6, 3, 2)));
    await change(wal);
    const was = wal.stateOf(A);
    const due = was && { ...was.hardState, entries: was.entries.map(({ index }) => index), whole: was.whole };
    // The page cache has the data whether or not the sync succeeded, but the disk may not.
    for (let life = 0; life < 2; life++) {
      machine.disk.kill();
      machine.environment = new TestEnvironment(life + 2);
      await machine.start();
    }
    expect(await machine.afterPowerCut()).toEqual(due);
  });

  it('stays within the file limit, however soon it dies after each start', async () => {
    const { wal } = await machine.start(SMALL);
    await wal.append(write(A, entries, state(6, 3, 2)));
    for (let life = 0; life < 12; life++) {
      machine.disk.crash();
      machine.disk.restart();
      machine.environment = new TestEnvironment(life + 2);
      await machine.start(SMALL);
    }
    expect(machine.disk.files().length).toBeLessThanOrEqual(2 * SMALL.files + 1);
    expect(await machine.afterPowerCut()).toEqual({ term: 6, vote: 3, commit: 2, entries: [1, 2, 3, 4, 5, 6, 7, 8], whole: true });
  });

  it('leaves at most one extra file, however often it dies during startup', async () => {
    const newest = () =>
      Math.max(...machine.disk.files().map((path) => readHeader(machine.disk.bytes(path), 0, checksums.crc32)?.generation ?? 0));
    const { wal } = await machine.start(SMALL);
    await wal.append(write(A, entries, state(6, 3, 2)));
    const before = machine.disk.files().length;
    for (let life = 0; life < 12; life++) {
      machine.disk.kill();
      machine.environment = new TestEnvironment(life + 2);
      const generation = newest();
      // Crash once the start's new file has its first frame.
      machine.disk.intercept = ({ kind }) => (kind === 'write' && newest() > generation ? 'crash' : undefined);
      void machine.start(SMALL);
      while (!machine.disk.off) await turn();
      machine.disk.intercept = undefined;
    }
    expect(machine.disk.files().length).toBeLessThanOrEqual(before + 1);
    expect(await machine.afterPowerCut()).toEqual({ term: 6, vote: 3, commit: 2, entries: [1, 2, 3, 4, 5, 6, 7, 8], whole: true });
  });
});

it("keeps the votes of hundreds of groups, even if they do not fit in a file's first frame", async () => {
  const settings = { ...SMALL, fileBytes: 128 * 1024 };
  const groups = Array.from({ length: 300 }, (_, partition) => groupKey(partition));
  const { wal } = await machine.start(settings);
  await wal.append(groups.flatMap((group, at) => write(group, [], state(at + 1, 4, 0))));
  const { fileTurns } = wal.statistics;
  for (let after: Entry | undefined; wal.statistics.fileTurns < fileTurns + 4;) {
    const entries = chainOf(8, { after, bytes: 3_000 });
    after = last(entries);
    await wal.append(write(A, entries));
    wal.synced(A, after.index);
  }
  machine.disk.crash();
  machine.disk.restart();
  machine.environment = new TestEnvironment(2);
  const { recovered } = await machine.start(settings);
  const wrong = groups.filter((group, at) => recovered.get(group)?.hardState.term !== at + 1 || recovered.get(group)?.whole !== true);
  expect(wrong).toEqual([]);
});
