/**
 * Inspects the brokers after every event. It feeds the committed logs, checks each replica's last stable offset, and reports the steps of
 * transactions.
 */
import { decodeGroupKey, type GroupIdentity } from '../../../src/base/ids.ts';
import { TRANSACTIONS_TOPIC } from '../../../src/base/internal-topics.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import type { Partitions } from '../../../src/broker/partition/partitions.ts';
import { codec, type TransactionRecord } from '../../../src/coordinator/transaction/records.ts';
import { isEnding } from '../../../src/coordinator/transaction/transaction.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { RaftReplica } from '../../../src/raft/replica/replica.ts';
import type { Replica } from '../../../src/raft/types.ts';
import { decodeBatch, readBatchHeader } from '../../../src/record/batch.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { readMarker } from '../../../src/record/marker.ts';
import { decodeRecords } from '../../../src/rsm/codec.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import type { Step, Steps, StepTaken } from '../faults/steps.ts';
import type { CommittedLog } from './committed-log.ts';
import type { Findings } from './findings.ts';
import { contentOf } from './records.ts';
import type { ReplicaState } from './replica-states.ts';

const decoding = { compression: new CompressionTable(), maxBytes: 1 << 20 };

/** The Raft log of a partition that transactions write to, or of a coordinator. */
interface Group {
  /** Undefined for a coordinator's log. */
  readonly log: CommittedLog | undefined;
  commitIndex: number;
  /** What leaders have appended at each index, until that index commits. */
  readonly appended: Map<number, { readonly term: number; readonly steps: readonly Step[] }>;
  /** Copies of those entries. A single replica commits them while it restarts, and may release them before anyone can look. */
  readonly uncommitted: Map<number, Entry>;
}

interface Followed {
  readonly identity: GroupIdentity;
  readonly group: Group;
  lastIndex: number;
}

export class TransactionObserver implements Steps {
  readonly #listeners = new Set<(taken: StepTaken) => void>();
  readonly #cluster: SimCluster;
  readonly #logs: readonly CommittedLog[];
  readonly #findings: Findings;
  readonly #groups = new Map<string, Group>();
  /** Null if transactions do not touch the replica. */
  readonly #followed = new WeakMap<Replica, Followed | null>();
  readonly #served = new WeakMap<object, { partitions?: Partitions }>();
  readonly #stable = new WeakMap<Partition, number>();

  constructor(cluster: SimCluster, logs: readonly CommittedLog[], findings: Findings) {
    this.#cluster = cluster;
    this.#logs = logs;
    this.#findings = findings;
  }

  /** Call after each event on this machine. */
  look(machine: SimMachine): void {
    for (const replica of machine.broker?.replicas ?? []) {
      const followed = this.#follow(machine, replica);
      if (followed === null || !(replica instanceof RaftReplica)) continue;
      this.#noteAppended(machine, replica, followed);
      this.#noteCommitted(machine, replica, followed.group);
      const { log } = followed.group;
      const partition = log && this.#partitionOf(machine, followed.identity);
      if (log === undefined || partition === undefined) continue;
      const { lastStableOffset: stable, highWatermark, logStartOffset } = partition;
      const before = this.#stable.get(partition) ?? 0;
      log.startOffset = Math.max(log.startOffset, logStartOffset);
      if (stable === before) continue;
      log.checkStable(`on ${machine.host}`, { stable, highWatermark, before });
      this.#stable.set(partition, stable);
    }
  }

  listen(listener: (taken: StepTaken) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether each partition and each coordinator has a leader. */
  get allLed(): boolean {
    const led = new Set<Group>();
    for (const { replica, group } of this.#replicas()) if (replica.leadership.ready) led.add(group);
    return led.size === this.#groups.size;
  }

  leadersOf(what: 'partitions' | 'coordinators'): number[] {
    const leading = [...this.#replicas()].filter(
      ({ replica, group }) => replica.leadership.role === 'leader' && (group.log === undefined) === (what === 'coordinators'),
    );
    return leading.map(({ machine }) => machine.id);
  }

  statesOf(log: CommittedLog): ReplicaState[] {
    return [...this.#replicas()].flatMap(({ machine, identity, group }) => {
      const partition = group.log === log ? this.#partitionOf(machine, identity) : undefined;
      if (partition === undefined) return [];
      // Their order may differ: a truncation does not undo that a producer was the last to append.
      const producers = [...(partition.state.producers?.lastBatches() ?? [])].sort((a, b) => a.producerId - b.producerId);
      return {
        host: machine.host,
        lastStableOffset: partition.lastStableOffset,
        localStartOffset: partition.log.localStartOffset,
        open: partition.openTransactions().length,
        aborted: partition.abortedBetween(partition.logStartOffset, partition.highWatermark),
        producers: producers.map(({ producerId, epoch, lastSequence }) => `${producerId}/${epoch}/${lastSequence}`).join(' '),
      };
    });
  }

  /** Notifies listeners in a separate event, because a fault must not strike while the brokers are being inspected. */
  #tell(taken: StepTaken): void {
    if (this.#listeners.size === 0) return;
    this.#cluster.time.schedule(0, () => {
      for (const listener of this.#listeners) listener(taken);
    });
  }

  *#replicas() {
    for (const machine of this.#cluster.machines) {
      if (!machine.isUp) continue;
      for (const replica of machine.broker?.replicas ?? []) {
        const followed = this.#follow(machine, replica);
        if (followed !== null) yield { machine, replica, ...followed };
      }
    }
  }

  #follow({ broker }: SimMachine, replica: Replica): Followed | null {
    const known = this.#followed.get(replica);
    if (known !== undefined) return known;
    const identity = decodeGroupKey(replica.group);
    const topic = broker?.metadata?.topics.get(identity.topicId)?.name;
    const name = `${topic}-${identity.partition}`;
    const log = this.#logs.find((each) => each.name === name);
    let followed: Followed | null = null;
    if (log !== undefined || topic === TRANSACTIONS_TOPIC) {
      const group = this.#groups.get(name) ?? { log, commitIndex: 0, appended: new Map(), uncommitted: new Map() };
      this.#groups.set(name, group);
      followed = { identity, group, lastIndex: 0 };
    }
    this.#followed.set(replica, followed);
    return followed;
  }

  /** Undefined until the broker serves it. */
  #partitionOf({ operations }: SimMachine, { topicId, partition }: GroupIdentity): Partition | undefined {
    if (operations === undefined) return undefined;
    if (!this.#served.has(operations)) {
      this.#served.set(operations, {});
      void operations.then(({ broker }) => this.#served.set(operations, { partitions: broker.partitions }));
    }
    return this.#served.get(operations)?.partitions?.get(topicId, partition);
  }

  #noteAppended(machine: SimMachine, { core }: RaftReplica, followed: Followed): void {
    const { group, lastIndex } = followed;
    followed.lastIndex = core.lastIndex;
    const from = Math.max(lastIndex, group.commitIndex) + 1;
    if (core.role !== 'leader' || from > core.lastIndex) return;
    for (const entry of core.entriesBetween(from, core.lastIndex) ?? []) {
      const steps = stepsOf(entry, group);
      group.uncommitted.set(entry.index, { ...entry, payload: Uint8Array.from(entry.payload) });
      if (steps.length > 0) group.appended.set(entry.index, { term: entry.term, steps });
      for (const step of steps) this.#tell({ step, machine, isCommitted: false });
    }
  }

  #noteCommitted(machine: SimMachine, { core }: RaftReplica, group: Group): void {
    if (core.commitIndex <= group.commitIndex) return;
    const entries = core.entriesBetween(group.commitIndex + 1, core.commitIndex) ?? releasedEntries(machine, core, group);
    group.commitIndex = core.commitIndex;
    for (const entry of entries) {
      const appended = group.appended.get(entry.index);
      group.appended.delete(entry.index);
      group.uncommitted.delete(entry.index);
      for (const step of appended?.steps ?? []) {
        if (appended?.term === entry.term) this.#tell({ step, machine, isCommitted: true });
        else this.#findings.count(`${step}s truncated`);
      }
      if (group.log !== undefined && entry.kind === EntryKind.batch) feed(group.log, entry.payload);
    }
  }
}

/** Returns the newly committed entries. It may leave out the empty one with which a term begins. */
function releasedEntries({ host }: SimMachine, core: RaftReplica['core'], { commitIndex, uncommitted }: Group): Entry[] {
  const entries: Entry[] = [];
  for (let index = commitIndex + 1; index <= core.commitIndex; index++) {
    const entry = core.entriesBetween(index, index)?.[0] ?? uncommitted.get(index);
    const term = core.termAt(index);
    if (entry !== undefined && entry.term === term) entries.push(entry);
    else if (term === core.termAt(index - 1)) throw new Error(`entry ${index} committed on ${host} while nobody looked`);
  }
  return entries;
}

function feed(log: CommittedLog, batch: Uint8Array): void {
  const header = readBatchHeader(batch);
  if (header.isControl) {
    log.addMarker(header.producerId, readMarker(batch).outcome);
    return;
  }
  for (const record of decodeBatch(batch, decoding, header)) {
    const { id, key } = contentOf(record);
    log.addRecord(id, key, header.isTransactional ? header.producerId : undefined);
  }
}

function stepsOf({ kind, payload }: Entry, { log }: Group): Step[] {
  if (kind !== EntryKind.batch) return [];
  if (log === undefined) return decodeRecords(codec, payload).flatMap(stepOf);
  const { isControl, isTransactional } = readBatchHeader(payload);
  return isControl ? ['marker'] : isTransactional ? ['write'] : [];
}

function stepOf(record: TransactionRecord): Step[] {
  if (record.type !== 'status') return record.type === 'added' ? ['add'] : [];
  const { state } = record.status;
  return isEnding(record.status) ? ['decision'] : state === 'committed' || state === 'aborted' ? ['completion'] : [];
}
