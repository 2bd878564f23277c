/** The report on a damaged segment: where the damage is, what it is, and which entries it affects. */
import { beforeEach, describe, expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { checkSegment, type Damage, kindName, listSegments, storedEntries } from '../../../src/storage/inspection/log.ts';
import { CleanedSegment } from '../../../src/storage/segment/cleaned.ts';
import { type IndexRow, putIndexRow, readIndexRow } from '../../../src/storage/segment/rows.ts';
import { Segment } from '../../../src/storage/segment/segment.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { batchPayload, bytesOf, chainOf, checksums, nextEntry, seeded, TestEnvironment } from '../fixture.ts';

const all: Entry[] = chainOf(4, { bytes: 100, records: 2 });
all.push(nextEntry(all.at(-1), { kind: EntryKind.producerExpiry, payload: new Uint8Array(30) }));
all.push(...chainOf(5, { after: all.at(-1), bytes: 100, records: 2 }));
const first = { index: 1, offset: 0, generation: 0 };
const next = { index: 11, offset: 18 };
const name = `log/${'0'.repeat(20)}-${'1'.padStart(20, '0')}`;

let disk: SimDisk;
let segment: Segment;

beforeEach(async () => {
  disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory('log');
  segment = new Segment(disk, 'log', checksums, first, undefined);
  await segment.append(all);
  await segment.writeDeferred();
  await segment.close();
});

/** Checks the segment as the log's last one, which is durable up to `synced`. Undefined means that this is unknown. */
const ofLast = (synced: number | undefined) => damages(first, undefined, synced);
const ofClosed = () => damages(first, next);

async function damages(base: typeof first, following: typeof next | undefined, synced?: number): Promise<Damage[]> {
  const found: Damage[] = [];
  const options = { disk, directory: 'log', synced, ...checksums, report: (damage: Damage) => void found.push(damage) };
  await checkSegment(options, base, following, async () => {});
  return found;
}

/** Rewrites an entry's row with a valid checksum, but with another position, previous timestamp or entry. */
async function rewriteRow(index: number, change: { position?: number; timestampBefore?: number; entry?: Entry }): Promise<void> {
  const at = (index - 1) * 72;
  const was = readIndexRow(disk.bytes(`${name}.entries`), at) as IndexRow;
  const { position = was.position, timestampBefore = was.maxTimestamp, entry = all[index - 1] as Entry } = change;
  const row = new Uint8Array(72);
  putIndexRow(row, 0, entry, { position, timestampBefore });
  await put('entries', at, row);
}

async function put(extension: string, at: number, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(`${name}.${extension}`, { create: true });
  await file.write(at, [bytes]);
  await file.close();
}

async function cut(extension: string, length: number): Promise<void> {
  const file = await disk.open(`${name}.${extension}`, { create: false });
  await file.truncate(length);
  await file.close();
}

describe('a segment', () => {
  it('that is intact reports no damage, whether closed or active, and the check closes its files', async () => {
    let open = 0;
    disk.intercept = ({ kind }) => {
      open += kind === 'open' ? 1 : kind === 'close' ? -1 : 0;
      return undefined;
    };
    expect([await ofClosed(), await ofLast(10), await ofLast(undefined)]).toEqual([[], [], []]);
    expect(open).toBe(0);
  });

  const other = chainOf(3, { after: all[4], bytes: 100, records: 2, term: 3 });
  const ofTime = { ...all[6], payload: batchPayload(12, 2, 100, 5_000) } as Entry;
  it.each<[string, string, number, [number, number], () => unknown]>([
    ['the row of entry 3 does not match its checksum', 'entries', 144, [3, 3], () => disk.corrupt(`${name}.entries`, 150)],
    ['entry 3 does not match its checksum', 'log', 200, [3, 3], () => disk.corrupt(`${name}.log`, 270)],
    ['entry 3 does not match its checksum', 'log', 200, [3, 3], () => disk.corrupt(`${name}.log`, 203)],
    ['entry 5 does not match its checksum', 'control', 0, [5, 5], () => disk.corrupt(`${name}.control`, 29)],
    ['entry 10 has 99 of its 100 bytes', 'log', 800, [10, 10], () => cut('log', 899)],
    ['entries 9 to 10 are missing', 'entries', 576, [9, 10], () => cut('entries', 8 * 72 + 71)],
    ['entry 7 is not where the payload before it ends', 'entries', 432, [6, 7], () => rewriteRow(7, { position: 400 })],
    [
      'entry 10 states 9999 as the greatest timestamp so far, not 1010',
      'entries',
      648,
      [9, 10],
      () => rewriteRow(10, { timestampBefore: 9_999 }),
    ],
    [
      'entry 7 does not continue the log before it',
      'entries',
      432,
      [6, 7],
      () => rewriteRow(7, { entry: { ...ofTime, ...other[1] } as Entry }),
    ],
  ])('reports the damage and its position: %s', async (what, extension, position, entries, harm) => {
    await harm();
    expect((await ofClosed())[0]).toEqual({ file: `${name}.${extension}`, position, what, entries });
  });

  it('is checked past the first damage', async () => {
    for (const place of [150, 72 * 6 + 5]) disk.corrupt(`${name}.entries`, place);
    disk.corrupt(`${name}.log`, 790);
    expect((await ofClosed()).map(({ entries }) => entries)).toEqual([
      [3, 3],
      [7, 7],
      [9, 9],
    ]);
  });

  it('reports no damage after the durable index, where the data may be torn', async () => {
    disk.corrupt(`${name}.log`, 790);
    expect([await ofLast(8), (await ofLast(9)).length, (await ofLast(undefined)).length]).toEqual([[], 1, 1]);
    disk.corrupt(`${name}.entries`, 72 * 5);
    expect([await ofLast(5), (await ofLast(6))[0]?.entries]).toEqual([[], [6, 6]]);
    await cut('entries', 5 * 72);
    expect([await ofLast(5), (await ofLast(7))[0]?.what]).toEqual([[], 'entries 6 to 7 are missing']);
  });

  it('reports all entries as missing if its files are gone', async () => {
    await disk.remove(`${name}.log`);
    expect((await ofClosed())[0]).toMatchObject({ file: `${name}.log`, what: 'entry 1 has 0 of its 100 bytes' });
    await disk.remove(`${name}.entries`);
    expect(await ofClosed()).toEqual([{ file: `${name}.entries`, position: 0, what: 'entries 1 to 10 are missing', entries: [1, 10] }]);
  });

  it('calls the pacing callback after each 256 KiB, and once for the rest', async () => {
    const large = new Segment(disk, 'log', checksums, { index: 11, offset: 18, generation: 0 }, undefined);
    await large.append(chainOf(7, { after: all.at(-1), bytes: 100_000 }));
    await large.writeDeferred();
    const paces: number[] = [];
    const options = { disk, directory: 'log', synced: undefined, ...checksums, report: () => expect.fail('it is whole') };
    await checkSegment(options, large.base, undefined, async (bytes) => void paces.push(bytes));
    expect(paces).toEqual([300_216, 300_216, 100_072]);
  });
});

describe('a cleaned segment', () => {
  const base = { ...first, generation: 1 };
  const rows = `${name}.1.entries`;

  /** Of entries 1 to 10, only batches 2 and 7 and the row of the last entry remain. */
  beforeEach(async () => {
    const cleaned = await CleanedSegment.begin(disk, 'log', checksums, base);
    for await (const run of segment.batches(1e6)) {
      const left = [1, 5].map((at) => run.bytes.subarray(at * 100, at * 100 + 100));
      await cleaned.add(run.rows, Buffer.concat(left));
    }
    const end = (await segment.lastRow()) as IndexRow;
    await cleaned.finish(end);
    await (await cleaned.publish(end)).close();
  });

  it('does not report its gaps as damage', async () => {
    expect([await damages(base, next), await damages(base, undefined)]).toEqual([[], []]);
    const listed = await listSegments({ disk, directory: 'log' });
    expect(listed).toEqual([{ base, entries: 3, lastIndex: 10, bytes: 200 + 3 * 72 }]);
  });

  it.each<[string, number, () => unknown]>([
    ['a row does not match its checksum', 72, () => disk.corrupt(rows, 80)],
    ['it ends at entry 10, and the next segment begins at 13', 216, () => {}],
  ])('reports damage: %s', async (what, position, harm) => {
    await harm();
    const [damage] = await damages(base, what.startsWith('it ends') ? { ...next, index: 13 } : next);
    expect(damage).toMatchObject({ file: rows, position, what });
  });

  it('reports missing rows', async () => {
    const file = await disk.open(rows, { create: false });
    await file.truncate(10);
    expect(await damages(base, next)).toEqual([{ file: rows, position: 0, what: 'its rows are missing', entries: [1, 1] }]);
  });
});

describe('all segments of a log', () => {
  it('are read in order as one chain, and a damaged payload yields only its row', async () => {
    const rest = chainOf(3, { after: all.at(-1), bytes: 100 });
    const second = new Segment(disk, 'log', checksums, { index: 11, offset: 18, generation: 0 }, undefined);
    await second.append(rest);
    await second.writeDeferred();
    disk.corrupt(`${name}.log`, 270);
    const found: Damage[] = [];
    const read: Entry[] = [];
    const options = { disk, directory: 'log', synced: 13, ...checksums, report: (damage: Damage) => void found.push(damage) };
    for await (const { row, payload } of storedEntries(options))
      if (payload !== undefined) read.push({ ...(all.concat(rest)[row.index - 1] as Entry), payload });
    expect(bytesOf(read)).toEqual(bytesOf([...all, ...rest].filter(({ index }) => index !== 3)));
    expect(found).toHaveLength(1);
    const listed = await listSegments(options);
    expect(listed.map(({ entries, lastIndex, bytes }) => [entries, lastIndex, bytes])).toEqual([
      [10, 10, 900 + 30 + 720],
      [3, 13, 300 + 216],
    ]);
    // A segment that continues a different log.
    const foreign = new Segment(disk, 'log', checksums, { index: 14, offset: 21, generation: 0 }, undefined);
    await foreign.append(chainOf(1, { after: { ...(rest[2] as Entry), chainLow: 5 } }));
    await foreign.writeDeferred();
    found.length = 0;
    for await (const _ of storedEntries({ ...options, synced: 14 }));
    expect(found.at(-1)).toMatchObject({ what: 'entry 14 does not continue the log before it', entries: [14, 14] });
  });

  it('have readable names for their entry kinds', () => {
    expect([EntryKind.batch, EntryKind.setLogStart, 99 as EntryKind].map(kindName)).toEqual(['batch', 'setLogStart', 'kind 99']);
  });
});
