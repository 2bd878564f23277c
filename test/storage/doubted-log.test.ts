/** A replica that cannot prove that its log is complete: how this is reported after every restart, and how the replica starts over. */
import { describe, expect, it } from 'vitest';
import type { ReplicaId } from '../../src/base/ids.ts';
import type { BrokerStorage } from '../../src/storage/storage.ts';
import { A, bytesOf, chainOf, entriesFrom, Fixture, groupKey, REPLICA, smallWal, write } from './fixture.ts';

const settings = { segmentBytes: 5_000 };
const vote = { term: 6, vote: 3 as ReplicaId, commit: 8 };
const entries = chainOf(12, { bytes: 900, term: 6 });

/** A replica that voted, has eight entries in segments, and acknowledged four more. */
async function filled(fixture: Fixture): Promise<BrokerStorage> {
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  await storage.wal.append([write(entries, { hardState: vote })]);
  for (const entry of entries.slice(0, 8)) log.append([entry]);
  await log.flush();
  return storage;
}

const asides = ({ disk }: Fixture) => disk.files().filter((name) => name.endsWith('.aside/replica'));

describe('a distrusted log', () => {
  it('opens as incomplete with all its entries, also after restarts', async () => {
    const fixture = new Fixture();
    let storage = await filled(fixture);
    await storage.closeLog(A);
    await storage.markDamaged(A);
    for (let life = 0; life < 3; life++) {
      const { whole, gapless, hardState, log, tail } = await storage.openLog(A, settings, REPLICA);
      expect({ whole, gapless, hardState }).toEqual({ whole: false, gapless: true, hardState: vote });
      expect(bytesOf([...(await entriesFrom(log)), ...tail])).toEqual(bytesOf(entries));
      await storage.close();
      fixture.restart();
      storage = await fixture.open();
      // This also works before the log is opened.
      if (life === 1) await storage.markDamaged(A);
    }
  });

  it('has each entry once, including those in segments that no frame records as durable', async () => {
    const fixture = new Fixture();
    await filled(fixture);
    // The write-ahead log has all twelve entries, and the segments eight of them.
    fixture.revive();
    const storage = await fixture.open();
    await storage.markDamaged(A);
    const { whole, log, tail } = await storage.openLog(A, settings, REPLICA);
    expect([whole, bytesOf([...(await entriesFrom(log)), ...tail])]).toEqual([false, bytesOf(entries)]);
  });

  it('results from corrupt rows below the snapshot, and later write-ahead log entries do not end the process', async () => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    log.snapshotSource = () => Uint8Array.of(1);
    await storage.wal.append([write(entries, { hardState: vote })]);
    for (const entry of entries.slice(0, 8)) log.append([entry]);
    // The first segment is synced at the roll, and the second one is not.
    fixture.environment.advance(1_000);
    while (log.writtenIndex < 8) await new Promise(setImmediate);
    await storage.wal.append([]);
    fixture.revive();
    fixture.disk.corrupt(fixture.disk.files().find((name) => name.endsWith('1.entries')) ?? '', 3);
    const opened = await (await fixture.open()).openLog(A, settings, REPLICA);
    expect([opened.whole, opened.gapless]).toEqual([false, false]);
    await opened.log.close();
    expect(fixture.failures).toEqual([]);
  });

  it.each([
    ['a term', { hardState: { term: 5, vote: 0, commit: 0 } }],
    ['a vote', { hardState: { term: 0, vote: 3 as ReplicaId, commit: 0 } }],
    ['a commit index', { hardState: { term: 0, vote: 0, commit: 1 } }],
    ['an entry', { entries: entries.slice(0, 1) }],
  ])('results from a missing directory if the write-ahead log has %s for it', async (_what, more) => {
    const fixture = new Fixture();
    const storage = await fixture.open();
    await storage.openLog(A, settings, REPLICA);
    await storage.wal.append([write([], more)]);
    await storage.close();
    await fixture.disk.removeTree(`data/groups/${'a'.repeat(32)}-0.0`);
    fixture.revive();
    expect((await (await fixture.open()).openLog(A, settings, REPLICA)).whole).toBe(false);
  });

  it('restarts with only its vote, and its old files are set aside until they are released and purged', async () => {
    const fixture = new Fixture(1, { ...smallWal, deleteDelayMs: 1_000 });
    let storage = await filled(fixture);
    const began = await storage.restartLog(A, settings, REPLICA);
    expect(began).toMatchObject({ whole: false, hardState: { ...vote, commit: 0 }, tail: [], log: { lastIndex: 0 } });
    const anew = chainOf(3, { term: 7 });
    await storage.wal.append([write(anew, { hardState: { term: 7, vote: 0, commit: 3 } })]);
    await storage.close();
    fixture.restart();
    storage = await fixture.open();
    const opened = await storage.openLog(A, settings, REPLICA);
    expect([opened.whole, opened.hardState.term, bytesOf(await entriesFrom(opened.log))]).toEqual([false, 7, bytesOf(anew)]);
    fixture.environment.advance(10_000);
    expect(asides(fixture)).toHaveLength(1);

    await storage.releaseAside(A);
    expect(asides(fixture)).toEqual([]);
    fixture.environment.advance(1_000);
    await new Promise(setImmediate);
    await storage.close();
    expect(fixture.disk.files().filter((name) => name.includes('quarantine'))).toEqual([]);
    fixture.restart();
    expect((await (await fixture.open()).openLog(A, settings, REPLICA)).whole).toBe(true);
  });

  it('never appears complete after a power cut at any point of its restart (B03)', async () => {
    let cuts = 0;
    for (let at = 1; ; at++) {
      const fixture = new Fixture(at);
      const storage = await filled(fixture);
      await storage.markDamaged(A);
      if (!(await fixture.cutPower(at, () => storage.restartLog(A, settings, REPLICA)))) break;
      cuts++;
      fixture.restart();
      const { whole, hardState, log, tail } = await (await fixture.open()).openLog(A, settings, REPLICA);
      const context = `cut at operation ${at}`;
      expect(whole, context).toBe(false);
      // It has all its entries or none, and it keeps its vote if that is known.
      const had = bytesOf([...(await entriesFrom(log)), ...tail]);
      expect([bytesOf(entries), []], context).toContainEqual(had);
      if (had.length > 0) expect(hardState, context).toMatchObject({ term: 6, vote: 3 });
    }
    expect(cuts).toBeGreaterThan(10);
  });
});

describe('the data of a group', () => {
  it('belongs to one replica, and can be rebound unchanged to another', async () => {
    const fixture = new Fixture();
    const storage = await filled(fixture);
    expect([await storage.replicaOf(A), await storage.replicaOf(groupKey(1))]).toEqual([REPLICA, undefined]);
    await storage.closeLog(A);
    await storage.rebind(A, 9 as ReplicaId);
    const { whole, log, tail } = await storage.openLog(A, settings, 9 as ReplicaId);
    expect([whole, bytesOf([...(await entriesFrom(log)), ...tail])]).toEqual([true, bytesOf(entries)]);
  });

  it('is reported as damaged, with its segment, when a reader finds corruption', async () => {
    const fixture = new Fixture();
    const storage = await filled(fixture);
    const { log } = await storage.closeLog(A).then(() => storage.openLog(A, settings, REPLICA));
    const told: unknown[] = [];
    storage.onDamage = (group, index) => void told.push([group, index]);
    const path = fixture.disk.files().filter((name) => name.endsWith('.log'))[1] ?? '';
    const first = Number(path.slice(-24, -4));
    fixture.disk.corrupt(path, 100);
    const damaged = expect.objectContaining({ code: 'STORAGE_ERROR' });
    await expect(log.read(first - 1, 8, 1)).rejects.toThrow(
      expect.objectContaining({ message: expect.stringMatching(/: the batch at offset \d+ is damaged\. Read it from another replica\.$/) }),
    );
    await expect(log.readEntries(first, 1)).rejects.toThrow(damaged);
    expect(told).toEqual([
      [A, first],
      [A, first],
    ]);
  });
});
