import { sleep } from '../../src/client/wait.ts';
import type { Record } from '../../src/record/types.ts';
import { rackOf, type SimCluster } from '../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import { ClusterClient, type Leader } from '../kafka/cluster-client.ts';
import { IdempotentProducer, type ProducedRecord } from '../kafka/idempotent-producer.ts';
import { SessionReader } from '../kafka/session-reader.ts';
import { demandProgress, type Partition } from './progress.ts';
import { type GroupProtocol, KafkaGroup, type SharedPartition } from './workload-kafka-groups.ts';

/** Clients of a world that speak Kafka's protocol. */
export interface KafkaShape {
  readonly producers: number;
  readonly consumers: number;
  readonly groups: readonly GroupProtocol[];
  /** The API versions of Produce and Fetch. */
  readonly produceVersion: number;
  readonly fetchVersion: number;
}

export function drawKafka(random: SeededRandom): KafkaShape | undefined {
  const drawn = {
    producers: random.pick([0, 1, 1]),
    consumers: random.pick([0, 1]),
    groups: random.pick([[], ['classic'], ['consumer'], ['classic', 'consumer']] as const),
    produceVersion: random.pick([3, 7, 9, 12, 13]),
    fetchVersion: random.pick([7, 11, 12, 13, 18]),
  };
  return random.chance(0.4) ? drawn : undefined;
}

/** A record that is in the history as sent, with a callback for its acknowledgement. */
export interface Begun {
  readonly record: ProducedRecord;
  /** The offset is -1 if the record was written at an unknown offset. */
  readonly acknowledged: (offset: number) => void;
}

export interface KafkaLoadOptions {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly signal: AbortSignal;
  readonly shape: KafkaShape;
  readonly topics: readonly string[];
  /** Partitions per topic. */
  readonly partitions: number;
  readonly deliveryTimeoutMs: number;
  readonly maxInFlight: number;
  /** Milliseconds between two sends of a producer, on average. */
  readonly sendEveryMs: number;
  readonly begin: (producer: number, place: number) => Begun;
  /** Whether a topic is currently idle. */
  readonly rests: (topic: number) => boolean;
  /** Allocates a consumer number for the history. */
  readonly newConsumer: () => number;
  /** Records what was read, and returns the values. */
  readonly polled: (consumer: number, topic: string, partition: number, records: readonly Record[]) => readonly string[];
  readonly failed: (error: unknown) => void;
}

/** The first history number of the Kafka producers. The SDK's producers use lower numbers. */
const FIRST_PRODUCER = 100;
/** The maximum number of in-flight records per producer. */
const MAX_UNANSWERED = 200;
const BURST = 10;

/** Kafka protocol producers, consumers and groups. They use the same topics and the same history as the SDK's clients. */
export class KafkaLoad {
  readonly #options: KafkaLoadOptions;
  readonly #clients: ClusterClient[] = [];
  readonly #readers: { readonly client: ClusterClient; readonly reader: SessionReader }[] = [];
  #groups: readonly KafkaGroup[] = [];

  constructor(options: KafkaLoadOptions) {
    this.#options = options;
  }

  get succeeded(): number {
    return this.#groups.reduce((sum, { succeeded }) => sum + succeeded, 0);
  }

  /** The names of the machines that clients run on. */
  get hosts(): readonly string[] {
    return [...this.#clients.map(({ name }) => name), ...this.#groups.flatMap(({ hosts }) => hosts)];
  }

  /** Resolves when all sends are resolved and members have stopped joining and leaving. */
  async run(): Promise<void> {
    const { shape, topics } = this.#options;
    const work: Promise<void>[] = [];
    for (let producer = 0; producer < shape.producers; producer++) work.push(this.#produce(FIRST_PRODUCER + producer));
    for (let consumer = 0; consumer < shape.consumers; consumer++) work.push(this.#consume());
    if (shape.groups.length > 0) {
      const client = this.#open('kafka-metadata');
      while (!topics.every((topic) => client.leaders.has(topic))) await client.refresh(topics);
      this.#groups = shape.groups.map((protocol) => this.#group(protocol, client));
      client.kill();
      work.push(...this.#groups.map((group) => group.run()));
    }
    await Promise.all(work);
  }

  /** Waits until all readers reach the end. Call this after all faults are healed and sending has stopped. */
  async finish(): Promise<void> {
    await Promise.all(this.#groups.map((group) => group.finish()));
    for (const { client, reader } of this.#readers) {
      await demandProgress(client.environment, client.name, this.#places(), async ({ topic, partition }) => {
        const end = await reader.endOf(topic, partition);
        return end !== undefined && (reader.positionOf(topic, partition) ?? 0) >= end;
      });
    }
    for (const client of this.#clients) client.kill();
  }

  /** The values that each group's members have read. */
  get handled(): ReadonlyMap<string, ReadonlySet<string>> {
    return new Map(this.#groups.map(({ name, handled }) => [name, handled]));
  }

  async #produce(producer: number): Promise<void> {
    const { random, signal, shape, topics, partitions, sendEveryMs, deliveryTimeoutMs, maxInFlight, begin, rests, failed } = this.#options;
    const client = this.#open(`kafka-producer-${producer}`);
    const terms = { version: shape.produceVersion, deliveryTimeoutMs, maxInFlight, maxBatchRecords: random.pick([1, 5, 50]), failed };
    const handle = new IdempotentProducer(client, terms);
    await handle.open(topics);
    const sends: Promise<void>[] = [];
    let unanswered = 0;
    while (!signal.aborted) {
      for (let left = BURST; left > 0 && unanswered < MAX_UNANSWERED; left--) {
        const topic = random.below(topics.length);
        const partition = random.below(partitions);
        if (rests(topic)) continue;
        const { record, acknowledged } = begin(producer, topic * partitions + partition);
        unanswered++;
        const settled = (offset: number | undefined) => {
          unanswered--;
          if (offset !== undefined) acknowledged(offset);
        };
        sends.push(handle.send(topics[topic] as string, partition, record).then(settled));
      }
      await sleep(client.environment, random.between(0, 4 * sendEveryMs * BURST));
    }
    await demandProgress(client.environment, client.name, this.#places(), async ({ topic, partition }) => {
      const { record, acknowledged } = begin(producer, topics.indexOf(topic) * partitions + partition);
      const offset = await handle.send(topic, partition, record);
      if (offset !== undefined) acknowledged(offset);
      return offset !== undefined;
    });
    await Promise.all(sends);
    client.kill();
  }

  /** Reads everything from the beginning until the run ends. */
  async #consume(): Promise<void> {
    const { cluster, random, shape, topics, newConsumer, polled, failed } = this.#options;
    const client = this.#open('kafka-consumer');
    const consumer = newConsumer();
    const reader = new SessionReader(client, {
      version: shape.fetchVersion,
      rack: random.chance(0.6) ? rackOf(1 + random.below(cluster.machines.length)) : '',
      maxWaitMs: 500,
      minBytes: random.pick([1, 5_000]),
      failed,
      records: (topic, partition, records) => void polled(consumer, topic, partition, records),
    });
    this.#readers.push({ client, reader });
    await client.refresh(topics);
    for (const { topic, partition } of this.#places()) reader.seek(topic, partition, 0);
  }

  #group(protocol: GroupProtocol, client: ClusterClient): KafkaGroup {
    const shared = this.#places().map(({ topic, partition }): SharedPartition => {
      const { topicId } = client.leaderOf(topic, partition) as Leader;
      return { topic, partition, key: `${topicId}-${partition}` };
    });
    return new KafkaGroup({ ...this.#options, random: this.#options.random.fork(), protocol, partitions: shared });
  }

  #places(): Partition[] {
    const { topics, partitions } = this.#options;
    return topics.flatMap((topic) => Array.from({ length: partitions }, (_, partition) => ({ topic, partition })));
  }

  #open(name: string): ClusterClient {
    const { cluster, failed } = this.#options;
    const client = new ClusterClient(cluster, { name, failed });
    this.#clients.push(client);
    return client;
  }
}
