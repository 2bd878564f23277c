/** A position in the stream of changes, and its stored form, which is Debezium's offset. */
import { JsonNumber, type Struct, type Value } from 'flotilla/connect';
import { type Int64, int64 } from '../common/debezium/codec.ts';

/** A PostgreSQL timeline: one branch of a server's WAL history. A promotion or a point-in-time recovery begins a new one. */
export interface Timeline {
  /** The system identifier, which all copies of a server share. */
  readonly system: string;
  readonly id: number;
  /** The LSN at which the timeline began, if known. This distinguishes two promoted standbys that have taken the same id. */
  readonly start: Int64 | undefined;
}

/**
 * Which tables have been captured without a gap since the last snapshot. The fingerprints have replaced this: it is read only from an
 * offset that has none, and is written only because the release of feature level 17 ignores an origin without it.
 */
export interface TableCoverage {
  /**
   * The highest OID among the publication's entries at the last snapshot. A table whose entry has a higher OID was published later, and may
   * have missed changes.
   */
  readonly newestEntry: number;
  /** Each version of the table include and exclude lists since the last snapshot, as `tableListsOf` encodes it. */
  readonly lists: readonly string[];
  /** The OIDs of the tables that were already missing rows or changes at the last snapshot, and that this snapshot did not read. */
  readonly late: readonly number[];
}

/** The timeline, publication and table coverage under which a position was read. */
export interface PositionOrigin extends TableCoverage {
  readonly timeline: Timeline;
  readonly publication: string;
}

/**
 * Identifies a commit by the start LSN of its WAL record and its time. If `timeUs` is missing, the exact commit is unknown, and `lsn` is
 * only an upper bound for where it starts.
 */
export interface Commit {
  readonly lsn: Int64;
  readonly timeUs?: number | undefined;
}

export interface Position {
  /** Every transaction whose commit record starts before this LSN has been processed. The slot may advance up to here. */
  readonly commit: Int64;
  /**
   * Set if a transaction has been processed only in part. Its changes are done up to and including the first `count` changes at `lsn`. The
   * count is needed because the rows of a COPY share LSNs.
   */
  readonly partial?: { readonly txId: number; readonly lsn: Int64; readonly count: number; readonly kind: string } | undefined;
  /** Set while the initial snapshot is unfinished: the OID of the table at which it continues. Tables with lower OIDs have been read. */
  readonly snapshotFrom?: number | undefined;
  /** The commit of the last transaction that produced a record or a signal. */
  readonly last?: Commit | undefined;
  /**
   * The timeline and publication under which the position was read. Undefined for an offset that Debezium, an earlier release or a user
   * wrote.
   */
  readonly origin?: PositionOrigin | undefined;
}

/** Parses an LSN in PostgreSQL's notation, such as `16/B374D848`. */
export function parseLsn(text: string): Int64 {
  const [high, low = ''] = text.split('/');
  return int64(BigInt(`0x${high}${low.padStart(8, '0')}`));
}

export function formatLsn(lsn: Int64): string {
  return `${(BigInt(lsn) >> 32n).toString(16)}/${BigInt.asUintN(32, BigInt(lsn)).toString(16)}`.toUpperCase();
}

export function toOffset({ commit, partial, snapshotFrom, last, origin }: Position): Struct {
  const lsn = partial?.lsn ?? commit;
  return {
    lsn,
    lsn_proc: lsn,
    lsn_commit: commit,
    messageType: partial?.kind ?? 'COMMIT',
    ...(partial && { txId: partial.txId, lsn_events_processed: partial.count }),
    ...(snapshotFrom !== undefined && { snapshot: 'INITIAL', snapshot_completed: false, snapshot_table: snapshotFrom }),
    ...(origin && {
      origin_for: `${commit}:${lsn}`,
      system_id: origin.timeline.system,
      timeline: origin.timeline.id,
      ...(origin.timeline.start !== undefined && { timeline_start: origin.timeline.start }),
      publication: origin.publication,
      publication_entry: origin.newestEntry,
      table_lists: origin.lists.join(' '),
      ...(origin.late.length > 0 && { late_tables: origin.late.join(' ') }),
      ...(last && { last_record_lsn: last.lsn }),
      ...(last?.timeUs !== undefined && { last_record_usec: last.timeUs }),
    }),
  };
}

/** Reads our offsets and Debezium's. Returns undefined if it is neither. */
export function parseOffset(offset: Struct): Position | undefined {
  const { lsn: given, lsn_commit, txId, lsn_events_processed, snapshot_table, snapshot, messageType } = offset;
  const [lsn, commit, id, count, table] = [given, lsn_commit ?? given, txId ?? 0, lsn_events_processed ?? 1, snapshot_table ?? 0].map(
    parseWholeNumber,
  );
  if (lsn === undefined || commit === undefined || id === undefined || count === undefined || table === undefined) return undefined;
  const isComplete = offset['snapshot_completed'] === true || offset['last_snapshot_record'] === true;
  const isUnfinished = !isComplete && (snapshot === true || snapshot === 'INITIAL');
  const kind = String(messageType ?? 'COMMIT');
  return {
    commit,
    partial: kind === 'COMMIT' || kind === 'BEGIN' ? undefined : { txId: Number(id), lsn, count: Number(count), kind },
    snapshotFrom: isUnfinished ? Number(table) : undefined,
    // Ignore the stored origin if a user has edited the LSNs, because it then describes another position.
    ...(offset['origin_for'] === `${commit}:${lsn}` && parseOrigin(offset)),
  };
}

function parseOrigin(offset: Struct): Pick<Position, 'origin' | 'last'> {
  const { system_id: system, publication } = offset;
  const id = parseWholeNumber(offset['timeline']);
  const entry = parseWholeNumber(offset['publication_entry']);
  if (typeof system !== 'string' || typeof publication !== 'string' || id === undefined || entry === undefined) return {};
  const lsn = parseWholeNumber(offset['last_record_lsn']);
  const time = parseWholeNumber(offset['last_record_usec']);
  return {
    origin: {
      timeline: { system, id: Number(id), start: parseWholeNumber(offset['timeline_start']) },
      publication,
      newestEntry: Number(entry),
      lists: String(offset['table_lists'] ?? '').split(' '),
      late: typeof offset['late_tables'] === 'string' ? offset['late_tables'].split(' ').map(Number) : [],
    },
    last: lsn === undefined ? undefined : { lsn, timeUs: time === undefined ? undefined : Number(time) },
  };
}

function parseWholeNumber(value: Value | undefined): Int64 | undefined {
  const text = value instanceof JsonNumber ? value.text : typeof value === 'number' || typeof value === 'bigint' ? String(value) : '';
  return /^\d{1,19}$/.test(text) ? int64(BigInt(text)) : undefined;
}
