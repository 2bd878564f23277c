/** A write-ahead log whose segments are slow to sync: how it slows down, and what it reports as a stall (B38). */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Entry } from '../../../src/entry/entry.ts';
import { MAX_PROGRESSING_MS } from '../../../src/storage/wal/stall.ts';
import { A, chainOf, groupKey, nextEntry } from '../fixture.ts';
import { idle, SMALL, WalMachine, write } from './machine.ts';

/** Fills the log until it waits for the segments of `count` groups. Each sync ends when the test says so. */
async function waitingFor(count: number, fileBytes: number, mayGrow = true) {
  const machine = await WalMachine.create();
  machine.mayGrow = mayGrow;
  const { wal } = await machine.start({ ...SMALL, fileBytes });
  await wal.append(Array.from({ length: count }, (_, at) => write(groupKey(10 + at), chainOf(1))).flat());
  const syncs: PromiseWithResolvers<void>[] = [];
  machine.flushSegments = async (group) => {
    const sync = Promise.withResolvers<void>();
    syncs.push(sync);
    await sync.promise;
    wal.synced(group, 1);
  };
  let last: Entry | undefined;
  const writing = (async () => {
    for (;;) {
      const entry = nextEntry(last, { bytes: 3_000 });
      await wal.append(write(A, [entry]));
      last = entry;
      wal.synced(A, entry.index);
    }
  })().catch((error: Error) => error);
  /** Returns the number of entries written once the log can do no more. */
  const settled = async () => {
    for (let before = -1; before !== machine.disk.operations;) {
      before = machine.disk.operations;
      await turn();
      await turn();
    }
    return last?.index ?? 0;
  };
  await settled();
  return { machine, wal, syncs, settled, writing };
}

it('counts a wait for a free file as a stall, in full while no sync ends, and as a second while they do', async () => {
  const { machine, wal, syncs, settled } = await waitingFor(5, SMALL.fileBytes);
  const after = (ms: number) => {
    machine.environment.advance(ms);
    return wal.stalledMs();
  };
  expect([after(0), after(300), after(30_000)]).toEqual([0, 300, 30_300]);
  syncs.shift()?.resolve();
  await settled();
  expect([after(0), after(900), after(1_600)]).toEqual([MAX_PROGRESSING_MS, MAX_PROGRESSING_MS, 2_500]);
  const before = await settled();
  for (let left = 4; left > 0; left--) {
    syncs.shift()?.resolve();
    await idle();
  }
  await idle();
  expect([wal.stalledMs(), wal.syncedIndex(A) > before]).toEqual([0, true]);
  machine.disk.crash();
});

it('counts a wait for a new file as a stall', async () => {
  const machine = await WalMachine.create();
  const { wal } = await machine.start(SMALL);
  machine.disk.latencyMs = ({ kind }) => (kind === 'open' ? 60_000 : 0);
  void wal.append(write(A, chainOf(20, { bytes: 3_000 })));
  await idle();
  machine.environment.advance(5_000);
  expect(wal.stalledMs()).toBe(5_000);
});

it('goes on writing while hundreds of groups are synced, instead of stopping until the last one is', async () => {
  const { machine, wal, syncs, settled } = await waitingFor(200, 512 * 1024);
  machine.environment.advance(400);
  expect(wal.stalledMs()).toBe(400);
  let written = await settled();
  for (let synced = 0; synced < 190; synced += 5) {
    for (let more = 0; more < 5; more++) {
      syncs.shift()?.resolve();
      await turn();
    }
    const before = written;
    written = await settled();
    expect(written, `after ${synced} syncs`).toBeGreaterThan(before);
  }
  expect(machine.disk.files().length).toBeLessThanOrEqual(4);
});

it('fails the writes that it holds back if a segment cannot be synced', async () => {
  const { machine, syncs, writing } = await waitingFor(100, 256 * 1024);
  syncs.shift()?.reject(new Error('EIO'));
  expect((await writing).message).toContain('could not be written: EIO');
  expect(machine.failures).toHaveLength(1);
});

it.each([
  [true, 2 * SMALL.files],
  [false, SMALL.files + 1],
])('with room to grow: %s, it takes %i files and then waits for the segments', async (mayGrow, files) => {
  const { machine, wal, syncs, settled } = await waitingFor(1, SMALL.fileBytes, mayGrow);
  expect([(await machine.disk.list('wal')).length, wal.growthBytes]).toEqual([files, 0]);
  const before = await settled();
  syncs.shift()?.resolve();
  await idle();
  expect(wal.syncedIndex(A)).toBeGreaterThan(before);
  machine.disk.crash();
});
