/** Headers of stored batches are read without their records to restore producer state. A row's checksum covers the whole header. */
import { describe, expect, it } from 'vitest';
import { readUint32, writeInt32 } from '../../../src/base/big-endian.ts';
import { makeEntry } from '../../../src/entry/codec.ts';
import { stampBatch, storedCrc } from '../../../src/record/batch.ts';
import { MARKER_BYTES, MarkerBuilder } from '../../../src/record/marker.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { type IndexRow, isHeadOf, readIndexRow } from '../../../src/storage/segment/rows.ts';
import type { LogRepair } from '../../../src/storage/types.ts';
import type { SimDisk } from '../../../src/testing/world/disk.ts';
import { log as examples } from '../../golden/examples.ts';
import { readGolden } from '../../golden/files.ts';
import { ALL, check, filled, open, SIGNAL, settings } from '../cleaned-log.ts';
import { A, batchesIn, batchPayload, checksums, cleanBy, type Fixture, fateOf, last, nextEntry, REPLICA, write } from '../fixture.ts';

const { crc32 } = checksums;
const ROW = 72;
const HEADER = Array.from({ length: 61 }, (_, byte) => byte);

const filesOf = ({ disk }: Fixture, pattern: RegExp) => disk.files().filter((path) => pattern.test(path) && disk.sizeOf(path) > 0);
const versionsIn = (rows: Uint8Array) => Array.from({ length: rows.length / ROW }, (_, at) => readUint32(rows, at * ROW + 56) >>> 16);
const damagesOf = (repair: LogRepair, firstIndex: number) => repair.check(firstIndex, async () => {});

/** Returns how many headers are read before one is refused. */
async function headersUntilDamage(log: SegmentedLog): Promise<number> {
  let seen = 0;
  const scan = log.scanBatchHeaders(0, () => void seen++);
  await expect(scan).rejects.toMatchObject({ code: 'STORAGE_ERROR', message: expect.stringContaining('damaged') });
  return seen;
}

/** Rewrites the rows in the format of the previous release, which covered 21 bytes of a payload, or in that of a future release. */
async function makeOther(disk: SimDisk, path: string, release: 'before' | 'to come'): Promise<void> {
  const rows = disk.bytes(path);
  for (let at = 0; at < rows.length; at += ROW) {
    const versionAndFile = readUint32(rows, at + 56);
    const position = readUint32(rows, at + 60);
    const length = readUint32(rows, at + 4);
    const file = path.replace(/entries$/, (versionAndFile & 0xffff) === 0 ? 'log' : 'control');
    const payload = length === 0 ? new Uint8Array(0) : disk.bytes(file).subarray(position, position + length);
    writeInt32(rows, at + 56, versionAndFile + ((release === 'before' ? -2 : 2) << 16));
    writeInt32(rows, at + 64, crc32(payload.subarray(0, 21)));
    writeInt32(rows, at + 68, crc32(rows.subarray(at, at + 68)));
  }
  const file = await disk.open(path, { create: false });
  await file.write(0, [rows]);
  await file.sync();
  await file.close();
}

it('a scan returns a whole marker, from memory or a segment, and detects corruption after its header', async () => {
  const { fixture, storage, log } = await filled(undefined, 0);
  const payload = new MarkerBuilder(checksums.crc32c).build({ producerId: 7, epoch: 1, serial: 9, outcome: 'commit' }, 1_000);
  stampBatch(payload, 1, 1);
  const records = nextEntry(undefined, { bytes: MARKER_BYTES });
  const fields = { index: 2, term: 1, kind: records.kind, nextOffset: 2, recordCount: 1, payloadChecksum: storedCrc(payload) };
  const entries = [records, makeEntry({ ...fields, payload, previous: records })];
  await storage.wal.append([write(entries, { hardState: { term: 1, vote: 0, commit: 2 } })]);
  log.append(entries);
  for (const settle of [async () => {}, () => log.flush()]) {
    await settle();
    const scanned: Uint8Array[] = [];
    await log.scanBatchHeaders(0, (header) => void scanned.push(Uint8Array.from(header)));
    expect(scanned).toEqual([records.payload.subarray(0, 61), payload]);
  }
  // The bit that tells a commit from an abort.
  fixture.disk.corrupt(filesOf(fixture, /\.log$/)[0] ?? '', MARKER_BYTES + 69, 1);
  expect(await headersUntilDamage(log)).toBe(1);
});

describe('the header of a stored batch', () => {
  it.each(['as it came', 'as compaction left it'])(
    '%s: corruption of any byte is detected by a header-only scan (B23, B30)',
    async (state) => {
      const { fixture, storage, log, all } = await filled();
      if (state !== 'as it came') await log.clean(ALL, cleanBy(fateOf), SIGNAL);
      const path = filesOf(fixture, /\.log$/)[0] ?? '';
      expect(/\.1\.log$/.test(path)).toBe(state !== 'as it came');
      const repair = storage.repairOf(A) as LogRepair;
      const [first, second] = batchesIn(fixture.disk.bytes(path)) as [Uint8Array, Uint8Array];
      expect(second.length).toBeGreaterThan(61);
      for (const byte of HEADER) {
        for (const mask of [1, 0x80]) {
          fixture.disk.corrupt(path, first.length + byte, mask);
          expect(await headersUntilDamage(log), `byte ${byte}`).toBe(1);
          expect((await damagesOf(repair, 1)).map(({ file, position }) => [file, position])).toEqual([[path, first.length]]);
          fixture.disk.corrupt(path, first.length + byte, mask);
        }
      }
      await check(log, all, log.cleanedTo);
    },
  );
});

describe('rows of an earlier release', () => {
  const left = batchPayload(0, 3, 70, 900);
  it.each([
    [1, 2, last(examples).payload, 21],
    [2, 2, last(examples).payload, 21],
    [3, 0, left, 21],
    [4, 2, last(examples).payload, 61],
    [5, 0, left, 61],
  ])('version %i is checked as it was written', (version, place, payload, covered) => {
    const row = readIndexRow(readGolden(`segment-index-v${version}`), place * ROW) as IndexRow;
    expect(isHeadOf(row, payload)).toBe(true);
    const noticed = HEADER.filter((byte) => {
      const rotten = payload.slice();
      rotten[byte] = (rotten[byte] ?? 0) ^ 1;
      return !isHeadOf(row, rotten);
    });
    expect(noticed).toEqual(HEADER.slice(0, covered));
  });

  it('coexist with current rows, and can still be read, cleaned and repaired', async () => {
    const before = await filled();
    const { fixture, all } = before;
    await before.log.clean(before.log.cleanable()[2]?.lastIndex ?? 0, cleanBy(fateOf), SIGNAL);
    await before.storage.close();
    for (const path of filesOf(fixture, /\.entries$/)) await makeOther(fixture.disk, path, 'before');
    fixture.restart();
    const { storage, log } = await open(fixture);
    const more = nextEntry(all.at(-1), { bytes: 200, records: 2, timestamp: 2_000 });
    all.push(more);
    await storage.wal.append([write([more], { hardState: { term: 1, vote: 0, commit: more.index } })]);
    log.append([more]);
    await log.flush();
    const rows = filesOf(fixture, /\.entries$/);
    expect(new Set(rows.flatMap((path) => versionsIn(fixture.disk.bytes(path))))).toEqual(new Set([2, 3, 4]));
    expect(new Set(versionsIn(fixture.disk.bytes(last(rows))))).toEqual(new Set([2, 4]));
    await check(log, all, log.cleanedTo);

    const repair = storage.repairOf(A) as LogRepair;
    const { firstReplicableIndex: firstIndex } = log;
    const rotten = all.slice(firstIndex, firstIndex + 1);
    expect(rotten[0]?.recordCount).toBeGreaterThan(0);
    const path = filesOf(fixture, new RegExp(`-${String(firstIndex).padStart(20, '0')}\\.log$`))[0] ?? '';
    const at = readUint32(fixture.disk.bytes(path.replace(/log$/, 'entries')), ROW + 60);
    const files = [path, path.replace(/log$/, 'entries')].map((file) => [file, fixture.disk.bytes(file)] as const);
    fixture.disk.corrupt(path, at + 20);
    await headersUntilDamage(log);
    fixture.disk.corrupt(path, at + 20);
    // Damage after byte 20 is found only when the whole batch is read.
    fixture.disk.corrupt(path, at + 43);
    await log.scanBatchHeaders(0, () => {});
    expect(await damagesOf(repair, firstIndex)).toHaveLength(1);
    await repair.write(firstIndex, rotten, firstIndex + 1);
    expect(await damagesOf(repair, firstIndex)).toEqual([]);
    for (const [file, bytes] of files) expect(fixture.disk.bytes(file)).toEqual(bytes);

    await log.clean(ALL, cleanBy(fateOf), SIGNAL);
    await check(log, all, log.cleanedTo);
    expect(new Set(filesOf(fixture, /\.\d+\.entries$/).flatMap((file) => versionsIn(fixture.disk.bytes(file))))).toContain(5);
    await storage.close();
    fixture.restart();
    await check((await open(fixture)).log, all, log.cleanedTo);
  });
});

it.each(['as it came', 'as compaction left it'])(
  'a log with rows from a newer release, %s, is refused and left unchanged',
  async (state) => {
    const { fixture, storage, log } = await filled();
    if (state !== 'as it came') await log.clean(ALL, cleanBy(fateOf), SIGNAL);
    await storage.close();
    const paths = filesOf(fixture, state === 'as it came' ? /\.entries$/ : /\.1\.entries$/);
    for (const path of paths) await makeOther(fixture.disk, path, 'to come');
    fixture.restart();
    const before = filesOf(fixture, /groups/).map((path) => [path, fixture.disk.bytes(path)]);
    const again = await fixture.open();
    await expect(again.openLog(A, settings, REPLICA)).rejects.toMatchObject({
      code: 'DATA_DIRECTORY',
      message: expect.stringMatching(/written by a newer release \(format [67], this one reads up to 5\)\. Start that release/),
    });
    expect(filesOf(fixture, /groups/).map((path) => [path, fixture.disk.bytes(path)])).toEqual(before);
  },
);
