/** Closing a log while another operation is using its files or waiting for them. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { INDEX_ROW_BYTES } from '../../../src/storage/segment/rows.ts';
import { A, bytesOf, chainOf, entriesFrom, Fixture, flushed, groupKey, last, nextEntry, REPLICA, settings, write } from '../fixture.ts';

const openFiles = ({ disk }: Fixture) => Array.from(disk.openFiles, ({ path }) => path).filter((path) => !path.includes('/wal/'));
/** A no-op alone does not create a segment file. */
const noop = nextEntry(undefined, { kind: EntryKind.noop });
const committed = write([noop], { hardState: { term: 1, vote: 0, commit: 1 } });

async function closedAfter(turns: number, others: 'before' | 'behind') {
  const fixture = new Fixture();
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  await storage.wal.append([committed]);
  log.append([noop]);
  const work = () => log.openSnapshot();
  const before = others === 'before' ? work() : undefined;
  for (let i = 0; i < turns; i++) await turn();
  await storage.closeLog(A);
  const behind = others === 'behind' ? work() : undefined;
  await Promise.all([before, behind]);
  for (let i = 0; i < 10; i++) await turn();
  return { fixture, storage };
}

it.each(['before', 'behind'] as const)(
  'leaves no file open and no bytes counted if another operation is queued %s the close',
  async (others) => {
    for (let turns = 0; turns < 12; turns++) {
      const { fixture, storage } = await closedAfter(turns, others);
      expect([storage.unwrittenBytes, openFiles(fixture)], `closed after ${turns} turns`).toEqual([0, []]);
    }
  },
);

it('does not reopen files for a late caller, which gets an error instead', async () => {
  const entries = chainOf(20, { bytes: 500 });
  const { fixture, storage, log } = await flushed(entries.slice(0, 10), { segmentBytes: 5_000 });
  log.snapshotSource = () => Uint8Array.of(1);
  log.append(entries.slice(10));
  await log.flush();
  const snapshot = must(await log.openSnapshot(), 'there is one since the roll');
  await storage.closeLog(A);
  const reads = {
    records: () => log.read(0, 20, 1_000),
    entries: () => log.readEntries(1, 1_000),
    'a time': () => log.offsetForTime(1_005),
    'the headers': () => log.scanBatchHeaders(0, () => {}),
    'an opened snapshot': () => snapshot.read(1, 0, 10),
  };
  for (const [what, read] of Object.entries(reads)) {
    await expect(read(), what).rejects.toMatchObject({ code: 'NOT_LEADER_OR_FOLLOWER' });
    expect(openFiles(fixture), what).toEqual([]);
  }
  expect(await log.openSnapshot()).toBeUndefined();
  expect(openFiles(fixture)).toEqual([]);
});

it('syncs nothing if it has written nothing since it was opened', async () => {
  const { fixture, storage } = await flushed(chainOf(3));
  await storage.close();
  fixture.restart();
  const { log } = await (await fixture.open()).openLog(A, settings, REPLICA);
  const kinds = new Set<string>();
  fixture.disk.intercept = ({ kind }) => void kinds.add(kind);
  await log.close();
  expect([...kinds]).toEqual(['close']);
});

it('may be deleted while it is closing', async () => {
  for (let turns = 0; turns < 12; turns++) {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const entries = chainOf(5);
    await storage.wal.append([write(entries, { hardState: { term: 1, vote: 0, commit: 5 } })]);
    log.append(entries);
    const closed = log.close();
    for (let i = 0; i < turns; i++) await turn();
    await Promise.all([closed, storage.deleteLog(A)]);
    expect([fixture.failures, storage.unwrittenBytes, openFiles(fixture)], `deleted after ${turns} turns`).toEqual([[], 0, []]);
  }
});

it('syncs everything written if it is flushed while closing, which the write-ahead log relies on', async () => {
  let written = 0;
  for (let turns = 0; turns < 12; turns++) {
    const fixture = new Fixture(turns);
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    await storage.wal.append([committed]);
    log.append([noop]);
    void log.openSnapshot();
    void log.close();
    for (let i = 0; i < turns; i++) await turn();
    const before = log.writtenIndex;
    await log.flush();
    written += before;
    const { disk } = fixture;
    disk.crash();
    disk.restart();
    const rows = disk.files().filter((name) => name.endsWith('.entries'));
    expect(
      rows.reduce((sum, name) => sum + disk.sizeOf(name) / INDEX_ROW_BYTES, 0),
      `after ${turns} turns`,
    ).toBeGreaterThanOrEqual(before);
  }
  expect(written).toBeGreaterThan(0);
});

it('keeps its last write, both when reopened at once and after write-ahead log recycling and a power cut', async () => {
  for (let turns = 0; turns < 12; turns++) {
    const { fixture, storage } = await closedAfter(turns, 'before');
    const context = `closed after ${turns} turns`;
    const again = await storage.openLog(A, settings, REPLICA);
    expect([again.whole, bytesOf([...(await entriesFrom(again.log)), ...again.tail])], context).toEqual([true, bytesOf([noop])]);
    await storage.closeLog(A);
    const B = groupKey(1);
    const busy = await storage.openLog(B, settings, REPLICA);
    const records = chainOf(100, { bytes: 2_000 });
    for (let from = 0; from < records.length; from += 10) {
      const page = records.slice(from, from + 10);
      await storage.wal.append([{ ...write(page, { hardState: { term: 1, vote: 0, commit: last(page).index } }), group: B }]);
      busy.log.append(page);
      await busy.log.flush();
    }
    fixture.disk.crash();
    fixture.restart();
    const { log, tail, whole } = await (await fixture.open()).openLog(A, settings, REPLICA);
    expect([whole, bytesOf([...(await entriesFrom(log)), ...tail])], context).toEqual([true, bytesOf([noop])]);
  }
});
