/**
 * The repair frames of the bulk lane: a replica's request for entries to replace its corrupt ones, and the response.
 *
 * Layout (big-endian):
 *
 *   0  u8   magic 0xFA
 *   1  u8   version, 1
 *   2  u8   type: 1 want, 2 give
 *   3  u8   in give: 0 entries follow, 1 gone (before this log's start), 2 not now (not committed or not readable here)
 *   4  u32  number of entries that follow
 *   8  24   Raft group
 *  32  u64  from (replica id)
 *  40  u64  to (replica id)
 *  48  u64  id of the request
 *  56  u64  first index
 *  64  u64  in want: last index
 *  72  in give: the entries as stored in the log (src/entry/entry.ts)
 *
 * Decoded entries are views into the frame.
 */

import { readUint32, readUint64, writeInt32, writeInt64 } from '../../base/big-endian.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type GroupKey, type ReplicaId, readGroupKey, writeGroupKey } from '../../base/ids.ts';
import { decodeEntry, entrySize } from '../../entry/codec.ts';
import type { Entry } from '../../entry/entry.ts';

export const REPAIR_MAGIC = 0xfa;
const VERSION = 1;
const HEADER_BYTES = 72;
const TYPES = ['want', 'give'] as const;
const REASONS = [undefined, 'gone', 'notNow'] as const;

/** The fields that a repair request and its response share. `id` matches the two, and `first` is the index of the first wanted entry. */
interface Envelope {
  readonly group: GroupKey;
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly id: number;
  readonly first: number;
}

/** Asks another replica for the entries from `first` to `last`, to replace corrupt ones. */
export interface EntriesRequest extends Envelope {
  readonly type: 'want';
  readonly last: number;
}

export interface EntriesResponse extends Envelope {
  readonly type: 'give';
  /** Consecutive entries starting at `first`. A large request may get fewer than it asked for. */
  readonly entries: readonly Entry[];
  /**
   * Why the response has no entries, or undefined if it has some. 'gone': they are before the start of the sender's log, so it will never
   * have them. 'notNow': the sender cannot supply them at present, because they are not committed or not readable there, or it is on
   * probation.
   */
  readonly without: 'gone' | 'notNow' | undefined;
}

export type RepairMessage = EntriesRequest | EntriesResponse;

/** Encodes a repair message as the chunks of one frame, which are sent back to back. */
export function encodeRepairMessage(message: RepairMessage): Uint8Array[] {
  const bytes = new Uint8Array(HEADER_BYTES);
  const entries = message.type === 'give' ? message.entries : [];
  bytes[0] = REPAIR_MAGIC;
  bytes[1] = VERSION;
  bytes[2] = 1 + TYPES.indexOf(message.type);
  bytes[3] = message.type === 'give' ? REASONS.indexOf(message.without) : 0;
  writeInt32(bytes, 4, entries.length);
  writeGroupKey(bytes, 8, message.group);
  writeInt64(bytes, 32, message.from);
  writeInt64(bytes, 40, message.to);
  writeInt64(bytes, 48, message.id);
  writeInt64(bytes, 56, message.first);
  writeInt64(bytes, 64, message.type === 'want' ? message.last : 0);
  return [bytes, ...entries.flatMap(({ header, payload }) => [header, payload])];
}

/** Decodes a repair frame. @throws INVALID_REQUEST, or CORRUPT_MESSAGE for invalid entries. */
export function decodeRepairMessage(frame: Uint8Array): RepairMessage {
  const type = TYPES[(frame[2] ?? 0) - 1];
  if (frame.length < HEADER_BYTES || frame[1] !== VERSION || type === undefined) throw malformed('bad header');
  const ids = { from: readUint64(frame, 32) as ReplicaId, to: readUint64(frame, 40) as ReplicaId, id: readUint64(frame, 48) };
  const envelope = { group: readGroupKey(frame, 8), ...ids, first: readUint64(frame, 56) };
  const entries: Entry[] = [];
  let at = HEADER_BYTES;
  for (let left = readUint32(frame, 4); left > 0; left--) {
    const entry = decodeEntry(frame, at);
    if (entry.index !== envelope.first + entries.length) throw malformed('entries out of order');
    entries.push(entry);
    at += entrySize(entry);
  }
  if (at !== frame.length) throw malformed('wrong length');
  if (type === 'want') return { type, ...envelope, last: readUint64(frame, 64) };
  return { type, ...envelope, entries, without: REASONS[frame[3] ?? 0] };
}

function malformed(what: string): FlotillaError {
  return new FlotillaError(
    'INVALID_REQUEST',
    `A repair frame is malformed: ${what}. The peer runs another version, or the network corrupts data.`,
  );
}
