import { beforeEach, expect, test } from 'vitest';
import type { Entry } from '../../../src/entry/entry.ts';
import type { Wal } from '../../../src/storage/wal/wal.ts';
import { MIN_WIPE_INTERVAL_MS, WIPE_INTERVAL_MS } from '../../../src/storage/wal/wiper.ts';
import { A, nextEntry } from '../fixture.ts';
import { B, idle, SMALL, state, WalMachine, write } from './machine.ts';

const SETTINGS = { ...SMALL, files: 3 };
let machine: WalMachine;
let newest: Entry | undefined;

beforeEach(async () => {
  machine = await WalMachine.create();
  newest = undefined;
});

const entryWith = (text: string, previous?: Entry) => nextEntry(previous, { records: 0, payload: Buffer.from(text) });
const isStored = (text: string) => machine.disk.files().some((path) => Buffer.from(machine.disk.bytes(path)).includes(text));

/** Starts a log in which A's entries reach their segments on request. B's stay uncommitted. */
async function start(): Promise<Wal> {
  const { wal } = await machine.start(SETTINGS);
  machine.flushSegments = async (group) => {
    if (group === A && newest !== undefined) wal.synced(A, newest.index);
  };
  return wal;
}

async function append(wal: Wal, text: string, count = 1): Promise<void> {
  for (let left = count; left > 0; left--) {
    newest = entryWith(text, newest);
    await wal.append(write(A, [newest], state(1, 0, newest.index)));
  }
}

async function runSteps(count = 30): Promise<void> {
  for (let left = count; left > 0; left--) {
    machine.environment.advance(20);
    await idle();
  }
}

test.each([1, 10, 40])('an hour after %i entries, no file has them, and uncommitted entries and votes stay', async (count) => {
  const wal = await start();
  await wal.append(write(B, [entryWith('uncommitted')], state(3, 7, 0)));
  await append(wal, 'secret', count);
  await runSteps();
  expect(isStored('secret')).toBe(true);
  machine.environment.advance(WIPE_INTERVAL_MS);
  await runSteps();
  expect([isStored('secret'), isStored('uncommitted')]).toEqual([false, true]);
  expect(await machine.afterPowerCut(B)).toEqual({ term: 3, vote: 7, commit: 0, entries: [1], whole: true });
});

test('a wipe ends although writes go on', async () => {
  const wal = await start();
  await append(wal, 'secret', 40);
  wal.wipeSoon();
  for (let step = 0; step < 30; step++) {
    await append(wal, 'later');
    await runSteps(1);
  }
  expect([isStored('secret'), machine.failures]).toEqual([false, []]);
});

test('what an earlier process has left is wiped too', async () => {
  const first = await start();
  await append(first, 'secret', 20);
  first.synced(A, 20);
  await first.close();
  await start();
  machine.environment.advance(WIPE_INTERVAL_MS);
  await runSteps();
  expect(isStored('secret')).toBe(false);
});

test('wipes keep their distance, and an idle log has none', async () => {
  const wal = await start();
  for (const text of ['first', 'second']) {
    await append(wal, text);
    wal.wipeSoon();
    await runSteps();
  }
  expect([isStored('first'), isStored('second')]).toEqual([false, true]);
  machine.environment.advance(MIN_WIPE_INTERVAL_MS);
  await runSteps();
  expect(isStored('second')).toBe(false);
  const { bytesWritten } = machine.disk;
  machine.environment.advance(2 * WIPE_INTERVAL_MS);
  await runSteps();
  expect(machine.disk.bytesWritten).toBe(bytesWritten);
});

test('a wipe waits while the disk is nearly full', async () => {
  const wal = await start();
  await append(wal, 'secret');
  machine.mayWipe = false;
  wal.wipeSoon();
  await runSteps();
  expect(isStored('secret')).toBe(true);
  machine.mayWipe = true;
  machine.environment.advance(MIN_WIPE_INTERVAL_MS);
  await runSteps();
  expect(isStored('secret')).toBe(false);
});

test('a power cut at any operation of a wipe loses nothing', async () => {
  let cuts = 0;
  for (let isCut = true; isCut; cuts++) {
    machine = await WalMachine.create();
    newest = undefined;
    const wal = await start();
    await wal.append(write(B, [entryWith('uncommitted')], state(3, 7, 0)));
    await append(wal, 'secret', 25);
    await runSteps(5);
    const cutAt = machine.disk.operations + cuts;
    const lift = machine.disk.impose(({ number }) => (number > cutAt ? 'crash' : undefined));
    wal.wipeSoon();
    await runSteps(15);
    lift();
    isCut = machine.disk.off;
    expect(await machine.afterPowerCut(B)).toEqual({ term: 3, vote: 7, commit: 0, entries: [1], whole: true });
  }
  expect(cuts).toBeGreaterThan(10);
});
