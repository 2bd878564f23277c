/** A corrupt log that is repaired with entries from another replica. */
import { beforeEach, describe, expect, it } from 'vitest';
import { randomBelow } from '../../../src/base/environment.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import type { LogRepair } from '../../../src/storage/types.ts';
import { ALL, check, filled, SIGNAL } from '../cleaned-log.ts';
import { A, cleanBy, type Fixture, fateOf, last, nextEntry, REPLICA, seeded, write } from '../fixture.ts';

const unpaced = async () => {};
let fixture: Fixture;
let storage: BrokerStorage;
let log: SegmentedLog;
let all: Entry[];
let repair: LogRepair;

beforeEach(async () => {
  ({ fixture, storage, log, all } = await filled());
  repair = storage.repairOf(A) as LogRepair;
});

const files = (ending: RegExp) => fixture.disk.files().filter((path) => path.includes('/groups/') && ending.test(path));
const contents = () => files(/\.(log|entries)$/).map((path) => [path, Buffer.from(fixture.disk.bytes(path)).toString('latin1')]);

/** Writes the entries that each segment lacks, from a peer's copy. Returns their number. */
async function repairAll(): Promise<number> {
  let written = 0;
  for (const firstIndex of repair.segments()) {
    const damaged = (await repair.check(firstIndex, unpaced)).map(({ entries }) => entries as readonly [number, number]);
    if (damaged.length === 0) continue;
    const from = Math.min(...damaged.map(([first]) => first));
    const to = Math.max(...damaged.map(([, end]) => end));
    await repair.write(firstIndex, all.slice(from - 1, to), to);
    written += to - from + 1;
  }
  return written;
}

describe('corruption in a log', () => {
  it('is found and repaired byte for byte, whatever its position and extent', async () => {
    const before = contents();
    const random = seeded(3);
    for (let time = 0; time < 25; time++) {
      for (let places = 1 + randomBelow(random, 4); places > 0; places--) {
        const paths = files(/\.(log|entries)$/);
        const path = paths[randomBelow(random, paths.length)] as string;
        fixture.disk.corrupt(path, randomBelow(random, fixture.disk.sizeOf(path)), 1 + randomBelow(random, 255));
      }
      expect(await repairAll(), `time ${time}`).toBeGreaterThan(0);
      expect(contents(), `time ${time}`).toEqual(before);
    }
    expect(await repairAll()).toBe(0);
    expect(fixture.failures).toEqual([]);
  });

  it('of whole files is repaired by recreating them, and the repair survives a power cut', async () => {
    const before = contents();
    const rows = files(/\.entries$/);
    await fixture.disk.remove(files(/\.log$/)[1] as string);
    const file = await fixture.disk.open(last(rows), { create: false });
    await file.truncate(72);
    await storage.closeLog(A);
    fixture.disk.kill();
    const reopened = await fixture.open();
    const opened = await reopened.openLog(A, { segmentBytes: 4_000 }, REPLICA);
    expect(opened.whole).toBe(false);
    repair = reopened.repairOf(A) as LogRepair;
    const [, second = 0, third = 0] = repair.segments();
    await repair.write(second, all.slice(second - 1, third - 1), third - 1);
    expect(contents().slice(0, -2)).toEqual(before.slice(0, -2));
    fixture.disk.crash();
    fixture.disk.restart();
    expect(contents().slice(0, -2)).toEqual(before.slice(0, -2));
  });

  it("checks also cover entries that wait for the last segment, at the caller's pace", async () => {
    const next = nextEntry(last(all), { bytes: 300 });
    await storage.wal.append([write([next])]);
    log.append([next]);
    expect(log.writtenIndex).toBe(next.index - 1);
    let bytes = 0;
    const pace = async (more: number) => {
      bytes += more;
    };
    expect(await repair.check(last([...repair.segments()]), pace)).toEqual([]);
    expect(log.writtenIndex).toBe(next.index);
    expect(bytes).toBeGreaterThan(300);
  });

  it('is not checked for in missing segments, and not repaired in a closed log', async () => {
    const [, second = 0] = repair.segments();
    expect([await repair.check(second + 1, unpaced), repair.isCleaned(second), repair.isCleaned(second + 1)]).toEqual([[], false, false]);
    const path = files(/\.log$/)[1] as string;
    fixture.disk.corrupt(path, 100);
    await log.close();
    const bytes = fixture.disk.bytes(path);
    await repair.write(second, all.slice(second - 1, second), second);
    expect(Buffer.compare(fixture.disk.bytes(path), bytes)).toBe(0);
    expect(storage.repairOf(A)).toBeUndefined();
  });

  it.each(['write', 'sync'])('ends the process if a %s of the repair fails', async (failing) => {
    const [first = 0] = repair.segments();
    fixture.disk.corrupt(files(/\.log$/)[0] as string, 100);
    fixture.disk.intercept = ({ kind }) => (kind === failing ? 'EIO' : undefined);
    await expect(repair.write(first, all.slice(0, 1), 1)).rejects.toThrow('EIO');
    expect(fixture.failures).toHaveLength(1);
  });
});

describe('a corrupt snapshot', () => {
  const rot = () => {
    const path = last(files(/\.snapshot$/));
    fixture.disk.corrupt(path, 40);
    return path;
  };

  it('is reported and replaced by a new one, and the next check finds no damage', async () => {
    const path = rot();
    let bytes = 0;
    const damages = await repair.renewSnapshots(async (more) => {
      bytes += more;
    });
    expect(damages).toEqual([{ file: path, position: 0, what: 'the snapshot does not match its checksum' }]);
    expect(bytes).toBeGreaterThan(100);
    await storage.wal.append([]);
    expect(log.lastSnapshot?.index).toBe(last(all).index);
    expect((await log.openSnapshot())?.lastIndex).toBe(last(all).index);
    expect(await repair.renewSnapshots(unpaced)).toEqual([]);
  });

  it('is overwritten if nothing was appended since it was written', async () => {
    rot();
    await repair.renewSnapshots(unpaced);
    const path = rot();
    expect(await repair.renewSnapshots(unpaced)).toMatchObject([{ file: path }]);
    expect([await repair.renewSnapshots(unpaced), last(files(/\.snapshot$/))]).toEqual([[], path]);
  });

  it('does not disturb the removal of old snapshots at later rolls', async () => {
    rot();
    await repair.renewSnapshots(unpaced);
    for (let i = 0; i < 40; i++) {
      all.push(nextEntry(last(all), { bytes: 400 }));
      await storage.wal.append([write(all.slice(-1))]);
      log.append(all.slice(-1));
      await log.flush();
    }
    expect(fixture.failures).toEqual([]);
    expect(files(/\.snapshot$/).length).toBeLessThanOrEqual(3);
  });

  it("is not replaced while the log's owner has no state to write", async () => {
    rot();
    log.snapshotSource = undefined;
    expect(await repair.renewSnapshots(unpaced)).toHaveLength(1);
    expect(await repair.renewSnapshots(unpaced)).toHaveLength(1);
  });
});

it('a cleaned segment is checked but never repaired, because other replicas may have cleaned it differently', async () => {
  await log.clean(ALL, cleanBy(fateOf), SIGNAL);
  const [first = 0] = repair.segments();
  expect([repair.isCleaned(first), await repair.check(first, unpaced)]).toEqual([true, []]);
  await check(log, all, log.cleanedTo);
  const path = files(/\.1\.log$/)[0] as string;
  fixture.disk.corrupt(path, 100);
  expect(await repair.check(first, unpaced)).toHaveLength(1);
  const bytes = fixture.disk.bytes(path);
  await repair.write(first, all.slice(0, 1), 1);
  expect(Buffer.compare(fixture.disk.bytes(path), bytes)).toBe(0);
});
