/**
 * A Raft entry. Its bytes are the same in the write-ahead log, between brokers and in memory. The leader encodes it once, and followers
 * write it unchanged.
 *
 * Layout (big-endian), {@link ENTRY_HEADER_BYTES} bytes followed by the payload:
 *
 *   0  u32  headerCrc        crc32 (IEEE) of bytes 4 … 47
 *   4  u32  payloadLength
 *   8  u64  index
 *  16  u32  term             below 2^31, because it is the leader epoch of the entry's records
 *  20  u8   kind             {@link EntryKind}
 *  21  u8   version          1
 *  22  u16  reserved, 0
 *  24  u64  nextOffset       the record offset after this entry (Raft's own entries repeat the previous value)
 *  32  u32  payloadChecksum  for a batch, the CRC32C from its header, otherwise the crc32 of the payload
 *  36  u32  recordCount      the number of offsets that this entry takes
 *  40  u64  chain            {@link chainAfter} over all entries up to this one (logs with the same chain are identical)
 */
export const ENTRY_HEADER_BYTES = 48;
export const ENTRY_VERSION = 1;

/** Entry kinds. A new kind may be written only once a feature level that includes it is finalized. */
export const EntryKind = {
  /** A record batch (RecordBatch v2 bytes), or one command of a replicated state machine. */
  batch: 0,
  /** The empty entry that a new leader commits first. */
  noop: 1,
  /** A configuration: see configuration.ts. */
  config: 2,
  setLogStart: 3,
  tombstoneFloor: 4,
  producerExpiry: 5,
  /** Says when records with old timestamps were appended (storage/log/append-times.ts). */
  appendTimes: 6,
  /** Changes of the partition's queues: see queue/changes.ts. */
  queue: 7,
  /** Says which of the log's records are in the bucket (storage/log/remote-tier.ts). */
  remoteTier: 8,
} as const;
/** What a log entry holds: a record batch, or one of the kinds of control data in {@link EntryKind}. */
export type EntryKind = (typeof EntryKind)[keyof typeof EntryKind];

/** A Raft log entry, with its header fields decoded. The comment at the top of this file describes them. */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  /** The record offset after this entry. The entry's own records start at `nextOffset - recordCount`. */
  readonly nextOffset: number;
  readonly recordCount: number;
  readonly payloadChecksum: number;
  /**
   * The 64-bit chain hash, which covers all entries up to this one. It is split into two unsigned halves, so that no bigint is allocated
   * per entry.
   */
  readonly chainHigh: number;
  readonly chainLow: number;
  /** The 48 header bytes, as on disk and on the wire. */
  readonly header: Uint8Array;
  /** The entry's content. It must not change once the entry exists, because it may be in flight to the disk and to peers. */
  readonly payload: Uint8Array;
}
