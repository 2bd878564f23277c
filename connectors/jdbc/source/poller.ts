/** Polls one table or query through a cursor. */
import { ConnectorError, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { databaseOf } from '../database.ts';
import type { Connection, Cursor, PollStart, Selection, TableName, TextRow } from '../dialect.ts';
import { floorDivide, type Zone } from '../time.ts';
import { findProblem, timestampWarning } from './checks.ts';
import type { RecordLayout } from './columns.ts';
import { describe, type OrderedSource, type SourceDescription } from './describe.ts';
import { type Horizon, type HorizonSample, parseInstant } from './horizon.ts';
import { OffsetCheck } from './offset-check.ts';
import { boundText, buildOffset, parseId, parsePollStart, partitionsOf } from './offsets.ts';
import type { TypedOrder } from './order.ts';
import type { SourceConfig } from './settings.ts';

/** What the pollers of one task share. */
export interface Session {
  readonly context: SourceContext<SourceConfig>;
  readonly connection: Connection;
  /** Tracks the database's open transactions, so that a poll does not read past rows that are not committed yet. */
  readonly horizon: Horizon;
  readonly zone: Zone;
}

/** The target size of a fetch, in characters. The number of rows is estimated from the largest row of the previous fetch. */
const FETCH_SIZE = 4 << 20;
const FIRST_FETCH_ROWS = 16;
/**
 * A safety margin that polls stay behind the start of the oldest open transaction. A transaction gets its start time shortly before other
 * sessions can see that it is open.
 */
const MARGIN_MS = 100;
const MAX_UNSETTLED_IDS = 100;

/**
 * Polls one table or query, each time in a read-only transaction, and keeps the offset of the last yielded row. It reads only up to a
 * timestamp or id that no open transaction can still precede (see horizon.ts), so that a late commit cannot land behind the offset.
 */
export class Poller {
  readonly #session: Session;
  readonly #table: TableName | undefined;
  readonly #check: OffsetCheck;
  readonly #partition: Struct;
  #offset: Struct | undefined;
  #shape: SourceDescription | undefined;
  #fetchRows: number;
  /** When the costly checks (row security, time zone, physical storage) were last made, by the monotonic clock in milliseconds. */
  #checkedAt = Number.NEGATIVE_INFINITY;
  /**
   * The highest ids of earlier polls that are not safe to read yet. Once all transactions that began before `seenAt` have ended, no lower
   * id can appear.
   */
  #unsettled: { readonly id: string; readonly seenAt: number }[] = [];
  #settledId: string | undefined;

  /** Without a table, it polls the configuration's query. */
  constructor(session: Session, table: TableName | undefined) {
    const { config, offset } = session.context;
    const partitions = partitionsOf(table, databaseOf(config));
    this.#session = session;
    this.#table = table;
    this.#check = new OffsetCheck(session.context, session.connection.source, session.zone, table);
    this.#partition = partitions[0];
    this.#offset = partitions.map(offset).find(Boolean);
    this.#fetchRows = Math.min(FIRST_FETCH_ROWS, config['batch.max.rows']);
  }

  /** True if rows are visible that cannot be read yet, because an open transaction might still commit a lower id. */
  get isHeld(): boolean {
    return this.#unsettled.length > 0;
  }

  /**
   * Polls once, and yields the rows. In the modes with timestamps, `look` says up to which time all transactions have ended. After an
   * error, the session cannot be used.
   */
  async *poll(look: HorizonSample | undefined): AsyncGenerator<SourceBatch> {
    const { connection, context, zone } = this.#session;
    const initial = context.config['timestamp.initial'];
    if (look !== undefined && initial !== undefined && this.#offset === undefined) {
      // Store the initial offset at once. Otherwise a restart would move "now", and skip rows.
      this.#offset = { timestamp: initial === -1 ? Math.floor(look.now / 1_000) : initial };
      yield { records: [], partition: this.#partition, offset: this.#offset };
    }
    await connection.source.begin();
    const shape = await describe(connection, context.config, zone, this.#table, this.#shape);
    this.#shape = shape;
    if (shape !== undefined) yield* this.#read(shape, look);
    await connection.query('ROLLBACK');
  }

  async *#read(described: SourceDescription, look: HorizonSample | undefined): AsyncGenerator<SourceBatch> {
    const { connection, context, zone } = this.#session;
    const { order, title } = described;
    const isThorough = context.clock.monotonicMs() - this.#checkedAt >= context.config['table.poll.interval.ms'];
    if (isThorough) {
      this.#checkedAt = context.clock.monotonicMs();
      const problem = await findProblem(connection.source, this.#table, described, context.config, zone);
      if (problem !== undefined) throw new ConnectorError(problem.message, { key: problem.key });
    }
    if (order === undefined) return yield* this.#readAll(described);
    const shape = { ...described, order };
    if (isThorough) {
      const start = parsePollStart(this.#offset ?? {}, order, zone);
      context.warn(`zone ${title}`, await timestampWarning(connection.source, shape, start, zone));
    }
    const checked = await this.#check.run(shape, this.#offset ?? {}, isThorough);
    if (checked !== undefined) {
      this.#offset = checked;
      yield { records: [], partition: this.#partition, offset: checked };
    }
    yield* this.#readNew(shape, look);
  }

  async *#readAll({ selection, layout }: SourceDescription): AsyncGenerator<SourceBatch> {
    const cursor = await this.#session.connection.source.readAll(selection);
    for (let isLast = false; !isLast;) {
      const fetched = await this.#fetch(cursor, this.#fetchRows);
      isLast = fetched.isLast;
      yield { records: this.#recordsOf(layout, fetched.rows) };
    }
  }

  /**
   * Yields the rows after the offset. Where possible, a batch ends between rows that differ in timestamp or id, so that Confluent's source
   * could continue from its offset.
   */
  async *#readNew(shape: OrderedSource, look: HorizonSample | undefined): AsyncGenerator<SourceBatch> {
    const { connection, zone } = this.#session;
    const { selection, layout, order } = shape;
    const { suffix } = selection;
    const start = parsePollStart(this.#offset ?? {}, order, zone);
    const end = look ? this.#timestampEnd(order, look) : await this.#idEnd(selection, order, start);
    if (end === undefined) return;
    const cursor = await connection.source.readNew(selection, order, start, end);
    const first = layout.schema.fields?.length ?? 0;
    const tiesAt = first + Math.min(1, order.timestamps.length) + Number(order.id !== undefined);
    const areEqual = (a: TextRow | undefined, b: TextRow | undefined, to: number) =>
      a?.slice(first, to).join('\0') === b?.slice(first, to).join('\0');
    let rows: TextRow[] = [];
    for (let isLast = false; !isLast;) {
      const size = this.#fetchRows;
      const fetched = await this.#fetch(cursor, Math.max(1, size + 1 - rows.length));
      rows = rows.concat(fetched.rows);
      isLast = fetched.isLast;
      const boundary = isLast ? rows.length : rows.findLastIndex((row) => !areEqual(row, rows.at(-1), tiesAt)) + 1;
      // Rows with the same timestamp and id stay in one batch, unless they alone fill a batch.
      if (boundary === 0 && (isLast || this.#fetchRows > size)) continue;
      const batch = rows.splice(0, boundary || rows.length - 1);
      const terms = batch.at(-1)?.slice(first) ?? [];
      // Decide whether more rows with the same timestamp and id may follow. They may even at the cursor's end, if a LIMIT in `query.suffix`
      // has cut it short.
      const mayGoOn = isLast ? suffix !== '' && order.tieBreakers.length > 0 : boundary === 0;
      const copies = batch.length - 1 - batch.findLastIndex((row) => !areEqual(row, batch.at(-1), Number.POSITIVE_INFINITY));
      const offset = mayGoOn ? this.#offsetAmongEquals(terms, copies, order) : buildOffset(terms, undefined, order, zone);
      this.#offset = this.#check.marked(shape, offset, batch.at(-1));
      yield { records: this.#recordsOf(layout, batch), partition: this.#partition, offset: this.#offset };
    }
  }

  /**
   * Builds an offset in the middle of rows with the same timestamp and id. Without a primary key, rows can be fully identical, so the
   * offset counts the identical rows that were read, including those of the previous batch.
   */
  #offsetAmongEquals(terms: TextRow, copies: number, order: TypedOrder): Struct {
    const { zone } = this.#session;
    const offset = buildOffset(terms, copies, order, zone);
    const before = parsePollStart(this.#offset ?? {}, order, zone);
    const isSameRow = before.values.join('\0') === parsePollStart(offset, order, zone).values.join('\0');
    return isSameRow && Number.isFinite(before.read) ? { ...offset, copies: before.read + copies } : offset;
  }

  #timestampEnd(order: TypedOrder, { horizon }: HorizonSample): string | undefined {
    const { context, zone } = this.#session;
    if (!Number.isFinite(horizon)) return undefined;
    const instant = BigInt(horizon) - BigInt(Math.max(MARGIN_MS, context.config['timestamp.delay.interval.ms'])) * 1_000n;
    const count = order.hasZone ? instant : zone.lowestFrom(instant);
    // Round the bound down to the column's precision, because the column may store a later time rounded down.
    return boundText(floorDivide(count, order.resolution) * order.resolution, order);
  }

  /**
   * Returns the highest id that is safe to read, or undefined if there is none. A transaction that will commit a lower id than a visible
   * row's got that id earlier, so it had already begun when the row was seen. An id is therefore safe once all transactions that began
   * before it was seen have ended.
   */
  async #idEnd(selection: Selection, order: TypedOrder, start: PollStart): Promise<string | undefined> {
    const { connection, horizon } = this.#session;
    const [highest, seenAt] = await connection.source.highest(selection, order, start);
    if (!highest) {
      this.#unsettled = [];
      return undefined;
    }
    const id = String(parseId(highest, order));
    if (this.#unsettled.at(-1)?.id !== id) this.#unsettled.splice(MAX_UNSETTLED_IDS - 1, 1, { id, seenAt: parseInstant(seenAt) });
    const look = await horizon.look();
    this.#settledId = this.#unsettled.findLast((each) => each.seenAt < look.horizon)?.id ?? this.#settledId;
    this.#unsettled = this.#unsettled.filter((each) => each.seenAt >= look.horizon);
    return this.#settledId;
  }

  async #fetch(cursor: Cursor, count: number): Promise<{ readonly rows: readonly TextRow[]; readonly isLast: boolean }> {
    const { context } = this.#session;
    const rows = await cursor(count);
    const largest = rows.reduce(
      (most, row) =>
        Math.max(
          most,
          row.reduce((sum, text) => sum + (text?.length ?? 0), 1),
        ),
      0,
    );
    if (largest > 0) this.#fetchRows = Math.min(context.config['batch.max.rows'], Math.ceil(FETCH_SIZE / largest));
    return { rows, isLast: rows.length < count };
  }

  #recordsOf({ schema, read, hintFor }: RecordLayout, rows: readonly TextRow[]): SourceBatch['records'] {
    const topic = this.#session.context.config['topic.prefix'] + (this.#table?.name ?? '');
    return rows.map(read).map((value) => ({ topic, valueSchema: schema, value, hint: hintFor(value) }));
  }
}
