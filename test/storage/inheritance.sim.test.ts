import { describe, expect, it } from 'vitest';
import type { BrokerId, DirectoryId, ReplicaId } from '../../src/base/ids.ts';
import { decodeGroupKey, encodeGroupKey } from '../../src/base/ids.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import type { HardState } from '../../src/entry/types.ts';
import type { BrokerStorage } from '../../src/storage/storage.ts';
import { A, bytesOf, chainOf, entriesFrom, Fixture, last, nextEntry, REPLICA, write } from './fixture.ts';

const settings = { segmentBytes: 4_000 };
const SUCCESSOR = encodeGroupKey({ ...decodeGroupKey(A), groupGeneration: 1 });
const alone = { replicaId: REPLICA, brokerId: 1 as BrokerId, directoryId: 'd'.repeat(32) as DirectoryId };
const successor = {
  group: SUCCESSOR,
  replicaId: REPLICA,
  settings,
  term: 1005,
  configuration: { voters: [alone], outgoing: [], learners: [] },
};
const entries = chainOf(16, { bytes: 900, term: 5 });

/** 16 entries, of which 12 are committed and in segments, and a vote in a term that had no winner. */
async function formerLog(fixture: Fixture): Promise<BrokerStorage> {
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  const hardState: HardState = { term: 6, vote: 3 as ReplicaId, commit: 12 };
  await storage.wal.append([write(entries, { hardState })]);
  for (const entry of entries.slice(0, 12)) log.append([entry]);
  await log.flush();
  await storage.closeLog(A);
  return storage;
}

/** Checks that all entries are present, committed or not, followed by the configuration, and that nothing of the former group remains. */
async function expectInherited(storage: BrokerStorage, term = 1005): Promise<void> {
  const { log, tail, hardState, whole } = await storage.openLog(SUCCESSOR, settings, REPLICA);
  expect({ whole, tail, hardState }).toEqual({ whole: true, tail: [], hardState: { term, vote: 0, commit: 17 } });
  const inherited = await entriesFrom(log);
  expect(bytesOf(inherited.slice(0, 16))).toEqual(bytesOf(entries));
  expect(last(inherited)).toMatchObject({ index: 17, kind: EntryKind.config, term, nextOffset: 16 });
  expect(log.configuration).toEqual({ index: 17, configuration: successor.configuration, payload: last(inherited).payload });
  expect(storage.groups()).toEqual([SUCCESSOR]);
  expect(storage.recovered.has(A)).toBe(false);
}

describe('a log that another group inherits', () => {
  it('keeps all its entries, also after a restart', async () => {
    const fixture = new Fixture();
    const storage = await formerLog(fixture);
    await storage.inheritLog(A, successor);
    await expectInherited(storage);
    await storage.close();
    await expectInherited(await fixture.open());
  });

  it.each([0, 2])('keeps election no-ops that are in no segment, after %i records', async (records) => {
    const fixture = new Fixture();
    let storage = await fixture.open();
    const { log } = await storage.openLog(A, settings, REPLICA);
    const noop = nextEntry(entries[records - 1], { kind: EntryKind.noop, term: 6 });
    const own = [...entries.slice(0, records), noop];
    await storage.wal.append([write(own, { hardState: { term: 6, vote: 0, commit: noop.index } })]);
    log.append(own.slice(0, records));
    await log.flush();
    log.append([noop]);
    await storage.closeLog(A);
    await storage.inheritLog(A, successor);
    for (const life of ['now', 'after a restart']) {
      const inherited = await storage.openLog(SUCCESSOR, settings, REPLICA);
      expect(inherited.whole, life).toBe(true);
      expect(bytesOf((await entriesFrom(inherited.log)).slice(0, -1)), life).toEqual(bytesOf(own));
      await storage.close();
      fixture.restart();
      storage = await fixture.open();
    }
  });

  it('belongs completely to either the old or the new group after a power cut at any point (B27)', async () => {
    let cuts = 0;
    for (let at = 1, working = true; working; at++) {
      const fixture = new Fixture(at);
      const storage = await formerLog(fixture);
      working = await fixture.cutPower(at, () => storage.inheritLog(A, successor));
      if (working) cuts++;
      fixture.restart();
      const again = await fixture.open();
      const [group] = again.groups();
      if (group === A) {
        const { log, tail, hardState, whole } = await again.openLog(A, settings, REPLICA);
        // It has only its earlier vote and commit index. With more, it could continue on its own.
        expect({ whole, hardState, commit: log.lastIndex }).toMatchObject({ whole: true, hardState: { term: 6, vote: 3 }, commit: 12 });
        expect(bytesOf([...(await entriesFrom(log)), ...tail])).toEqual(bytesOf(entries));
        await again.closeLog(A);
      }
      await again.inheritLog(A, successor);
      await expectInherited(again);
    }
    expect(cuts).toBeGreaterThan(10);
  });

  it('is inherited on a retry, whichever disk operation failed', async () => {
    let repeated = 0;
    for (let at = 1; ; at++) {
      const fixture = new Fixture();
      const storage = await formerLog(fixture);
      const outcome = await fixture.repeat(at, () => storage.inheritLog(A, successor));
      if (outcome === false) break;
      if (outcome === 'fatal') continue;
      repeated++;
      fixture.disk.crash();
      fixture.restart();
      await expectInherited(await fixture.open());
    }
    expect(repeated).toBeGreaterThan(10);
  });

  it('may be incomplete, and the successor accepts the loss', async () => {
    const fixture = new Fixture();
    const storage = await formerLog(fixture);
    await storage.wal.markDamaged(A);
    await storage.inheritLog(A, successor);
    await expectInherited(storage);
  });

  it('gets a term above every term that this replica knew', async () => {
    const storage = await formerLog(new Fixture());
    await storage.inheritLog(A, { ...successor, term: 2 });
    await expectInherited(storage, 7);
  });

  it('must exist and belong to the same replica', async () => {
    const storage = await formerLog(new Fixture());
    const other = { ...successor, replicaId: 8 as ReplicaId };
    await expect(storage.inheritLog(A, other)).rejects.toMatchObject({ code: 'DATA_DIRECTORY' });
    await expect(
      storage.inheritLog(SUCCESSOR, { ...successor, group: A, replicaId: REPLICA }).then(() => storage.groups()),
    ).resolves.toEqual([A]);
    await storage.deleteLog(A);
    await expect(storage.inheritLog(A, successor)).rejects.toMatchObject({ code: 'DATA_DIRECTORY' });
    expect(storage.groups()).toEqual([]);
  });
});

describe('an abandoned log', () => {
  const aside = ({ disk }: Fixture) => disk.files().filter((name) => name.includes('.aside/') && name.endsWith('.entries'));

  it('is set aside on a retry, whichever disk operation failed', async () => {
    let repeated = 0;
    for (let at = 1; ; at++) {
      const fixture = new Fixture();
      const storage = await formerLog(fixture);
      const outcome = await fixture.repeat(at, () => storage.abandonLog(A, settings, 15));
      if (outcome === false) break;
      if (outcome === 'fatal') continue;
      repeated++;
      fixture.disk.crash();
      fixture.restart();
      expect((await fixture.open()).groups(), `operation ${at} failed`).toEqual([]);
      expect(aside(fixture), `operation ${at} failed`).not.toEqual([]);
    }
    expect(repeated).toBeGreaterThan(10);
  });

  it('is set aside and never purged if it has records beyond the end of the surviving log', async () => {
    const fixture = new Fixture(1, { walFileBytes: 64 * 1024, walFiles: 2, deleteDelayMs: 10 });
    const storage = await formerLog(fixture);
    expect(await storage.abandonLog(A, settings, 15)).toBe(true);
    expect(storage.groups()).toEqual([]);
    await storage.close();
    const again = await fixture.open();
    expect(again.recovered.has(A)).toBe(false);
    fixture.environment.advance(1_000);
    expect(aside(fixture).length).toBeGreaterThan(2);
  });

  it('is deleted normally if the surviving log is at least as long', async () => {
    const fixture = new Fixture();
    const storage = await formerLog(fixture);
    expect(await storage.abandonLog(A, settings, 16)).toBe(false);
    expect([storage.groups(), aside(fixture)]).toEqual([[], []]);
  });
});
