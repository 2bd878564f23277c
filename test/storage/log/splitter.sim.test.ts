import { describe, expect, it, vi } from 'vitest';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { directoryNameOf } from '../../../src/storage/directory/groups.ts';
import { storedEntries } from '../../../src/storage/inspection/log.ts';
import type { SegmentedLog } from '../../../src/storage/log/partition-log.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import { encodeTombstoneFloor } from '../../../src/storage/log/tombstone-floor.ts';
import { Segment } from '../../../src/storage/segment/segment.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import {
  A,
  batchesIn,
  bytesOf,
  checksums,
  cleanBy,
  cleaned,
  entriesFrom,
  Fixture,
  fateOf,
  hex,
  last,
  nextEntry,
  REPLICA,
  smallWal,
  write,
} from '../fixture.ts';

const DIRECTORY = `data/groups/${directoryNameOf(A)}`;
const BATCH_BYTES = 500;
/** The operator has lowered segment.bytes, so a piece has six batches. */
const LOWERED = { segmentBytes: 3_200 };
const SIGNAL = new AbortController().signal;
const KINDS = ['active', 'closed', 'cleaned'] as const;
type Kind = (typeof KINDS)[number];

/** A log whose first segment has 54 batches of two records, with Raft's own entries between them. */
class LargeSegment {
  readonly fixture: Fixture;
  readonly entries: Entry[] = [];
  readonly kind: Kind;
  storage!: BrokerStorage;
  log!: SegmentedLog;

  constructor(kind: Kind, seed: number) {
    this.kind = kind;
    this.fixture = new Fixture(seed, smallWal);
  }

  static async filled(kind: Kind, { seed = 1 } = {}): Promise<LargeSegment> {
    const rig = new LargeSegment(kind, seed);
    await rig.open();
    rig.log.configure({ segmentBytes: 1e6 });
    for (let i = 0; i < 60; i++) rig.add(i % 10 === 3 ? { kind: EntryKind.tombstoneFloor, payload: encodeTombstoneFloor(0) } : {});
    await rig.commit();
    if (kind !== 'active') {
      rig.log.configure({ segmentBytes: 1 });
      rig.add({});
      await rig.commit();
    }
    rig.log.configure({ segmentBytes: 1e6 });
    if (kind === 'cleaned') await rig.log.clean(60, cleanBy(fateOf), SIGNAL);
    return rig;
  }

  async open(): Promise<void> {
    this.storage = await this.fixture.open();
    const { log, tail, whole } = await this.storage.openLog(A, LOWERED, REPLICA);
    expect(whole).toBe(true);
    this.log = log as SegmentedLog;
    log.snapshotSource = () => new Uint8Array(8);
    log.append(tail);
  }

  add(options: Parameters<typeof nextEntry>[1]): void {
    this.entries.push(nextEntry(this.entries.at(-1), { bytes: BATCH_BYTES, records: 2, ...options }));
  }

  async commit(): Promise<void> {
    const added = this.entries.slice(this.log.lastIndex);
    await this.storage.wal.append([write(added, { hardState: { term: 1, vote: 0, commit: last(added).index } })]);
    this.log.append(added);
    await this.log.flush();
    await this.storage.wal.append([]);
  }

  async startAt(offset: number): Promise<void> {
    this.add({ kind: EntryKind.setLogStart, payload: encodeLogStart(offset) });
    await this.commit();
    this.log.configure(LOWERED);
  }

  /** The batches that end above the offset, as they are stored. */
  batchesFrom(offset: number): Uint8Array[] {
    return this.entries
      .filter(({ recordCount, nextOffset }) => recordCount > 0 && nextOffset > offset)
      .flatMap(({ index, payload, nextOffset }) =>
        this.kind === 'cleaned' && index <= 60 ? (cleaned(payload, fateOf(nextOffset - 2)) ?? []) : payload,
      );
  }

  async read(from: number, log: Pick<SegmentedLog, 'read' | 'nextOffset'> = this.log): Promise<string[]> {
    const batches: string[] = [];
    for (let offset = from; offset < log.nextOffset;) {
      const { chunks, nextOffset } = await log.read(offset, log.nextOffset, 1_200);
      batches.push(...chunks.flatMap((chunk) => batchesIn(chunk).map(hex)));
      offset = nextOffset;
    }
    return batches;
  }

  /** Checks what consumers, followers and the scrubber get, and that the files hold nothing twice. */
  async expectIntact(start: number, context = ''): Promise<void> {
    const { log, fixture } = this;
    expect(log.logStartOffset, context).toBe(start);
    expect(await this.read(start), context).toEqual(this.batchesFrom(start).map(hex));
    const first = log.firstReplicableIndex;
    expect(bytesOf(await entriesFrom(log, first)), context).toEqual(bytesOf(this.entries.slice(first - 1)));
    await log.flush();
    expect(await this.damage(), context).toEqual([]);
    const stored = (await fixture.disk.list(DIRECTORY)).filter((name) => /\.(log|control|aside)$/.test(name));
    const known = (await Promise.all(log.segmentsOnDisk().map((segment) => segment.files()))).flat().map(({ name }) => name);
    expect(known, context).toEqual(expect.arrayContaining(stored));
    let payloadBytes = 0;
    for (const segment of log.segmentsOnDisk()) {
      const ends = await segment.payloadEnds();
      expect(await segment.batchBytes(), context).toBe(ends.log);
      payloadBytes += ends.log + ends.control;
    }
    expect(log.sizeBytes, context).toBe(payloadBytes);
    expect(await this.read(start, (await this.follower()) ?? log), context).toEqual(await this.#inSnapshot(start));
  }

  async #inSnapshot(start: number): Promise<string[]> {
    const after = this.batchesFrom(this.log.lastSnapshot?.nextOffset ?? this.log.nextOffset).length;
    const all = this.batchesFrom(start).map(hex);
    return all.slice(0, all.length - after);
  }

  async damage(): Promise<unknown[]> {
    const found: unknown[] = [];
    const options = { disk: this.fixture.disk, directory: DIRECTORY, synced: undefined, ...checksums };
    for await (const _ of storedEntries({ ...options, report: (damage) => void found.push(damage) }));
    return found;
  }

  /** Installs the log's snapshot on another broker. */
  async follower() {
    const snapshot = await this.log.openSnapshot();
    if (snapshot === undefined) return undefined;
    const storage = await new Fixture(9).open();
    await storage.openLog(A, LOWERED, REPLICA);
    const staging = await storage.stageSnapshot(A, snapshot.files);
    for (const [file, { length }] of snapshot.files.entries()) {
      const { bytes, checksum } = await snapshot.read(file, 0, length);
      await staging.write(file, 0, bytes, checksum);
    }
    snapshot.release();
    await staging.verify();
    return (await storage.installSnapshot(A, LOWERED, REPLICA)).log;
  }

  /** Checks that at most one batch below the start is still stored. */
  expectFreed(start: number, context = ''): void {
    const keptBytes = this.batchesFrom(start).reduce((sum, batch) => sum + batch.length, 0);
    expect(this.log.sizeBytes, context).toBeLessThan(keptBytes + BATCH_BYTES + 200);
  }
}

describe.each(KINDS)('the deleted beginning of a segment that is %s', (kind) => {
  it.each([70, 71, 106, 107])('is freed up to offset %i, also after a restart', async (start) => {
    const rig = await LargeSegment.filled(kind);
    await rig.startAt(start);
    const before = rig.log.sizeBytes;
    expect(await rig.log.reclaim()).toBe(before - rig.log.sizeBytes);
    rig.expectFreed(start);
    await rig.expectIntact(start);
    rig.add({});
    await rig.commit();
    await rig.storage.close();
    await rig.open();
    rig.expectFreed(start);
    await rig.expectIntact(start);
  });

  it('stays while that would copy more than it frees, until the disk is nearly full', async () => {
    const rig = await LargeSegment.filled(kind);
    await rig.startAt(20);
    expect(await rig.log.reclaim()).toBe(0);
    rig.storage.setNearlyFull(true);
    await rig.log.reclaim();
    rig.expectFreed(20);
    await rig.expectIntact(20);
  });

  it('is freed on a disk that has no room for a copy of the rest, again and again', async () => {
    const rig = await LargeSegment.filled(kind);
    rig.storage.setNearlyFull(true);
    for (const start of [12, 30, 50]) {
      await rig.startAt(start);
      let refusals = 0;
      const free = rig.fixture.disk.fill(3_000, () => refusals++);
      await rig.log.reclaim();
      free();
      expect(refusals).toBe(0);
      expect(rig.log.segmentsOnDisk()[0]?.base.offset).toBeGreaterThan(start - 10);
      await rig.expectIntact(start);
    }
  });

  it('is freed under readers, who see neither an error nor damage', async () => {
    const rig = await LargeSegment.filled(kind);
    await rig.startAt(70);
    const reported: number[] = [];
    rig.storage.onDamage = (_group, index) => void reported.push(index);
    const expected = rig.batchesFrom(70).map(hex);
    const index = kind === 'cleaned' ? 61 : 50;
    const timed = await rig.log.offsetForTime(1_055);
    const checks = [
      async () => expect(await rig.read(70)).toEqual(expected),
      async () => expect(bytesOf(await entriesFrom(rig.log, index, 600))).toEqual(bytesOf(rig.entries.slice(index - 1))),
      async () => expect(await rig.log.offsetForTime(1_055).catch(unlessDropped(timed))).toBe(timed),
      async () => expect(await rig.storage.repairOf(A)?.check(1, async () => {})).toEqual([]),
    ];
    const readers: Promise<unknown>[] = [];
    rig.fixture.disk.intercept = ({ kind: operation }) => {
      if (['write', 'sync', 'rename', 'truncate'].includes(operation) && readers.length < 1_000)
        for (const check of checks)
          readers.push(
            Promise.resolve()
              .then(check)
              .then(
                () => undefined,
                (error: Error) => error.message,
              ),
          );
      return undefined;
    };
    await rig.log.reclaim();
    rig.fixture.disk.intercept = undefined;
    expect(readers.length).toBeGreaterThan(40);
    expect((await Promise.all(readers)).filter((error) => error !== undefined)).toEqual([]);
    expect(reported).toEqual([]);
    rig.expectFreed(70);
  });
});

// An active segment is closed first, and then takes the same steps as a closed one.
describe.each(['active', 'cleaned'] as const)('the split of a segment that is %s', (kind) => {
  it('loses nothing in a power cut at any step, and is finished afterwards', async () => {
    let step = 1;
    for (; ; step++) {
      const rig = await LargeSegment.filled(kind, { seed: step });
      await rig.startAt(84);
      if (!(await rig.fixture.cutPower(step, () => rig.log.reclaim()))) break;
      rig.fixture.restart();
      await rig.open();
      await rig.expectIntact(84, `step ${step}`);
      await rig.log.reclaim();
      rig.expectFreed(84, `step ${step}`);
      await rig.expectIntact(84, `step ${step}, freed`);
    }
    expect(step).toBeGreaterThan(40);
  });

  it('loses nothing if the process is killed at any step, and the power is cut right after the next start', async () => {
    for (let step = 1; ; step++) {
      const rig = await LargeSegment.filled(kind, { seed: step });
      await rig.startAt(84);
      const { disk } = rig.fixture;
      const killedAt = disk.operations + step;
      const killed = Promise.withResolvers<boolean>();
      disk.intercept = ({ number }) => {
        if (number === killedAt) {
          queueMicrotask(() => disk.kill());
          killed.resolve(true);
        }
        return undefined;
      };
      if (!(await Promise.race([killed.promise, rig.log.reclaim().then(() => false)]))) break;
      disk.intercept = undefined;
      rig.fixture.revive();
      await rig.open();
      disk.crash();
      rig.fixture.restart();
      await rig.open();
      await rig.expectIntact(84, `step ${step}`);
    }
  });

  it('is finished by the next attempt, or the next process, if any operation fails', async () => {
    for (let step = 1; ; step++) {
      const rig = await LargeSegment.filled(kind, { seed: step });
      await rig.startAt(84);
      const reclaim = () => rig.log.reclaim().catch((error: Error) => rig.fixture.failures.push(error));
      const outcome = await rig.fixture.repeat(step, reclaim);
      if (outcome === false) break;
      if (outcome === 'fatal') {
        rig.fixture.revive();
        await rig.open();
        await rig.log.reclaim();
      }
      rig.expectFreed(84, `step ${step}`);
      await rig.expectIntact(84, `step ${step}`);
    }
  });
});

/** A lookup by time that began in the head fails once the head is dropped, as it does with any dropped segment. */
function unlessDropped(expected: number | undefined) {
  return (error: { code?: string }) => {
    if (error.code !== 'OFFSET_OUT_OF_RANGE') throw error;
    return expected;
  };
}

describe('the size of a log', () => {
  it.each(KINDS)('counts each entry once at every disk operation while a %s segment is split and dropped', async (kind) => {
    const { log, fixture } = await LargeSegment.filled(kind);
    log.configure(LOWERED);
    const before = log.sizeBytes;
    const seen = new Set<string>();
    fixture.disk.intercept = () => {
      const segments = log.segments();
      const listed = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      seen.add(`${segments[0]?.base.offset === 0 ? 'kept' : 'dropped'} ${listed} ${log.sizeBytes}`);
      return undefined;
    };
    log.adoptStart(80);
    const freed = await log.reclaim();
    expect(freed).toBeGreaterThan(0);
    expect([...seen]).toEqual([`kept ${before} ${before}`, `dropped ${before - freed} ${before - freed}`]);
  });

  it('counts each entry once in every turn while the tail is written', async () => {
    const rig = await LargeSegment.filled('active');
    rig.log.append([nextEntry(last(rig.entries), { bytes: BATCH_BYTES })]);
    const seen = new Set([rig.log.sizeBytes]);
    const look = async () => {
      for (let turn = 0; turn < 50; turn++) await seen.add(rig.log.sizeBytes);
    };
    const append = Segment.prototype.append;
    using _ = vi.spyOn(Segment.prototype, 'append').mockImplementation(async function (this: Segment, ...given) {
      await append.apply(this, given);
      await look();
    });
    await rig.log.flush();
    expect(seen.size).toBe(1);
  });
});

describe('a read that waits for the disk', () => {
  /** Makes the next call of a segment's method wait for `meanwhile`. */
  function delayOnce(method: 'maxTimestamp' | 'readBatches', meanwhile: () => Promise<unknown>) {
    const original = Segment.prototype[method] as (...given: unknown[]) => Promise<never>;
    return vi.spyOn(Segment.prototype, method).mockImplementationOnce(async function (this: Segment, ...given: unknown[]) {
      await meanwhile();
      return original.apply(this, given);
    });
  }

  it('finds a record by its time although the record moves from memory into a new segment', async () => {
    const { log, entries } = await LargeSegment.filled('active');
    await log.flush();
    const { nextOffset } = log;
    log.configure({ segmentBytes: 1 });
    log.append([nextEntry(last(entries), { timestamp: 1e9 })]);
    using _ = delayOnce('maxTimestamp', () => log.flush());
    expect(await log.offsetForTime(1e9)).toBe(nextOffset);
  });

  it('is out of range if its segment is split and dropped meanwhile', async () => {
    const { log } = await LargeSegment.filled('closed');
    log.configure(LOWERED);
    using _ = delayOnce('readBatches', () => {
      log.adoptStart(80);
      return log.reclaim();
    });
    await expect(log.read(0, 10, 1)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' });
  });
});

describe('a segment with a deleted beginning', () => {
  it('is not shortened while a follower reads a snapshot that has it', async () => {
    const rig = await LargeSegment.filled('closed');
    await rig.startAt(84);
    const snapshot = (await rig.log.openSnapshot())!;
    await rig.log.reclaim();
    for (const [file, { length }] of snapshot.files.entries()) expect((await snapshot.read(file, 0, length)).bytes).toHaveLength(length);
    snapshot.release();
    await rig.log.reclaim();
    rig.expectFreed(84);
  });

  it('is not shortened if a follower opens such a snapshot during the copy', async () => {
    const rig = await LargeSegment.filled('closed');
    await rig.startAt(84);
    let opening: ReturnType<SegmentedLog['openSnapshot']> | undefined;
    rig.fixture.disk.intercept = ({ kind, path }) => {
      if (kind === 'write' && path.endsWith('.aside')) opening ??= rig.log.openSnapshot();
      return undefined;
    };
    await rig.log.reclaim();
    const snapshot = (await opening)!;
    for (const [file, { length }] of snapshot.files.entries()) expect((await snapshot.read(file, 0, length)).bytes).toHaveLength(length);
    snapshot.release();
    await rig.expectIntact(84);
  });

  it('is split while it is being cleaned, and the cleaning gives way', async () => {
    const rig = await LargeSegment.filled('closed');
    await rig.startAt(84);
    const keepAll = async (batches: Uint8Array) => {
      await rig.log.reclaim();
      return batches;
    };
    expect(await rig.log.clean(60, keepAll, SIGNAL)).toEqual({ before: 0, after: 0 });
    rig.expectFreed(84);
    await rig.expectIntact(84);
  });

  it('reports damage in the part that stays, and is freed once that is repaired', async () => {
    const rig = await LargeSegment.filled('closed');
    await rig.startAt(84);
    const file = await rig.fixture.disk.open(`${DIRECTORY}/${rig.log.segmentsOnDisk()[0]?.name}.log`, { create: false });
    // Entry 49 is the 44th batch.
    await file.write(43 * BATCH_BYTES + 100, [new Uint8Array(8)]);
    await file.close();
    const reported: number[] = [];
    rig.storage.onDamage = (_group, index) => void reported.push(index);
    expect(await rig.log.reclaim()).toBe(0);
    expect(reported).toEqual([1]);
    await rig.storage.repairOf(A)?.write(1, rig.entries.slice(48, 49), 49);
    await rig.log.reclaim();
    rig.expectFreed(84);
    await rig.expectIntact(84);
  });

  it('can be deleted with its log during the copy', async () => {
    const rig = await LargeSegment.filled('closed');
    await rig.startAt(84);
    let deleting: Promise<number> | undefined;
    rig.fixture.disk.intercept = ({ kind, path }) => {
      if (kind === 'write' && path.endsWith('.aside')) deleting ??= Promise.resolve().then(() => rig.storage.deleteLog(A));
      return undefined;
    };
    await rig.log.reclaim();
    expect(await deleting).toBeGreaterThan(0);
    expect(await rig.fixture.disk.exists(DIRECTORY)).toBe(false);
    expect(rig.fixture.failures).toEqual([]);
  });

  it("is freed on a follower that adopts its leader's start, which never passes its own end", async () => {
    const rig = await LargeSegment.filled('active');
    rig.log.configure(LOWERED);
    rig.log.adoptStart(84);
    await rig.log.reclaim();
    rig.expectFreed(84);
    await rig.expectIntact(84);
    rig.log.adoptStart(1_000);
    await rig.log.reclaim();
    expect([rig.log.logStartOffset, rig.log.nextOffset, rig.log.sizeBytes]).toEqual([108, 108, 0]);
  });
});
