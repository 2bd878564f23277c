/**
 * Reads the replication stream with version 1 of pgoutput, in which transactions arrive whole and in the order of their commits.
 * https://www.postgresql.org/docs/current/protocol-logicalrep-message-formats.html
 */

import { type Int64, int64 } from '../common/debezium/codec.ts';
import type { TableName } from '../common/debezium/filters.ts';

/**
 * A row, as the text of each column. An element is null for NULL, and undefined for an unchanged TOAST value, which the server does not
 * send.
 */
export type Tuple = readonly (string | null | undefined)[];

/**
 * A Relation message, which describes a table's columns. The server sends one before the table's first change, and after the table may have
 * been altered.
 */
export interface Relation extends TableName {
  readonly kind: 'RELATION';
  readonly oid: number;
  /** The replica identity: d (the primary key), i (an index), f (all columns) or n (nothing). */
  readonly identity: string;
  readonly columns: readonly { readonly name: string; readonly type: number; readonly modifier: number; readonly isIdentity: boolean }[];
}

export interface ChangedRows {
  /** The old row, if the server sent it. Only the columns of the replica identity are set. */
  readonly before: Tuple | undefined;
  readonly after: Tuple | undefined;
}

export interface RowChange extends ChangedRows {
  readonly kind: 'INSERT' | 'UPDATE' | 'DELETE';
  readonly lsn: Int64;
  readonly oid: number;
}

/** A change in the replication stream: to a row, a TRUNCATE of the tables with these OIDs, or a message from `pg_logical_emit_message`. */
export type Change =
  | RowChange
  | { readonly kind: 'TRUNCATE'; readonly lsn: Int64; readonly oids: readonly number[] }
  | { readonly kind: 'MESSAGE'; readonly lsn: Int64; readonly prefix: string; readonly content: Buffer };

export type Message =
  | Change
  | Relation
  | { readonly kind: 'BEGIN'; readonly commitStart: Int64; readonly timeUs: number; readonly txId: number }
  | { readonly kind: 'COMMIT'; readonly end: Int64 }
  | { readonly kind: 'ORIGIN'; readonly lsn: Int64; readonly name: string }
  | { readonly kind: 'KEEPALIVE'; readonly end: Int64; readonly wantsReply: boolean };

/** PostgreSQL counts from the year 2000. */
const EPOCH_US = 946_684_800_000_000;
const MAX_SLICED_BYTES = 1 << 10;
const [NULL, UNCHANGED, TEXT, NEW] = Buffer.from('nutN');

class Reader {
  readonly #data: Buffer;
  #at = 0;

  constructor(data: Buffer) {
    this.#data = data;
  }

  /** Moves past `bytes` bytes, and returns where they start. */
  skip(bytes: number): number {
    this.#at += bytes;
    if (this.#at > this.#data.length) throw new RangeError('A message of the server is cut short.');
    return this.#at - bytes;
  }

  byte(): number {
    return this.#data[this.skip(1)] as number;
  }

  letter(): string {
    return String.fromCharCode(this.byte());
  }

  uint16(): number {
    return this.#data.readUInt16BE(this.skip(2));
  }

  uint32(): number {
    return this.#data.readUInt32BE(this.skip(4));
  }

  uint64(): Int64 {
    const high = this.uint32();
    const low = this.uint32();
    return high < 2 ** 21 ? high * 2 ** 32 + low : int64((BigInt(high) << 32n) + BigInt(low));
  }

  name(): string {
    const end = this.#data.indexOf(0, this.#at);
    return this.#data.toString('utf8', this.skip((end < 0 ? this.#data.length : end) + 1 - this.#at), end);
  }

  bytes(): Buffer {
    return Buffer.from(this.#data.subarray(this.skip(this.uint32()), this.#at));
  }

  tuple(): Tuple {
    const tuple: (string | null | undefined)[] = [];
    const letters = this.#data.length <= MAX_SLICED_BYTES ? this.#data.toString('latin1') : undefined;
    for (let left = this.uint16(); left > 0; left--) {
      const form = this.byte();
      if (form === TEXT) tuple.push(this.#text(letters));
      else if (form === NULL || form === UNCHANGED) tuple.push(form === NULL ? null : undefined);
      else throw new RangeError(`A column has the unknown form ${form}.`);
    }
    return tuple;
  }

  /** Reads a text value. `letters` is the whole message decoded as Latin-1. For short ASCII text, slicing that is faster than decoding. */
  #text(letters: string | undefined): string {
    const data = this.#data;
    const start = this.skip(this.uint32());
    const end = this.#at;
    let at = start;
    if (letters !== undefined) while (at < end && (data[at] as number) < 0x80) at++;
    return at === end && letters !== undefined ? letters.slice(start, end) : data.toString('utf8', start, end);
  }
}

/** Returns undefined for a message that the connector does not need. The result shares no memory with `data`. */
export function parseMessage(data: Buffer): Message | undefined {
  const reader = new Reader(data);
  const isKeepalive = reader.letter() === 'k';
  const lsn = reader.uint64();
  reader.skip(isKeepalive ? 8 : 16);
  if (isKeepalive) return { kind: 'KEEPALIVE', end: lsn, wantsReply: reader.byte() === 1 };
  const letter = reader.letter();
  switch (letter) {
    case 'I':
      return rowChange('INSERT', lsn, reader);
    case 'U':
      return rowChange('UPDATE', lsn, reader);
    case 'D':
      return rowChange('DELETE', lsn, reader);
    case 'B':
      return { kind: 'BEGIN', commitStart: reader.uint64(), timeUs: Number(reader.uint64()) + EPOCH_US, txId: reader.uint32() };
    case 'C':
      reader.skip(9);
      return { kind: 'COMMIT', end: reader.uint64() };
    case 'R':
      return relation(reader);
    case 'T': {
      const length = reader.uint32();
      reader.skip(1);
      return { kind: 'TRUNCATE', lsn, oids: Array.from({ length }, () => reader.uint32()) };
    }
    case 'M':
      reader.skip(1);
      return { kind: 'MESSAGE', lsn: reader.uint64(), prefix: reader.name(), content: reader.bytes() };
    case 'O':
      return { kind: 'ORIGIN', lsn: reader.uint64(), name: reader.name() };
    case 'Y':
      return undefined;
    default:
      throw new RangeError(`The server sent a message of the unknown type ${JSON.stringify(letter)}.`);
  }
}

function rowChange(kind: RowChange['kind'], lsn: Int64, reader: Reader): RowChange {
  const oid = reader.uint32();
  const before = reader.byte() === NEW ? undefined : reader.tuple();
  if (kind === 'DELETE') return { kind, lsn, oid, before, after: undefined };
  if (before !== undefined) reader.skip(1);
  return { kind, lsn, oid, before, after: reader.tuple() };
}

function relation(reader: Reader): Relation {
  const head = { oid: reader.uint32(), schema: reader.name() || 'pg_catalog', name: reader.name(), identity: reader.letter() };
  const column = () => ({ isIdentity: reader.byte() === 1, name: reader.name(), type: reader.uint32(), modifier: reader.uint32() | 0 });
  return { kind: 'RELATION', ...head, columns: Array.from({ length: reader.uint16() }, column) };
}

/** Builds the status update that tells the server up to which LSN it may discard changes. */
export function statusUpdate(confirmed: Int64, nowMs: number, wantsReply: boolean): Buffer {
  const data = Buffer.alloc(34, 'r');
  for (const at of [1, 9, 17]) data.writeBigUInt64BE(BigInt(confirmed), at);
  data.writeBigInt64BE(BigInt(Math.floor(nowMs) * 1_000 - EPOCH_US), 25);
  data[33] = Number(wantsReply);
  return data;
}
