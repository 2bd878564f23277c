/**
 * A seeded workload for a broker's disk. Replicas append, vote, truncate, commit, roll, clean and split segments, drop their oldest
 * entries, and are deleted and recreated, across restarts and power cuts. After-crash states of the disk are captured before its
 * operations, as ALICE does (OSDI '14). A workload that `holds` is that of a broker with many logs: small tails stay in memory and are
 * carried from file to file. With two seeds in three, they also go to shared files, and replicas start without a directory.
 */
import { countReferences, release } from '../../../src/base/counted-buffers.ts';
import { randomBelow } from '../../../src/base/environment.ts';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { MAX_HELD_MS } from '../../../src/storage/log/held-tails.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import type { BrokerStorage, StorageSettings } from '../../../src/storage/storage.ts';
import type { PartitionLog } from '../../../src/storage/types.ts';
import type { SimDisk } from '../../../src/testing/world/disk.ts';
import { cleanBy, Fixture, fateOf, groupKey, nextEntry, seeded, TestEnvironment } from '../fixture.ts';
import { type Acknowledged, LOG_SETTINGS, startOf } from './model.ts';

const REPLICAS = 3;
const HOLDING_REPLICAS = 8;
const WAL: StorageSettings = { walFileBytes: 32 * 1024, walFiles: 2 };
/** The frames are so small that carrying takes several, and the memory so small that it fills up. */
const HOLDING: StorageSettings = {
  walFileBytes: 64 * 1024,
  walFiles: 2,
  walMaxFrameBytes: 2_048,
  manyLogs: 0,
  sharedTailsBytes: 0,
  heldTailsMemory: 40_000,
};
/** The shared files fill up too. */
const SHARING: StorageSettings = { ...HOLDING, heldTailsMemory: 12_000, sharedTailsBytes: 15_000 };
/** The units in which file systems tear writes: a disk sector and a page. */
const SECTOR_BYTES = [512, 4096];

/** The disk after a power cut, and the data that it must hold. */
export interface CrashState {
  readonly disk: SimDisk;
  readonly promises: readonly Acknowledged[];
  /** The operation before which the power was cut. */
  readonly before: string;
}

class Replica {
  readonly group;
  replicaId: ReplicaId;
  log: PartitionLog | undefined;
  entries: Entry[] = [];
  /** The entries that are certainly durable. */
  acknowledged: readonly Entry[] = [];
  committed = 0;
  term = 1;
  durableTerm = 0;
  vote = 0;
  durableVote = 0;
  furthestStart = 0;
  furthestCleaned = 0;
  /** True while a cleaning is in progress. */
  cleaning = false;
  /** The entries that storage was given, by index, in buffers that are freed as soon as a replica would free them. */
  lent = new Map<number, Entry>();

  constructor(partition: number) {
    this.group = groupKey(partition);
    this.replicaId = (10 * (partition + 1)) as ReplicaId;
  }

  lend(entries: readonly Entry[]): Entry[] {
    return entries.map((entry) => {
      const lent = { ...entry, payload: entry.payload.slice() };
      if (entry.kind === EntryKind.batch) countReferences(lent.payload);
      this.lent.set(entry.index, lent);
      return lent;
    });
  }

  releaseLent(): void {
    for (const [index, { payload }] of this.lent) {
      if (index > Math.min(this.log?.releasableIndex ?? 0, this.acknowledged.length)) continue;
      release(payload);
      this.lent.delete(index);
    }
  }

  promise(): Acknowledged {
    const { group, replicaId, acknowledged, durableTerm, durableVote, furthestStart, furthestCleaned } = this;
    return { group, replicaId, entries: acknowledged, term: durableTerm, vote: durableVote, furthestStart, furthestCleaned };
  }
}

export class CrashWorkload {
  readonly #fixture: Fixture;
  readonly #random: { uint32(): number };
  readonly #replicas: readonly Replica[];
  readonly #holds: boolean;
  readonly #share: number;
  #storage: BrokerStorage | undefined;
  #states: CrashState[] = [];

  /** `share` is the fraction of disk operations before which the power is cut. */
  constructor(seed: number, share: number, holds = false) {
    this.#fixture = new Fixture(seed, holds ? (seed % 3 === 0 ? HOLDING : SHARING) : WAL);
    this.#replicas = Array.from({ length: holds ? HOLDING_REPLICAS : REPLICAS }, (_, partition) => new Replica(partition));
    this.#holds = holds;
    this.#random = seeded(seed);
    this.#share = share;
  }

  get settings(): StorageSettings {
    return this.#fixture.settings;
  }

  async start(): Promise<void> {
    await this.#open();
    this.#fixture.disk.intercept = ({ kind, path }) => {
      // Reads change nothing, so they give no new state.
      if (kind !== 'read' && kind !== 'size' && this.#draw(1_000) < 1_000 * this.#share) this.#take(`${kind} of ${path}`);
      return undefined;
    };
  }

  /** Runs one step of the workload, and returns the states captured during it. */
  async step(): Promise<CrashState[]> {
    const replica = this.#replicas[this.#draw(this.#replicas.length)] as Replica;
    const choice = this.#draw(100);
    if (choice < 60) await this.#append(replica);
    else if (choice < 70) await this.#vote(replica);
    else if (choice < 78) await this.#startAt(replica);
    else if (choice < 84) await replica.log?.flush();
    else if (choice < 86) replica.log?.reclaimSoon();
    else if (choice < 88) this.#storage?.setNearlyFull(true);
    else if (choice < 91) await this.#replace(replica);
    else if (choice < 94) await this.#restart();
    else if (choice < 98) await this.#clean(replica);
    this.#fixture.environment.advance(this.#holds && this.#draw(50) === 0 ? MAX_HELD_MS : this.#draw(120));
    for (const each of this.#replicas) each.releaseLent();
    if (this.#fixture.failures[0] !== undefined) throw this.#fixture.failures[0];
    return this.#states.splice(0);
  }

  #draw(bound: number): number {
    return randomBelow(this.#random, bound);
  }

  #take(before: string): void {
    const sectorBytes = SECTOR_BYTES[this.#draw(SECTOR_BYTES.length)];
    const disk = this.#fixture.disk.afterPowerCut(new TestEnvironment(1), seeded(this.#draw(2 ** 31)), sectorBytes);
    const promises = this.#replicas.filter(({ log }) => log !== undefined).map((replica) => replica.promise());
    this.#states.push({ disk, promises, before });
  }

  /** Appends as followers and leaders do. Sometimes another leader replaces the tail, and the commit index lags. */
  async #append(replica: Replica): Promise<void> {
    const uncommitted = replica.entries.length - replica.committed;
    const truncates = uncommitted > 0 && this.#draw(5) === 0;
    if (truncates) {
      replica.term++;
      replica.entries = replica.entries.slice(0, replica.committed + this.#draw(uncommitted));
    }
    const truncateTo = truncates ? replica.entries.length : undefined;
    const added: Entry[] = [];
    for (let count = 1 + this.#draw(4); count > 0; count--) {
      const previous = added.at(-1) ?? replica.entries.at(-1);
      const noop = this.#draw(8) === 0 && { kind: EntryKind.noop };
      const isSmall = this.#holds && replica !== this.#replicas[0];
      added.push(
        nextEntry(previous, { term: replica.term, bytes: 61 + this.#draw(isSmall ? 400 : 2_000), records: 1 + this.#draw(3), ...noop }),
      );
    }
    await this.#write(replica, added, truncateTo);
    this.#commit(replica);
  }

  async #write(replica: Replica, added: readonly Entry[], truncateTo: number | undefined): Promise<void> {
    replica.entries = [...replica.entries, ...added];
    // Until the write is durable, neither the old tail nor the new one is guaranteed.
    if (truncateTo !== undefined) replica.acknowledged = replica.acknowledged.slice(0, truncateTo);
    const { group, term, entries } = replica;
    const vote = replica.term > replica.durableTerm ? 0 : replica.vote;
    const hardState = { term, vote: vote as ReplicaId, commit: replica.committed };
    const appended = this.#storage?.wal.append([{ group, hardState, truncateTo, entries: replica.lend(added) }]);
    if (this.#holds && this.#draw(3) === 0) {
      // The other replicas are faster, so the entries commit before they are durable here.
      this.#commit(replica, entries.length);
      this.#fixture.environment.advance(200);
    }
    await appended;
    Object.assign(replica, { acknowledged: entries, durableTerm: term, vote, durableVote: vote });
  }

  #commit(replica: Replica, atMost = replica.acknowledged.length): void {
    const { log } = replica;
    if (log === undefined) return;
    replica.committed += this.#draw(atMost - replica.committed + 1);
    log.append(replica.entries.slice(log.lastIndex, replica.committed).map((entry) => replica.lent.get(entry.index) ?? entry));
  }

  async #vote(replica: Replica): Promise<void> {
    replica.term++;
    replica.vote = 1 + this.#draw(5);
    const hardState = { term: replica.term, vote: replica.vote as ReplicaId, commit: replica.committed };
    await this.#storage?.wal.append([{ group: replica.group, hardState, truncateTo: undefined, entries: [] }]);
    Object.assign(replica, { durableTerm: replica.term, durableVote: replica.vote });
  }

  async #startAt(replica: Replica): Promise<void> {
    const end = replica.entries[replica.committed - 1]?.nextOffset ?? 0;
    const start = this.#draw(4) === 0 ? end : this.#draw(end + 1);
    // A later leader knows every committed log start, so it never proposes a lower one.
    if (start <= startOf(replica.entries)) return;
    const entry = nextEntry(replica.entries.at(-1), { kind: EntryKind.setLogStart, payload: encodeLogStart(start), term: replica.term });
    replica.furthestStart = Math.max(replica.furthestStart, start);
    await this.#write(replica, [entry], undefined);
    this.#commit(replica);
  }

  /** Sometimes other work continues during the cleaning, or the process ends. */
  async #clean(replica: Replica): Promise<void> {
    const { log } = replica;
    const cleanable = log?.cleanable() ?? [];
    const last = cleanable[this.#draw(cleanable.length + 1)] ?? cleanable.at(-1);
    if (log === undefined || last === undefined || replica.cleaning) return;
    replica.furthestCleaned = Math.max(replica.furthestCleaned, last.lastIndex);
    replica.cleaning = true;
    const cleaning = log
      .clean(last.lastIndex, cleanBy(fateOf), new AbortController().signal)
      .catch((error: Error) => void this.#fixture.failures.push(error))
      .finally(() => {
        if (replica.log === log) replica.cleaning = false;
      });
    if (this.#draw(2) === 0) await cleaning;
  }

  /** Deletes the replica and creates another in its place. */
  async #replace(replica: Replica): Promise<void> {
    replica.log = undefined;
    await this.#storage?.deleteLog(replica.group);
    Object.assign(replica, new Replica(0), { group: replica.group, replicaId: replica.replicaId + 1 });
    await this.#openLog(replica);
  }

  async #restart(): Promise<void> {
    const how = this.#draw(3);
    const logs = this.#replicas.map((replica) => replica.log);
    if (how === 0) await this.#storage?.close();
    for (const replica of this.#replicas) replica.log = undefined;
    if (how === 1) this.#fixture.revive();
    else if (how === 2) {
      this.#fixture.disk.crash();
      this.#fixture.restart();
    }
    logs.length = 0;
    await this.#open();
  }

  async #open(): Promise<void> {
    this.#storage = await this.#fixture.open();
    for (const replica of this.#replicas) await this.#openLog(replica);
  }

  /** The recovered log becomes the model's current log. */
  async #openLog(replica: Replica): Promise<void> {
    const { log, tail, hardState } = (await this.#storage?.openLog(replica.group, LOG_SETTINGS, replica.replicaId)) ?? {};
    if (log === undefined || tail === undefined || hardState === undefined) return;
    log.snapshotSource = (nextOffset, index) => new TextEncoder().encode(`${nextOffset} ${index}`);
    const kept = replica.entries.slice(0, log.firstReplicableIndex - 1);
    const found: Entry[] = [];
    while (kept.length + found.length < log.lastIndex) found.push(...(await log.readEntries(kept.length + found.length + 1, 50_000)));
    const entries = [...kept, ...found, ...tail];
    const { term, vote } = hardState;
    Object.assign(replica, {
      cleaning: false,
      lent: new Map(),
      log,
      entries,
      acknowledged: entries,
      committed: log.lastIndex,
      vote,
      durableVote: vote,
      durableTerm: term,
    });
    replica.term = Math.max(1, term, entries.at(-1)?.term ?? 0);
  }
}
