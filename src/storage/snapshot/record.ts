/**
 * A snapshot of a replica's log. It is written at each segment roll and whenever the log's start moves. Local recovery starts from it, and
 * a follower gets it if it needs entries that are gone. The file, called the snapshot record, is `NAME.snapshot`, where NAME is the name of
 * the segment that starts after it. Big-endian:
 *
 *    0  u32  magic 'FLSN'
 *    4  u16  version, 5
 *    6  u16  flags        1: there is state
 *    8  u32  checksum     crc32 of all other bytes, in order
 *   12  u32  jsonLength
 *   16  JSON { group, lastIndex, lastTerm, nextOffset, logStartOffset, firstIndex, firstReplicableIndex, chain (16 hex digits), terms,
 *              configuration? { index, payload (hex) }, tombstoneFloor, abortedTransactions?, remote?, appendTimes? }
 *       state: the rest
 *
 * `group` is the directory name of the Raft group. `firstIndex` is the first entry of the first segment. Segments have all entries from
 * `firstReplicableIndex` on, and the entries between the two were cleaned. `abortedTransactions` is preserved if present, but nothing
 * writes it yet. `remote` is the payload of the last remoteTier entry, in base64. `appendTimes` is a list of { offset, timeMs }
 * (log/append-times.ts), which needs no version of its own, because a release that does not know it ignores it.
 *
 * `terms` is a list of { term, index, offset?, isUpperBound? } (log/terms.ts). The optional fields need no version of their own. A release
 * that does not know them keeps them in the terms that it reads, and leaves them out of those that it adds.
 *
 * Earlier versions are still read. Version 4 had no `remote`. Up to version 3, the checksum covered only the bytes after it. Version 2 had
 * no firstIndex or tombstoneFloor, because nothing was cleaned. Version 1 also had no group, lastTerm, logStartOffset, firstReplicableIndex
 * or chain, and its log starts at index 1.
 */
import { must } from '../../base/assert.ts';
import { fromBase64 } from '../../base/base64.ts';
import { concat, viewOf } from '../../base/bytes.ts';
import { countReferences, release } from '../../base/counted-buffers.ts';
import type { Disk } from '../../base/environment.ts';
import type { LogPosition } from '../../entry/types.ts';
import { publishFile, readFile } from '../disk/files.ts';
import type { AppendMark } from '../log/append-times.ts';
import { decodeRemoteTier, encodeRemoteTier, type RemoteTier } from '../log/remote-tier.ts';
import type { StoredTerm } from '../log/terms.ts';
import { newerFormat } from '../newer-format.ts';
import { parseSegmentName, segmentName } from '../segment/files.ts';
import type { Crc32 } from '../wal/frame.ts';

const MAGIC = 0x464c534e;
const VERSION = 5;
const HEADER_BYTES = 16;
/** How many of the snapshots that recovery may use are kept: the newest, and the previous one in case the newest is damaged. */
const KEPT = 2;

/** The content of a `.snapshot` file. The comment at the top of this file describes the fields. */
export interface SegmentSnapshot {
  /** The directory name of the Raft group. Undefined in format version 1. */
  readonly group: string | undefined;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly nextOffset: number;
  readonly logStartOffset: number;
  /** The first entry of the first segment. The entries from here up to firstReplicableIndex were compacted. */
  readonly firstIndex: number;
  readonly firstReplicableIndex: number;
  /** The chain hash of the last entry, as 16 hex digits. Undefined in version 1. */
  readonly chain: string | undefined;
  readonly terms: readonly StoredTerm[];
  readonly configuration: { readonly index: number; readonly payload: string } | undefined;
  /** The offset below which compaction may remove tombstones, or 0 if there is none. */
  readonly tombstoneFloor: number;
  /** Reserved for future use. It is preserved if present, but nothing writes it. */
  readonly abortedTransactions?: unknown;
  readonly remote?: RemoteTier | undefined;
  readonly appendTimes?: readonly AppendMark[] | undefined;
  /**
   * The state built from the log up to `nextOffset`, such as producer state or a state machine's checkpoint. Undefined if none was stored.
   */
  readonly state: Uint8Array | undefined;
}

/** The JSON part of a snapshot file: all fields except the state, with `remote` in base64. */
type StoredFields = Omit<SegmentSnapshot, 'state' | 'remote'> & { readonly remote?: string };

/** Returns the log position at the end of the snapshot, or undefined for version 1. */
export function positionOf({ chain, lastIndex, lastTerm, nextOffset }: SegmentSnapshot): LogPosition | undefined {
  if (chain === undefined) return undefined;
  const [chainHigh, chainLow] = [chain.slice(0, 8), chain.slice(8)].map((word) => Number.parseInt(word, 16)) as [number, number];
  return { index: lastIndex, term: lastTerm, nextOffset, chainHigh, chainLow };
}

/** Formats a position's chain hash for a snapshot. */
export function chainOf({ chainHigh, chainLow }: Pick<LogPosition, 'chainHigh' | 'chainLow'>): string {
  return [chainHigh, chainLow].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}

export function encodeSnapshot(snapshot: SegmentSnapshot, crc32: Crc32): Uint8Array {
  return concat(snapshotParts(snapshot, crc32));
}

/**
 * Encodes a snapshot file as a list of buffers. The state is a buffer of its own and is not copied, because it has tens of megabytes for a
 * long queue.
 */
export function snapshotParts(snapshot: SegmentSnapshot, crc32: Crc32): Uint8Array[] {
  const { state, remote, ...described } = snapshot;
  const json = new TextEncoder().encode(JSON.stringify({ ...described, remote: remote && encodeRemoteTier(remote).toBase64() }));
  const bytes = new Uint8Array(HEADER_BYTES + json.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(4, VERSION);
  view.setUint16(6, state === undefined ? 0 : 1);
  view.setUint32(12, json.length);
  bytes.set(json, HEADER_BYTES);
  const rest = state?.length ? [state] : [];
  const checksum = rest.reduce((before, part) => crc32(part, before), checksumOf(bytes, VERSION, crc32));
  view.setUint32(8, checksum);
  return [bytes, ...rest];
}

/**
 * Releases a snapshot's state if its buffer is reference-counted. That frees it at once, so that it is not in memory together with the next
 * snapshot's state.
 */
export function releaseState({ state }: Pick<SegmentSnapshot, 'state'>): void {
  if (state !== undefined) release(state);
}

/**
 * Returns undefined if the snapshot is damaged. Recovery then reads more of the log instead. The state is a view of the bytes.
 * @throws DATA_DIRECTORY if a newer release wrote it.
 */
export function decodeSnapshot(bytes: Uint8Array, crc32: Crc32): SegmentSnapshot | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const view = viewOf(bytes);
  const version = view.getUint16(4);
  if (view.getUint32(0) !== MAGIC || version < 1 || view.getUint32(8) !== checksumOf(bytes, version, crc32)) return undefined;
  if (version > VERSION) throw newerFormat('A snapshot', version, VERSION);
  const jsonEnd = HEADER_BYTES + view.getUint32(12);
  const { remote, ...described } = JSON.parse(new TextDecoder().decode(bytes.subarray(HEADER_BYTES, jsonEnd))) as StoredFields;
  const tier = remote === undefined ? {} : { remote: decodeRemoteTier(must(fromBase64(remote), 'the remote tier is base64')) };
  const state = view.getUint16(6) === 1 ? bytes.subarray(jsonEnd) : undefined;
  if (version >= 3) return { ...described, ...tier, configuration: described.configuration, state };
  const uncleaned = { tombstoneFloor: 0, firstIndex: described.firstReplicableIndex ?? 1 };
  if (version === 2) return { ...described, ...uncleaned, configuration: described.configuration, state };
  const { lastIndex, nextOffset, terms, configuration } = described;
  const lastTerm = terms.at(-1)?.term ?? 0;
  const start = { logStartOffset: 0, firstReplicableIndex: 1, ...uncleaned };
  return { group: undefined, lastIndex, lastTerm, nextOffset, ...start, chain: undefined, terms, configuration, state };
}

function checksumOf(bytes: Uint8Array, version: number, crc32: Crc32): number {
  return version <= 3 ? crc32(bytes.subarray(12)) : crc32(bytes.subarray(12), crc32(bytes.subarray(0, 8)));
}

export function snapshotName({ nextOffset, lastIndex }: Pick<SegmentSnapshot, 'nextOffset' | 'lastIndex'>): string {
  return `${segmentName({ offset: nextOffset, index: lastIndex + 1 })}.snapshot`;
}

/** Formats a configuration for a snapshot. */
export function describeConfiguration(
  configuration: { readonly index: number; readonly payload: Uint8Array } | undefined,
): SegmentSnapshot['configuration'] {
  return configuration && { index: configuration.index, payload: configuration.payload.toHex() };
}

export async function writeSnapshot(disk: Disk, directory: string, snapshot: SegmentSnapshot, crc32: Crc32): Promise<void> {
  await publishFile(disk, directory, snapshotName(snapshot), ...snapshotParts(snapshot, crc32));
}

/**
 * Given the sorted names of a log's snapshots, returns those that can be removed. Recovery uses no snapshot above `synced`, the index up to
 * which the write-ahead log durably records the segments as synced.
 */
export function oldSnapshots(names: readonly string[], synced: number): readonly string[] {
  return names.filter((name) => (parseSegmentName(name, 'snapshot')?.index ?? Number.POSITIVE_INFINITY) - 1 <= synced).slice(0, -KEPT);
}

/** Returns the newest intact snapshot at or below an index. Pass the directory listing as `names` if it is already known. */
export async function readSnapshot(
  disk: Disk,
  directory: string,
  lastIndex: number,
  crc32: Crc32,
  names?: readonly string[],
): Promise<SegmentSnapshot | undefined> {
  for (const name of (names ?? (await disk.list(directory))).toReversed()) {
    const base = parseSegmentName(name, 'snapshot');
    if (base === undefined || base.index - 1 > lastIndex) continue;
    const snapshot = decodeSnapshot(await readSnapshotFile(disk, `${directory}/${name}`), crc32);
    if (snapshot !== undefined) return snapshot;
  }
  return undefined;
}

/** Reads a snapshot file into a reference-counted buffer, which {@link releaseState} frees. */
export async function readSnapshotFile(disk: Disk, path: string): Promise<Uint8Array> {
  const bytes = await readFile(disk, path);
  countReferences(bytes);
  return bytes;
}
