import { expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { A, bytesOf, chainOf, entriesFrom, Fixture, groupKey, last, nextEntry, REPLICA, settings, write } from '../fixture.ts';

/** Returns the no-ops of `count` elections. */
function noops(count: number): Entry[] {
  const entries: Entry[] = [];
  for (let term = 1; term <= count; term++) entries.push(nextEntry(entries.at(-1), { kind: EntryKind.noop, term, bytes: 0, records: 0 }));
  return entries;
}

async function segmentFiles(fixture: Fixture): Promise<string[]> {
  const groups = await fixture.disk.list('data/groups');
  const names = await Promise.all(groups.map((group) => fixture.disk.list(`data/groups/${group}`)));
  return names.flat().filter((name) => name.endsWith('.entries'));
}

const committed = (entries: readonly Entry[]) =>
  write(entries, { hardState: { term: last(entries).term, vote: 0, commit: last(entries).index } });

it('keeps a few no-ops only in the write-ahead log, across recycling, a clean stop, a kill and a power cut', async () => {
  const fixture = new Fixture();
  let storage = await fixture.open();
  const B = groupKey(1);
  const entries = noops(3);
  const { log } = await storage.openLog(A, settings, REPLICA);
  const busy = await storage.openLog(B, settings, REPLICA);
  await storage.wal.append([committed(entries)]);
  log.append(entries);
  // Another group fills the write-ahead log files repeatedly.
  const records = chainOf(300, { bytes: 2_000 });
  for (let from = 0; from < records.length; from += 10) {
    const page = records.slice(from, from + 10);
    await storage.wal.append([{ ...committed(page), group: B }]);
    busy.log.append(page);
    await busy.log.flush();
  }
  expect(storage.wal.statistics.fileTurns).toBeGreaterThan(5);
  expect(await segmentFiles(fixture).then((names) => names.length)).toBe(busy.log.segments().length);
  const ends = [() => storage.close(), async () => fixture.revive(), async () => fixture.restart()];
  for (const end of ends) {
    await end();
    if (end === ends[0]) fixture.revive();
    storage = await fixture.open();
    const opened = await storage.openLog(A, settings, REPLICA);
    expect(opened.whole).toBe(true);
    expect(bytesOf(await entriesFrom(opened.log))).toEqual(bytesOf(entries));
  }
});

it('writes those no-ops to a segment with the records that follow', async () => {
  const fixture = new Fixture();
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  const entries = noops(2);
  const record = nextEntry(last(entries), { term: 2 });
  await storage.wal.append([committed([...entries, record])]);
  log.append(entries);
  // All pending entries are written by then.
  fixture.environment.advance(1_000);
  await storage.wal.append([]);
  expect(log.writtenIndex).toBe(0);
  log.append([record]);
  await log.flush();
  expect(log.writtenIndex).toBe(3);
  expect(bytesOf(await entriesFrom(log))).toEqual(bytesOf([...entries, record]));
});
