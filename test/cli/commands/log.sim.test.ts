import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { LOG_ORIGIN } from '../../../src/entry/chain.ts';
import { makeEntry } from '../../../src/entry/codec.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';
import { nodeEnvironment } from '../../../src/platform/environment.ts';
import { BatchAttribute, BatchField, readBatchHeader, stampMaxTimestamp, storedCrc } from '../../../src/record/batch.ts';
import { initDirectory } from '../../../src/storage/directory/identity.ts';
import { encodeRemoteTier } from '../../../src/storage/log/remote-tier.ts';
import { openStorage } from '../../../src/storage/storage.ts';
import { TransactionalLog } from '../../record/transactional-log.ts';
import { A, chainOf, checksums, cleanBy, groupKey, nextEntry, REPLICA, write } from '../../storage/fixture.ts';
import { flotilla } from '../command-line.ts';

const topicId = 'a'.repeat(32);
let directory: string;
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-log-'));
  const disk = new NodeDisk();
  const access = { disk, path: directory, crc32: checksums.crc32 };
  await initDirectory(access, { brokerId: 4 as BrokerId, random: nodeEnvironment });
  const settings = { walFileBytes: 1 << 20, walFiles: 2 };
  const failed = (error: Error): void => expect.fail(error.message);
  const storage = await openStorage({ ...access, ...checksums, environment: nodeEnvironment, log: silentLogger, settings, failed });
  const { log } = await storage.openLog(A, { segmentBytes: 20_000 }, REPLICA);
  for (const entry of chainOf(30, { bytes: 2000 })) {
    await storage.wal.append([write([entry], { hardState: { term: 1, vote: 0, commit: entry.index } })]);
    log.append([entry]);
  }
  const other = { ...write(chainOf(2)), group: groupKey(1), hardState: { term: 5, vote: 0, commit: 0 } as const };
  await storage.openLog(groupKey(1), { segmentBytes: 20_000 }, REPLICA);
  await storage.wal.append([other]);
  await storage.close();
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const files = () => readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();

function damage(ending: string, position: number): string {
  const name = join(directory, files().find((file) => file.endsWith(ending)) ?? '');
  const bytes = readFileSync(name);
  bytes[position] = (bytes[position] ?? 0) ^ 0xff;
  writeFileSync(name, bytes);
  return name;
}

/** Writes sixty batches and compacts them, keeping every tenth. Returns the index that compaction reached. */
async function compact(): Promise<number> {
  const access = { disk: new NodeDisk(), path: directory, crc32: checksums.crc32 };
  const failed = (error: Error): void => expect.fail(error.message);
  const storage = await openStorage({ ...access, ...checksums, environment: nodeEnvironment, log: silentLogger, failed });
  const { log } = await storage.openLog(A, { segmentBytes: 20_000 }, REPLICA);
  log.snapshotSource = () => new Uint8Array(8);
  const all = chainOf(60, { bytes: 2000 });
  await storage.wal.append([write(all.slice(30), { hardState: { term: 1, vote: 0, commit: 60 } })]);
  for (const entry of all.slice(30)) log.append([entry]);
  await log.flush();
  await storage.wal.append([]);
  await log.clean(
    Number.MAX_SAFE_INTEGER,
    cleanBy((offset) => (offset % 10 === 0 ? 'kept' : 'gone')),
    new AbortController().signal,
  );
  const { cleanedTo } = log;
  await storage.close();
  expect(cleanedTo).toBeGreaterThan(20);
  return cleanedTo;
}

describe('log describe', () => {
  it('shows the owner and the contents of the directory', async () => {
    const { out, code } = await flotilla(['log', 'describe', directory]);
    expect(code).toBe(0);
    expect(out).toMatch(/broker 4 of cluster none yet; directory [0-9a-f]{32}\n/);
    expect(out).toMatch(new RegExp(`${topicId}-0 +7 +1 +1 to 30 +30 +0 +0 +\\d+ +\\d+(\\.\\d)? kB +0 +intact`));
    expect(out).toMatch(new RegExp(`${topicId}-1 +7 +5 +1 to 2 +0 +0 +0 +0 +0 B +2 +intact`));
  });

  it('says up to which entry a log is compacted', async () => {
    // Each entry holds one record here, and the first has offset 0.
    const cleanedTo = await compact();
    const { out } = await flotilla(['log', 'describe', directory]);
    expect(out).toMatch(new RegExp(`${topicId}-0 +7 +1 +1 to 60 +60 +${cleanedTo} +0 `));
    const { json } = await flotilla(['log', 'describe', directory, '--json']);
    expect(json).toMatchObject({ replicas: [{ cleanedIndex: cleanedTo }, { cleanedIndex: 0, cleanedSegments: 0 }] });
  });

  it('prints JSON and leaves no file behind', async () => {
    const before = files();
    const { json, code } = await flotilla(['log', 'describe', directory, '--json']);
    expect(code).toBe(0);
    expect(json).toMatchObject({ identity: { brokerId: 4 }, replicas: [{ name: `${topicId}-0`, lastIndex: 30 }, { entriesInWal: 2 }] });
    expect(json).toMatchObject({ replicas: [{ intact: true }, {}] });
    expect(files()).toEqual(before);
  });

  it('refuses a path that is not a data directory, and a directory that is in use', async () => {
    expect(await flotilla(['log', 'describe', join(directory, 'groups')])).toMatchObject({
      code: 1,
      err: expect.stringContaining('is not a data directory'),
    });
    expect(await flotilla(['log', 'describe', join(directory, 'none')])).toMatchObject({
      code: 1,
      err: expect.stringContaining('no directory'),
    });
    const lock = await new NodeDisk().lock(directory);
    expect(await flotilla(['log', 'describe', directory])).toMatchObject({ code: 1, err: expect.stringContaining(`${process.pid}`) });
    await lock.release();
  });
});

describe('log verify', () => {
  it('exits with 0 if nothing is damaged', async () => {
    const { out, err, code } = await flotilla(['log', 'verify', directory]);
    expect({ out, code }).toEqual({ out: '', code: 0 });
    expect(err).toMatch(/^Verified 2 replicas, 30 entries in segments, \d+ flush frames\. No damage found\.\n$/);
  });

  it('reports the file, position and kind of damage, and exits with 1', async () => {
    const name = damage('.log', 2100);
    const { out, err, code } = await flotilla(['log', 'verify', directory]);
    expect(code).toBe(1);
    expect(out).toBe(`${name}:2000: ${topicId}-0: entry 2 does not match its checksum\n`);
    expect(err).toContain('1 damaged place');
    const { json } = await flotilla(['log', 'verify', directory, '--json']);
    expect(json).toMatchObject({ replicas: 2, entries: 30, damage: [{ file: name, position: 2000 }] });
  });
});

describe('log dump', () => {
  it('reads a log that was set aside, which may be the only copy', async () => {
    const access = { disk: new NodeDisk(), path: directory, ...checksums, environment: nodeEnvironment, log: silentLogger };
    const storage = await openStorage({ ...access, failed: (error) => expect.fail(error.message) });
    expect(await storage.abandonLog(A, { segmentBytes: 20_000 }, 29)).toBe(true);
    await storage.close();
    const { out, code } = await flotilla(['log', 'dump', directory, '--aside', '--partition', `${topicId}-0`]);
    expect([code, out.trim().split('\n').length]).toEqual([0, 30]);
    expect((await flotilla(['log', 'describe', directory])).out).toMatch(new RegExp(`set aside \\(.*\\): ${topicId}-0\\n`));
  });

  const partition = ['--partition', `${topicId}-0`];

  it('prints a line for each batch', async () => {
    const { out, code } = await flotilla(['log', 'dump', directory, ...partition, '--from', '3', '--max', '2']);
    expect(code).toBe(0);
    expect(out).toBe(
      'index 4 term 1 offsets 3 to 3 2000 bytes none 1970-01-01T00:00:01.004Z producer 0/0 from 0\n' +
        'index 5 term 1 offsets 4 to 4 2000 bytes none 1970-01-01T00:00:01.005Z producer 0/0 from 0\n',
    );
  });

  it('starts at a given time', async () => {
    const argv = ['log', 'dump', directory, ...partition, '--max', '1', '--from'];
    expect((await flotilla([...argv, '@1970-01-01T00:00:01.005Z'])).out).toContain('offsets 4 to 4');
    expect((await flotilla([...argv, 'end'])).code).toBe(2);
  });

  it('includes entries that are only in the write-ahead log', async () => {
    const { out } = await flotilla(['log', 'dump', directory, '--partition', `${topicId}-1`]);
    expect(out.match(/in the write-ahead log/g)).toHaveLength(2);
  });

  it('shows the batches that remain after compaction', async () => {
    const cleanedTo = await compact();
    const { out, code } = await flotilla(['log', 'dump', directory, '--partition', `${topicId}-0`]);
    expect(code).toBe(0);
    const lines = out.trim().split('\n');
    const left = lines.filter((line) => !line.endsWith(' cleaned'));
    expect(left.slice(0, 2).map((line) => line.slice(0, 30))).toEqual(['index 1 term 1 offsets 0 to 0 ', 'index 11 term 1 offsets 10 to ']);
    expect(lines.filter((line) => line.endsWith(' cleaned')).join()).toContain(`offsets ${cleanedTo - 1} to ${cleanedTo - 1} 0 bytes`);
    expect((await flotilla(['log', 'verify', directory])).code).toBe(0);
  });

  it('lists the partitions if none is given, and refuses an unknown one', async () => {
    expect(await flotilla(['log', 'dump', directory])).toMatchObject({
      code: 1,
      err: expect.stringContaining(`${topicId}-0, ${topicId}-1`),
    });
    expect(await flotilla(['log', 'dump', directory, '--partition', 'x/0'])).toMatchObject({
      code: 1,
      err: expect.stringContaining('no partition x/0'),
    });
  });

  it('marks a damaged batch, continues, and exits with 1', async () => {
    damage('.log', 2100);
    const { out, code } = await flotilla(['log', 'dump', directory, ...partition]);
    expect(code).toBe(1);
    expect(out.split('\n').filter((line) => line.endsWith('DAMAGED'))).toHaveLength(1);
    expect(out.trim().split('\n')).toHaveLength(30);
  });
});

describe('a log with transactions', () => {
  const name = `${topicId}-2`;
  const writes = [{ key: 'a', deletes: false }];

  /** Stores the first three batches in segments, and the others only in the write-ahead log. */
  async function store(batches: readonly Uint8Array[]): Promise<void> {
    const entries: Entry[] = [];
    for (const payload of batches) {
      const previous = entries.at(-1) ?? LOG_ORIGIN;
      const { recordCount } = readBatchHeader(payload);
      const place = { index: previous.index + 1, term: 1, nextOffset: previous.nextOffset + recordCount, previous };
      entries.push(makeEntry({ ...place, kind: EntryKind.batch, recordCount, payload, payloadChecksum: storedCrc(payload) }));
    }
    const access = { disk: new NodeDisk(), path: directory, ...checksums, environment: nodeEnvironment, log: silentLogger };
    const storage = await openStorage({ ...access, failed: (error) => expect.fail(error.message) });
    const { log } = await storage.openLog(groupKey(2), { segmentBytes: 20_000 }, REPLICA);
    await storage.wal.append([write(entries, { group: groupKey(2), hardState: { term: 1, vote: 0, commit: 3 } })]);
    log.append(entries.slice(0, 3));
    await storage.close();
  }

  it('dump shows markers but not as records, and verify reports open transactions', async () => {
    const log = new TransactionalLog();
    for (const producerId of [1, 2]) log.add({ producerId, writes });
    log.add({ producerId: 1, outcome: 'commit' });
    log.add({ producerId: 2, outcome: 'abort' });
    for (const producerId of [1, 1]) log.add({ producerId, writes });
    await store(log.batches);
    const dump = ['log', 'dump', directory, '--partition', name];
    expect((await flotilla([...dump, '--from', '1', '--max', '3'])).out.split('\n')).toEqual([
      'index 2 term 1 offsets 1 to 1 70 bytes none 1970-01-01T00:00:01.000Z producer 2/0 from 0 transactional',
      'index 3 term 1 offsets 2 to 2 78 bytes commit marker 1970-01-01T00:00:01.000Z producer 1/0 serial 2',
      'index 4 term 1 offsets 3 to 3 78 bytes abort marker 1970-01-01T00:00:01.000Z producer 2/0 serial 3 (in the write-ahead log)',
      '',
    ]);
    const marker = { transactional: true, control: true, producerId: 2, producerEpoch: 0, marker: { outcome: 'abort', serial: 3 } };
    expect((await flotilla([...dump, '--from', '3', '--max', '1', '--json'])).json).toMatchObject(marker);
    expect((await flotilla([...dump, '--records'])).out).toMatch(/^a\W0\na\W1\na\W4\na\W5\n$/);

    const { err, code } = await flotilla(['log', 'verify', directory]);
    expect(code).toBe(0);
    expect(err).toContain(
      `${name}: transactions: 1 committed, 1 aborted, 1 open\n${name}: producer 1/0 has an open transaction from offset 4\n`,
    );
    expect((await flotilla(['log', 'verify', directory, '--json'])).json).toMatchObject({
      transactions: [{ name, committed: 1, aborted: 1, open: [{ producerId: 1, epoch: 0, firstOffset: 4 }] }],
    });
  });

  it('is reported as damaged if a control batch is not a marker', async () => {
    const batch = new TransactionalLog().add({ producerId: 1, writes });
    batch[BatchField.attributes + 1] = BatchAttribute.transactional | BatchAttribute.control;
    stampMaxTimestamp(batch, 1_000, checksums.crc32c);
    await store([batch]);
    const { out, code } = await flotilla(['log', 'verify', directory]);
    expect(code).toBe(1);
    expect(out).toContain(`${name}: entry 1, at offset 0, is a control batch but not a transaction marker`);
    expect((await flotilla(['log', 'dump', directory, '--partition', name])).out).toContain('INVALID marker');
  });
});

it('tells the start of a tiered log from the start of its files', async () => {
  const access = { disk: new NodeDisk(), path: directory, ...checksums, environment: nodeEnvironment, log: silentLogger };
  const failed = (error: Error): void => expect.fail(error.message);
  const storage = await openStorage({ ...access, settings: { walFileBytes: 1 << 20, walFiles: 2 }, failed });
  const group = groupKey(2);
  const { log } = await storage.openLog(group, { segmentBytes: 20_000 }, REPLICA);
  log.snapshotSource = () => Uint8Array.of(1);
  const batches = chainOf(30, { bytes: 2000 });
  const end = batches.at(-1)!.nextOffset;
  const payload = encodeRemoteTier({ localStartOffset: end - 1, endOffset: end, manifest: new Uint8Array(0) });
  for (const entry of [...batches, nextEntry(batches.at(-1)!, { kind: EntryKind.remoteTier, payload })]) {
    await storage.wal.append([{ ...write([entry], { hardState: { term: 1, vote: 0, commit: entry.index } }), group }]);
    log.append([entry]);
  }
  // As retention does, because segments that are still being written stay.
  const reclaimed = () => {
    log.reclaimSoon();
    return log.sizeBytes;
  };
  await expect.poll(reclaimed, { timeout: 20_000 }).toBeLessThan(30_000);
  await storage.close();

  const { name, logStartOffset, localStartOffset } = JSON.parse((await flotilla(['log', 'describe', directory, '--json'])).out).replicas[2];
  expect([logStartOffset, localStartOffset > 0]).toEqual([0, true]);
  const noted = { code: 0, err: expect.stringContaining(`the records before offset ${localStartOffset} are only in the bucket`) };
  expect(await flotilla(['log', 'verify', directory])).toMatchObject(noted);
  const out = expect.stringContaining(`remoteTier 17 bytes, uploaded below ${end}, local from ${end - 1}`);
  expect(await flotilla(['log', 'dump', directory, '--partition', name])).toMatchObject({ ...noted, out });
});
