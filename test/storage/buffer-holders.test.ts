/** Data that storage keeps or returns stays intact after the replica has released the buffer that it arrived in. */
import { expect, test } from 'vitest';
import { countReferences, release } from '../../src/base/counted-buffers.ts';
import { silentLogger } from '../../src/base/environment.ts';
import type { Entry } from '../../src/entry/entry.ts';
import { LogTail } from '../../src/storage/log/tail.ts';
import { WalGroup } from '../../src/storage/wal/groups.ts';
import { recoverWal } from '../../src/storage/wal/recovery.ts';
import { Wal } from '../../src/storage/wal/wal.ts';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { A, checksums, nextEntry, seeded, TestEnvironment } from './fixture.ts';

const original = nextEntry(undefined);
const whole = new Uint8Array(original.payload);

function received(): Entry {
  const payload = new Uint8Array(whole);
  countReferences(payload);
  return { ...original, payload };
}

test('batches read from the tail stay valid until every reader has released them, even if one releases twice', () => {
  const tail = new LogTail();
  const entry = received();
  tail.push(entry);
  const first = tail.read(0, 1, 1);
  const second = tail.read(0, 1, 1);
  release(entry.payload);
  first.release?.();
  first.release?.();
  expect(second.chunks[0]).toHaveLength(whole.length);
  second.release?.();
  expect(entry.payload).toHaveLength(0);
});

test('entries read from the tail for a follower stay valid', () => {
  const tail = new LogTail();
  const entry = received();
  tail.push(entry);
  const [read] = tail.entriesFrom(1, 1);
  release(entry.payload);
  expect(read?.payload).toHaveLength(whole.length);
});

test('entries that the write-ahead log may have to rewrite stay valid until they are in segments', () => {
  const group = new WalGroup(A);
  const entry = received();
  group.append(entry, 7);
  release(entry.payload);
  // The file of generation 7 is being recycled.
  group.release(1, 7);
  expect(group.liveEntries[0]?.payload).toHaveLength(whole.length);
  group.release(1);
  expect(entry.payload).toHaveLength(0);
});

test('entries that are being moved to a newer write-ahead log file stay valid', () => {
  const group = new WalGroup(A);
  const entry = received();
  group.append(entry, 7);
  release(entry.payload);
  const [run] = group.runsIn(7);
  group.release(1);
  expect(run?.[0]?.payload).toHaveLength(whole.length);
});

test('entries that are returned to a reopened replica stay valid', async () => {
  const environment = new TestEnvironment();
  const disk = new SimDisk(environment, seeded(1));
  await disk.makeDirectory('wal');
  const settings = { fileBytes: 32 * 1024, files: 2, maxFrameBytes: 8 * 1024 };
  const { files, groups, position } = await recoverWal({ disk, path: 'wal', fileBytes: settings.fileBytes, checksums, log: silentLogger });
  const options = { environment, crc32: checksums.crc32, log: silentLogger, settings, flushSegments: async () => {}, failed() {} };
  const wal = new Wal(options, files, groups, position);
  await wal.start(position.unproven, []);
  const entry = received();
  await wal.append([{ group: A, hardState: undefined, truncateTo: undefined, entries: [entry] }]);
  release(entry.payload);
  const state = wal.stateOf(A);
  wal.written(A, 1);
  expect(state?.entries[0]?.payload).toHaveLength(whole.length);
  await wal.close();
});

test('an entry that is replaced with its copy while it is being moved counts as being in the newer file', () => {
  const group = new WalGroup(A);
  group.append(received(), 7);
  const [run = []] = group.runsIn(7);
  const copy = received();
  group.held([copy]);
  group.moved(run, 9);
  expect([group.runsIn(7), group.runsIn(9)[0]?.[0] === copy]).toEqual([[], true]);
});
