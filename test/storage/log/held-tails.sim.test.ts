/** A broker with many logs holds their small tails in memory, and carries them from one write-ahead log file to the next. */
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { countReferences, release } from '../../../src/base/counted-buffers.ts';
import { findRetainedStart } from '../../../src/broker/maintenance/retention.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { MANY_LOGS, MAX_HELD_MS } from '../../../src/storage/log/held-tails.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import type { StorageSettings } from '../../../src/storage/storage.ts';
import { batchesIn, bytesOf, entriesFrom, groupKey, hex, nextEntry } from '../fixture.ts';
import { ManyLogs, SETTINGS } from './many-logs.ts';

const FEW: StorageSettings = { walFileBytes: 64 * 1024, walFiles: 2, manyLogs: 0, sharedTailsBytes: 0 };

describe('logs with a few records each', () => {
  it('cost no open, write or sync of their own, across recycling and power cuts', async () => {
    const broker = await new ManyLogs(MANY_LOGS + 1, { walFileBytes: 1 << 20, walFiles: 2 }).start();
    for (let life = 0; life < 2; life++) {
      for (let round = 0; round < 2; round++) {
        await broker.produce(broker.all);
        await broker.turnFiles(2);
      }
      expect([broker.operations, broker.storage.unwrittenBytes]).toEqual([[], 0]);
      expect(broker.walFiles).toBeLessThanOrEqual(4);
      await broker.cutPower();
    }
  });

  it('are written after 200 ms on a broker with few logs', async () => {
    const broker = await new ManyLogs(3, { ...FEW, manyLogs: 3 }).start();
    await broker.produce(broker.all);
    await broker.settle();
    expect(broker.logs.map(({ writtenIndex }) => writtenIndex)).toEqual([1, 1, 1]);
  });

  it('are carried again after a restart, behind what their segments have', async () => {
    const broker = await new ManyLogs(2, FEW).start();
    await broker.produce([0, 1]);
    await broker.storage.close();
    await broker.cutPower();
    await broker.produce([0]);
    await broker.produce([1], { kind: EntryKind.noop });
    await broker.turnFiles(5);
    expect(broker.operations).toEqual([]);
    await broker.cutPower();
  });

  it('are synced instead of carried if entries before their tail are written but not synced', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    await broker.produce([0]);
    broker.fixture.environment.advance(MAX_HELD_MS);
    await broker.settle();
    await broker.produce([0]);
    expect([broker.log(0).writtenIndex, broker.log(0).releasableIndex]).toEqual([1, 2]);
    await broker.turnFiles(3);
    expect(broker.operations).toContain('sync');
    await broker.cutPower();
  });

  it('are carried only until that has cost as much as a write', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    await broker.produce([0], { bytes: 10_000 });
    await broker.turnFiles(10);
    expect(broker.log(0).writtenIndex).toBe(0);
    await broker.turnFiles(25);
    expect(broker.log(0).writtenIndex).toBe(1);
  });

  it('fill at most a quarter of a file when they are carried, and the smallest are', async () => {
    const broker = await new ManyLogs(6, FEW).start();
    await broker.produce([0, 1], { bytes: 6_000 });
    await broker.produce([2, 3, 4, 5], { bytes: 3_000 });
    await broker.turnFiles(4);
    expect(broker.logs.map(({ writtenIndex }) => writtenIndex)).toEqual([1, 1, 0, 0, 0, 0]);
    await broker.cutPower();
  });

  it('are not carried once they are deleted', async () => {
    const broker = await new ManyLogs(2, FEW).start();
    await broker.produce([0, 1], { bytes: 200, timestamp: 77 });
    await broker.produce([1], { bytes: 300 });
    const payload = hex(must(broker.entries[1]?.pop(), 'it was produced').payload);
    await broker.storage.deleteLog(groupKey(1));
    await broker.turnFiles(6);
    const { disk } = broker.fixture;
    expect(disk.files().filter((name) => hex(disk.bytes(name)).includes(payload))).toEqual([]);
    expect(broker.storage.unwrittenBytes).toBe(0);
  });

  it('lose nothing if the power is cut at any operation while they are carried, grow and are written', async () => {
    for (let at = 1, wasCut = true; wasCut; at++) {
      const broker = await new ManyLogs(6, { ...FEW, walMaxFrameBytes: 1_024, heldTailsMemory: 16_000 }, at).start();
      wasCut = await broker.fixture.cutPower(at, async () => {
        for (let round = 0; round < 8; round++) {
          await broker.produce(broker.all.slice(round % 4), { bytes: 300 });
          for (let frames = 0; frames < 3; frames++) await broker.storage.wal.append([]);
        }
      });
      if (!wasCut) expect([broker.storage.wal.statistics.fileTurns > 4, broker.operations.includes('write')]).toEqual([true, true]);
      await broker.cutPower();
    }
  });
});

describe('a held tail', () => {
  it('lets go of the messages that its entries arrived in, and frees its copies once they are written and read', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    const log = broker.log(0);
    const original = nextEntry(undefined);
    const entry = { ...original, payload: original.payload.slice() };
    countReferences(entry.payload);
    // The entry commits while the write-ahead log is busy with an earlier frame.
    void broker.storage.wal.append([]);
    const appended = broker.storage.wal.append([{ group: groupKey(0), hardState: undefined, truncateTo: undefined, entries: [entry] }]);
    log.append([entry]);
    broker.fixture.environment.advance(200);
    expect(log.releasableIndex).toBe(0);
    await appended;
    broker.fixture.environment.advance(200);
    expect([log.releasableIndex, log.writtenIndex]).toEqual([1, 0]);
    release(entry.payload);
    expect(entry.payload).toHaveLength(0);
    const read = await log.read(0, 1, 1);
    await log.flush();
    expect(read.chunks.map(hex)).toEqual([hex(original.payload)]);
    read.release?.();
    expect(read.chunks[0]).toHaveLength(0);
    expect(bytesOf(await entriesFrom(log))).toEqual(bytesOf([original]));
  });

  it('is not copied while it is being written', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    const entry = nextEntry(undefined);
    await broker.storage.wal.append([{ group: groupKey(0), hardState: undefined, truncateTo: undefined, entries: [entry] }]);
    broker.log(0).append([entry]);
    const flushed = broker.log(0).flush();
    await turn();
    broker.fixture.environment.advance(200);
    expect(broker.log(0).releasableIndex).toBe(0);
    await flushed;
  });

  it('is read like a segment', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    for (const timestamp of [10, 20, 30]) await broker.produce([0], { timestamp });
    const log = broker.log(0);
    const { chunks } = await log.read(1, 3, 1e6);
    expect(chunks.flatMap(batchesIn).map(hex)).toEqual(broker.entries[0]?.slice(1).map(({ payload }) => hex(payload)));
    expect([await log.offsetForTime(15), broker.operations]).toEqual([1, []]);
  });

  it('counts for retention, with or without a segment before it, and is then deleted', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    const log = broker.log(0);
    log.snapshotSource = () => Uint8Array.of(1);
    const startAt = (nowMs: number) => findRetainedStart(log, { retentionMs: 100, retentionBytes: -1 }, nowMs);
    const newest = () => Promise.all(log.segments().map((segment) => segment.maxTimestamp()));
    await broker.produce([0], { timestamp: 1_000 });
    expect([await newest(), await startAt(1_100), await startAt(1_101)]).toEqual([[1_000], 0, 1]);
    await log.flush();
    await broker.produce([0], { timestamp: 2_000 });
    expect([await newest(), await startAt(2_100), await startAt(2_101)]).toEqual([[2_000], 0, 2]);
    await broker.produce([0], { kind: EntryKind.setLogStart, payload: encodeLogStart(2) });
    await broker.settle();
    expect([log.logStartOffset, log.sizeBytes]).toEqual([2, 0]);
  });

  it('is written when its segment is too old, so that it can be compacted', async () => {
    const broker = await new ManyLogs(1, FEW).start();
    const log = broker.log(0);
    log.snapshotSource = () => Uint8Array.of(1);
    log.configure({ ...SETTINGS, segmentMs: 1_000 });
    await broker.produce([0]);
    broker.fixture.environment.advance(1_000);
    log.rollIfOld();
    broker.fixture.environment.advance(200);
    await broker.settle();
    expect([log.writtenIndex, log.lastSnapshot?.index]).toEqual([1, 1]);
  });
});
