/** Runs a real broker on a disk that fails, runs out of space, or makes short reads and writes (disk-faults.c). */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NodeDisk } from '../../src/platform/disk/disk.ts';
import { scanFile } from '../../src/storage/wal/scan.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../processes.ts';
import { checksums } from '../storage/fixture.ts';
import { DiskFaults } from './disk-faults.ts';
import { Ledger } from './ledger.ts';

let home: TemporaryDirectory;
let faults: DiskFaults;
let broker: BrokerUnderTest;
let port: number;

beforeEach(async () => {
  home = new TemporaryDirectory();
  faults = new DiskFaults(home.path);
  port = await freePorts(1);
});

afterEach(async () => {
  await broker.end('SIGKILL');
  faults[Symbol.dispose]();
  home[Symbol.dispose]();
});

/** Always uses the same directory. Files are small, so that the broker writes segments and rotates log files. */
async function startBroker(): Promise<void> {
  const settings = { 'node.id': 1, 'log.dir': home.join('data'), listeners: `A://127.0.0.1:${port}`, 'flotilla.wal.file.bytes': '1MiB' };
  const argv = Object.entries({ ...settings, 'log.segment.bytes': '100KiB', 'flotilla.disk.reserve.bytes': '1MiB' });
  broker = new BrokerUnderTest(
    argv.flatMap(([key, value]) => ['--set', `${key}=${value}`]),
    { environment: faults.environment },
  );
  await broker.ready();
}

const openLedger = () => Ledger.open(`127.0.0.1:${port}`);

describe('the broker exits without losing records after an EIO from', () => {
  test.each([
    [
      'a write to the write-ahead log',
      'write data/wal/ eio 1',
      /The write-ahead log could not be written: EIO: .*\. Check the disk, then restart/,
    ],
    [
      'a sync of the write-ahead log',
      'sync data/wal/ eio 1',
      /The write-ahead log could not be written: EIO: .*\. Check the disk, then restart/,
    ],
    ['a write to a segment', 'write data/groups/ eio 1', /A segment could not be written: EIO: .*\. Check the disk, then restart/],
    ['a sync of a segment', 'sync data/groups/ eio 1', /A segment could not be written: EIO: .*\. Check the disk, then restart/],
  ])('%s', async (_, rule, message) => {
    await startBroker();
    await using ledger = await openLedger();
    ledger.press();
    await until(() => ledger.acknowledged.length > 500);
    faults.set(rule);
    const { code, err } = await broker.ended;
    expect(code).toBe(1);
    expect(err).toMatch(/"broker\.failed"/);
    expect(err).toMatch(message);

    faults.set();
    await startBroker();
    const before = ledger.acknowledged.length;
    await until(() => ledger.acknowledged.length > before + 500);
    await ledger.relax();
    await ledger.verify();
  });
});

test('data that a failed sync left only in the page cache is rewritten before it is used (B25)', async () => {
  await startBroker();
  await using ledger = await openLedger();
  await ledger.send();
  faults.set('sync data/wal/ eio 1');
  const inDoubt = ledger.send();
  await broker.ended;
  const unproven = await framesPastTheMark();
  expect(unproven.length, 'frames whose sync failed').toBeGreaterThan(0);

  faults.set();
  await startBroker();
  await inDoubt;
  await broker.end('SIGKILL');
  // The kernel marked these pages clean when their sync failed, so they never reach the disk and a power cut loses them.
  const disk = new NodeDisk();
  for (const { path, position, length } of unproven) {
    const file = await disk.open(path, { create: false });
    await file.write(position, [new Uint8Array(length)]);
    await file.close();
  }
  await startBroker();
  await ledger.verify();
  expect(ledger.acknowledged.map(({ value }) => value)).toEqual(['0', '1']);
});

/** Returns the positions of the frames that no later frame marks as durable. */
async function framesPastTheMark(): Promise<{ path: string; position: number; length: number }[]> {
  const disk = new NodeDisk();
  const frames: { path: string; position: number; length: number; lsn: number; durableUpTo: number }[] = [];
  for (const name of await disk.list(home.join('data', 'wal'))) {
    const path = home.join('data', 'wal', name);
    const file = await disk.open(path, { create: false });
    const scan = await scanFile(file, await file.size(), checksums.crc32);
    await file.close();
    for (const { position, header } of scan?.frames ?? []) frames.push({ path, position, ...header });
  }
  const mark = Math.max(...frames.map(({ durableUpTo }) => durableUpTo));
  return frames.filter(({ lsn }) => lsn > mark);
}

test('short writes and reads are completed', async () => {
  faults.set('write,read * short');
  await startBroker();
  await using ledger = await openLedger();
  ledger.press();
  await until(() => ledger.acknowledged.length > 1_000);
  await ledger.relax();
  await ledger.verify();
  await broker.end('SIGKILL');
  await startBroker();
  await ledger.send();
  await ledger.verify();
});

test('the broker refuses records while the disk is full, and resumes when there is space', async () => {
  await startBroker();
  await using ledger = await openLedger();
  await ledger.send();
  // The first write that fails with ENOSPC releases the reserve, which frees some space.
  faults.set('write data/wal/ enospc 1', 'stat * full');
  const waiting = ledger.send();
  await until(() => broker.log.includes('"disk.full"'));
  const impatient = ledger.client.producer({ deliveryTimeoutMs: 500 });
  // On a busy machine, the first send can time out before it has a producer id.
  await expect
    .poll(() => impatient.send('ledger', { value: 'refused' }).then(() => 'acknowledged', String))
    .toMatch(/disk of this broker is nearly full .*Free some space on this disk/);
  await ledger.verify();

  faults.set();
  await waiting;
  await ledger.send();
  await ledger.verify();
  expect(broker.isRunning, broker.log).toBe(true);
});
