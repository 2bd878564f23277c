import type { ReceivedRecord } from '../../src/client/group/received.ts';
import type { Subscription } from '../../src/client/group/subscription.ts';
import { sleep } from '../../src/client/wait.ts';
import type { Record } from '../../src/record/types.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import type { TopicPartition } from './compacted-readers.ts';
import { demandProgress } from './progress.ts';
import type { Host } from './workload.ts';

const MEMBERS = 2;
const SESSION_MS = 3_000;
/** The maximum time between two mishaps of members. */
const MISHAP_MS = 16_000;

export interface SubscriptionLoadOptions {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly signal: AbortSignal;
  readonly places: readonly TopicPartition[];
  open(): Promise<Host>;
  /** Returns the value that identifies a record in the history. */
  idOf(record: Record): string;
  failed(error: unknown): void;
}

interface Member extends Host {
  subscription: Subscription<ReceivedRecord>;
}

/**
 * A group of the SDK's subscriptions. Their clients live through all faults. The first member never leaves, the others leave and join
 * again, and any of them may freeze for about its session timeout.
 */
export class SubscriptionLoad {
  readonly name = 'subscriptions';
  /** The values that members have read. */
  readonly handled = new Set<string>();
  readonly #options: SubscriptionLoadOptions;
  readonly #members: Member[] = [];

  constructor(options: SubscriptionLoadOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { cluster, random, signal, open } = this.#options;
    const { environment } = cluster.client(this.name);
    while (this.#members.length < MEMBERS) {
      const host = await open();
      this.#members.push({ ...host, subscription: this.#subscribe(host) });
    }
    for (;;) {
      await sleep(environment, random.between(0, MISHAP_MS), signal).catch(() => {});
      if (signal.aborted) return;
      const member = random.pick(this.#members);
      if (member === this.#members[0] || random.chance(0.5)) {
        cluster.time.pause(member.environment, random.between(0.5, 1.2) * SESSION_MS);
        continue;
      }
      await member.subscription.close();
      member.subscription = this.#subscribe(member);
    }
  }

  /** After all faults are healed, waits until each partition has an owner that has read and committed it up to `endOf`. */
  async finish(endOf: (place: TopicPartition) => number): Promise<void> {
    const { cluster, places } = this.#options;
    const isDone = (place: TopicPartition) =>
      this.#members.some(({ subscription }) =>
        subscription.partitions.some(
          ({ topic, partition, committed = -1 }) => topic === place.topic && partition === place.partition && committed >= endOf(place),
        ),
      );
    await demandProgress(cluster.client(this.name).environment, "the group of the SDK's subscriptions", places, isDone);
    await Promise.all(this.#members.map(({ subscription }) => subscription.close()));
  }

  #subscribe({ client }: Host): Subscription<ReceivedRecord> {
    const { places, idOf, failed } = this.#options;
    const topics = [...new Set(places.map(({ topic }) => topic))];
    const subscription = client.subscribe(topics, { group: this.name, sessionTimeoutMs: SESSION_MS, graceMs: 1_000 });
    const read = async () => {
      for await (const { records } of subscription.batches()) for (const record of records) this.handled.add(idOf(record));
    };
    read().catch(failed);
    return subscription;
  }
}
