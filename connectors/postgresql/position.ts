/** A place in the stream of changes, and its form as Debezium's offset. */
import { JsonNumber, type Struct, type Value } from 'flotilla/connect';

/** A number if it is a safe integer, and otherwise a bigint. So `===` and `<` both work. */
export type Int64 = number | bigint;

export interface Position {
  /** Each transaction whose commit record starts before this LSN is done. The slot may move up to here. */
  readonly commit: Int64;
  /** How far the next transaction is done: up to `count` changes at `lsn`. The rows of a COPY share LSNs. */
  readonly partial?: { readonly txId: number; readonly lsn: Int64; readonly count: number; readonly kind: string } | undefined;
  /** Set while a snapshot is unfinished. It has read the tables whose OIDs are below this one. */
  readonly snapshotFrom?: number | undefined;
}

export function int64(value: bigint): Int64 {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** Reads PostgreSQL's form, such as `16/B374D848`. */
export function parseLsn(text: string): Int64 {
  const [high, low = ''] = text.split('/');
  return int64(BigInt(`0x${high}${low.padStart(8, '0')}`));
}

export function formatLsn(lsn: Int64): string {
  return `${(BigInt(lsn) >> 32n).toString(16)}/${BigInt.asUintN(32, BigInt(lsn)).toString(16)}`.toUpperCase();
}

export function offsetOf({ commit, partial, snapshotFrom }: Position): Struct {
  const lsn = partial?.lsn ?? commit;
  return {
    ...{ lsn, lsn_proc: lsn, lsn_commit: commit, messageType: partial?.kind ?? 'COMMIT' },
    ...(partial && { txId: partial.txId, lsn_events_processed: partial.count }),
    ...(snapshotFrom !== undefined && { snapshot: 'INITIAL', snapshot_completed: false, snapshot_table: snapshotFrom }),
  };
}

/** Reads our offsets and Debezium's. Returns undefined if it is neither. */
export function positionOf(offset: Struct): Position | undefined {
  const { lsn: given, lsn_commit, txId, lsn_events_processed, snapshot_table, snapshot, messageType } = offset;
  const [lsn, commit, id, count, table] = [given, lsn_commit ?? given, txId ?? 0, lsn_events_processed ?? 1, snapshot_table ?? 0].map(
    wholeOf,
  );
  if (lsn === undefined || commit === undefined || id === undefined || count === undefined || table === undefined) return undefined;
  const isComplete = offset['snapshot_completed'] === true || offset['last_snapshot_record'] === true;
  const isUnfinished = !isComplete && (snapshot === true || snapshot === 'INITIAL');
  const kind = String(messageType ?? 'COMMIT');
  return {
    commit,
    partial: kind === 'COMMIT' || kind === 'BEGIN' ? undefined : { txId: Number(id), lsn, count: Number(count), kind },
    snapshotFrom: isUnfinished ? Number(table) : undefined,
  };
}

function wholeOf(value: Value | undefined): Int64 | undefined {
  const text = value instanceof JsonNumber ? value.text : typeof value === 'number' || typeof value === 'bigint' ? String(value) : '';
  return /^\d{1,19}$/.test(text) ? int64(BigInt(text)) : undefined;
}
