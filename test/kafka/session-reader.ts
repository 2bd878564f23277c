/**
 * Reads partitions as Kafka's consumer does. It sends one request at a time to each broker, in a fetch session. It reads from a partition's
 * leader, or from the replica that the leader redirects it to. After a seek or a change of leader, it first validates its
 * position (KIP-320). Where Kafka's consumer would then go back, this one fails, because no committed record may be lost.
 */
import { fetch } from '../../src/kafka/api/fetch.ts';
import { listOffsets } from '../../src/kafka/api/list-offsets.ts';
import { offsetForLeaderEpoch } from '../../src/kafka/api/offset-for-leader-epoch.ts';
import type { Read } from '../../src/kafka/wire/codec.ts';
import { nodeCompressions } from '../../src/platform/compression/codecs.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { decodeBatch, readBatchHeader, splitBatches } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { Record } from '../../src/record/types.ts';
import type { ClusterClient } from './cluster-client.ts';
import { ReaderSession, type ReadPosition } from './reader-session.ts';

export interface SessionReaderOptions {
  /** The version of Fetch. Must be at least 7, the first with sessions. */
  readonly version: number;
  /** Empty if the reader has no rack. */
  readonly rack: string;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly records: (topic: string, partition: number, records: readonly Record[]) => void;
  /** Called for a response that no consumer should get. */
  readonly failed: (error: Error) => void;
}

interface Position {
  readonly topic: string;
  readonly partition: number;
  offset: number;
  /** The leader epoch of the batch before the offset, or -1 if it is not known. */
  epoch: number;
  /** The epoch of the leader under which the position was last validated, or -1. */
  validatedIn: number;
  /** The replica that the leader redirected to, or -1 to read from the leader. */
  replica: number;
  /** The time at which the reader asks the leader again. */
  replicaUntilMs: number;
  /** Whether the offset is outside the log. The reader then goes to the beginning. */
  isOutOfRange: boolean;
}

type Answer = Read<typeof fetch.response>['responses'][number]['partitions'][number];

const NOBODY = -1;
const EARLIEST = -2;
const LATEST = -1;
const OFFSET_OUT_OF_RANGE = 1;
/** After these errors, the reader looks up the leader again. */
const passing: ReadonlySet<number> = new Set([3, 5, 6, 9, 56, 74, 75, 78, 100]);
/** How long the reader stays with a replica. Java's consumers return to the leader after metadata.max.age.ms. */
const REPLICA_MS = 5_000;
const MAX_BYTES = 1_000_000;
const compression = new CompressionTable(nodeCompressions);

export class SessionReader {
  readonly #client: ClusterClient;
  readonly #options: SessionReaderOptions;
  readonly #positions = new Map<string, Position>();
  readonly #sessions = new Map<number, ReaderSession>();
  /** The brokers with a request in flight. */
  readonly #asked = new Set<number>();
  /** The number of responses with records that came from a follower. */
  fromFollowers = 0;

  constructor(client: ClusterClient, options: SessionReaderOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Continues reading from this offset. `epoch` is the leader epoch that was committed with it. */
  seek(topic: string, partition: number, offset: number, epoch = -1): void {
    const key = `${topic}-${partition}`;
    this.#positions.set(key, { topic, partition, offset, epoch, validatedIn: -1, replica: -1, replicaUntilMs: 0, isOutOfRange: false });
    this.#pump();
  }

  drop(topic: string, partition: number): void {
    this.#positions.delete(`${topic}-${partition}`);
  }

  /** Returns the next offset, or undefined if the partition is not being read. */
  positionOf(topic: string, partition: number): number | undefined {
    return this.#positions.get(`${topic}-${partition}`)?.offset;
  }

  /** Returns the leader epoch to commit with {@link positionOf}. */
  epochOf(topic: string, partition: number): number | undefined {
    return this.#positions.get(`${topic}-${partition}`)?.epoch;
  }

  /** Returns the end offset from the partition's leader, or undefined if the lookup failed. */
  endOf(topic: string, partition: number): Promise<number | undefined> {
    return this.#listOffset(topic, partition, LATEST);
  }

  #pump(): void {
    if (this.#client.isClosed) return;
    for (const [brokerId, places] of this.#byBroker()) {
      if (this.#asked.has(brokerId)) continue;
      this.#asked.add(brokerId);
      void this.#fetch(brokerId, places).then((continues) => this.#proceed(brokerId, continues));
    }
  }

  async #proceed(brokerId: number, continues: boolean): Promise<void> {
    if (!continues) await this.#client.refresh([...new Set(Array.from(this.#positions.values(), ({ topic }) => topic))]);
    this.#asked.delete(brokerId);
    this.#pump();
  }

  /** Groups the partitions by broker. Those without a leader or a valid offset are listed under NOBODY. */
  #byBroker(): Map<number, Map<string, ReadPosition>> {
    const brokers = new Map<number, Map<string, ReadPosition>>();
    const nowMs = this.#client.environment.monotonicMs();
    for (const [key, position] of this.#positions) {
      const { topic, partition, offset } = position;
      const leader = this.#client.leaderOf(topic, partition);
      if (position.replicaUntilMs <= nowMs) position.replica = -1;
      if (position.epoch === -1) position.validatedIn = leader?.epoch ?? -1;
      else if (position.validatedIn !== leader?.epoch) position.replica = -1;
      const known = position.replica === -1 ? (leader?.brokerId ?? NOBODY) : position.replica;
      const brokerId = position.isOutOfRange ? NOBODY : known;
      const places = brokers.get(brokerId) ?? new Map<string, ReadPosition>();
      brokers.set(brokerId, places);
      places.set(key, { topic, partition, offset, topicId: leader?.topicId ?? '', leaderEpoch: leader?.epoch ?? -1 });
    }
    return brokers;
  }

  /** Returns false if the reader must look up the leaders again first. */
  async #fetch(brokerId: number, wanted: ReadonlyMap<string, ReadPosition>): Promise<boolean> {
    if (brokerId === NOBODY) {
      await this.#findBeginnings();
      return false;
    }
    const places = await this.#validated(brokerId, wanted);
    if (places.size === 0) return false;
    const session = this.#sessions.get(brokerId) ?? new ReaderSession();
    this.#sessions.set(brokerId, session);
    const { version, rack, maxWaitMs, minBytes, failed } = this.#options;
    const terms = { maxWaitMs, minBytes, maxBytes: MAX_BYTES, isolationLevel: 0, rackId: rack };
    const answer = await this.#client.ask(brokerId, fetch, version, { ...terms, ...session.next(places) });
    const asked = answer?.responses.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((each) => [this.#keyOf(topic, topicId, each.partitionIndex), each] as const),
    );
    const wrong = answer?.errorCode === 0 ? session.wrongWith(new Set(asked?.map(([key]) => key))) : undefined;
    if (wrong !== undefined) failed(new Error(`broker ${brokerId} answered a fetch, and ${wrong}`));
    if (!session.hear(answer) || asked === undefined) {
      for (const position of this.#positions.values()) if (position.replica === brokerId) position.replica = -1;
      return answer !== undefined;
    }
    let continues = places.size === wanted.size;
    for (const [key, each] of asked) {
      const position = this.#positions.get(key);
      // The reader may have moved to another offset in the meantime.
      if (position === undefined || position.offset !== session.asked(key)?.offset) continue;
      if (!this.#take(position, each, brokerId)) continues = false;
    }
    return continues;
  }

  /** Asks the leader where the epochs of new positions end. Returns the places that may be fetched. */
  async #validated(brokerId: number, wanted: ReadonlyMap<string, ReadPosition>): Promise<Map<string, ReadPosition>> {
    const places = new Map(wanted);
    const validations = Array.from(wanted, async ([key, { leaderEpoch }]) => {
      const position = this.#positions.get(key);
      if (position === undefined || position.validatedIn === leaderEpoch) return;
      if (await this.#validate(brokerId, position, leaderEpoch)) position.validatedIn = leaderEpoch;
      else places.delete(key);
    });
    await Promise.all(validations);
    return places;
  }

  /** Returns false if the reader must ask again. */
  async #validate(brokerId: number, { topic, partition, offset, epoch }: Position, currentLeaderEpoch: number): Promise<boolean> {
    // Kafka's consumer ignores metadata that is older than a committed epoch.
    if (currentLeaderEpoch < epoch) return false;
    const topics = [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch: epoch }] }];
    const answer = await this.#client.ask(brokerId, offsetForLeaderEpoch, 4, { replicaId: -1, topics });
    const [end] = answer?.topics[0]?.partitions ?? [];
    if (end === undefined || passing.has(end.errorCode)) return false;
    if (end.errorCode !== 0 || end.leaderEpoch !== epoch || end.endOffset < offset)
      this.#options.failed(
        new Error(`${topic}-${partition} was read up to ${offset} in epoch ${epoch}, whose end is ${JSON.stringify(end)}`),
      );
    return true;
  }

  #keyOf(topic: string, topicId: string, partition: number): string {
    const name = topic === '' ? this.#client.nameOf(topicId) : topic;
    return `${name}-${partition}`;
  }

  #take(position: Position, answer: Answer, brokerId: number): boolean {
    const { errorCode, preferredReadReplica, records: chunks, divergingEpoch } = answer;
    const { topic, partition } = position;
    if (errorCode === OFFSET_OUT_OF_RANGE && position.replica === -1) {
      position.isOutOfRange = true;
      return true;
    }
    if (errorCode !== 0) {
      position.replica = -1;
      if (errorCode === OFFSET_OUT_OF_RANGE) return true;
      if (!passing.has(errorCode)) this.#options.failed(new Error(`a fetch of ${topic}-${partition} was refused with ${errorCode}`));
      return false;
    }
    if (divergingEpoch.epoch > 0) this.#options.failed(new Error(`${topic}-${partition} lost what was read`));
    if (preferredReadReplica !== -1) {
      position.replica = preferredReadReplica;
      position.replicaUntilMs = this.#client.environment.monotonicMs() + REPLICA_MS;
      return true;
    }
    const before = position.offset;
    const records: Record[] = [];
    for (const batch of splitBatches(chunks?.[0] ?? new Uint8Array())) {
      const header = readBatchHeader(batch);
      const all = decodeBatch(batch, { compression, maxBytes: MAX_BYTES, crc32c }, header);
      records.push(...all.filter(({ offset }) => offset >= before));
      position.offset = Math.max(position.offset, header.baseOffset + header.lastOffsetDelta + 1);
      if (header.leaderEpoch < position.epoch)
        this.#options.failed(new Error(`${topic}-${partition} has epoch ${header.leaderEpoch} after epoch ${position.epoch}`));
      position.epoch = header.leaderEpoch;
    }
    if (records.length === 0) return true;
    if (brokerId === position.replica) this.fromFollowers++;
    this.#options.records(topic, partition, records);
    return true;
  }

  /** Implements auto.offset.reset=earliest. */
  async #findBeginnings(): Promise<void> {
    for (const position of this.#positions.values()) {
      if (!position.isOutOfRange) continue;
      const beginning = await this.#listOffset(position.topic, position.partition, EARLIEST);
      if (beginning === undefined) continue;
      position.offset = beginning;
      position.epoch = -1;
      position.isOutOfRange = false;
    }
  }

  async #listOffset(topic: string, partition: number, timestamp: number): Promise<number | undefined> {
    const leader = this.#client.leaderOf(topic, partition);
    const partitions = [{ partitionIndex: partition, currentLeaderEpoch: leader?.epoch ?? -1, timestamp }];
    const asked = { replicaId: -1, isolationLevel: 0, topics: [{ name: topic, partitions }] };
    const answer = await this.#client.ask(leader?.brokerId ?? -1, listOffsets, 7, asked);
    const [told] = answer?.topics[0]?.partitions ?? [];
    if (told?.errorCode === 0) return told.offset;
    await this.#client.refresh([topic]);
    return undefined;
  }
}
