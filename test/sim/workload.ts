import { FlotillaError, messageOf } from '../../src/base/errors.ts';
import { Client } from '../../src/client/client.ts';
import type { Consumer } from '../../src/client/consumer/consumer.ts';
import type { ProducerOptions } from '../../src/client/producer/options.ts';
import { sleep } from '../../src/client/wait.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { rackOf, type SimCluster } from '../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';
import type { Operation } from '../jepsen-lite/checker.ts';
import type { ProducedRecord } from '../kafka/idempotent-producer.ts';
import { KeyedRecords } from './compacted.ts';
import { CompactedReaders, type TopicPartition } from './compacted-readers.ts';
import { IdleTopics } from './idle-topics.ts';
import { demandProgress } from './progress.ts';
import { saslOf } from './security.ts';
import { Administration } from './workload-administration.ts';
import { GroupLoad } from './workload-groups.ts';
import { KafkaLoad, type KafkaShape } from './workload-kafka.ts';
import { Resizing } from './workload-resizing.ts';
import { RetentionLoad } from './workload-retention.ts';
import type { CompactionShape, WorkloadShape } from './workload-shape.ts';
import { SubscriptionLoad } from './workload-subscriptions.ts';

type Acknowledged = Extract<Operation, { outcome: 'ok' }>;
type Send = Extract<Operation, { type: 'send' }>;

/** A client on a machine of its own. */
export interface Host {
  readonly environment: VirtualEnvironment;
  readonly client: Client;
}

/** Faults may keep every broker down for more than a minute. The liveness phase checks whether clients can connect afterwards. */
const CONNECT_MS = 600_000;
/** Timeouts for offset queries. A short timeout leaves a paused leader with queries that were sent after it was deposed. */
const OBSERVE_MS = [100, 500, 5_000];
/** The maximum number of in-flight records per producer. With more, the slowest networks would stay busy long after healing. */
const MAX_UNANSWERED = 1_000;
const BURST = 20;
/** Readers that change replicas. */
const WALKERS = 2;
const text = new TextDecoder();

/** Runs SDK producers that send unique values and SDK consumers that read from the beginning, and records a history for the checker. */
export class Workload {
  readonly history: Operation[] = [];
  readonly shape: WorkloadShape;
  /** Violations of the SDK's guarantees, as opposed to the log's. */
  readonly failures: Error[] = [];
  /** Every client so far. */
  readonly opened: Host[] = [];
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #stop = new AbortController();
  readonly #stopReading = new AbortController();
  readonly #work: Promise<unknown>[] = [];
  readonly #reading: Promise<void>[] = [];
  /** The known end offset of each partition. */
  readonly ends = new Map<number, number>();
  /** The known start offset of each partition. */
  readonly starts = new Map<number, number>();
  /** Set if the topics are compacted. */
  readonly compacted: { readonly records: KeyedRecords; readonly readers: CompactedReaders } | undefined;
  readonly retention: RetentionLoad | undefined;
  readonly #administration: Administration;
  readonly #groups: GroupLoad | undefined;
  readonly #kafka: KafkaLoad | undefined;
  readonly #subscriptions: SubscriptionLoad | undefined;
  /** The current consumer of each client that reads. */
  readonly #following = new Map<Host, Consumer>();
  readonly #idleTopics: IdleTopics;
  #acknowledged = 0;
  #clients = 0;
  #consumers = 0;
  #values = 0;

  constructor(cluster: SimCluster, shape: WorkloadShape, random: SeededRandom, ofKafka: SeededRandom) {
    this.#cluster = cluster;
    this.shape = shape;
    this.#random = random;
    if (shape.compaction !== undefined) {
      const records = new KeyedRecords(random.fork(), shape.compaction.keys);
      this.compacted = { records, readers: new CompactedReaders(cluster, records, random.fork()) };
    }
    this.#idleTopics = new IdleTopics(cluster.time, random.fork(), shape.rests ? shape.topics : 0);
    this.#administration = new Administration({
      open: () => this.#open(),
      random: random.fork(),
      signal: this.#stop.signal,
      topics: shape.topics,
      partitions: shape.partitions,
      brokers: cluster.machines.length,
      administers: shape.administers,
      deletesRecords: shape.deletesRecords,
      resizing: shape.administers && shape.resizes ? this.#resizing(shape, random.fork()) : undefined,
      startsAt: (place, offset) => this.#startIsAtLeast(place, offset),
      failed: (error) => this.failures.push(error),
    });
    if (shape.groups) {
      this.#groups = new GroupLoad({
        cluster,
        random: random.fork(),
        signal: this.#stop.signal,
        topics: this.#topics(),
        partitions: shape.topics * shape.partitions,
        failed: (error) => this.failures.push(error),
      });
    }
    if (shape.kafka !== undefined) this.#kafka = this.#kafkaLoad(shape.kafka, ofKafka);
    if (shape.subscriptions === true) {
      this.#subscriptions = new SubscriptionLoad({
        cluster,
        random: random.fork(),
        signal: this.#stop.signal,
        places: this.places(),
        open: () => this.#open(),
        idOf,
        failed: (error) => this.#fail(error),
      });
    }
    if (shape.retention === true) {
      const { replicas } = shape;
      this.retention = new RetentionLoad({ cluster, random: random.fork(), signal: this.#stop.signal, replicas, open: () => this.#open() });
    }
  }

  #kafkaLoad(shape: KafkaShape, random: SeededRandom): KafkaLoad {
    const { partitions, deliveryTimeoutMs, maxInFlight, sendEveryMs } = this.shape;
    return new KafkaLoad({
      cluster: this.#cluster,
      random,
      signal: this.#stop.signal,
      shape,
      topics: this.#topics(),
      partitions,
      deliveryTimeoutMs,
      maxInFlight,
      sendEveryMs,
      begin: (producer, place) => {
        const { record, slot } = this.#begin(producer, place);
        return { record: encoded(record), acknowledged: (offset) => this.#acknowledge(slot, offset) };
      },
      rests: (topic) => this.#idleTopics.rests(topic),
      newConsumer: () => ++this.#consumers,
      polled: (consumer, topic, partition, records) => this.#poll(consumer, { topic, partition, records }),
      failed: (error) => this.#fail(error),
    });
  }

  #resizing({ topics, replicas }: WorkloadShape, random: SeededRandom): Resizing {
    const brokers = this.#cluster.machines.length;
    return new Resizing({ open: () => this.#open(), random, topics, replicas, brokers, failed: (error) => this.failures.push(error) });
  }

  /** Operations that succeeded. */
  get acknowledged(): number {
    return this.#acknowledged + this.#administration.succeeded + (this.#groups?.succeeded ?? 0) + (this.#kafka?.succeeded ?? 0);
  }

  /** The names of the machines that clients run on. */
  get hosts(): readonly string[] {
    const clients = Array.from({ length: this.#clients }, (_, i) => `client-${i + 1}`);
    return [...clients, ...(this.#groups?.hosts ?? []), ...(this.#kafka?.hosts ?? [])];
  }

  /** Creates the topics and begins. */
  async start(): Promise<void> {
    const { topics, partitions, replicas, producers, consumers, segmentBytes, retentionBytes, retentionMs, compaction } = this.shape;
    const { client } = await this.#open();
    for (let topic = 0; topic < topics; topic++) {
      const configs = {
        'segment.bytes': String(segmentBytes),
        'retention.bytes': String(retentionBytes),
        'retention.ms': String(retentionMs),
        ...(compaction !== undefined && compactionConfigs(compaction)),
      };
      await client.admin.createTopic({ name: nameOf(topic), partitions, replicas, configs }).catch((error: unknown) => {
        // An earlier attempt of the same call succeeded, but its response came too late.
        if (!(error instanceof FlotillaError) || error.code !== 'TOPIC_ALREADY_EXISTS') throw error;
      });
    }
    await this.retention?.start(client);
    await client.close();
    if (this.retention !== undefined) this.#run(this.retention.run());
    for (let producer = 1; producer <= producers; producer++) this.#run(this.#produce(producer));
    for (let consumer = 0; consumer < (this.#subscriptions ? Math.min(1, consumers) : consumers); consumer++) this.#run(this.#consume());
    if (this.#subscriptions !== undefined) this.#run(this.#subscriptions.run());
    this.#run(this.#observe());
    if (compaction !== undefined) for (let walker = 0; walker < WALKERS; walker++) this.#run(this.#walk(compaction.deleteRetentionMs));
    if (this.shape.administers || this.shape.deletesRecords) this.#run(this.#administration.run());
    if (this.#groups !== undefined) this.#run(this.#groups.run());
    if (this.#kafka !== undefined) this.#run(this.#kafka.run());
  }

  /** Sends one record to each partition, and waits until all are acknowledged. */
  async probe(deadlineMs: number): Promise<void> {
    const { client } = await this.#open();
    const producer = client.producer({ deliveryTimeoutMs: deadlineMs });
    const sends: Promise<unknown>[] = [];
    for (let at = 0; at < this.shape.topics * this.shape.partitions; at++) sends.push(this.#send(producer, 0, at, true));
    await Promise.all(sends);
    await client.close();
  }

  /** Ends the producers, which deliver what they hold and write once more to every partition. Call this when all faults are healed. */
  async stopSending(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#work.splice(0));
  }

  /** Checks that existing topics accept records, deleted topics are gone, and every reader gets on with every partition. */
  async useCreated(): Promise<void> {
    const readers = [...this.#following].map(([host, consumer]) => this.#demandReading(host, consumer));
    const groups = [this.#groups?.finish(), this.#subscriptions?.finish(({ number }) => this.ends.get(number) ?? 0)];
    await Promise.all([this.#administration.finish(), ...readers, ...groups, this.#kafka?.finish()]);
  }

  /** A consumer with little credit may be minutes behind. It is enough that it advances and hears of the producers' last records. */
  #demandReading({ environment }: Host, consumer: Consumer): Promise<void> {
    const seen = new Map<TopicPartition, number>();
    return demandProgress(environment, `the consumer of ${environment.name}`, this.places(), (place) => {
      const { topic, partition, number } = place;
      const end = this.ends.get(number) ?? 0;
      if (!hasStarted(consumer, place)) return false;
      const position = consumer.position(topic, partition) ?? -1;
      if (!seen.has(place)) seen.set(place, position);
      return position >= end || (position > (seen.get(place) ?? 0) && (consumer.highWatermark(topic, partition) ?? 0) >= end);
    });
  }

  /** Ends all consumers. Their clients stay. */
  async stopReading(): Promise<void> {
    this.#stopReading.abort();
    await Promise.all(this.#reading);
  }

  /** Reads everything that was acknowledged, and not deleted on purpose, from the beginning. */
  async readBack(): Promise<void> {
    if (this.compacted === undefined) await this.#readAll();
    else await this.#readCompacted();
    await this.retention?.readBack();
    for (const [group, handled] of this.#kafka?.handled ?? []) this.#checkHandled(group, handled);
    if (this.#subscriptions !== undefined) this.#checkHandled(this.#subscriptions.name, this.#subscriptions.handled);
  }

  /** Checks that the group has read every acknowledged record, except those that may have been deleted before it reached them. */
  #checkHandled(group: string, handled: ReadonlySet<string>): void {
    for (const operation of this.history) {
      if (operation.type !== 'send' || operation.outcome !== 'ok' || handled.has(operation.value)) continue;
      const { partition, offset, value } = operation;
      if (offset < (this.starts.get(partition) ?? 0) || this.compacted?.records.mayBeGone(value) === true) continue;
      this.failures.push(new Error(`${group}: no member has read ${value}, which is at ${partition}@${offset}`));
      return;
    }
  }

  async #readAll(): Promise<void> {
    const wanted = new Map<string, Acknowledged>();
    for (const operation of this.history)
      if (operation.type === 'send' && operation.outcome === 'ok') wanted.set(operation.value, operation);
    const { client, environment } = await this.#open();
    const consumer = client.consumer({ topics: this.#topics(), from: 'beginning', onOutOfRange: 'beginning' });
    const id = ++this.#consumers;
    const read = async () => {
      for await (const batch of consumer.batches()) {
        for (const value of this.#poll(id, batch)) wanted.delete(value);
        if (wanted.size === 0) break;
      }
    };
    const reading = read();
    // Retention keeps running, so a wanted record may be deleted during the wait.
    while (wanted.size > 0) {
      await sleep(environment, 1_000);
      await this.#findStarts(client);
      for (const { partition, value, offset } of wanted.values()) if (offset < (this.starts.get(partition) ?? 0)) wanted.delete(value);
    }
    await consumer.close();
    await reading;
    await this.#findStarts(client);
    await client.close();
  }

  /** Reads to the end twice. Any missing record must have been superseded. */
  async #readCompacted(): Promise<void> {
    const { client } = await this.#open();
    for (let time = 0; time < 2; time++) {
      const consumer = client.consumer({ topics: this.#topics(), from: 'beginning', onOutOfRange: 'beginning', until: 'end' });
      const id = ++this.#consumers;
      for await (const batch of consumer.batches()) this.#poll(id, batch);
      await consumer.close();
    }
    await this.#findStarts(client);
    await client.close();
  }

  /** Slow consumers and retention both go on after the read-back, so a later poll may pass over records that were deleted since. */
  async updateStarts(): Promise<void> {
    const { client } = await this.#open();
    await this.#findStarts(client);
    await client.close();
  }

  async #findStarts(client: Client): Promise<void> {
    const { topics, partitions } = this.shape;
    const places = Array.from({ length: topics * partitions }, (_, place) => place);
    const asked = places.map((place) => ({
      topic: nameOf(Math.floor(place / partitions)),
      partition: place % partitions,
      at: 'beginning' as const,
    }));
    const starts = await client.admin.listOffsets(asked);
    for (const place of places) this.#startIsAtLeast(place, starts[place] ?? 0);
  }

  #run(work: Promise<unknown>): void {
    this.#work.push(work.catch((error: unknown) => this.#fail(error)));
  }

  #fail(error: unknown): void {
    this.failures.push(error instanceof Error ? error : new Error(messageOf(error)));
  }

  async #open(): Promise<Host> {
    const { environment, connect } = this.#cluster.client(`client-${++this.#clients}`);
    const options = { bootstrap: this.#cluster.bootstrap, connectTimeoutMs: CONNECT_MS, sasl: saslOf(this.#cluster, 'app') };
    const client = await Client.open({ crc32c, environment, connect }, options);
    const host = { environment, client };
    this.opened.push(host);
    return host;
  }

  async #produce(producer: number): Promise<void> {
    const { environment, client } = await this.#open();
    const { deliveryTimeoutMs, maxInFlight, maxBatchBytes, sendEveryMs, topics, partitions, sweeps = false } = this.shape;
    const places = topics * partitions;
    const options: ProducerOptions = {
      deliveryTimeoutMs,
      maxInFlight,
      maxBatchBytes,
      requestTimeoutMs: this.#random.pick([500, 3_000, 30_000]),
    };
    const handle = client.producer(options);
    const sends: Promise<unknown>[] = [];
    let unanswered = 0;
    const answered = () => unanswered--;
    while (!this.#stop.signal.aborted) {
      const isBurst = this.#random.chance(sweeps ? 0.5 : 0.1);
      const burst = !isBurst ? 1 : sweeps ? 2 * places : BURST;
      for (let i = 0; i < burst; i++) {
        const place = isBurst && sweeps ? i % places : this.#random.below(places);
        // The second round follows within a round trip.
        if (sweeps && i === places) await sleep(environment, this.#random.between(0, this.#cluster.network.shape.maxDelayMs));
        if (this.#idleTopics.rests(Math.floor(place / partitions)) || unanswered >= MAX_UNANSWERED) continue;
        unanswered++;
        sends.push(this.#send(handle, producer, place, false).finally(answered));
      }
      await sleep(environment, this.#random.between(0, 2 * sendEveryMs * burst));
    }
    await demandProgress(environment, `producer ${producer}`, this.places(), ({ number }) => this.#send(handle, producer, number, false));
    await Promise.all(sends);
    await client.close();
  }

  /** Resolves with whether the record was acknowledged. */
  async #send(handle: ReturnType<Client['producer']>, producer: number, place: number, must: boolean): Promise<boolean> {
    const { partitions } = this.shape;
    const { record, slot } = this.#begin(producer, place);
    try {
      const { offset } = await handle.send(nameOf(Math.floor(place / partitions)), { ...record, partition: place % partitions });
      this.#acknowledge(slot, offset);
      return true;
    } catch (error) {
      if (must) throw error;
      if (!(error instanceof FlotillaError)) throw error;
      if (!ALLOWED.has(error.code)) this.failures.push(error);
      if (wasNotAppended(error)) this.history[slot] = { ...(this.history[slot] as Send), outcome: 'fail' };
      return false;
    }
  }

  /** Records the send in call order, not response order, because the log must preserve call order. */
  #begin(producer: number, place: number) {
    const value = `${producer}.${this.#values++}`;
    const slot = this.history.push({ type: 'send', partition: place, value, producer, outcome: 'info' }) - 1;
    const padded = `${value} `.padEnd(this.#random.below(this.shape.valueBytes), '.');
    return { slot, record: this.#keyed(place, value, padded) };
  }

  #acknowledge(slot: number, offset: number): void {
    const { partition, value, producer } = this.history[slot] as Send;
    this.#acknowledged++;
    this.compacted?.records.seen(value, offset);
    this.history[slot] = { type: 'send', partition, value, producer, outcome: 'ok', offset };
    this.#endIsAtLeast(partition, offset + 1);
  }

  /** In a compacted topic a header identifies the record, because a tombstone has no value. */
  #keyed(place: number, id: string, value: string): Sent {
    const { compaction } = this.shape;
    if (this.compacted === undefined || compaction === undefined) return { value };
    const key = this.compacted.records.nextKey();
    const isTombstone = this.#random.chance(compaction.tombstones);
    this.compacted.records.sent(id, place, key, isTombstone);
    return { key, value: isTombstone ? null : value, headers: { id } };
  }

  /** Runs readers that keep switching replicas. */
  async #walk(deleteRetentionMs: number): Promise<void> {
    const { environment, client } = await this.#open();
    await this.compacted?.readers.walk(environment, this.places(), deleteRetentionMs, this.#stop.signal);
    await client.close();
  }

  /** Checks the contents of the compacted topics on all available replicas. */
  async compareCompacted(): Promise<void> {
    const { compaction } = this.shape;
    if (this.compacted === undefined || compaction === undefined) return;
    const { environment } = this.#cluster.client('comparer');
    await this.compacted.readers.compare(environment, this.places(), compaction.deleteRetentionMs);
  }

  places(): readonly TopicPartition[] {
    const { topics, partitions } = this.shape;
    return Array.from({ length: topics * partitions }, (_, number) => ({
      topic: nameOf(Math.floor(number / partitions)),
      partition: number % partitions,
      number,
    }));
  }

  /**
   * Repeatedly queries the end offsets of all partitions. They are linearizable, so they must never be below an offset that was
   * acknowledged or returned to any client before the query (hazard B19).
   */
  async #observe(): Promise<void> {
    const { client, environment } = await this.#open();
    const { topics, partitions } = this.shape;
    const places = Array.from({ length: topics * partitions }, (_, place) => place);
    /** The start offsets that this client has seen. While there is no leader, a lagging replica may give another client an older one. */
    const told = new Map<number, number>();
    while (!this.#stop.signal.aborted) {
      await sleep(environment, this.#random.between(0, 200));
      const place = this.#random.pick(places);
      const floor = this.ends.get(place) ?? 0;
      const partition = { topic: nameOf(Math.floor(place / partitions)), partition: place % partitions };
      // A query would wake the group too.
      if (this.#idleTopics.rests(Math.floor(place / partitions))) continue;
      try {
        const timeoutMs = this.#random.pick(OBSERVE_MS);
        const [end = -1] = await client.admin.listOffsets([{ ...partition, at: 'end' }], { timeoutMs });
        if (end < floor) this.failures.push(new Error(`the end of partition ${place} was ${end}, after it was known to be ${floor}`));
        this.#endIsAtLeast(place, end);
        this.#acknowledged++;
        const before = told.get(place) ?? 0;
        const [start = -1] = await client.admin.listOffsets([{ ...partition, at: 'beginning' }], { timeoutMs });
        if (start < before) this.failures.push(new Error(`partition ${place} began at ${start}, after it had begun at ${before}`));
        told.set(place, start);
        this.#startIsAtLeast(place, start);
      } catch (error) {
        timedOut(error);
      }
    }
    await demandProgress(environment, 'the client that asks for offsets', this.places(), ({ topic, partition }) =>
      client.admin.listOffsets([{ topic, partition, at: 'end' }], { timeoutMs: 3_000 }).then(() => true, timedOut),
    );
    await client.close();
  }

  #startIsAtLeast(place: number, offset: number): void {
    this.starts.set(place, Math.max(offset, this.starts.get(place) ?? 0));
  }

  #endIsAtLeast(place: number, offset: number): void {
    this.ends.set(place, Math.max(offset, this.ends.get(place) ?? 0));
  }

  async #consume(): Promise<void> {
    const host = await this.#open();
    // Not awaited with the producers: it reads until all is read back.
    const reading = this.#read(host).catch((error: unknown) => {
      if (!this.#stopReading.signal.aborted) this.#fail(error);
    });
    this.#reading.push(reading);
  }

  async #read(host: Host): Promise<void> {
    const { client, environment } = host;
    const { signal } = this.#stopReading;
    while (!signal.aborted) {
      const id = ++this.#consumers;
      const creditBytes = this.#random.pick([4_096, 100_000, 8 << 20]);
      const consumer: Consumer = client.consumer({
        topics: this.#topics(),
        from: 'beginning',
        onOutOfRange: 'beginning',
        creditBytes,
        // Every second consumer reads from the nearest replica.
        rack: id % 2 === 0 ? rackOf(1 + (id % this.#cluster.machines.length)) : undefined,
        signal,
      });
      this.#following.set(host, consumer);
      let left = this.#random.chance(this.shape.rereads ? 0.95 : 0.3) ? this.#random.below(300) : Number.POSITIVE_INFINITY;
      for await (const batch of consumer.batches()) {
        this.#poll(id, batch);
        if (this.#stop.signal.aborted) continue;
        if (--left <= 0) break;
        if (this.#random.chance(0.02)) await sleep(environment, this.#random.between(0, 500));
      }
      await consumer.close();
    }
  }

  #poll(consumer: number, batch: { readonly topic: string; readonly partition: number; readonly records: readonly Polled[] }) {
    const partition = Number(batch.topic.slice(1)) * this.shape.partitions + batch.partition;
    const records = batch.records.map((record) => {
      const { offset } = record;
      const id = idOf(record);
      this.compacted?.records.seen(id, offset);
      return { offset, value: id };
    });
    this.history.push({ type: 'poll', consumer, partition, records });
    return records.map(({ value }) => value);
  }

  #topics(): string[] {
    return Array.from({ length: this.shape.topics }, (_, i) => nameOf(i));
  }
}

interface Sent {
  readonly key?: string;
  readonly value: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Encodes the record as it appears in a record batch. */
function encoded({ key, value, headers = {} }: Sent): ProducedRecord {
  const bytes = (text: string | null | undefined) => (text == null ? null : Buffer.from(text));
  return {
    key: bytes(key),
    value: bytes(value),
    headers: Object.entries(headers).map(([name, text]) => ({ key: name, value: bytes(text) })),
  };
}

interface Polled {
  readonly offset: number;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly value: Uint8Array | null }[];
}

export function idOf({ value, headers }: Polled): string {
  return text.decode(headers[0]?.value ?? value ?? undefined).split(' ')[0] ?? '';
}

/** A consumer knows no partition until it has found its start offsets. */
function hasStarted(consumer: Consumer, { topic, partition }: TopicPartition): boolean {
  try {
    return consumer.position(topic, partition) !== undefined;
  } catch {
    return false;
  }
}

/** Throws every other error. */
function timedOut(error: unknown): false {
  if (error instanceof FlotillaError && error.code === 'REQUEST_TIMED_OUT') return false;
  throw error;
}

function compactionConfigs({ deletes, dirtyRatio, deleteRetentionMs, minLagMs, maxLagMs }: CompactionShape): Record<string, string> {
  return {
    'cleanup.policy': deletes ? 'compact,delete' : 'compact',
    'min.cleanable.dirty.ratio': String(dirtyRatio),
    'delete.retention.ms': String(deleteRetentionMs),
    'min.compaction.lag.ms': String(minLagMs),
    'max.compaction.lag.ms': String(maxLagMs),
  };
}

/** The codes with which a send may fail during faults. Any other code is a bug. */
const ALLOWED: ReadonlySet<string> = new Set(['REQUEST_TIMED_OUT', 'OUT_OF_ORDER_SEQUENCE_NUMBER', 'CLOSED']);

const nameOf = (topic: number) => `t${topic}`;

/** Whether the SDK says that the record was not appended. A message may quote an earlier error, so any stated doubt takes precedence. */
function wasNotAppended({ message }: FlotillaError): boolean {
  return message.includes('It was not appended.') && !/may have (?:been )?appended/.test(message);
}
