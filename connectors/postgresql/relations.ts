/** The tables of a stream, each as it was at the time of the current change. */
import { isDeepStrictEqual } from 'node:util';
import { dotted } from '../common/debezium/filters.ts';
import { describeTable } from './catalog.ts';
import { GeneratedColumns } from './generated.ts';
import type { ChangedRows, Message, Relation, RowChange, Tuple } from './pgoutput.ts';
import { type PartialRow, type Reselected, reselect } from './reselect.ts';
import { typeRedefined } from './staleness/differences.ts';
import type { StreamSession } from './stream-session.ts';
import { fillUnsentValues, Table, widenDescription } from './table.ts';

/** A captured table, as the stream describes it and as its records do. */
interface KnownTable {
  readonly relation: Relation;
  readonly table: Table;
}

const VISIBILITY = { tries: 250, pauseMs: 20 };
/** The large values of this many rows are read at once, or of fewer rows if they would have more characters than this. */
const RESELECT = { rows: 256, characters: 4 << 20 };
const UNREAD = { reason: 'The large values of an update could not be read from the table.' };

/**
 * The captured tables by OID, as the stream's latest Relation messages describe them. The server sends such a message before a table's
 * first change, so a table that is missing here is not captured.
 */
export class Relations {
  /** How many updates lacked large (TOAST) values that had to be read from the table. */
  reselected = 0;
  /** How many characters the rows of those updates had. */
  reselectedCharacters = 0;
  /** The signal table's OID, once the server has described it. */
  signalTable: number | undefined;
  readonly #session: StreamSession;
  readonly #known = new Map<number, KnownTable>();
  /** By the OID of each table whose changes lack generated columns. */
  readonly #generated = new Map<number, GeneratedColumns>();
  /** The changes to which the missing generated columns have already been added. */
  readonly #completed = new WeakSet<Message>();
  /** The rows that were read for updates which have yet to be prepared. */
  readonly #readAhead = new WeakMap<RowChange, Reselected>();
  /** How many rows to read at once, by the table's OID. It follows the size of the table's values. */
  readonly #rowsPerRead = new Map<number, number>();
  /** The last transactions that `#untilVisible` waited for, and whether they became visible to queries. */
  #awaited: { readonly txIds: readonly (number | null)[]; readonly isVisible: boolean } | undefined;

  constructor(session: StreamSession) {
    this.#session = session;
  }

  /** Returns undefined if the table is not captured. */
  get(oid: number): Table | undefined {
    return this.#known.get(oid)?.table;
  }

  /** Handles a Relation message, which the server sends before a table's first change and whenever the table may have been altered. */
  async learn(sent: Relation, txId: number | null): Promise<void> {
    const { sql, filters, snapshots } = this.#session;
    snapshots.spoil(dotted(sent));
    if (filters.signals(sent)) this.signalTable = sent.oid;
    else if (this.signalTable === sent.oid) this.signalTable = undefined;
    this.#generated.delete(sent.oid);
    if (!filters.table(sent)) return void this.#known.delete(sent.oid);
    await this.#untilVisible([txId]);
    const generated = await GeneratedColumns.find(sql, sent, (name) => filters.column(sent, name));
    if (generated !== undefined) this.#generated.set(sent.oid, generated);
    await this.#describe(generated?.relation ?? sent, txId);
  }

  /** Whether a change must pass through {@link addGenerated} before any other use. */
  lacksGenerated(change: RowChange): boolean {
    return this.#generated.has(change.oid) && !this.#completed.has(change);
  }

  /** Replaces the change at the index `first` by one with its generated columns. The table's next changes get theirs in the same query. */
  async addGenerated(messages: Message[], first: number): Promise<void> {
    const { oid } = messages[first] as RowChange;
    const places: number[] = [];
    for (let at = first; at < messages.length; at++) {
      const message = messages[at] as Message;
      if (!('oid' in message) || message.oid !== oid) continue;
      if (message.kind === 'RELATION') break;
      places.push(at);
    }
    const changes = places.map((at) => messages[at] as RowChange);
    const completed = await (this.#generated.get(oid) as GeneratedColumns).complete(this.#session.sql, changes);
    for (const [number, change] of completed.entries()) {
      messages[places[number] as number] = change;
      this.#completed.add(change);
    }
  }

  /** Describes a table. If `rows` are given, its NOT NULL constraints and enum labels are relaxed so that they fit. */
  async #describe(relation: Relation, txId: number | null, rows?: ChangedRows): Promise<void> {
    const { sql, log, warn, detector } = this.#session;
    const current = await describeTable(sql, relation);
    const row = rows?.after;
    const outdated = row && current.columns.find(({ type }, at) => typeof row[at] === 'string' && type.labels?.includes(row[at]) === false);
    if (outdated !== undefined) detector.observer.contradict(relation.oid, { reason: typeRedefined(outdated.name) }, txId);
    // The row may have a new enum label, which must be in the fingerprint before it can be renamed.
    else if (row !== undefined) detector.requestReading();
    const old = this.get(relation.oid);
    const description = rows === undefined || old === undefined ? current : widenDescription(current, old.description, rows);
    // Reuse the Table if nothing has changed, because converters cache their work by the identity of a schema object.
    const table = old !== undefined && isDeepStrictEqual(old.description, description) ? old : new Table(description, this.#session);
    this.#known.set(relation.oid, { relation, table });
    if (table === old || table.hasOldKey) return;
    const advice = 'Its deletes have no key and no tombstone. Set REPLICA IDENTITY FULL, or change message.key.columns.';
    log.warn('postgresql.key-outside-replica-identity', { table: dotted(relation), advice });
    warn(`old-key ${relation.oid}`, `The replica identity of ${dotted(relation)} lacks a column of the key. ${advice}`);
  }

  /**
   * Returns true if a change can be turned into records as it is. If false, pass it through {@link prepare} first, which queries the
   * database.
   */
  isReady(change: RowChange): boolean {
    const table = this.get(change.oid);
    return table === undefined || (fits(table, change) && this.#partialRowOf(table, change) === undefined);
  }

  /**
   * Fetches the unsent large values that a change needs, and updates its table's description if the rows do not fit.
   *
   * If the values are no longer in the table, the update gets no record, because one without them would be false. Only the delete of an
   * old key is then left of it. Otherwise this returns undefined.
   * @param following The messages after the change. The values for their updates are read with the same query.
   */
  async prepare(change: RowChange, txId: number | null, following: Iterable<Message>): Promise<RowChange | undefined> {
    const known = this.#known.get(change.oid);
    if (known === undefined) return change;
    const partial = this.#partialRowOf(known.table, change);
    let prepared = change;
    if (partial !== undefined) {
      if (!this.#readAhead.has(change)) await this.#read(known, change, txId, following);
      const found = this.#readAhead.get(change) as Reselected;
      this.#readAhead.delete(change);
      this.reselected++;
      if (typeof found === 'string') return this.#dropUpdate(known, { ...change, after: partial.row }, found, txId);
      this.reselectedCharacters += lengthOf(found);
      prepared = { ...change, after: found };
    }
    // Describe the table again if a row does not fit. The server sends no Relation message when an enum or a NOT NULL constraint changes.
    if (fits(known.table, prepared)) return prepared;
    this.#session.snapshots.spoil(dotted(known.relation));
    await this.#untilVisible([txId]);
    await this.#describe(known.relation, txId, prepared);
    return prepared;
  }

  /** Returns a change's new row if it lacks values that its record needs. */
  #partialRowOf(table: Table, { before, after }: RowChange): PartialRow | undefined {
    if (after === undefined) return undefined;
    const places = table.lostValues(before, after, this.#mayEscape(table));
    return places.length === 0 ? undefined : { row: fillUnsentValues(before, after), places };
  }

  /** Reads the large values for a change, and for the table's next updates, into `#readAhead`. */
  async #read({ relation, table }: KnownTable, first: RowChange, txId: number | null, following: Iterable<Message>): Promise<void> {
    const limit = this.#rowsPerRead.get(relation.oid) ?? 1;
    const rows = new Map([[first, this.#partialRowOf(table, first) as PartialRow]]);
    const txIds = [txId];
    for (const message of following) {
      if (rows.size >= limit || (message.kind === 'RELATION' && message.oid === relation.oid)) break;
      if (message.kind === 'BEGIN') txIds.push(message.txId);
      if (!('after' in message) || message.oid !== relation.oid) continue;
      const partial = this.#partialRowOf(table, message);
      if (partial !== undefined) rows.set(message, partial);
    }
    const identity = relation.columns.filter(({ isIdentity }) => isIdentity).map(({ name }) => name);
    const key = relation.identity === 'f' ? table.description.key : identity;
    // Until a commit is visible, a query would find the values from before it.
    const isReadable = key.length > 0 && (await this.#untilVisible(txIds));
    const results = isReadable ? await reselect(this.#session.sql, relation, key, [...rows.values()]) : [];
    let characters = 1;
    for (const [at, change] of [...rows.keys()].entries()) {
      const found = results[at] ?? 'altered';
      this.#readAhead.set(change, found);
      if (typeof found !== 'string') characters += lengthOf(found);
    }
    const fitting = Math.ceil((rows.size * RESELECT.characters) / characters);
    this.#rowsPerRead.set(relation.oid, Math.min(RESELECT.rows, 4 * limit, fitting));
  }

  /** Counts an update that gets no record, and returns the delete of its old key, if it has changed the key. */
  #dropUpdate({ relation, table }: KnownTable, change: RowChange, why: 'gone' | 'altered', txId: number | null): RowChange | undefined {
    const { detector, reportLoss } = this.#session;
    const { before, after = [] } = change;
    detector.observer.change(relation.oid, table, txId);
    // A row that is gone has a later change in the stream. For any other, only a resync brings the update.
    if (why === 'altered') detector.observer.contradict(relation.oid, UNREAD, txId);
    reportLoss({
      kind: 'ignored',
      place: dotted(relation),
      cause: 'An update gave no record, because its unchanged large values were no longer in the table.',
      remedy: 'Copies end up right. For a record of every update, set REPLICA IDENTITY FULL.',
    });
    const isMoved = before !== undefined && table.hasOldKey && !table.isSameKey(before, after);
    return isMoved ? { ...change, kind: 'DELETE', after: undefined } : undefined;
  }

  /**
   * Returns true if an incremental snapshot is reading this table in an order that an update can change without changing the record's key.
   * Such an update can move an unread row into the range that was already read, so that the snapshot never emits the row.
   */
  #mayEscape({ description, followsKey }: Table): boolean {
    const { name, surrogateKey } = this.#session.snapshots.begun;
    return name !== undefined && (surrogateKey !== undefined || !followsKey) && name === dotted(description);
  }

  /**
   * Waits up to five seconds until queries can see streamed transactions, and returns whether they can. A commit is in the WAL before its
   * rows, tables and types are visible, which can take a while with a synchronous standby.
   */
  async #untilVisible(txIds: readonly (number | null)[]): Promise<boolean> {
    const awaited = this.#awaited;
    if (awaited !== undefined && txIds.every((txId) => awaited.txIds.includes(txId))) return awaited.isVisible;
    const { sql, context } = this.#session;
    const query = `SELECT FROM pg_locks WHERE locktype = 'transactionid' AND granted AND transactionid::text = ANY ($1)`;
    let tries = 0;
    for (; tries < VISIBILITY.tries && (await sql.query('wait for a commit', query, [txIds])).length > 0; tries++)
      await context.sleep(VISIBILITY.pauseMs);
    this.#awaited = { txIds, isVisible: tries < VISIBILITY.tries };
    return this.#awaited.isVisible;
  }
}

function fits(table: Table, { before, after }: ChangedRows): boolean {
  return (after === undefined || table.fits(after)) && (before === undefined || table.fits(before, true));
}

function lengthOf(row: Tuple): number {
  return row.reduce((length, text) => length + (text?.length ?? 0), 0);
}
