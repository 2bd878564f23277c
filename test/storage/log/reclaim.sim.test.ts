import { describe, expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import { decodeSnapshot } from '../../../src/storage/snapshot/record.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import { A, bytesOf, chainOf, checksums, entriesFrom, Fixture, last, nextEntry, REPLICA, write } from '../fixture.ts';

const settings = { segmentBytes: 5_000 };

/** 40 batches of two records: offsets 0 to 79. */
const BATCHES = chainOf(40, { bytes: 900, records: 2 });

async function append(storage: BrokerStorage, log: SegmentedLog, entries: readonly Entry[]): Promise<void> {
  const hardState = { term: last(entries).term, vote: 0, commit: last(entries).index } as const;
  await storage.wal.append([write(entries, { hardState })]);
  for (const entry of entries) log.append([entry]);
}

async function open(fixture: Fixture): Promise<{ storage: BrokerStorage; log: SegmentedLog }> {
  const storage = await fixture.open();
  const { log, whole } = await storage.openLog(A, settings, REPLICA);
  expect(whole).toBe(true);
  log.snapshotSource = (nextOffset, index) => new TextEncoder().encode(`${nextOffset} ${index}`);
  return { storage, log: log as SegmentedLog };
}

const startsAt = (offset: number, after: Entry) => nextEntry(after, { kind: EntryKind.setLogStart, payload: encodeLogStart(offset) });

/** A log whose last entry moves its start to `offset`. */
async function cut(fixture: Fixture, offset: number): Promise<{ storage: BrokerStorage; log: SegmentedLog; entries: Entry[] }> {
  const { storage, log } = await open(fixture);
  const entries = [...BATCHES, startsAt(offset, last(BATCHES))];
  await append(storage, log, entries);
  return { storage, log, entries };
}

/** Checks that a reader gets everything from the log's start, and nothing below it. */
async function checkReads(log: SegmentedLog, start: number, context: string): Promise<void> {
  expect(log.logStartOffset, context).toBe(start);
  expect(log.nextOffset, context).toBe(80);
  await expect(log.read(start - 1, 80, 1), context).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' });
  for (let offset = start; offset < 80;) {
    const { chunks, nextOffset } = await log.read(offset, 80, 2000);
    const first = offset - (offset % 2);
    const wanted = Array.from({ length: (nextOffset - first) / 2 }, (_, i) => BATCHES[first / 2 + i]?.payload ?? new Uint8Array());
    expect(Buffer.concat(chunks).equals(Buffer.concat(wanted)), `${context}: from ${offset}`).toBe(true);
    offset = nextOffset;
  }
}

const payloadBytes = (fixture: Fixture) =>
  fixture.disk
    .files()
    .filter((name) => /\.(log|control)$/.test(name))
    .reduce((sum, name) => sum + fixture.disk.sizeOf(name), 0);

describe('an entry that moves the start of the log', () => {
  it('takes effect for readers at once, even in the middle of a segment', async () => {
    const fixture = new Fixture();
    const { log } = await cut(fixture, 51);
    await checkReads(log, 51, 'not written yet');
    await log.flush();
    await checkReads(log, 51, 'flushed');
  });

  it('frees the segments below it, and the reported size matches the files', async () => {
    const fixture = new Fixture();
    const { log, entries } = await cut(fixture, 51);
    await log.flush();
    const before = payloadBytes(fixture);
    expect(log.sizeBytes).toBe(before);
    const freed = await log.reclaim();
    expect(freed).toBeGreaterThan(20_000);
    expect(payloadBytes(fixture)).toBe(before - freed);
    expect(log.sizeBytes).toBe(before - freed);
    await checkReads(log, 51, 'reclaimed');
    const kept = await entriesFrom(log, log.firstReplicableIndex);
    expect(bytesOf(kept)).toEqual(bytesOf(entries.slice(log.firstReplicableIndex - 1)));
    // The batch of offset 51 is entry 26. No segment of 5 entries ends before it.
    expect(log.firstReplicableIndex).toBeGreaterThan(20);
    const { operations } = fixture.disk;
    expect(await log.reclaim()).toBe(0);
    expect(fixture.disk.operations).toBe(operations);
  });

  it('keeps the size correct if entries are appended while segments are removed', async () => {
    const fixture = new Fixture();
    const { log, entries } = await cut(fixture, 51);
    await log.flush();
    const before = log.sizeBytes;
    const more = chainOf(3, { after: last(entries), bytes: 900, records: 2 });
    fixture.disk.intercept = ({ kind }) => {
      if (kind === 'remove') log.append(more.splice(0, 1));
      return undefined;
    };
    const freed = await log.reclaim();
    fixture.disk.intercept = undefined;
    await log.flush();
    expect(more).toEqual([]);
    expect(log.sizeBytes).toBe(payloadBytes(fixture));
    expect(log.sizeBytes).toBe(before - freed + 3 * 900);
  });

  it('to its end leaves no data, but keeps the next offset', async () => {
    const fixture = new Fixture();
    const { log, storage } = await cut(fixture, 80);
    await log.reclaim();
    expect(log.sizeBytes).toBe(0);
    expect(payloadBytes(fixture)).toBe(0);
    expect(log.logStartOffset).toBe(80);
    expect(await log.reclaim()).toBe(0);
    await storage.close();
    const again = await open(fixture);
    expect(again.log).toMatchObject({ logStartOffset: 80, nextOffset: 80, firstReplicableIndex: 42 });
    const more = nextEntry(last([...BATCHES, startsAt(80, last(BATCHES))]), { bytes: 300, records: 2 });
    await append(again.storage, again.log, [more]);
    expect((await again.log.read(80, 82, 1)).nextOffset).toBe(82);
  });

  it("does not ask for the owner's state once the log is replaced, because that state has moved on", async () => {
    const { log } = await cut(new Fixture(), 80);
    await log.flush();
    await log.discard();
    log.snapshotSource = () => expect.unreachable('The owner has no state for this log.');
    expect(await log.reclaim()).toBe(0);
  });

  it('waits for an owner that is being restored, then also frees segments that were closed without a snapshot', async () => {
    const fixture = new Fixture();
    const { log } = await cut(fixture, 80);
    const source = log.snapshotSource;
    log.snapshotSource = undefined;
    await log.flush();
    const { operations } = fixture.disk;
    await log.reclaim();
    expect(log.logStartOffset).toBe(80);
    const left = log.sizeBytes;
    log.snapshotSource = source;
    await log.reclaim();
    expect(left).toBeGreaterThan(0);
    expect(log.sizeBytes).toBe(0);
    expect(fixture.disk.operations).toBeGreaterThan(operations);
    expect(log).toMatchObject({ logStartOffset: 80, nextOffset: 80, firstReplicableIndex: 42 });
    // Like an emptied log that was rolled while no source for its state was available.
    log.append([nextEntry(startsAt(80, last(BATCHES)), { kind: EntryKind.noop })]);
    log.snapshotSource = undefined;
    expect(await log.dropBefore(1_000)).toBe(42);
    log.snapshotSource = source;
    expect(await log.dropBefore(1_000)).toBe(43);
  });

  it.each([
    ['in the write-ahead log', async () => {}],
    ['in a segment', (log: SegmentedLog) => log.flush()],
    [
      'covered by a later snapshot',
      async (log: SegmentedLog) => {
        log.append(chainOf(1, { after: startsAt(51, last(BATCHES)), bytes: 4990, records: 0 }));
        await log.flush();
      },
    ],
    ['in a reclaimed log', (log: SegmentedLog) => log.reclaim()],
  ])('survives a restart when it is %s', async (_where, before) => {
    const fixture = new Fixture();
    const { storage, log } = await cut(fixture, 51);
    await before(log);
    await storage.close();
    const again = await open(fixture);
    await checkReads(again.log, 51, 'reopened');
  });

  it('never puts the start beyond the end of a snapshot for a follower', async () => {
    const fixture = new Fixture();
    const { log } = await cut(fixture, 79);
    await log.flush();
    const snapshot = (await log.openSnapshot())!;
    const record = decodeSnapshot((await snapshot.read(0, 0, snapshot.files[0]?.length ?? 0)).bytes, checksums.crc32);
    expect(record?.logStartOffset).toBe(record?.nextOffset);
    expect(record?.nextOffset).toBeLessThan(79);
  });

  it('stops the replica if it is beyond the end or has an unknown version', async () => {
    const { log } = await open(new Fixture());
    log.append(BATCHES);
    expect(() => log.append([startsAt(81, last(BATCHES))])).toThrow('starts at or before its end');
    const payload = encodeLogStart(1);
    payload[0] = 2;
    const newer = nextEntry(last(BATCHES), { kind: EntryKind.setLogStart, payload });
    expect(() => log.append([newer])).toThrow('this release knows');
  });

  it.each([
    ['some segments', 51],
    ['all', 80],
  ])('survives a power cut at any point of freeing %s', async (_what, offset) => {
    let cuts = 0;
    for (let at = 1; ; at++) {
      const fixture = new Fixture(at);
      const { log } = await cut(fixture, offset);
      await log.flush();
      if (!(await fixture.cutPower(at, () => log.reclaim()))) break;
      cuts++;
      fixture.restart();
      const again = await open(fixture);
      await checkReads(again.log, offset, `cut at operation ${at}`);
      await again.log.flush();
      await again.log.reclaim();
      await checkReads(again.log, offset, `cut at operation ${at}, reclaimed`);
      expect(again.log.sizeBytes, `cut at operation ${at}`).toBe(payloadBytes(fixture));
      if (offset === 80) expect(again.log.sizeBytes, `cut at operation ${at}`).toBe(0);
    }
    expect(cuts).toBeGreaterThan(15);
  });
});

it('segments below the log start are removed automatically soon afterwards', async () => {
  const fixture = new Fixture();
  const { log } = await cut(fixture, 51);
  await log.flush();
  const before = log.sizeBytes;
  fixture.environment.advance(200);
  while (log.sizeBytes === before) await new Promise((resolve) => setImmediate(resolve));
  expect(log.firstReplicableIndex).toBeGreaterThan(20);
});

it.each(['EIO', 'ENOSPC'] as const)(
  '%s while dropping segments loses nothing and is not fatal, and the next attempt drops them',
  async (code) => {
    const fixture = new Fixture();
    const { log } = await cut(fixture, 51);
    await log.flush();
    fixture.disk.intercept = ({ kind, path }) => (kind === 'remove' || path.endsWith('.tmp') ? code : undefined);
    expect(await log.reclaim()).toBe(0);
    await checkReads(log, 51, 'not dropped');
    fixture.disk.intercept = undefined;
    expect(await log.reclaim()).toBeGreaterThan(20_000);
    await checkReads(log, 51, 'dropped');
    expect(fixture.failures).toEqual([]);
  },
);

it('a retry removes the segments after any failed disk operation, and the size matches the remaining files', async () => {
  let repeated = 0;
  for (let at = 1; ; at++) {
    const fixture = new Fixture();
    const { log } = await cut(fixture, 51);
    await log.flush();
    const outcome = await fixture.repeat(at, () => log.reclaim());
    if (outcome === false) break;
    if (outcome === 'fatal') continue;
    repeated++;
    await checkReads(log, 51, `operation ${at} failed`);
    expect(log.sizeBytes, `operation ${at} failed`).toBe(payloadBytes(fixture));
    expect(log.sizeBytes, `operation ${at} failed`).toBeLessThan(20_000);
  }
  expect(repeated).toBeGreaterThan(10);
});
