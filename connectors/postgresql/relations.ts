/** The tables of a stream, each as it was at the time of the current change. */
import { isDeepStrictEqual } from 'node:util';
import { describeTable } from './catalog.ts';
import { dotted } from './filters.ts';
import type { Relation, Tuple } from './pgoutput.ts';
import type { Session } from './session.ts';
import { Table, widened } from './table.ts';

const VISIBILITY = { tries: 250, pauseMs: 20 };

export class Relations {
  readonly #session: Session;
  readonly #known = new Map<number, { readonly relation: Relation; readonly table: Table }>();

  constructor(session: Session) {
    this.#session = session;
  }

  /** Returns undefined if the table is not captured. */
  get(oid: number): Table | undefined {
    return this.#known.get(oid)?.table;
  }

  /** The server describes a table before its first change, and again whenever it may have been altered. */
  async learn(relation: Relation, txId: number | null, row?: Tuple): Promise<void> {
    const { sql, filters, log } = this.#session;
    if (!filters.table(relation)) return void this.#known.delete(relation.oid);
    await this.#untilVisible(txId);
    const current = await describeTable(sql, relation);
    const description = row === undefined ? current : widened(current, row);
    // Converters keep their work for as long as a schema is the same object.
    const old = this.get(relation.oid);
    const table = old !== undefined && isDeepStrictEqual(old.description, description) ? old : new Table(description, this.#session);
    this.#known.set(relation.oid, { relation, table });
    if (table === old || table.hasOldKey) return;
    const advice = 'Its deletes have no key and no tombstone. Set REPLICA IDENTITY FULL, or change message.key.columns.';
    log.warn('postgresql.key-outside-replica-identity', { table: dotted(relation), advice });
  }

  /** Describes a table anew, so that a row fits. The server does not say when an enum or a NOT NULL constraint has changed. */
  async adapt(oid: number, txId: number | null, row: Tuple): Promise<void> {
    const known = this.#known.get(oid);
    if (known !== undefined) await this.learn(known.relation, txId, row);
  }

  /** A commit is in the WAL before other sessions see the tables and types that it made. With a synchronous standby that takes a while. */
  async #untilVisible(txId: number | null): Promise<void> {
    const { sql, context } = this.#session;
    const query = `SELECT FROM pg_locks WHERE locktype = 'transactionid' AND granted AND transactionid::text = $1`;
    for (let tries = 0; tries < VISIBILITY.tries && (await sql.query('wait for a commit', query, [txId])).length > 0; tries++)
      await context.sleep(VISIBILITY.pauseMs);
  }
}
