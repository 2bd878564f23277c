/** Tests that the write-ahead log reuses a file only when no crash can make it need the old contents. */
import { setImmediate as turn } from 'node:timers/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { readHeader } from '../../../src/storage/wal/frame.ts';
import type { Wal } from '../../../src/storage/wal/wal.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { A, chainOf, checksums, groupKey, last, nextEntry, TestEnvironment } from '../fixture.ts';
import { B, C, idle, SMALL, state, WalMachine, write } from './machine.ts';

let machine: WalMachine;

beforeEach(async () => {
  machine = await WalMachine.create();
});

describe('recycled files', () => {
  /** Fills files with entries of A, which reach segments when the log asks for that. */
  async function fill(wal: Wal, turns: number): Promise<void> {
    let after: Entry | undefined;
    machine.flushSegments = async (group) => {
      machine.flushed.push(group);
      if (group === A && after !== undefined) wal.synced(A, after.index);
    };
    for (const until = wal.statistics.fileTurns + turns; wal.statistics.fileTurns < until;) {
      const entries = chainOf(3, { after, bytes: 1_000 });
      after = last(entries);
      await wal.append(write(A, entries, state(1, 0, after.index)));
    }
  }
  const walFiles = () => machine.disk.files().length;

  it('first sync the segments of their groups, except for groups that are forgotten or have only a few no-ops there', async () => {
    const { wal } = await machine.start(SMALL);
    await wal.append(write(B, chainOf(2)));
    await wal.append(write(C, chainOf(2)));
    await wal.append(write(groupKey(9), [nextEntry(undefined, { kind: EntryKind.noop })]));
    await wal.forget(C);
    await fill(wal, 4);
    expect(new Set(machine.flushed)).toEqual(new Set([A, B]));
    expect(walFiles()).toBeLessThanOrEqual(4);
  });

  it('need no sync for a group whose segments are durable up to its last entry in the file', async () => {
    const { wal } = await machine.start(SMALL);
    for (const group of [B, C]) await wal.append(write(group, chainOf(3)));
    wal.synced(B, 3);
    wal.synced(C, 2);
    await fill(wal, 4);
    expect([machine.flushed.includes(B), machine.flushed.includes(C)]).toEqual([false, true]);
    expect([(await machine.afterPowerCut(B))?.whole, (await machine.afterPowerCut(C))?.entries]).toEqual([true, [3]]);
  });

  it('sync several groups concurrently if they hold many, and wait for all of them', async () => {
    const { wal } = await machine.start({ ...SMALL, fileBytes: 256 * 1024 });
    const groups = Array.from({ length: 130 }, (_, at) => groupKey(10 + at));
    await wal.append(groups.flatMap((group) => write(group, chainOf(1))));
    const syncs: (() => void)[] = [];
    machine.flushSegments = () => new Promise((resolve) => syncs.push(resolve));
    for (let after: Entry | undefined; syncs.length === 0;) {
      const entries = chainOf(3, { after, bytes: 4_000 });
      after = last(entries);
      await wal.append(write(A, entries));
      wal.synced(A, after.index);
    }
    await idle();
    expect(syncs).toHaveLength(3);
    const { flushes } = wal.statistics;
    for (let at = 1; at < syncs.length; at++) {
      syncs[at]?.();
      await turn();
    }
    await idle();
    expect([syncs.length, wal.statistics.flushes]).toEqual([groups.length, flushes]);
    syncs[0]?.();
    await idle();
    expect(wal.statistics.flushes).toBeGreaterThan(flushes);
  });

  it('preserve votes and entries that are in no segment, however often they are recycled', async () => {
    const { wal } = await machine.start(SMALL);
    await wal.append(write(B, chainOf(5, { bytes: 700 }), state(6, 3, 1)));
    await wal.append(write(C, [], state(8, 4, 0)));
    await fill(wal, 12);
    expect(machine.failures).toEqual([]);
    expect(await machine.afterPowerCut(B)).toEqual({ term: 6, vote: 3, commit: 1, entries: [1, 2, 3, 4, 5], whole: true });
    expect(await machine.afterPowerCut(C)).toEqual({ term: 8, vote: 4, commit: 0, entries: [], whole: true });
    expect((await machine.afterPowerCut(A))?.whole).toBe(true);
  });

  it('are not overwritten before the frame that voids them is durable, wherever a start after a kill crashes (B25)', async () => {
    /** Whether a frame, at least in the page cache, marks the first file as void. */
    const isVoid = () => {
      const pages = machine.disk
        .files()
        .flatMap((path) => Array.from({ length: 8 }, (_, page) => machine.disk.bytes(path).subarray(page * 4096)));
      return pages.some((bytes) => (readHeader(bytes, 0, checksums.crc32)?.oldestGeneration ?? 0) > 1);
    };
    for (let at = 1, died = true; died; at++) {
      machine = await WalMachine.create();
      // On this disk, a power cut loses all unsynced data.
      machine.disk = new SimDisk(machine.environment, { uint32: () => 0 });
      await machine.disk.makeDirectory('wal');
      await machine.disk.syncDirectory('');
      const { wal } = await machine.start(SMALL);
      await wal.append(write(B, chainOf(5, { bytes: 700 }), state(6, 3, 1)));
      machine.disk.intercept = ({ kind }) => (kind === 'sync' && isVoid() ? 'crash' : undefined);
      void fill(wal, 12);
      while (!machine.disk.off) await turn();
      machine.disk.kill();
      machine.environment = new TestEnvironment(2);
      const cut = machine.disk.operations + at;
      machine.disk.intercept = ({ number }) => (number === cut ? 'crash' : undefined);
      let started = false;
      void machine.start(SMALL).then(() => {
        started = true;
      });
      while (!machine.disk.off && !started) await turn();
      died = machine.disk.off;
      machine.disk.intercept = undefined;
      const found = await machine.afterPowerCut(B);
      expect(found, `operation ${at}`).toEqual({ term: 6, vote: 3, commit: 1, entries: [1, 2, 3, 4, 5], whole: true });
    }
  });

  it('are ready in advance: the next file is created when the current one is half full', async () => {
    const { wal } = await machine.start(SMALL);
    await wal.append(write(A, chainOf(1, { bytes: 3_000 })));
    await idle();
    const { fileTurns } = wal.statistics;
    expect(walFiles()).toBe(1);
    for (let index = 2; index < 5; index++) await wal.append(write(A, chainOf(index, { bytes: 3_000 }).slice(-1)));
    for (let turns = 0; turns < 5; turns++) await idle();
    expect([walFiles(), wal.statistics.fileTurns]).toEqual([2, fileTurns]);
  });

  it.each([
    ['batches', 'while the segments of others are synced', EntryKind.batch],
    ['batches', 'before they are moved on', EntryKind.batch],
    // There are too few no-ops to trigger a sync of segments.
    ['no-ops', 'while the segments of others are synced', EntryKind.noop],
    ['no-ops', 'before they are moved on', EntryKind.noop],
  ])('keep %s that are written to segments %s, because these are unsynced and a power cut may lose them', async (_what, when, kind) => {
    // A sync ends while a frame is in flight, or between two frames.
    for (let syncTurns = 0; syncTurns < 4; syncTurns++) {
      machine = await WalMachine.create();
      const { wal } = await machine.start(SMALL);
      const entries = chainOf(0);
      while (entries.length < 4) entries.push(nextEntry(entries.at(-1), { kind }));
      await wal.append(write(B, entries));
      let writtenTo = 0;
      const writeSegments = () => {
        writtenTo = 4;
        wal.written(B, writtenTo);
      };
      let after: Entry | undefined;
      machine.flushSegments = async (group) => {
        if (group === B) return wal.synced(B, writtenTo);
        if (writtenTo === 0 && when.startsWith('while')) writeSegments();
        for (let turns = 0; turns < syncTurns; turns++) await turn();
        machine.disk.intercept = () => {
          if (writtenTo === 0) writeSegments();
          return undefined;
        };
        wal.synced(A, after?.index ?? 0);
      };
      for (let writes = 0; writes < 12; writes++) {
        const more = chainOf(3, { after, bytes: 1_000 });
        after = last(more);
        await wal.append(write(A, more));
      }
      machine.disk.intercept = undefined;
      expect(writtenTo).toBe(4);
      machine.disk.crash();
      machine.disk.restart();
      machine.environment = new TestEnvironment(2);
      const next = await machine.start(SMALL);
      expect(next.wal.syncedIndex(B) + (next.recovered.get(B)?.entries.length ?? 0)).toBe(4);
    }
  });

  it('record the synced index before they become void, even if that row is queued, so a power cut loses nothing', async () => {
    for (let cut = 1; cut <= 16; cut++) {
      machine = await WalMachine.create();
      const { wal } = await machine.start(SMALL);
      await wal.append(write(B, chainOf(4)));
      let after: Entry | undefined;
      const writeMore = (bytes: number) => {
        after = last(chainOf(1, { after, bytes }));
        return wal.append(write(A, [after])).catch(() => undefined);
      };
      let synced = false;
      machine.flushSegments = async (group) => {
        if (group !== B || synced) return;
        for (let more = 0; more < 6; more++) void writeMore(3_000);
        wal.synced(B, 4);
        synced = true;
        const then = machine.disk.operations + cut;
        machine.disk.intercept = ({ number }) => (number === then ? 'crash' : undefined);
      };
      for (let writes = 0; writes < 20 && !synced; writes++) await Promise.race([writeMore(3_000), idle()]);
      for (let turns = 0; turns < 100 && !machine.disk.off; turns++) await turn();
      expect(machine.disk.off).toBe(true);
      machine.disk.intercept = undefined;
      machine.disk.restart();
      machine.environment = new TestEnvironment(cut);
      const next = await machine.start(SMALL);
      expect(next.wal.syncedIndex(B) + (next.recovered.get(B)?.entries.length ?? 0)).toBe(4);
    }
  });

  it('do not restore a group that was forgotten during recycling', async () => {
    const { wal } = await machine.start(SMALL);
    await wal.append(write(B, chainOf(4), state(6, 3, 1)));
    await fill(wal, 1);
    const syncOthers = machine.flushSegments;
    machine.flushSegments = async (group) => {
      await syncOthers(group);
      if (wal.stateOf(B) !== undefined) await wal.forget(B);
    };
    for (let after: Entry | undefined, writes = 0; writes < 12; writes++) {
      after = last(chainOf(1, { after, bytes: 3_000 }));
      await wal.append(write(C, [after]));
    }
    expect([wal.stateOf(B), await machine.afterPowerCut(B)]).toEqual([undefined, undefined]);
  });

  it.each<[string, (wal: Wal) => Promise<void>]>([
    ['entries that are cut', (wal) => wal.append(write(B, [], { truncateTo: 0 }))],
    ['groups that go', (wal) => wal.forget(B)],
    ['votes', (wal) => wal.append(write(A, [], state(1, 2, 0)))],
  ])('stay few with any number of %s, although none of them reach a segment', async (what, change) => {
    const { wal } = await machine.start(SMALL);
    for (let round = 0; round < 60; round++) {
      if (what !== 'votes') await wal.append(write(B, chainOf(1, { bytes: 3_000 })));
      await change(wal);
    }
    expect(wal.statistics.fileTurns).toBeGreaterThan(6);
    expect(walFiles()).toBeLessThanOrEqual(4);
  });

  it('wait for slow segments while new files are created, up to twice the configured number, and then writers wait', async () => {
    const { wal } = await machine.start(SMALL);
    let proceed = () => {};
    const slow = new Promise<void>((resolve) => {
      proceed = resolve;
    });
    machine.flushSegments = () => slow;
    let written = 0;
    const writing = (async () => {
      let after: Entry | undefined;
      for (; written < 100; written++) {
        const entries = chainOf(3, { after, bytes: 1_000 });
        after = last(entries);
        await wal.append(write(A, entries));
      }
    })();
    for (let turns = 0; turns < 1_000; turns++) await turn();
    expect([walFiles(), written < 100]).toEqual([4, true]);
    proceed();
    await writing;
    expect(machine.failures).toEqual([]);
    expect((await machine.afterPowerCut())?.entries).toHaveLength(300);
  });

  it('end the process if they cannot be freed because segments cannot be written', async () => {
    const { wal } = await machine.start(SMALL);
    machine.flushSegments = () => Promise.reject(new Error('EIO'));
    const writing = (async () => {
      for (let after: Entry | undefined; ;) {
        const entries = chainOf(3, { after, bytes: 1_000 });
        after = last(entries);
        await wal.append(write(A, entries));
      }
    })();
    await expect(writing).rejects.toThrow('The write-ahead log could not be written: EIO');
    expect(machine.failures).toHaveLength(1);
  });
});

it('requires at least two files, with a size that is a multiple of the page size', async () => {
  await expect(machine.start({ ...SMALL, files: 1 })).rejects.toThrow('at least two files');
  await expect(machine.start({ ...SMALL, fileBytes: 10_000 })).rejects.toThrow('a multiple of the page size');
});
