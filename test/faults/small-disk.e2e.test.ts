/** Runs a real broker on a file system that actually fills up. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { BrokerUnderTest, freePorts, until } from '../processes.ts';
import { Ledger } from './ledger.ts';
import { SmallFileSystem } from './small-file-system.ts';

const MIB = 2 ** 20;
const SIZE_MIB = 48;
const WATERMARK_MIB = 8;

let disk: SmallFileSystem;
let broker: BrokerUnderTest;
let ledger: Ledger;
let bootstrap: string;

beforeEach(async () => {
  disk = await SmallFileSystem.mount(SIZE_MIB);
  bootstrap = `127.0.0.1:${await freePorts(1)}`;
  await startBroker();
  ledger = await Ledger.open(bootstrap);
});

afterEach(async () => {
  await ledger[Symbol.asyncDispose]();
  await broker.end('SIGKILL');
  await disk[Symbol.asyncDispose]();
});

async function startBroker(): Promise<void> {
  const settings = {
    'node.id': 1,
    'log.dir': `${disk.path}/data`,
    listeners: `A://${bootstrap}`,
    'flotilla.wal.file.bytes': '1MiB',
    'log.segment.bytes': '1MiB',
    'flotilla.disk.free.min.bytes': `${WATERMARK_MIB}MiB`,
    'flotilla.disk.reserve.bytes': '4MiB',
  };
  const argv = Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]);
  broker = await new BrokerUnderTest(argv, { within: disk.within }).ready();
}

/** The broker logs `disk.full` directly if the disk fills faster than it checks. */
const REFUSES = /"disk\.(nearly-)?full"/;

/** Sends until the broker rejects records, then checks the error that a client with a short timeout gets. */
async function fillUp(): Promise<void> {
  ledger.press(4);
  await until(() => REFUSES.test(broker.log));
  const impatient = ledger.client.producer({ deliveryTimeoutMs: 1_000 });
  await expect(impatient.send('ledger', { value: 'refused' })).rejects.toThrow(/disk of this broker is nearly full .*or try again/);
}

/** Checks that the broker accepts records again without a restart, and still has all of them after a restart. */
async function takesMoreThan(kept: number): Promise<void> {
  await until(() => ledger.acknowledged.length > kept + 1_000);
  await ledger.relax();
  await ledger.verify();
  expect(broker.isRunning, broker.log).toBe(true);

  await broker.end('SIGKILL');
  await startBroker();
  await ledger.verify();
}

test('a broker that fills its disk still serves fetches and deletions, and accepts records again without a restart', async () => {
  await fillUp();
  expect(disk.freeBytes).toBeGreaterThan(0);
  const kept = ledger.acknowledged.length;
  await ledger.verify();

  // Delete all but the newest records, so that whole segments are removed.
  const before = (ledger.acknowledged.at(-1)?.offset ?? 0) - 100;
  await ledger.client.admin.deleteRecords([{ topic: 'ledger', partition: 0, before }]);
  await until(() => broker.log.includes('"disk.space-recovered"'));
  await takesMoreThan(kept);
});

test('if another program fills the disk, the broker keeps acknowledged records, and accepts more once there is space', async () => {
  ledger.press(4);
  await until(() => ledger.acknowledged.length > 1_000);
  // This is more than the free space, so the write fills the tmpfs and then fails.
  expect(() => disk.fill('of-others', SIZE_MIB * MIB)).toThrow('ENOSPC');
  await until(() => REFUSES.test(broker.log));
  await ledger.verify();

  const kept = ledger.acknowledged.length;
  disk.remove('of-others');
  await takesMoreThan(kept);
});
