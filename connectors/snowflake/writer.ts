/**
 * The writer of one sink task. A record's offset is not committed until Snowflake has committed its row. That takes seconds, so more rows
 * are sent meanwhile.
 */
import {
  concurrently,
  convertEach,
  type Held,
  IGNORED_TOMBSTONE,
  OutageError,
  type SinkContext,
  type SinkPartition,
  type SinkRecord,
} from 'flotilla/connect';
import type { Account } from './account.ts';
import { Channel } from './channel.ts';
import { requireExact, type Scales } from './numbers.ts';
import { MAX_REQUEST_BYTES, rowOf } from './rows.ts';
import { type Config, tableOf } from './settings.ts';

const MAX_UNSENT_BYTES = 16 << 20;
const STATUS_MS = 1_000;
/** Snowflake commits within about ten seconds. After this long the task sends no more, and its status says so. */
const SLOW_MS = 60_000;
const REQUESTS = 8;

/** Routes a task's records to their channels, sends those that are due on each flush, and reports uncommitted records as held. */
export class Writer {
  readonly #context: SinkContext<Config>;
  readonly #account: Account;
  /** The channels, by partition and table. */
  readonly #channels = new Map<string, Channel>();
  readonly #tableByTopic = new Map<string, string>();
  #statusAtMs = 0;

  constructor(context: SinkContext<Config>, account: Account) {
    this.#context = context;
    this.#account = account;
  }

  async write(records: readonly SinkRecord[]): Promise<void> {
    const { config, retry } = this.#context;
    const rows = convertEach(records, this.#context, (record) =>
      record.value === null && config['behavior.on.null.values'] === 'ignore'
        ? void this.#context.ignore(record, IGNORED_TOMBSTONE)
        : { record, row: rowOf(record, this.#context), channel: this.#channelOf(record) },
    );
    const closed = new Map<Channel, number>();
    for (const { row, channel } of rows) if (!channel.isOpen && !closed.has(channel)) closed.set(channel, row.offset);
    const scales = new Map<string, Scales>();
    for (const { record, channel } of rows) {
      const { table } = channel;
      if (scales.has(table)) continue;
      await retry(() => this.#account.prepareTable(table, record.valueSchema));
      const hasColumns = config['snowflake.enable.schematization'];
      scales.set(table, hasColumns ? await retry(() => this.#account.scalesOf(table)) : new Map());
    }
    await concurrently([...closed], REQUESTS, ([channel, from]) => retry(() => channel.open(from)));
    for (const { record, row, channel } of rows) {
      try {
        requireExact(record, scales.get(channel.table) as Scales);
      } catch (error) {
        this.#context.reject(record, error as Error);
        continue;
      }
      channel.add(row);
    }
  }

  async flush(): Promise<void> {
    const { config, clock } = this.#context;
    const channels = [...this.#channels.values()];
    const isFull = channels.reduce((sum, { bytes }) => sum + bytes, 0) > MAX_UNSENT_BYTES;
    const dueMs = clock.monotonicMs() - 1_000 * config['snowflake.streaming.max.client.lag'];
    const due = channels.filter(({ bytes, sinceMs }) => bytes > 0 && (isFull || bytes > MAX_REQUEST_BYTES / 2 || sinceMs <= dueMs));
    await concurrently(due, REQUESTS, (channel) => channel.send());
    if (clock.monotonicMs() < this.#statusAtMs) return;
    const uncommitted = channels.filter(({ sent }) => sent.length > 0);
    for (const [table, waiting] of Map.groupBy(uncommitted, (each) => each.table)) await this.#update(table, waiting);
    this.#statusAtMs = clock.monotonicMs() + STATUS_MS;
  }

  held(): Held[] {
    const all = new Map<string, Held>();
    for (const { origin, sent, rows } of this.#channels.values()) {
      const first = sent[0]?.first ?? rows[0]?.offset;
      if (first === undefined) continue;
      const { offset = first, records = 0 } = all.get(keyOf(origin)) ?? {};
      const own = sent.reduce((sum, { count }) => sum + count, rows.length);
      all.set(keyOf(origin), { ...origin, offset: Math.min(offset, first), records: records + own });
    }
    return [...all.values()];
  }

  release(partition: SinkPartition): void {
    for (const [key, { origin }] of this.#channels) if (keyOf(origin) === keyOf(partition)) this.#channels.delete(key);
  }

  #channelOf({ topic, origin }: SinkRecord): Channel {
    const table = this.#tableByTopic.get(topic) ?? tableOf(this.#context.config, topic);
    const key = `${keyOf(origin)} ${table}`;
    const known = this.#channels.get(key);
    const channel =
      known?.scope.topicId === this.#context.topicId(origin) ? known : new Channel(this.#context, this.#account, origin, table);
    this.#tableByTopic.set(topic, table);
    this.#channels.set(key, channel);
    return channel;
  }

  async #update(table: string, channels: readonly Channel[]): Promise<void> {
    const { retry, clock } = this.#context;
    const names = channels.map(({ name }) => name);
    // A channel's error is returned and thrown outside `retry`, because it must restart the task and not just repeat this request.
    const failure = await retry(async () => {
      const statuses = await this.#account.statuses(table, names);
      try {
        for (const channel of channels) channel.update(statuses[channel.name]);
      } catch (error) {
        return error;
      }
      if (channels.some(({ sent: [oldest] }) => oldest !== undefined && clock.monotonicMs() - oldest.atMs > SLOW_MS))
        throw new OutageError(`${this.#account.place} has not committed rows of ${table} that it took over a minute ago.`);
      return undefined;
    });
    if (failure !== undefined) throw failure;
  }
}

function keyOf({ topic, partition }: SinkPartition): string {
  return `${topic} ${partition}`;
}
