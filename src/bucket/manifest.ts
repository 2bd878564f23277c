/**
 * A manifest lists the objects that hold a partition's records. It is in the partition's own log (storage/log/remote-tier.ts). Its rows
 * form a tree: a row of level 0 names a segment, and any other names a page, which holds rows of the level below. So a manifest has a few
 * dozen rows however long the history is. The types are those of src/rsm/codec.ts:
 *
 *   a manifest:  u8 isTiered, varint rewoundAtMs, varint expiries, for each: varint offset, varint atMs; then the rows;
 *                unless both lists are empty: varint lost ranges, for each: varint baseOffset, varint offsets,
 *                  u8 reason; varint unused folders, for each: varint its number among the rows' folders
 *   a page:      one block (blocks.ts) with u8 version 1, and the rows
 *   the rows:    varint folders, for each: string origin, string path
 *                varint rows, for each: u8 level, varint folder's number, string name, varint baseOffset, varint offsets, varint bytes,
 *                  varint maxTimestamp + 1, the reference to the object's last block
 *
 * An empty origin means the store of the cluster that has the manifest, or the store that has the page.
 */

import { must } from '../base/assert.ts';
import { isObjectUnreadable, RemoteStorageError } from '../base/object-store.ts';
import { ByteReader, ByteWriter } from '../rsm/codec.ts';
import type { RemoteTier } from '../storage/log/remote-tier.ts';
import { type BlockReference, newerObjectError, readReference, writeReference } from './blocks.ts';
import { LOSS_REASONS, type LostRange } from './lost-ranges.ts';

const PAGE_VERSION = 1;

/** A folder in an object store that holds objects of a partition. */
export interface ObjectFolder {
  /** The URL of the object store. Empty means the store of the cluster whose manifest names this folder. */
  readonly origin: string;
  readonly path: string;
}

/** A row of a manifest. It names one object in the bucket: a segment if `level` is 0, and otherwise a page of further rows. */
export interface ManifestRow {
  readonly level: number;
  readonly folder: ObjectFolder;
  readonly name: string;
  readonly baseOffset: number;
  readonly nextOffset: number;
  /** The size of the record batches. */
  readonly bytes: number;
  /** The greatest batch timestamp in milliseconds since the epoch, or -1 if there is none. */
  readonly maxTimestamp: number;
  /**
   * The object's last block. If the object is a segment, that block holds its index. If it is a page, that block holds further manifest
   * rows.
   */
  readonly lastBlock: BlockReference;
}

/** Objects that wait to be deleted: those that end at or below `offset`. They were removed from the partition's manifest at `atMs`. */
export interface PendingDeletion {
  readonly offset: number;
  readonly atMs: number;
}

/** The list of the objects in the bucket that hold one partition's records, with the state of their deletion. */
export interface Manifest {
  /** The first offset that is read from the disks. Earlier records are read from the bucket. */
  readonly localStartOffset: number;
  /**
   * Whether local retention has dropped records from the disks. It can be false for a restored topic whose old records are only in the
   * bucket.
   */
  readonly isTiered: boolean;
  /**
   * When objects above the log's start were last removed from the manifest, as happens when a lost object must be uploaded again. 0 if that
   * never happened. Older backups may still refer to the removed objects.
   */
  readonly rewoundAtMs: number;
  /** The objects that wait for their deletion, oldest first. */
  readonly expiries: readonly PendingDeletion[];
  /** Every folder that has held an object of this log. A restored log has several. */
  readonly folders: readonly ObjectFolder[];
  /** Those of `folders` that no row or page names any more. They stay listed until their objects are deleted. */
  readonly unusedFolders: readonly ObjectFolder[];
  /** One row for each object, ordered by offset. An object is a segment of records, or a page that holds further rows. */
  readonly rows: readonly ManifestRow[];
  /** The ranges whose objects the last audit could not read, ordered by offset. */
  readonly lost: readonly LostRange[];
}

const EMPTY: Manifest = {
  localStartOffset: 0,
  isTiered: false,
  rewoundAtMs: 0,
  expiries: [],
  folders: [],
  unusedFolders: [],
  rows: [],
  lost: [],
};

export function objectKeyOf({ folder, name }: ManifestRow): string {
  return folder.path + name;
}

export function objectBytes({ lastBlock }: ManifestRow): number {
  return lastBlock.position + lastBlock.length;
}

export function encodeManifest(manifest: Manifest): RemoteTier {
  const { localStartOffset, isTiered, rewoundAtMs, expiries, folders, unusedFolders, rows, lost } = manifest;
  const w = new ByteWriter().u8(isTiered ? 1 : 0).varint(rewoundAtMs);
  w.varint(expiries.length);
  for (const { offset, atMs } of expiries) w.varint(offset).varint(atMs);
  writeRows(w, rows, folders);
  const unused = distinctFolders(folders).flatMap((folder, number) => (includesFolder(unusedFolders, folder) ? [number] : []));
  if (lost.length + unused.length > 0) {
    writeLostRanges(w, lost);
    w.varint(unused.length);
    for (const number of unused) w.varint(number);
  }
  return { localStartOffset, endOffset: rows.at(-1)?.nextOffset ?? 0, manifest: w.finish() };
}

/**
 * Decodes a log's manifest, the list of its objects in the bucket. A folder with an empty origin is in the store of the cluster that wrote
 * the manifest. If that was another cluster, pass its store's URL as `origin`, which then replaces the empty origins.
 */
export function decodeManifest(tier: RemoteTier | undefined, origin = ''): Manifest {
  if (tier === undefined) return EMPTY;
  const r = new ByteReader(tier.manifest);
  const isTiered = r.u8() === 1;
  const rewoundAtMs = r.varint();
  const expiries = Array.from({ length: r.count(2) }, () => ({ offset: r.varint(), atMs: r.varint() }));
  const { folders, rows } = readRows(r, origin);
  const hasLists = r.remaining > 0;
  const lost = hasLists ? readLostRanges(r) : [];
  const unusedFolders = Array.from({ length: hasLists ? r.count(1) : 0 }, () => must(folders[r.varint()], 'an unused folder is listed'));
  r.end();
  return { localStartOffset: tier.localStartOffset, isTiered, rewoundAtMs, expiries, folders, unusedFolders, rows, lost };
}

export function encodePage(rows: readonly ManifestRow[]): Uint8Array {
  const w = new ByteWriter().u8(PAGE_VERSION);
  writeRows(w, rows, []);
  return w.finish();
}

export function decodePage(body: Uint8Array, page: ManifestRow): readonly ManifestRow[] {
  const r = new ByteReader(body);
  if (r.u8() !== PAGE_VERSION) throw newerObjectError(objectKeyOf(page));
  const { rows } = readRows(r, page.folder.origin);
  r.end();
  return rows;
}

export function isSameFolder(one: ObjectFolder, other: ObjectFolder): boolean {
  return one.origin === other.origin && one.path === other.path;
}

export function includesFolder(folders: readonly ObjectFolder[], folder: ObjectFolder): boolean {
  return folders.some((each) => isSameFolder(each, folder));
}

export function distinctFolders(all: readonly ObjectFolder[]): ObjectFolder[] {
  const folders: ObjectFolder[] = [];
  for (const folder of all) if (!includesFolder(folders, folder)) folders.push(folder);
  return folders;
}

function writeRows(w: ByteWriter, rows: readonly ManifestRow[], known: readonly ObjectFolder[]): void {
  const folders = distinctFolders([...known, ...rows.map(({ folder }) => folder)]);
  w.varint(folders.length);
  for (const { origin, path } of folders) w.string(origin).string(path);
  w.varint(rows.length);
  for (const { level, folder, name, baseOffset, nextOffset, bytes, maxTimestamp, lastBlock } of rows) {
    w.u8(level).varint(folders.findIndex((each) => isSameFolder(each, folder)));
    w.string(name).varint(baseOffset);
    w.varint(nextOffset - baseOffset).varint(bytes);
    writeReference(w.varint(maxTimestamp + 1), lastBlock);
  }
}

function readRows(r: ByteReader, origin: string): Pick<Manifest, 'folders' | 'rows'> {
  const folders = Array.from({ length: r.count(2) }, () => ({ origin: r.string() || origin, path: r.string() }));
  const rows = Array.from({ length: r.count(13) }, (): ManifestRow => {
    const level = r.u8();
    const folder = must(folders[r.varint()], "a row's folder is listed");
    const name = r.string();
    const baseOffset = r.varint();
    const nextOffset = baseOffset + r.varint();
    const bytes = r.varint();
    const maxTimestamp = r.varint() - 1;
    return { level, folder, name, baseOffset, nextOffset, bytes, maxTimestamp, lastBlock: readReference(r) };
  });
  return { folders, rows };
}

function writeLostRanges(w: ByteWriter, ranges: readonly LostRange[]): void {
  w.varint(ranges.length);
  for (const { baseOffset, nextOffset, reason } of ranges) {
    w.varint(baseOffset).varint(nextOffset - baseOffset);
    w.u8(LOSS_REASONS.indexOf(reason));
  }
}

function readLostRanges(r: ByteReader): LostRange[] {
  return Array.from({ length: r.count(3) }, () => {
    const baseOffset = r.varint();
    const nextOffset = baseOffset + r.varint();
    return { baseOffset, nextOffset, reason: must(LOSS_REASONS[r.u8()], 'a lost range has a known reason') };
  });
}

/**
 * Whether the error says that an object in this folder cannot be read until an operator acts. That includes a refusal by the store that a
 * cluster was restored from, because that is how a deleted bucket answers.
 */
export function isUnreadableIn({ origin }: ObjectFolder, error: unknown): error is RemoteStorageError {
  return isObjectUnreadable(error) || (origin !== '' && error instanceof RemoteStorageError && error.reason === 'refused');
}
