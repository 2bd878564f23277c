/**
 * An external commit log. This in-memory key-value store survives restarts because it first writes each change to a compacted topic.
 * Compaction keeps the newest value of each key, so a new process can restore the store without reading the full history.
 *
 *   node examples/key-value-store.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101).
 */
import { type Client, connect, defineTopic, nullable, type Producer, string } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;
/** A null value (a tombstone) deletes its key. */
const settings = defineTopic('settings', { key: string(), value: nullable(string()) });

/** Supports one writer at a time. To support more, let each writer follow the topic and apply the records that it reads. */
class Store {
  readonly #values = new Map<string, string>();
  readonly #producer: Producer;

  private constructor(producer: Producer) {
    this.#producer = producer;
  }

  static async open(client: Client): Promise<Store> {
    const store = new Store(client.producer());
    for await (const { key, value } of client.consumer({ topics: [settings.name], from: 'beginning', until: 'end' })) {
      store.#apply(settings.key.decode(key), settings.value.decode(value));
    }
    return store;
  }

  get size(): number {
    return this.#values.size;
  }

  get(key: string): string | undefined {
    return this.#values.get(key);
  }

  /** Resolves when the change is durable. Until then, `get` returns the previous value. Changes to one key are acknowledged in order. */
  async set(key: string, value: string | null): Promise<void> {
    await this.#producer.send(settings, { key, value });
    this.#apply(key, value);
  }

  #apply(key: string, value: string | null): void {
    if (value === null) this.#values.delete(key);
    else this.#values.set(key, value);
  }
}

await using client = await connect({ bootstrap });
await client.admin.createTopic({ name: settings.name, partitions: 3, configs: { 'cleanup.policy': 'compact' }, ifNotExists: true });

const store = await Store.open(client);
console.log(`${store.size} keys from before`);
await Promise.all(Array.from({ length: 1_000 }, (_, i) => store.set(`user-${i % 10}.theme`, i < 990 ? 'light' : 'dark')));
await store.set('user-3.theme', null);

const reopened = await Store.open(client);
console.log(`${reopened.size} keys after 1001 changes; user-1: ${reopened.get('user-1.theme')}, user-3: ${reopened.get('user-3.theme')}`);
