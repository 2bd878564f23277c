/** A log whose older records are in the bucket. */
import { expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { encodeRemoteTier, type RemoteTier } from '../../../src/storage/log/remote-tier.ts';
import { decodeSnapshot } from '../../../src/storage/snapshot/record.ts';
import { A, chainOf, checksums, Fixture, nextEntry, REPLICA, write } from '../fixture.ts';

/** Four segments of six records each. */
const records = chainOf(12, { bytes: 300, records: 2 });
const tier = (localStartOffset: number): RemoteTier => ({ localStartOffset, endOffset: 24, manifest: Uint8Array.of(1, 2, 3) });
const entryOf = (remote: RemoteTier) => nextEntry(records.at(-1), { kind: EntryKind.remoteTier, payload: encodeRemoteTier(remote) });

async function open(fixture: Fixture) {
  const storage = await fixture.open();
  const opened = await storage.openLog(A, { segmentBytes: 1_000 }, REPLICA);
  const log = opened.log as SegmentedLog;
  log.snapshotSource = () => Uint8Array.of(1);
  log.append(opened.tail);
  const commit = async (entries: readonly Entry[]) => {
    for (const entry of entries) {
      await storage.wal.append([write([entry])]);
      log.append([entry]);
    }
    await log.flush();
    await storage.wal.append([]);
  };
  return { log, commit, whole: opened.whole };
}

it.each([
  [14, 12],
  [24, 24],
])('with a local start of %i keeps the segments from %i, and its own start, wherever the power fails', async (localStart, firstKept) => {
  for (let at = 1, isCut = true; isCut; at++) {
    const fixture = new Fixture(at);
    const before = await open(fixture);
    await before.commit(records);
    isCut = await fixture.cutPower(at, async () => {
      await before.commit([entryOf(tier(localStart))]);
      await before.log.reclaim();
    });
    fixture.disk.crash();
    fixture.restart();
    const { log, whole, commit } = await open(fixture);
    if (log.remote === undefined) {
      expect(log.segments()[0]?.base.offset).toBe(0);
      await commit([entryOf(tier(localStart))]);
    }
    await log.reclaim();
    expect([whole, log.logStartOffset, log.localStartOffset, log.remote]).toEqual([true, 0, localStart, tier(localStart)]);
    expect(log.segments()[0]?.base.offset ?? 24).toBe(firstKept);
    await expect(log.read(0, 24, 1)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' });
    expect(isCut || at > 5).toBe(true);
  }
});

it('gives a follower a snapshot that says where the dropped records are', async () => {
  const { log, commit } = await open(new Fixture());
  await commit([...records, entryOf(tier(12))]);
  await log.reclaim();
  const snapshot = (await log.openSnapshot())!;
  const { bytes } = await snapshot.read(0, 0, snapshot.files[0]!.length);
  expect(decodeSnapshot(bytes, checksums.crc32)).toMatchObject({ logStartOffset: 0, firstIndex: 7, remote: tier(12) });
});

it('drops nothing for an upload alone, or while it cannot write such a snapshot', async () => {
  for (const localStart of [0, 12]) {
    const { log, commit } = await open(new Fixture());
    await commit(records);
    if (localStart > 0) log.snapshotSource = undefined;
    await commit([entryOf(tier(localStart))]);
    await log.reclaim();
    expect(log.segments()[0]?.base.offset).toBe(0);
  }
});
