/** Readers see a single log, although parts of it are in segments, cleaned, or still in memory. */
import { beforeEach, describe, expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import { A, cleanBy, Fixture, groupKey, nextEntry, REPLICA, write } from '../fixture.ts';

const SIGNAL = new AbortController().signal;
/** The timestamps go up and down, also across segments. */
const all: Entry[] = [];
for (let i = 0; i < 40; i++) {
  const after = all.at(-1);
  if (i % 8 === 5) all.push(nextEntry(after, { kind: EntryKind.noop }));
  else all.push(nextEntry(after, { bytes: 300, records: 1 + (i % 3), timestamp: 1_000 + ((i * 11) % 37) }));
}
const batches = all.filter(({ recordCount }) => recordCount > 0);
const baseOf = ({ nextOffset, recordCount }: Entry) => nextOffset - recordCount;
const timeOf = ({ payload }: Entry) => Number(new DataView(payload.buffer).getBigInt64(35));

let storage: BrokerStorage;
let log: SegmentedLog;

beforeEach(async () => {
  storage = await new Fixture().open();
  log = (await storage.openLog(A, { segmentBytes: 1_500 }, REPLICA)).log as SegmentedLog;
  log.snapshotSource = () => new Uint8Array(1);
  for (const entry of all.slice(0, 33)) {
    await storage.wal.append([write([entry])]);
    log.append([entry]);
  }
  await log.flush();
  await storage.wal.append([]);
  log.append(all.slice(33));
});

/** Reads the log, which should hold these batches, and returns the discrepancies. */
async function wrong(stored: readonly Entry[]): Promise<string[]> {
  const found: string[] = [];
  for (let from = 0; from <= log.nextOffset; from++) {
    for (const until of [from + 9, log.nextOffset]) {
      const due = stored.filter(({ nextOffset }) => nextOffset > from && nextOffset <= until);
      const { nextOffset, bytes, chunks } = await log.read(from, until, 700);
      const served = due.filter((entry) => entry.nextOffset <= nextOffset);
      const isRight = Buffer.concat(chunks).equals(Buffer.concat(served.map(({ payload }) => payload)));
      if (!isRight || (served.length === 0) !== (due.length === 0) || bytes > 900) found.push(`read ${from} to ${until}`);
    }
    for (let time = 999; time < 1_038; time += 9) {
      const due = stored.find((entry) => entry.nextOffset > from && timeOf(entry) >= time);
      if ((await log.offsetForTime(time, from)) !== (due && baseOf(due))) found.push(`time ${time} from ${from}`);
    }
    const headers: number[] = [];
    await log.scanBatchHeaders(from, (_header, nextOffset) => void headers.push(nextOffset));
    const due = stored.filter(({ nextOffset }) => nextOffset > from).map(({ nextOffset }) => nextOffset);
    if (headers.join() !== due.join()) found.push(`headers from ${from}`);
  }
  return found;
}

describe('a log', () => {
  it('serves batches, time lookups and headers from any offset, from segments or memory', async () => {
    expect(await wrong(batches)).toEqual([]);
  });

  it('serves them across compaction gaps, including a gap of a whole segment', async () => {
    const [, , third] = log.cleanable();
    const isLeft = (baseOffset: number) => baseOffset % 4 !== 1 && !(baseOffset >= 5 && baseOffset < 20);
    await log.clean(
      third?.lastIndex ?? 0,
      cleanBy((baseOffset) => (isLeft(baseOffset) ? 'kept' : 'gone')),
      SIGNAL,
    );
    expect(log.cleanedTo).toBeGreaterThan(20);
    expect(await wrong(batches.filter((entry) => entry.nextOffset > log.cleanedTo || isLeft(baseOf(entry))))).toEqual([]);
  });
});

describe('the cleanable part of a log', () => {
  it('ends at the last snapshot, and is empty without one', async () => {
    const cleanable = log.cleanable();
    expect(cleanable.at(-1)?.lastIndex).toBeLessThanOrEqual(log.lastSnapshot?.index ?? 0);
    expect(cleanable.length).toBe(log.segments().length - 1);
    const other = (await storage.openLog(groupKey(1), { segmentBytes: 1_500 }, REPLICA)).log;
    for (const entry of all) other.append([entry]);
    await other.flush();
    expect([
      other.cleanable(),
      await other.clean(
        1e9,
        cleanBy(() => 'gone'),
        SIGNAL,
      ),
    ]).toEqual([[], { before: 0, after: 0 }]);
  });
});
