/**
 * A backup is a root object, which refers to blocks (../blocks.ts) in packs. A pack is a series of blocks with no index of its own,
 * and many backups may refer to it. The types are those of src/rsm/codec.ts:
 *
 *   the root:   one block with u8 version, varint timeMs, varint featureLevel, varint topics, varint partitions, the names of all packs
 *               that the backup needs, the ranges of the metadata's checkpoint, the ranges of a table, entries that replace the table's,
 *               varint stale partitions, for each: uuid topicId, varint partition, varint sinceMs, string reason
 *               Version 1 ends there. Version 2 continues with the defaults and the excluded topics.
 *   defaults:   varint count, for each: varint brokers, a varint id for each, varint settings, for each: string key, string value
 *   excluded:   varint count, for each: uuid topicId, varint partitions, a varint endOffset for each, the names of its queue groups
 *   a table:    the names of its packs, and entries. Those of topics that the metadata lacks do not count.
 *   names:      varint count, and a string for each
 *   ranges:     varint count, and each range. The bodies of their blocks are joined.
 *   a range:    varint pack's number among the names, the reference to the block
 *   entries:    varint count, for each: uuid topicId, varint partition, varint generation, varint index, varint term, u32 chainHigh,
 *               u32 chainLow, varint logStartOffset, varint localFrom, varint nextOffset, varint cleanedTo, the range of the history,
 *               the ranges of the state, varint extents, for each: varint baseOffset, varint offsets, the range of its record batches
 *   a history:  varint terms, for each: varint term, varint offset, u8 isUpperBound; then the payload of the last remoteTier entry, if any
 */
import { must } from '../../../base/assert.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { type BlockReference, newerObjectError, readReference, writeReference } from '../../../bucket/blocks.ts';
import type { LogPosition } from '../../../entry/types.ts';
import { ByteReader, ByteWriter } from '../../../rsm/codec.ts';
import { decodeRemoteTier, encodeRemoteTier, type RemoteTier } from '../../../storage/log/remote-tier.ts';
import type { LogTerm } from '../../../storage/log/terms.ts';

const FIRST_VERSION = 1;
const DEFAULTS_VERSION = 2;

export interface PartitionId {
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Where a block of a backup is stored: the pack (an object in the bucket that holds many blocks), and the block's position in it. */
export interface PackRange extends BlockReference {
  /** The name of the object in the bucket that holds the block. `packKey` turns it into the object's key. */
  readonly pack: string;
}

/** A block in a backup that holds all of a partition's record batches in a range of offsets. */
export interface Extent {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly packRange: PackRange;
}

/** What a backup stores about one partition. The log position is that of the partition's last committed Raft entry when it was captured. */
export interface PartitionEntry extends PartitionId, LogPosition {
  readonly generation: number;
  readonly logStartOffset: number;
  /**
   * The records from this offset to `nextOffset` are in the backup's own blocks (`extents`). Earlier records are in the segments of tiered
   * storage.
   */
  readonly localFrom: number;
  /** The backed-up records were compacted below this offset, and may have gaps there. From this offset on, no record is missing. */
  readonly cleanedTo: number;
  readonly history: PackRange;
  readonly state: readonly PackRange[];
  /** The blocks of record batches. Each begins where the previous one ends. The first may begin below `localFrom`. */
  readonly extents: readonly Extent[];
}

/** A log's leader epochs with their first offsets, and its manifest (the list of its objects in tiered storage), if it has one. */
export interface LogHistory {
  readonly terms: readonly Omit<LogTerm, 'index'>[];
  readonly remote: RemoteTier | undefined;
}

/** A partition that could not be captured for this backup. The backup has an older copy of the partition, or none. */
export interface StalePartition extends PartitionId {
  /**
   * When the backup's older copy of the partition was captured. If there is no copy, the time of the first backup that lacked the
   * partition.
   */
  readonly sinceMs: number;
  /** Why the partition could not be captured, as a full sentence. */
  readonly reason: string;
}

/** The defaults that were in effect on some brokers, from their files and from dynamic settings. */
export interface RecordedDefaults {
  /** The brokers that had exactly these values. */
  readonly brokers: readonly BrokerId[];
  /** The values by key, as `defaultValuesOf` returns them. */
  readonly values: ReadonlyMap<string, string>;
}

/** A topic whose records are left out of a backup on purpose (flotilla.backup.enable=false). A restore creates it empty. */
export interface ExcludedTopic {
  readonly topicId: TopicId;
  /** The last known end of each partition. A restored partition begins there, so that it does not use the old records' offsets again. */
  readonly endOffsets: readonly number[];
  /** The ids of the queue (share) groups that had a position in the topic, sorted. */
  readonly queueGroups: readonly string[];
}

/** The content of a backup's root object, which is written last and refers to everything else. */
export interface BackupRoot {
  /** When the capture of the partitions began, in milliseconds since the epoch by the controller's clock. */
  readonly timeMs: number;
  readonly featureLevel: number;
  /** The numbers of the users' topics and of their partitions, for listings. */
  readonly topics: number;
  readonly partitions: number;
  readonly packs: readonly string[];
  readonly metadata: readonly PackRange[];
  /** The blocks that hold the table with each partition's {@link PartitionEntry}. Empty if `changes` has the entries of all partitions. */
  readonly table: readonly PackRange[];
  /** The partitions' entries that have changed since `table` was written. They override the entries in the table. */
  readonly changes: readonly PartitionEntry[];
  readonly stale: readonly StalePartition[];
  /** Absent from a root of version 1. */
  readonly defaults?: readonly RecordedDefaults[];
  /** The topics that have no entries, and do not count in `topics` and `partitions`. Absent if `defaults` is. */
  readonly excluded?: readonly ExcludedTopic[];
}

/** The key of a partition in maps. */
export function backupPartitionKey({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`;
}

export function packRangesOf({ history, state, extents }: PartitionEntry): PackRange[] {
  return [history, ...state, ...extents.map(({ packRange }) => packRange)];
}

export function packsOf(packRanges: readonly PackRange[]): string[] {
  return [...new Set(packRanges.map(({ pack }) => pack))];
}

export function encodeRoot(root: Required<BackupRoot>): Uint8Array {
  const w = new ByteWriter().u8(DEFAULTS_VERSION).varint(root.timeMs).varint(root.featureLevel).varint(root.topics).varint(root.partitions);
  const numbers = writeNames(w, root.packs);
  writePackRanges(w, root.metadata, numbers);
  writePackRanges(w, root.table, numbers);
  writeEntries(w, root.changes, numbers);
  w.varint(root.stale.length);
  for (const { topicId, partition, sinceMs, reason } of root.stale) w.uuid(topicId).varint(partition).varint(sinceMs).string(reason);
  writeDefaults(w, root.defaults);
  writeExcludedTopics(w, root.excluded);
  return w.finish();
}

export function decodeRoot(body: Uint8Array, key: string): BackupRoot {
  const r = new ByteReader(body);
  const version = r.u8();
  if (version !== FIRST_VERSION && version !== DEFAULTS_VERSION) throw newerObjectError(key);
  const timeMs = r.varint();
  const featureLevel = r.varint();
  const topics = r.varint();
  const partitions = r.varint();
  const packs = readNames(r);
  const metadata = readPackRanges(r, packs);
  const table = readPackRanges(r, packs);
  const changes = readEntries(r, packs);
  const stale = Array.from({ length: r.count(19) }, () => ({ ...readId(r), sinceMs: r.varint(), reason: r.string() }));
  const added = version === DEFAULTS_VERSION && { defaults: readDefaults(r), excluded: readExcludedTopics(r) };
  r.end();
  return { timeMs, featureLevel, topics, partitions, packs, metadata, table, changes, stale, ...added };
}

export function encodeTable(entries: readonly PartitionEntry[]): Uint8Array {
  const w = new ByteWriter();
  writeEntries(w, entries, writeNames(w, packsOf(entries.flatMap(packRangesOf))));
  return w.finish();
}

export function decodeTable(bytes: Uint8Array): PartitionEntry[] {
  const r = new ByteReader(bytes);
  const entries = readEntries(r, readNames(r));
  r.end();
  return entries;
}

export function encodeHistory({ terms, remote }: LogHistory): Uint8Array {
  const w = new ByteWriter().varint(terms.length);
  for (const { term, offset, isUpperBound } of terms) {
    w.varint(term).varint(offset);
    w.u8(isUpperBound ? 1 : 0);
  }
  if (remote !== undefined) w.bytes(encodeRemoteTier(remote));
  return w.finish();
}

export function decodeHistory(body: Uint8Array): LogHistory {
  const r = new ByteReader(body);
  const terms = Array.from({ length: r.count(3) }, () => {
    const start = { term: r.varint(), offset: r.varint() };
    return r.u8() === 1 ? { ...start, isUpperBound: true as const } : start;
  });
  return { terms, remote: r.remaining === 0 ? undefined : decodeRemoteTier(r.bytes(r.remaining)) };
}

function writeDefaults(w: ByteWriter, defaults: readonly RecordedDefaults[]): void {
  w.varint(defaults.length);
  for (const { brokers, values } of defaults) {
    w.varint(brokers.length);
    for (const brokerId of brokers) w.varint(brokerId);
    w.varint(values.size);
    for (const [key, value] of values) w.string(key).string(value);
  }
}

function readDefaults(r: ByteReader): RecordedDefaults[] {
  return Array.from({ length: r.count(2) }, () => ({
    brokers: Array.from({ length: r.count(1) }, () => r.varint() as BrokerId),
    values: new Map(Array.from({ length: r.count(2) }, () => [r.string(), r.string()] as const)),
  }));
}

function writeExcludedTopics(w: ByteWriter, topics: readonly ExcludedTopic[]): void {
  w.varint(topics.length);
  for (const { topicId, endOffsets, queueGroups } of topics) {
    w.uuid(topicId).varint(endOffsets.length);
    for (const endOffset of endOffsets) w.varint(endOffset);
    writeNames(w, queueGroups);
  }
}

function readExcludedTopics(r: ByteReader): ExcludedTopic[] {
  return Array.from({ length: r.count(18) }, () => ({
    topicId: r.uuid() as TopicId,
    endOffsets: Array.from({ length: r.count(1) }, () => r.varint()),
    queueGroups: readNames(r),
  }));
}

/** Maps a pack's name to its index in the encoded list of names. The encoding refers to a pack (an object of blocks) by that index. */
type PackNumbers = ReadonlyMap<string, number>;

function writeNames(w: ByteWriter, packs: readonly string[]): PackNumbers {
  w.varint(packs.length);
  for (const pack of packs) w.string(pack);
  return new Map(packs.map((pack, number) => [pack, number]));
}

function readNames(r: ByteReader): string[] {
  return Array.from({ length: r.count(1) }, () => r.string());
}

function writePackRange(w: ByteWriter, packRange: PackRange, numbers: PackNumbers): void {
  writeReference(w.varint(must(numbers.get(packRange.pack), "a range's pack is named", packRange.pack)), packRange);
}

function readPackRange(r: ByteReader, packs: readonly string[]): PackRange {
  return { pack: must(packs[r.varint()], "a range's pack is named"), ...readReference(r) };
}

function writePackRanges(w: ByteWriter, packRanges: readonly PackRange[], numbers: PackNumbers): void {
  w.varint(packRanges.length);
  for (const packRange of packRanges) writePackRange(w, packRange, numbers);
}

function readPackRanges(r: ByteReader, packs: readonly string[]): PackRange[] {
  return Array.from({ length: r.count(7) }, () => readPackRange(r, packs));
}

function readId(r: ByteReader): PartitionId {
  return { topicId: r.uuid() as TopicId, partition: r.varint() };
}

function writeEntries(w: ByteWriter, entries: readonly PartitionEntry[], numbers: PackNumbers): void {
  w.varint(entries.length);
  for (const entry of entries) {
    w.uuid(entry.topicId).varint(entry.partition).varint(entry.generation);
    w.varint(entry.index).varint(entry.term).u32(entry.chainHigh).u32(entry.chainLow);
    w.varint(entry.logStartOffset).varint(entry.localFrom).varint(entry.nextOffset).varint(entry.cleanedTo);
    writePackRange(w, entry.history, numbers);
    writePackRanges(w, entry.state, numbers);
    w.varint(entry.extents.length);
    for (const { baseOffset, nextOffset, packRange } of entry.extents)
      writePackRange(w.varint(baseOffset).varint(nextOffset - baseOffset), packRange, numbers);
  }
}

function readEntries(r: ByteReader, packs: readonly string[]): PartitionEntry[] {
  return Array.from({ length: r.count(41) }, () => ({
    ...readId(r),
    generation: r.varint(),
    index: r.varint(),
    term: r.varint(),
    chainHigh: r.u32(),
    chainLow: r.u32(),
    logStartOffset: r.varint(),
    localFrom: r.varint(),
    nextOffset: r.varint(),
    cleanedTo: r.varint(),
    history: readPackRange(r, packs),
    state: readPackRanges(r, packs),
    extents: Array.from({ length: r.count(9) }, () => {
      const baseOffset = r.varint();
      return { baseOffset, nextOffset: baseOffset + r.varint(), packRange: readPackRange(r, packs) };
    }),
  }));
}
