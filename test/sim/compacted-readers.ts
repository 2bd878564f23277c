/** Reads compacted partitions in two ways: like a client that switches replicas, and by reading every replica to the end. */
import { FlotillaError } from '../../src/base/errors.ts';
import { encodeGroupKey } from '../../src/base/ids.ts';
import { sleep } from '../../src/client/wait.ts';
import { membersOf } from '../../src/entry/configuration.ts';
import type { Replica } from '../../src/raft/types.ts';
import { decodeBatch, splitBatches } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';
import type { KeyedRecords, Newest } from './compacted.ts';
import { Violation } from './invariants.ts';

/** A read takes longer than this only if its machine has died. */
const READ_MS = 2_000;
/** The usable share of delete.retention.ms, because the brokers' clocks differ from the reader's. */
const IN_TIME = 0.8;
const text = new TextDecoder();
/** The records of these topics are not compressed. */
const decoding = { compression: new CompressionTable(), maxBytes: 1 << 20 };

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
  /** Its number in the history. */
  readonly number: number;
}

interface Read {
  readonly key: string;
  readonly newest: Newest;
}

/** A read of a partition from start to end that switched between replicas and finished within the tombstone retention time. */
interface Walk {
  readonly place: TopicPartition;
  readonly start: number;
  readonly end: number;
  readonly newest: ReadonlyMap<string, Newest>;
}

export class CompactedReaders {
  readonly #cluster: SimCluster;
  readonly #keyed: KeyedRecords;
  readonly #random: SeededRandom;
  readonly #walks: Walk[] = [];
  /** The number of records that replicas had removed at the last comparison. */
  gone = 0;

  constructor(cluster: SimCluster, keyed: KeyedRecords, random: SeededRandom) {
    this.#cluster = cluster;
    this.#keyed = keyed;
    this.#random = random;
  }

  /** The number of walks that finished in time. */
  get walks(): number {
    return this.#walks.length;
  }

  async walk(
    environment: VirtualEnvironment,
    places: readonly TopicPartition[],
    deleteRetentionMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    while (!signal.aborted) {
      await this.#walk(environment, this.#random.pick(places), deleteRetentionMs, signal);
      await sleep(environment, this.#random.between(0, 500));
    }
  }

  async #walk(environment: VirtualEnvironment, place: TopicPartition, deleteRetentionMs: number, signal: AbortSignal): Promise<void> {
    const since = environment.monotonicMs();
    const inTime = () => environment.monotonicMs() - since < deleteRetentionMs * IN_TIME;
    const newest = new Map<string, Newest>();
    const pauseMs = this.#random.between(0, deleteRetentionMs / 10);
    let start: number | undefined;
    let position: number | undefined;
    while (inTime() && !signal.aborted) {
      const replicas = this.#replicasOf(place).filter(({ log }) => log.nextOffset >= (position ?? 0));
      const replica = replicas.length === 0 ? undefined : this.#random.pick(replicas);
      const end = replica?.log.nextOffset ?? 0;
      start ??= replica?.log.logStartOffset;
      position ??= start;
      if (replica !== undefined && start !== undefined && position !== undefined) {
        if (position >= end) {
          if (end > 0) this.#walks.push({ place, start, end: position, newest });
          return;
        }
        const read = await this.#read(environment, replica, position, end, 500);
        if (read === 'below the start') return;
        if (read !== undefined && inTime()) {
          for (const { key, newest: record } of read.records) newest.set(key, record);
          position = read.nextOffset;
        }
      }
      await sleep(environment, this.#random.between(0, pauseMs));
    }
  }

  /**
   * Every replica must have the newest record of each key, or no record if the newest is an expired tombstone. If one replica has removed a
   * tombstone, no other may still have the record that it deleted.
   */
  async compare(environment: VirtualEnvironment, places: readonly TopicPartition[], deleteRetentionMs: number): Promise<void> {
    this.gone = 0;
    for (const place of places) {
      const since = environment.monotonicMs();
      const contents = await Promise.all(this.#replicasOf(place).map((replica) => this.#contents(environment, replica)));
      const known = contents.filter((each) => each !== undefined);
      for (const { newest } of known) for (const record of newest.values()) this.#keyed.seen(record.id, record.offset);
      // Replicas are read sequentially, so a record that one had may be removed before the next is read.
      const inTime = environment.monotonicMs() - since < deleteRetentionMs * IN_TIME;
      for (const [key, newest] of this.#keyed.newestOf(place.number)) this.#compareKey(place, key, newest, { replicas: known, inTime });
    }
  }

  #compareKey(place: TopicPartition, key: string, newest: Newest, { replicas, inTime }: Compared): void {
    const where = `${place.topic}-${place.partition}, key ${key}`;
    let lacksTombstone = false;
    let holdsValue: Newest | undefined;
    for (const { start, end, newest: found, values } of replicas) {
      if (newest.offset < start || newest.offset >= end) continue;
      const last = found.get(key);
      const older = values.get(key);
      if (older !== undefined && older.offset >= start) holdsValue ??= older;
      if (last?.offset === newest.offset) {
        if (last.id !== newest.id) throw new Violation(`${where}: ${last.id} is at offset ${last.offset}, where ${newest.id} was`);
        continue;
      }
      if (newest.tombstone && last === undefined) lacksTombstone = true;
      else if (!this.#keyed.mayBeDeleted(place.number, key)) {
        throw new Violation(`${where}: a replica ends with ${describe(last)}, and not with ${describe(newest)}`);
      }
    }
    if (inTime && newest.tombstone && lacksTombstone && holdsValue !== undefined) {
      throw new Violation(`${where}: one replica has no tombstone ${describe(newest)} any more, another still has ${describe(holdsValue)}`);
    }
  }

  /**
   * Checks that each walk saw the newest record or the deletion of every key below its end offset. Call this once all sends are resolved.
   */
  checkWalks(): void {
    for (const { place, start, end, newest: walked } of this.#walks) {
      for (const [key, newest] of this.#keyed.newestOf(place.number)) {
        if (newest.offset < start || newest.offset >= end) continue;
        const last = walked.get(key);
        if (last?.offset === newest.offset || (last === undefined && newest.tombstone)) continue;
        if (this.#keyed.mayBeDeleted(place.number, key)) continue;
        throw new Violation(
          `a reader of ${place.topic}-${place.partition} that changed replicas came to offset ${end} with ${describe(last)} for key ${key}, and not with ${describe(newest)}`,
        );
      }
    }
  }

  async #contents(environment: VirtualEnvironment, replica: Replica): Promise<Contents | undefined> {
    const { logStartOffset: start, nextOffset: end } = replica.log;
    const newest = new Map<string, Newest>();
    const values = new Map<string, Newest>();
    let records = 0;
    for (let position = start; position < end;) {
      const read = await this.#read(environment, replica, position, end, 1 << 16);
      if (read === undefined || read === 'below the start') return undefined;
      for (const { key, newest: record } of read.records) {
        newest.set(key, record);
        if (!record.tombstone) values.set(key, record);
      }
      records += read.records.length;
      position = read.nextOffset;
    }
    this.gone += end - start - records;
    return { start, end, newest, values };
  }

  async #read(environment: VirtualEnvironment, { log }: Replica, from: number, until: number, maxBytes: number) {
    const read = new AbortController();
    const late = sleep(environment, READ_MS, read.signal).catch(() => undefined);
    try {
      const run = await Promise.race([log.read(from, until, maxBytes), late]);
      if (run === undefined) return undefined;
      const records: Read[] = [];
      for (const chunk of run.chunks) {
        for (const batch of splitBatches(chunk)) {
          for (const { key, value, headers, offset } of decodeBatch(batch, decoding)) {
            const id = text.decode(headers[0]?.value ?? undefined);
            if (offset >= from) records.push({ key: text.decode(key ?? undefined), newest: { id, offset, tombstone: value === null } });
          }
        }
      }
      run.release?.();
      // A partition does the same for its readers.
      return { records, nextOffset: run.bytes === 0 ? until : run.nextOffset };
    } catch (error) {
      if (error instanceof FlotillaError && error.code === 'OFFSET_OUT_OF_RANGE') return 'below the start';
      return undefined;
    } finally {
      read.abort();
    }
  }

  /** Returns the members of the newest configuration that any replica knows. No client reads from a removed replica. */
  #replicasOf({ topic, partition }: TopicPartition): readonly Replica[] {
    const found: Replica[] = [];
    for (const { id, broker } of this.#cluster.machines) {
      if (broker === undefined || !this.#cluster.isUp(id)) continue;
      const image = [...(broker.metadata?.topics.values() ?? [])].find(({ name }) => name === topic);
      const generation = image?.partitions[partition]?.groupGeneration;
      if (image === undefined || generation === undefined) continue;
      const group = encodeGroupKey({ topicId: image.topicId, partition, groupGeneration: generation });
      for (const replica of broker.replicas) if (replica.group === group && replica.quarantined === undefined) found.push(replica);
    }
    const [newest] = [...found].sort((one, other) => other.configurationIndex - one.configurationIndex);
    const members = new Set(newest === undefined ? [] : membersOf(newest.configuration).map(({ replicaId }) => replicaId));
    return found.filter(({ replicaId }) => members.has(replicaId));
  }
}

interface Compared {
  readonly replicas: readonly Contents[];
  readonly inTime: boolean;
}

interface Contents {
  readonly start: number;
  readonly end: number;
  readonly newest: ReadonlyMap<string, Newest>;
  /** By key, the newest record that is no tombstone. */
  readonly values: ReadonlyMap<string, Newest>;
}

function describe(newest: Newest | undefined): string {
  return newest === undefined ? 'nothing' : `${newest.tombstone ? 'the tombstone ' : ''}${newest.id} at offset ${newest.offset}`;
}
