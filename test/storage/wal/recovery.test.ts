/**
 * What a start recovers from write-ahead log files. The tests write them frame by frame, as a process, a crash or corruption leaves them.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { GroupKey } from '../../../src/base/ids.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import { FrameBuffer, type NewRow, RowKind } from '../../../src/storage/wal/frame.ts';
import { readWal, recoverWal } from '../../../src/storage/wal/recovery.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { A, chainOf, checksums, groupKey, seeded, TestEnvironment } from '../fixture.ts';

const B = groupKey(1);
const FILE_BYTES = 64 * 1024;
const entries = chainOf(12, { bytes: 500 });

type Said = Partial<Omit<NewRow, 'sequence'>> & Pick<NewRow, 'kind'>;
const hardState = (term: number, vote = 0, commit = 0, group = A): Said => ({
  kind: RowKind.hardState,
  group,
  term,
  index: vote,
  extra: commit,
});
const has = (from: number, to: number, group = A, kind: Said['kind'] = RowKind.entries): Said => {
  const run = entries.slice(from - 1, to);
  return { kind, group, index: from, extra: run.length, entries: run };
};
const synced = (index: number, group = A): Said => ({ kind: RowKind.synced, group, index });
const truncated = (index: number): Said => ({ kind: RowKind.truncate, index });

interface Position {
  readonly path: string;
  readonly at: number;
  readonly length: number;
}

/** Writes frames as the log does. Each has the next number and names its predecessor, which is durable. */
class Log {
  readonly disk = new SimDisk(new TestEnvironment(), seeded(1));
  lsn = 0;
  generation = 0;
  oldestGeneration = 1;
  durableUpTo: number | undefined;
  readonly #buffer = new FrameBuffer(checksums.crc32);
  readonly #sequences = new Map<GroupKey, number>();
  #checksum = 0;
  #file = 0;
  #position = 0;

  /** Switches to a file, by default the next one, with a new generation. */
  turn(file = this.#file + 1): this {
    this.#file = file;
    this.generation++;
    this.#position = 0;
    return this;
  }

  async frame(...rows: readonly Said[]): Promise<Position> {
    const numbered = rows.map((row): NewRow => {
      const { group = A } = row;
      const sequence = (this.#sequences.get(group) ?? 0) + 1;
      this.#sequences.set(group, sequence);
      return { group, damaged: false, term: 0, index: 0, extra: 0, entries: undefined, sequence, ...row };
    });
    const { generation, oldestGeneration, durableUpTo = this.lsn } = this;
    const place = { firstOfFile: this.#position === 0, generation, oldestGeneration, nonce: 1000 + generation };
    const { bytes, checksum } = this.#buffer.encode({ ...place, lsn: ++this.lsn, durableUpTo, previousChecksum: this.#checksum }, numbered);
    this.#checksum = checksum;
    const path = `wal/${String(this.#file).padStart(8, '0')}.wal`;
    const file = await this.disk.open(path, { create: true });
    if ((await file.size()) < FILE_BYTES) await file.truncate(FILE_BYTES);
    await file.write(this.#position, [bytes]);
    await file.close();
    const at = this.#position;
    this.#position += bytes.length;
    return { path, at, length: bytes.length };
  }

  /** Corrupts these bytes of the frame. */
  rot({ path, at }: Position, ...places: readonly number[]): void {
    for (const place of places) this.disk.corrupt(path, at + place);
  }

  recover() {
    return recoverWal({ disk: this.disk, path: 'wal', fileBytes: FILE_BYTES, checksums, log: silentLogger });
  }

  /** Recovers the log, and returns a summary of a group's state. */
  async found(group = A) {
    const { recovered } = await this.recover();
    const known = recovered.get(group);
    return (
      known && {
        ...known.hardState,
        entries: known.entries.map(({ index, term }) => (term === 1 ? index : `${index}/${term}`)),
        whole: known.whole,
      }
    );
  }
}

const upTo = (last: number, first = 1) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
let log: Log;

beforeEach(async () => {
  log = new Log();
  await log.disk.makeDirectory('wal');
  log.turn();
});

describe('an intact write-ahead log', () => {
  it('yields the newest state of each group', async () => {
    await log.frame(hardState(1, 7, 0), has(1, 4), hardState(2, 8, 1, B), has(1, 2, B));
    await log.frame(hardState(3, 9, 2), synced(2), has(5, 8));
    await log.frame(truncated(6), { ...has(7, 7), entries: chainOf(1, { after: entries[5], term: 3 }) });
    expect(await log.found()).toEqual({ term: 3, vote: 9, commit: 2, entries: [3, 4, 5, 6, '7/3'], whole: true });
    expect(await log.found(B)).toEqual({ term: 2, vote: 8, commit: 1, entries: [1, 2], whole: true });
    const { groups, position } = await log.recover();
    expect(groups.get(A)).toMatchObject({ synced: 2, syncedDurably: 2, sequence: 7, damaged: false });
    expect(position).toMatchObject({ lsn: 3, durableUpTo: 2, generation: 1 });
  });

  it('marks a group as incomplete until a later row clears the mark', async () => {
    await log.frame({ ...hardState(1), damaged: true });
    expect((await log.found())?.whole).toBe(false);
    await log.frame(synced(0));
    expect((await log.found())?.whole).toBe(true);
  });

  it('has nothing of a forgotten group, and everything of a later group with the same key', async () => {
    await log.frame(hardState(5, 1), has(1, 4));
    await log.frame({ kind: RowKind.forget });
    expect(await log.found()).toBeUndefined();
    // That row may not be durable, so it must be written again.
    expect([...(await log.recover()).position.unproven.keys()]).toEqual([expect.objectContaining({ key: A, forgotten: true })]);
    await log.frame(hardState(1), has(1, 1));
    expect(await log.found()).toEqual({ term: 1, vote: 0, commit: 0, entries: [1], whole: true });
    expect([...(await log.recover()).position.unproven.keys()]).toEqual([expect.objectContaining({ key: A, forgotten: false })]);
  });

  it('reports the rows to rewrite, which are those that no later frame records as durable', async () => {
    await log.frame(hardState(1), has(1, 4), hardState(1, 0, 0, B));
    await log.frame(has(5, 6));
    const { position } = await log.recover();
    expect([...position.unproven].map(([{ key }, some]) => [key, some.map(({ index }) => index)])).toEqual([[A, [5, 6]]]);
    expect([...position.touched].map(([generation, groups]) => [generation, [...groups].map(({ key }) => key)])).toEqual([[1, [A]]]);
    await log.frame();
    expect((await log.recover()).position.unproven.size).toBe(0);
  });

  it('continues across files, and treats a void file as free and ignores its contents', async () => {
    await log.frame(hardState(1), has(1, 3), has(1, 2, B));
    log.turn();
    await log.frame(hardState(1), has(4, 6));
    log.turn();
    await log.frame(hardState(1));
    const generations = async () => {
      const { files } = await log.recover();
      return [files.usedCount, files.freeCount, files.oldest.generation];
    };
    expect([await log.found(), await generations()]).toEqual([{ term: 1, vote: 0, commit: 0, entries: upTo(6), whole: true }, [3, 0, 1]]);
    log.oldestGeneration = 2;
    await log.frame(has(1, 3, A, RowKind.moved));
    await log.frame();
    expect([await log.found(), await generations()]).toEqual([{ term: 1, vote: 0, commit: 0, entries: upTo(6), whole: true }, [2, 1, 2]]);
    expect(await log.found(B)).toBeUndefined();
    // The free file is overwritten from its start. Its old content remains after the new frames.
    log.turn(1);
    await log.frame(hardState(2), has(7, 7));
    expect([await log.found(), await generations()]).toEqual([{ term: 2, vote: 0, commit: 0, entries: upTo(7), whole: true }, [3, 0, 2]]);
  });

  it('gets one file per start that wrote nothing new, and frees all but the last of them', async () => {
    await log.frame(hardState(1), has(1, 3));
    await log.frame();
    log.turn();
    // A start that could not sync. The next start switches files again, and records that.
    log.durableUpTo = 2;
    await log.frame(hardState(1));
    expect((await log.recover()).unprovenFiles).toEqual([2]);
    log.turn();
    await log.frame(hardState(1));
    log.durableUpTo = undefined;
    await log.frame();
    const { files, unprovenFiles } = await log.recover();
    expect([files.usedCount, files.freeCount, unprovenFiles]).toEqual([2, 1, []]);
    expect(await log.found()).toMatchObject({ entries: [1, 2, 3], whole: true });
  });
});

describe('the last frame of a log', () => {
  it.each([
    ['its header', [0]],
    ['its rows', [70]],
    ['an entry', [300]],
    ['both copies of its header and rows', [0, 70, 8_191, 8_100]],
  ])('is ignored without loss after damage to %s, because it was never acknowledged (B22)', async (_what, places) => {
    await log.frame(hardState(1), has(1, 3), hardState(1, 0, 0, B));
    const torn = await log.frame(hardState(2), has(4, 12));
    expect(torn.length).toBe(8_192);
    log.rot(torn, ...places);
    expect(await log.found()).toEqual({ term: 1, vote: 0, commit: 0, entries: [1, 2, 3], whole: true });
    expect((await log.recover()).position).toMatchObject({ lsn: 1, durableUpTo: 0 });
    // A start continues in another file after the last intact frame, and reuses the number that follows it.
    log.lsn = 1;
    log.turn();
    await log.frame(hardState(3), has(4, 5));
    expect(await log.found()).toEqual({ term: 3, vote: 0, commit: 0, entries: upTo(5), whole: true });
  });
});

describe('a frame that a start found only in the page cache', () => {
  it('is ignored without loss if it is torn later, but is damage if it was recorded as durable (B22)', async () => {
    for (const durableUpTo of [1, 2]) {
      log = new Log();
      await log.disk.makeDirectory('wal');
      log.turn();
      await log.frame(hardState(1), has(1, 3));
      const torn = await log.frame(has(4, 12));
      log.turn();
      log.durableUpTo = durableUpTo;
      await log.frame(hardState(1));
      log.rot(torn, 300);
      const whole = durableUpTo === 1;
      expect(await log.found()).toEqual({ term: 1, vote: 0, commit: 0, entries: [1, 2, 3], whole });
      if (!whole) continue;
      // The result is the same after the start has rewritten everything.
      await log.frame(truncated(12), has(4, 12, A, RowKind.moved));
      expect(await log.found()).toEqual({ term: 1, vote: 0, commit: 0, entries: upTo(3), whole });
      log.durableUpTo = undefined;
      await log.frame();
      expect(await log.found()).toEqual({ term: 1, vote: 0, commit: 0, entries: upTo(12), whole });
    }
  });

  it('does not void a file until all live data is durable elsewhere (B25)', async () => {
    await log.frame(hardState(1), has(1, 3));
    log.turn();
    await log.frame(hardState(1), has(4, 5));
    log.oldestGeneration = 2;
    await log.frame(has(1, 3, A, RowKind.moved));
    const { files, unprovenFiles } = await log.recover();
    expect([files.usedCount, files.freeCount, unprovenFiles]).toEqual([2, 0, [1]]);
    await log.frame();
    const later = await log.recover();
    expect([later.files.usedCount, later.files.freeCount, later.unprovenFiles]).toEqual([1, 1, []]);
  });
});

describe('a corrupt frame followed by others (B22)', () => {
  /** Writes three frames. The middle one has both groups, and the last has only A. */
  async function rotted(...places: readonly number[]): Promise<void> {
    await log.frame(hardState(1), has(1, 2), hardState(1, 0, 0, B), has(1, 2, B));
    const middle = await log.frame(has(3, 6), hardState(2, 5, 0, B));
    log.rot(middle, ...places.map((place) => (place < 0 ? middle.length + place : place)));
    await log.frame(hardState(2, 7));
    await log.frame();
  }
  const all = { term: 2, vote: 7, commit: 0, entries: upTo(6), whole: true };
  const other = { term: 2, vote: 5, commit: 0, entries: [1, 2], whole: true };

  it.each([
    ['its header', [3]],
    ['its rows', [64]],
    ['its leading header and rows', [3, 100]],
    ['the copies at its end', [-1, -100]],
  ])('loses nothing after damage to %s, because everything but the entries is stored twice', async (_what, places) => {
    await rotted(...places);
    expect([await log.found(), await log.found(B)]).toEqual([all, other]);
  });

  // Damage the payload of entry 4, and optionally one copy of the data that is stored twice.
  it.each([[[]], [[-1, -100]], [[3, 64]]])('loses the corrupt entry and the later ones, but only in its own group', async (others) => {
    await rotted(64 + 128 + 548 + 100, ...others);
    expect(await log.found()).toEqual({ ...all, entries: [1, 2, 3], whole: false });
    expect(await log.found(B)).toEqual(other);
  });

  it('loses nothing if the entries were rewritten or are in segments by now', async () => {
    await rotted(64 + 128 + 548 + 100);
    await log.frame(has(4, 6, A, RowKind.moved));
    expect(await log.found()).toEqual(all);
    await log.frame(synced(6));
    expect(await log.found()).toEqual({ ...all, entries: [] });
  });

  it('with unknown contents makes every group incomplete, except those with no gap in their row sequence', async () => {
    const C = groupKey(2);
    await log.frame(hardState(1), hardState(1, 0, 0, B), hardState(1, 0, 0, C));
    const middle = await log.frame(has(1, 2));
    log.rot(middle, 3, 64, middle.length - 1, middle.length - 100);
    await log.frame(hardState(2), hardState(2, 0, 0, B));
    await log.frame();
    expect(await Promise.all([A, B, C].map(async (group) => (await log.found(group))?.whole))).toEqual([false, true, false]);
  });

  it('is detected as lost if the remains of the torn next frame show that it was durable', async () => {
    await log.frame(hardState(1));
    const lost = await log.frame(has(1, 2));
    const torn = await log.frame(has(3, 4));
    log.rot(lost, 400);
    log.rot(torn, 400);
    expect((await log.found())?.whole).toBe(false);
  });
});

describe('missing or invalid write-ahead log files', () => {
  it('a frame that a misdirected write put over another is not mistaken for that frame', async () => {
    const first = await log.frame(hardState(1), has(1, 2));
    const second = await log.frame(has(3, 4));
    await log.frame(has(5, 6));
    await log.frame();
    const file = await log.disk.open(first.path, { create: false });
    await file.write(second.at, [log.disk.bytes(first.path).subarray(0, first.length)]);
    expect(await log.found()).toMatchObject({ term: 1, entries: [1, 2], whole: false });
  });

  it('a file from a newer release stops the start and is left unchanged', async () => {
    await log.frame(hardState(1));
    const path = 'wal/00000001.wal';
    const newer = log.disk.bytes(path).subarray(0, 64).with(5, 2);
    new DataView(newer.buffer).setUint32(60, checksums.crc32(newer.subarray(0, 60)));
    await (await log.disk.open(path, { create: false })).write(0, [newer]);
    const before = log.disk.bytes(path);
    await expect(log.recover()).rejects.toThrow('A file of the write-ahead log was written by a newer release');
    expect(Buffer.compare(log.disk.bytes(path), before)).toBe(0);
  });

  it('a missing first or middle file makes the group incomplete', async () => {
    for (const missing of [1, 2]) {
      log = new Log();
      await log.disk.makeDirectory('wal');
      for (const from of [1, 3, 5]) {
        log.turn();
        await log.frame(hardState(1), has(from, from + 1));
      }
      expect((await log.found())?.whole).toBe(true);
      await log.disk.remove(`wal/0000000${missing}.wal`);
      expect((await log.found())?.whole, `file ${missing}`).toBe(false);
    }
  });

  it('a file that is smaller than the configured size is kept while it is in use, and removed once it is free', async () => {
    await log.frame(hardState(1));
    await (await log.disk.open('wal/00000001.wal', { create: false })).truncate(FILE_BYTES / 2);
    const { files } = await log.recover();
    await files.create();
    files.rotate(2);
    expect(log.disk.files()).toEqual(['wal/00000001.wal', 'wal/00000002.wal']);
    await files.retire(1);
    expect([log.disk.files(), files.freeCount]).toEqual([['wal/00000002.wal'], 0]);
  });

  it('a half-created file is removed, and files with other names are left alone', async () => {
    await log.frame(hardState(1));
    for (const [name, bytes] of [
      ['00000007.wal', 4_096],
      ['00000008.wal', FILE_BYTES],
      ['notes.wal', 5],
      ['00000009.wal.old', 5],
    ] as const)
      await (await log.disk.open(`wal/${name}`, { create: true })).truncate(bytes);
    const { files } = await log.recover();
    expect([files.usedCount, files.freeCount]).toEqual([1, 1]);
    expect(log.disk.files()).toEqual(['wal/00000001.wal', 'wal/00000008.wal', 'wal/00000009.wal.old', 'wal/notes.wal']);
    // The next file gets an unused name.
    await files.create();
    expect(log.disk.files()).toContain('wal/00000009.wal');
  });

  it('a frame inside a payload is not mistaken for a frame of the log', async () => {
    const buffer = new FrameBuffer(checksums.crc32);
    const foreign = { firstOfFile: false, generation: 1, oldestGeneration: 9, lsn: 99, durableUpTo: 98, previousChecksum: 0, nonce: 5 };
    const payload = new Uint8Array(12_288);
    // Place it so that it begins a page of the file.
    payload.set(buffer.encode(foreign, []).bytes, 4_096 - 64 - 64 - 48);
    const [entry] = chainOf(1) as [Entry];
    await log.frame(hardState(1));
    const around = await log.frame({ ...has(1, 1), entries: [{ ...entry, payload }] }, hardState(4));
    log.rot(around, 3);
    await log.frame(hardState(5));
    expect(await log.found()).toMatchObject({ term: 5 });
    expect((await log.recover()).position.lsn).toBe(3);
  });
});

it('a read-only scan finds the same state, reports damage with its position, and changes nothing', async () => {
  await log.frame(hardState(1), has(1, 2), synced(1));
  const rotten = await log.frame(has(3, 6));
  log.rot(rotten, 64 + 64 + 100);
  await log.frame(hardState(1));
  log.turn();
  await log.frame(hardState(1));
  await (await log.disk.open('wal/00000003.wal', { create: true })).truncate(100);
  const { disk } = log;
  const before = disk.files().map((path) => [path, checksums.crc32(disk.bytes(path))]);
  const { files, groups, damage } = await readWal({ disk, path: 'wal', checksums });
  expect(disk.files().map((path) => [path, checksums.crc32(disk.bytes(path))])).toEqual(before);
  expect(files).toEqual([
    { name: '00000001.wal', bytes: FILE_BYTES, frames: 2, counts: true },
    { name: '00000002.wal', bytes: FILE_BYTES, frames: 1, counts: true },
    { name: '00000003.wal', bytes: 100, frames: 0, counts: false },
  ]);
  expect(groups.get(A)).toMatchObject({ synced: 1, whole: false });
  expect(damage).toEqual([{ file: rotten.path, position: rotten.at, what: 'this flush frame does not match its checksum' }]);
});
