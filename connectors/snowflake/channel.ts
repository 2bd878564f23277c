/**
 * The rows of one partition for one table. Snowflake commits a token with the rows, here `OFFSET:TOPIC-ID`, so the token says which
 * records are stored. Whatever goes wrong with a channel, the task starts again, opens it, and goes on after its token.
 */
import { ConnectorError, OutageError, type SinkContext, type SinkPartition } from 'flotilla/connect';
import type { Account, ChannelStatus } from './account.ts';
import { MAX_REQUEST_BYTES, type Row } from './rows.ts';
import { type Config, plainName } from './settings.ts';

/** Snowflake says nothing if it has dropped rows because somebody else opened the channel. */
const LOST_MS = 300_000;

export class Channel {
  readonly name: string;
  readonly table: string;
  readonly origin: SinkPartition;
  /** The rows that are not sent, and their bytes. */
  readonly rows: Row[] = [];
  bytes = 0;
  /** When the first of them came. */
  sinceMs = 0;
  /** The requests whose rows are not committed, oldest first. */
  readonly sent: { readonly first: number; readonly last: number; readonly count: number; readonly atMs: number }[] = [];
  readonly #context: SinkContext<Config>;
  readonly #account: Account;
  readonly #topicId: string;
  #continuation: string | undefined;
  #last = -1;
  #rejected = 0;

  constructor(context: SinkContext<Config>, account: Account, origin: SinkPartition, table: string) {
    this.name = plainName(`${context.name}-${origin.topic}-${origin.partition}`).replaceAll('$', '_');
    this.table = table;
    this.origin = { topic: origin.topic, partition: origin.partition };
    this.#context = context;
    this.#account = account;
    this.#topicId = context.topicId(origin);
  }

  get isOpen(): boolean {
    return this.#continuation !== undefined;
  }

  async open(): Promise<void> {
    const { next_continuation_token: continuation, channel_status: status } = await this.#account.openChannel(this.table, this.name);
    [this.#continuation, this.#last, this.#rejected] = [continuation, this.#offsetIn(status), status.rows_error_count ?? 0];
  }

  add(row: Row): void {
    if (row.offset <= this.#last) return;
    if (this.rows.push(row) === 1) this.sinceMs = this.#context.clock.monotonicMs();
    this.bytes += row.bytes;
    this.#last = row.offset;
  }

  /** A request that is sent again has the same continuation token, so Snowflake cannot take it twice. */
  async send(): Promise<void> {
    const { retry, clock } = this.#context;
    while (this.rows.length > 0) {
      let [count, bytes] = [0, 0];
      for (let row = this.rows[0]; row !== undefined && bytes + row.bytes <= MAX_REQUEST_BYTES; row = this.rows[++count])
        bytes += row.bytes;
      const rows = this.rows.slice(0, count);
      const [first = 0, last = 0] = [rows[0]?.offset, rows.at(-1)?.offset];
      const tokens = { startOffsetToken: `${first}:${this.#topicId}`, endOffsetToken: `${last}:${this.#topicId}` };
      const query = { continuationToken: this.#continuation ?? '', ...tokens };
      const body = rows.map(({ line }) => line).join('');
      const continuation = await retry(() => this.#account.append(this.table, this.name, query, body));
      if (continuation === undefined) throw this.#reopened('has another holder');
      this.#continuation = continuation;
      this.rows.splice(0, count);
      this.bytes -= bytes;
      this.sent.push({ first, last, count, atMs: clock.monotonicMs() });
    }
  }

  /** @throws OutageError if the channel must be opened again; ConnectorError for rejected rows */
  update(status: ChannelStatus | undefined): void {
    const { config, clock, log } = this.#context;
    if (!/^(?:ACTIVE|SUCCESS)$/.test(status?.channel_status_code ?? '') || status === undefined)
      throw this.#reopened(status === undefined ? 'is gone' : `has the status ${status.channel_status_code}`);
    const rows = (status.rows_errors ?? status.rows_error_count ?? 0) - this.#rejected;
    if (rows > 0) {
      const reason = `${this.#account.place} has left out ${rows} rows of ${this.table}: ${status.last_error_message?.replace(/\.$/, '')}.`;
      this.#rejected += rows;
      if (config['behavior.on.rejected.rows'] === 'fail')
        throw new ConnectorError(
          `${reason} Look in the table's error table. A restart goes on after them, as does behavior.on.rejected.rows=log.`,
        );
      log.warn('snowflake.rows-rejected', { table: this.table, rows, reason });
    }
    const committed = this.#offsetIn(status);
    while ((this.sent[0]?.last ?? Number.POSITIVE_INFINITY) <= committed) this.sent.shift();
    if (clock.monotonicMs() - (this.sent[0]?.atMs ?? Number.POSITIVE_INFINITY) > LOST_MS) throw this.#reopened('commits nothing');
  }

  /** The token of an earlier topic of this name says nothing about these offsets. */
  #offsetIn({ last_committed_offset_token: token }: ChannelStatus): number {
    const [offset, topicId] = token?.split(':') ?? [];
    return topicId === this.#topicId ? Number(offset) : -1;
  }

  #reopened(why: string): OutageError {
    return new OutageError(`${this.#account.place}: the channel ${this.name} ${why}. The task opens it again.`);
  }
}
