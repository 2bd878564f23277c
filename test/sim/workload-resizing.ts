import { FlotillaError, messageOf } from '../../src/base/errors.ts';
import type { Consumer } from '../../src/client/consumer/consumer.ts';
import { sleep } from '../../src/client/wait.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import type { Host } from './workload.ts';

/** The maximum number of partitions that a topic grows to. */
const MAX_PARTITIONS = 6;
const POLL_INTERVAL_MS = 100;
const text = new TextDecoder();

export interface ResizingOptions {
  open(): Promise<Host>;
  readonly random: SeededRandom;
  /** The topics under load. They never go below their original replica count, because they must tolerate the injected losses. */
  readonly topics: number;
  readonly replicas: number;
  readonly brokers: number;
  failed(error: Error): void;
}

interface Grown {
  /** The acknowledged partition count. The real count may be higher. */
  partitions: number;
  /** Acknowledged records. */
  readonly sent: Set<string>;
  /** The records read by a consumer that has followed the topic since its creation. */
  readonly read: Set<string>;
  readonly follower: Consumer;
}

/**
 * Adds partitions to topics, and raises and lowers their replica counts, during faults. A consumer that follows a topic from its creation
 * must read each accepted record once, in whichever partition.
 */
export class Resizing {
  succeeded = 0;
  readonly #options: ResizingOptions;
  readonly #topics = new Map<string, Grown>();
  #opening: Promise<Host> | undefined;
  #host: Host | undefined;
  #values = 0;

  constructor(options: ResizingOptions) {
    this.#options = options;
  }

  async created(name: string, partitions: number): Promise<void> {
    this.#opening ??= this.#options.open();
    this.#host = await this.#opening;
    const follower = this.#host.client.consumer({ topics: [name], from: 'beginning' });
    const grown: Grown = { partitions, sent: new Set(), read: new Set(), follower };
    this.#topics.set(name, grown);
    this.#follow(name, grown).catch((error: unknown) => {
      if (this.#topics.get(name) === grown) this.#options.failed(error instanceof Error ? error : new Error(messageOf(error)));
    });
  }

  async deleted(name: string): Promise<void> {
    const grown = this.#topics.get(name);
    this.#topics.delete(name);
    await grown?.follower.close();
  }

  async step({ client }: Host): Promise<void> {
    const { random, topics, replicas, brokers } = this.#options;
    const names = [...this.#topics.keys()];
    const name = names.length > 0 && random.chance(0.7) ? random.pick(names) : `t${random.below(topics)}`;
    const grown = this.#topics.get(name);
    if (grown !== undefined && random.chance(0.5)) {
      const partitions = Math.min(MAX_PARTITIONS, grown.partitions + 1 + random.below(2));
      if (!(await this.#ask(() => client.admin.createPartitions(name, partitions)))) return;
      grown.partitions = Math.max(grown.partitions, partitions);
      return this.#use(name, grown);
    }
    const least = Math.min(brokers, grown === undefined ? replicas : 3);
    await this.#ask(() => client.admin.setReplicationFactor(name, least + random.below(brokers - least + 1)));
  }

  /** Checks that all acknowledged partitions accept records, the consumer has read everything, and no reassignment is stuck. */
  async finish(): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    const { admin } = host.client;
    const producer = host.client.producer();
    for (const [name, { partitions, sent }] of this.#topics) {
      await admin.describeTopic(name);
      for (let partition = 0; partition < partitions; partition++) {
        const value = `last ${this.#values++}`;
        // A broker that lags may not know of the partition for a moment.
        for (;;) {
          try {
            await producer.send(name, { value, partition });
            break;
          } catch (error) {
            if (!(error instanceof FlotillaError) || error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
            await sleep(host.environment, POLL_INTERVAL_MS);
          }
        }
        sent.add(value);
      }
    }
    for (const { sent, read } of this.#topics.values())
      while (![...sent].every((value) => read.has(value))) await sleep(host.environment, POLL_INTERVAL_MS);
    while ((await admin.listReassignments()).length > 0) await sleep(host.environment, POLL_INTERVAL_MS);
    for (const name of [...this.#topics.keys()]) await this.deleted(name);
    await host.client.close();
  }

  async #follow(name: string, { follower, read }: Grown): Promise<void> {
    for await (const { value } of follower) {
      const id = text.decode(value ?? undefined);
      if (id !== 'used' && read.has(id)) this.#options.failed(new Error(`${id} of ${name} was read twice`));
      read.add(id);
    }
  }

  async #use(name: string, { partitions, sent }: Grown): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    const value = `grown ${this.#values++}`;
    const producer = host.client.producer({ deliveryTimeoutMs: 5_000 });
    try {
      await producer.send(name, { value, partition: this.#options.random.below(partitions) });
      sent.add(value);
      this.succeeded++;
    } catch (error) {
      // The client learns of new partitions only after a while.
      if (!(error instanceof FlotillaError)) throw error;
    } finally {
      await producer.close();
    }
  }

  /** The call may fail, because there may be too few brokers or a reassignment in progress. */
  async #ask(call: () => Promise<void>): Promise<boolean> {
    try {
      await call();
      this.succeeded++;
      return true;
    } catch (error) {
      if (error instanceof FlotillaError && ALLOWED.has(error.code)) return false;
      throw error;
    }
  }
}

/** INVALID_PARTITIONS is allowed because an earlier attempt, whose response was lost, may have succeeded. */
const ALLOWED: ReadonlySet<string> = new Set([
  'REQUEST_TIMED_OUT',
  'INVALID_REPLICATION_FACTOR',
  'INVALID_PARTITIONS',
  'REASSIGNMENT_IN_PROGRESS',
]);
