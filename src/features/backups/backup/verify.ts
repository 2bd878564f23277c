/** Checks that a bucket has everything that a restore of one backup needs. It checks a few partitions at once, one block at a time. */

import { concurrently } from '../../../base/concurrently.ts';
import type { TopicId } from '../../../base/ids.ts';
import { isObjectUnreadable, RemoteStorageError, type StoredObject } from '../../../base/object-store.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import { damagedObjectError, missingObjectError } from '../../../bucket/blocks.ts';
import type { Bucket, Buckets } from '../../../bucket/bucket.ts';
import { listDamagedKeys } from '../../../bucket/damage-markers.ts';
import { clusterUrl } from '../../../bucket/folder-kinds.ts';
import { SegmentKeyCheck } from '../../../bucket/key-check.ts';
import { clusterOf, keyBefore, packKey, packsFolder, parsePackName } from '../../../bucket/keys.ts';
import { overlaps } from '../../../bucket/lost-ranges.ts';
import {
  decodeManifest,
  decodePage,
  isUnreadableIn,
  type ManifestRow,
  type ObjectFolder,
  objectBytes,
  objectKeyOf,
} from '../../../bucket/manifest.ts';
import { decodeSegmentIndex } from '../../../bucket/segment.ts';
import type { LostRecords } from '../../../contracts/tiers.ts';
import type { Crc32c } from '../../../record/types.ts';
import { batchBaseOffsetAt, batchIntactAt, batchLengthAt, batchNextOffsetAt } from '../../../storage/payload.ts';
import { findGaps, type OffsetRange } from './extents.ts';
import { backupPartitionKey, decodeHistory, type PackRange, type PartitionEntry, packRangesOf } from './format.ts';
import { openBackup, type StoredBackup } from './stored-backup.ts';

const CONCURRENT_PARTITIONS = 16;
/** A quick check downloads only small blocks, so it can have more requests in flight. */
const CONCURRENT_QUICK_PARTITIONS = 64;
const CONCURRENT_PAGES = 64;
const CONCURRENT_PACKS = 64;
/** A page of this level names about as many segments as one listing returns, so a quick check gives it a listing of its own. */
const SUBTREE_LEVEL = 2;
/** How many pages of {@link SUBTREE_LEVEL} are checked at once. Each holds its rows and one listing in memory. */
const CONCURRENT_SUBTREES = 32;
const MAX_PROBLEMS = 1_000;
/** Stands for any folder in the backup's own store. */
const OWN_FOLDER: ObjectFolder = { origin: '', path: '' };

export interface VerifyOptions {
  /** Opens the other stores that the backup names. */
  readonly buckets: Buckets;
  readonly crc32c: Crc32c;
  /**
   * If true, records and states are not read, except from objects in which damage was met before. The others only have to be listed with a
   * sufficient size, and have a known key.
   */
  readonly isQuick: boolean;
  /** Checks only these topics of the backup. Default: all. */
  readonly topicIds?: ReadonlySet<TopicId> | undefined;
  /** Checks only the partition with this `backupPartitionKey`. */
  readonly partitionKey?: string | undefined;
  readonly signal: AbortSignal;
}

/** Records that a restore could not bring back. Adjacent ranges with the same kind of failure are one problem, with the first message. */
export interface BackupProblem extends OffsetRange {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
  readonly message: string;
}

export interface VerificationResult {
  problemCount: number;
  /** The first {@link MAX_PROBLEMS} problems. */
  readonly problems: BackupProblem[];
  /** All partitions that have a problem, by `backupPartitionKey`. */
  readonly partitions: Set<string>;
  /** The names of the packs that cannot be read. */
  readonly lostPacks: Set<string>;
  /** The folders of other clusters or stores that the backup needs, each as a URL that ends with the cluster's id. */
  readonly otherStores: Set<string>;
}

/**
 * Reads the backup's root, metadata and table from the store again, and then checks its partitions.
 * @throws The errors of Bucket. An unreadable object is thrown only if the backup cannot be opened without it.
 */
export async function verifyBackup({ bucket, clusterId, id }: BackupLocation, options: VerifyOptions): Promise<VerificationResult> {
  const { isQuick, topicIds, partitionKey, signal } = options;
  const backup = await openBackup(bucket, clusterId, id, signal);
  options.buckets.damaged.addAll(await listDamagedKeys(bucket, clusterId, signal));
  const selected = [...backup.entries.values()].filter((entry) => partitionKey === undefined || backupPartitionKey(entry) === partitionKey);
  const entries = selected.filter(({ topicId }) => topicIds?.has(topicId) ?? true);
  const packs = await checkPacks(backup, entries.flatMap(packRangesOf), signal);
  const found: VerificationResult = { problemCount: 0, problems: [], partitions: new Set(), lostPacks: new Set(), otherStores: new Set() };
  const limits = { pageReads: new Semaphore(CONCURRENT_PAGES), subtreeChecks: new Semaphore(CONCURRENT_SUBTREES) };
  const context = { ...options, ...limits, backup, packs, found, hasEnded: false };
  const concurrency = isQuick ? CONCURRENT_QUICK_PARTITIONS : CONCURRENT_PARTITIONS;
  try {
    await concurrently(entries, concurrency, (entry) => new PartitionCheck(context, entry).run());
  } finally {
    context.hasEnded = true;
  }
  found.problems.sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition || a.baseOffset - b.baseOffset);
  return found;
}

export function toLostRecords({ topic, topicId, partition, baseOffset, nextOffset, message }: BackupProblem): LostRecords {
  return { topic, topicId, partition, startOffset: baseOffset, endOffset: nextOffset, reason: message };
}

type BackupLocation = Pick<StoredBackup, 'bucket' | 'clusterId' | 'id'>;

/** The size of each listed pack by its name, or the reason why it cannot be read. */
type PackStates = ReadonlyMap<string, number | RemoteStorageError>;

/** Lists the packs, and checks the key of each one that is needed. One process writes a whole pack, so one block tells for all. */
async function checkPacks({ bucket, clusterId }: StoredBackup, needed: readonly PackRange[], signal: AbortSignal): Promise<PackStates> {
  const samples = new Map(needed.map((packRange) => [packRange.pack, packRange]));
  const packs = new Map<string, number | RemoteStorageError>();
  const [oldest] = [...samples.keys()].sort();
  if (oldest === undefined) return packs;
  // The folder also has the packs of all other backups, so list only from the oldest needed pack until all are found.
  const folder = packsFolder(clusterId);
  for await (const { key, bytes } of bucket.objects(folder, signal, folder + oldest)) {
    const name = parsePackName(key);
    if (name !== undefined && samples.has(name)) packs.set(name, bytes);
    if (packs.size === samples.size) break;
  }
  const listed = [...samples.values()].filter(({ pack }) => packs.has(pack));
  await concurrently(listed, CONCURRENT_PACKS, async (sample) => {
    try {
      await bucket.checkKey(packKey(clusterId, sample.pack), sample, signal);
    } catch (error) {
      if (!isObjectUnreadable(error)) throw error;
      packs.set(sample.pack, error);
    }
  });
  return packs;
}

interface CheckContext extends VerifyOptions {
  readonly backup: StoredBackup;
  readonly packs: PackStates;
  readonly pageReads: Semaphore;
  readonly subtreeChecks: Semaphore;
  readonly found: VerificationResult;
  /** True once the verification has returned or failed, so that the checks which still wait for their turn send no requests. */
  readonly hasEnded: boolean;
}

/** A pass over the objects of one folder. `at` resolves with the current object, or with undefined after the last. */
interface Listing {
  readonly folder: ManifestRow['folder'];
  readonly objects: AsyncGenerator<StoredObject>;
  at: Promise<StoredObject | undefined>;
}

/** A range with a problem. Adjacent ranges of the same `kind` are joined. */
interface Finding {
  readonly baseOffset: number;
  nextOffset: number;
  readonly message: string;
  readonly kind: string;
}

/**
 * Verifies one partition of a backup: its tiered segments in offset order, its state, and the backup's own blocks of records. Problems are
 * collected in the context.
 */
class PartitionCheck {
  readonly #context: CheckContext;
  readonly #entry: PartitionEntry;
  /** The offset up to which the partition's segments in tiered storage have been checked. */
  #offset: number;
  /** The ranges in which the partition's leader had found wrong bytes. Even a quick check reads them, because a listing cannot tell. */
  #damaged: readonly OffsetRange[] = [];
  #keys = new SegmentKeyCheck();
  readonly #findings: Finding[] = [];
  #listing: Listing | undefined;

  constructor(context: CheckContext, entry: PartitionEntry) {
    this.#context = context;
    this.#entry = entry;
    this.#offset = entry.logStartOffset;
  }

  async run(): Promise<void> {
    const { logStartOffset, localFrom, nextOffset, history, state, extents } = this.#entry;
    const all = { baseOffset: logStartOffset, nextOffset };
    await this.#attempt(all, async () => {
      const { remote } = decodeHistory(await this.#readPackRange(history));
      const { rows, lost } = decodeManifest(remote);
      this.#damaged = lost.filter(({ reason }) => reason === 'damaged');
      await this.#checkRows(rows);
      this.#checkNoGapBefore(localFrom);
      for (const packRange of state) await this.#checkPackRange(packRange);
    });
    for (const gap of findGaps(this.#entry)) this.#report(gap, 'No pack has these offsets.');
    for (const extent of extents) await this.#attempt(extent, () => this.#checkPackRange(extent.packRange, extent));
    this.#publish();
  }

  async #checkPackRange(packRange: PackRange, batches?: OffsetRange): Promise<void> {
    const { backup, buckets, isQuick } = this.#context;
    const key = packKey(backup.clusterId, packRange.pack);
    if (isQuick && !buckets.damaged.has(key)) return this.#blamingPack(packRange, async () => undefined);
    const body = await this.#readPackRange(packRange);
    if (batches !== undefined) this.#checkBatches(key, body, batches, this.#entry.cleanedTo);
  }

  #readPackRange(packRange: PackRange): Promise<Uint8Array> {
    const { backup, signal } = this.#context;
    return this.#blamingPack(packRange, () => backup.block(packRange, signal));
  }

  /** Checks that the range's pack is listed and has a known key, and then runs `read`. If either fails, the pack is recorded as lost. */
  async #blamingPack<T>({ pack, position, length }: PackRange, read: () => Promise<T>): Promise<T> {
    const { backup, packs, found } = this.#context;
    const state = packs.get(pack);
    try {
      if (state instanceof RemoteStorageError) throw state;
      checkSize(packKey(backup.clusterId, pack), state, position + length);
      return await read();
    } catch (error) {
      if (isObjectUnreadable(error)) found.lostPacks.add(pack);
      throw error;
    }
  }

  async #checkRows(all: readonly ManifestRow[]): Promise<void> {
    const { logStartOffset, localFrom } = this.#entry;
    const needed = (row: ManifestRow) => ({
      baseOffset: Math.max(row.baseOffset, logStartOffset),
      nextOffset: Math.min(row.nextOffset, localFrom),
    });
    const rows = all.filter((row) => needed(row).baseOffset < needed(row).nextOffset);
    // The pages of one level are read together, so that the check's time grows much more slowly than the history.
    const isSubtree = (row: ManifestRow) => this.#context.isQuick && row.level >= SUBTREE_LEVEL;
    const pages = rows.map((row) => (row.level > 0 && !isSubtree(row) ? this.#startPageRead(row) : undefined));
    const subtrees = rows.map((row) => (isSubtree(row) ? this.#startSubtreeCheck(row, needed(row)) : undefined));
    for (const [at, row] of rows.entries()) {
      const page = pages[at];
      this.#noteStore(row);
      this.#checkNoGapBefore(row.baseOffset);
      const subtree = subtrees[at];
      const check = async () => (page === undefined ? this.#checkSegment(row) : this.#checkRows(await page));
      if (subtree === undefined) await this.#attempt(needed(row), check, row.folder);
      else this.#addSubtree(await subtree);
      this.#offset = row.nextOffset;
    }
  }

  /** Checks all that lies below a page with a listing of its own, so that a long history is not listed one request after the other. */
  #startSubtreeCheck(page: ManifestRow, needed: OffsetRange): Promise<readonly Finding[]> {
    const { subtreeChecks, signal } = this.#context;
    const subtree = new PartitionCheck(this.#context, this.#entry);
    subtree.#offset = needed.baseOffset;
    subtree.#damaged = this.#damaged;
    subtree.#keys = this.#keys;
    const check = async () => {
      if (this.#context.hasEnded) return [];
      // The segments are usually in the page's folder, so their listing need not wait for the pages that name them.
      if (page.level === SUBTREE_LEVEL) subtree.#startListing(page);
      await subtree.#attempt(needed, async () => subtree.#checkRows(await subtree.#startPageRead(page)), page.folder);
      return subtree.#findings;
    };
    // A higher page takes no permit, because it waits for the pages below it, which do.
    const checking = page.level === SUBTREE_LEVEL ? subtreeChecks.run(signal, check) : check();
    // Avoid an unhandled rejection. The check is awaited only in its turn, or never if an earlier row fails.
    checking.catch(() => undefined);
    return checking;
  }

  #addSubtree(findings: readonly Finding[]): void {
    for (const finding of findings) this.#report(finding, finding.message, finding.kind);
    // The next segment starts a new listing, instead of paging through the objects that the subtree has already listed.
    this.#listing = undefined;
  }

  #startPageRead(row: ManifestRow): Promise<readonly ManifestRow[]> {
    const { pageReads, signal } = this.#context;
    const reading = pageReads.run(signal, async () =>
      decodePage(await this.#bucketOf(row).read(objectKeyOf(row), row.lastBlock, signal), row),
    );
    // Avoid an unhandled rejection. The read is awaited only in its turn, or never if an earlier row ends the check.
    reading.catch(() => undefined);
    return reading;
  }

  /** An empty origin means the store that has the backup, which need not be this process's own. */
  #bucketOf({ folder }: ManifestRow): Bucket {
    const { backup, buckets } = this.#context;
    return folder.origin === '' ? backup.bucket : buckets.at(folder.origin);
  }

  #noteStore(row: ManifestRow): void {
    const { backup, found } = this.#context;
    const bucket = this.#bucketOf(row);
    const clusterId = clusterOf(row.folder.path);
    if (bucket !== backup.bucket || clusterId !== backup.clusterId) found.otherStores.add(clusterUrl(bucket.url, clusterId));
  }

  async #checkSegment(row: ManifestRow): Promise<void> {
    const { buckets, isQuick, signal } = this.#context;
    const bucket = this.#bucketOf(row);
    const key = objectKeyOf(row);
    const wasDamaged = buckets.damaged.has(key) || this.#damaged.some((range) => overlaps(range, row));
    if (isQuick && !wasDamaged) {
      checkSize(key, await this.#listedSize(row), objectBytes(row));
      return this.#keys.check(bucket, row, signal);
    }
    const last = await bucket.read(key, row.lastBlock, signal);
    let { baseOffset } = row;
    let isIntact = true;
    for (const block of decodeSegmentIndex(last, key).blocks) {
      const range = { baseOffset, nextOffset: block.nextOffset };
      const isReadable = await this.#attempt(range, async () => this.#checkBatches(key, await bucket.read(key, block, signal), range));
      isIntact &&= isReadable;
      baseOffset = block.nextOffset;
    }
    if (baseOffset !== row.nextOffset) throw damagedObjectError(key, `it ends at offset ${baseOffset}`);
    if (isIntact) buckets.damaged.forget(key);
  }

  /**
   * Returns the size that the bucket's listing shows for the object that a manifest row names, or undefined if it is not listed. Objects
   * are checked in key order, so one pass over a folder's listing is enough for all of them.
   */
  async #listedSize(row: ManifestRow): Promise<number | undefined> {
    const { origin, path } = row.folder;
    const open = this.#listing;
    const listing = open?.folder.path === path && open.folder.origin === origin ? open : this.#startListing(row);
    const key = objectKeyOf(row);
    let object = await listing.at;
    while (object !== undefined && object.key < key) {
      listing.at = nextObject(listing.objects);
      object = await listing.at;
    }
    return object?.key === key ? object.bytes : undefined;
  }

  /** Begins to list the row's folder, from the row's first offset on. */
  #startListing(row: ManifestRow): Listing {
    const { folder, baseOffset } = row;
    const objects = this.#bucketOf(row).objects(folder.path, this.#context.signal, keyBefore(folder.path, baseOffset));
    this.#listing = { folder, objects, at: nextObject(objects) };
    // Avoid an unhandled rejection. The listing is never awaited if the segments turn out to be in another folder.
    this.#listing.at.catch(() => undefined);
    return this.#listing;
  }

  /**
   * Checks that the batches are intact, in order, and cover the range. Gaps are allowed below `cleanedTo`, where compaction leaves them,
   * and the first batch may begin before the range.
   */
  #checkBatches(key: string, bytes: Uint8Array, range: OffsetRange, cleanedTo = range.nextOffset): void {
    let offset = range.baseOffset;
    for (let at = 0; at < bytes.length;) {
      const length = batchLengthAt(bytes, at);
      if (length === undefined || at + length > bytes.length || !batchIntactAt(bytes, at, length, this.#context.crc32c))
        throw this.#foundDamage(key, `the batch after offset ${offset} has a wrong checksum`);
      const nextOffset = batchNextOffsetAt(bytes, at);
      if (nextOffset <= offset || nextOffset > range.nextOffset || (at > 0 && batchBaseOffsetAt(bytes, at) < offset))
        throw this.#foundDamage(key, `the batch after offset ${offset} is out of order`);
      if (batchBaseOffsetAt(bytes, at) > Math.max(offset, cleanedTo)) break;
      offset = nextOffset;
      at = at + length;
    }
    if (range.nextOffset > Math.max(offset, cleanedTo)) throw this.#foundDamage(key, `it lacks offset ${Math.max(offset, cleanedTo)}`);
  }

  /** Records damage that the blocks' checksums have not shown, and returns its error. */
  #foundDamage(key: string, what: string): RemoteStorageError {
    this.#context.buckets.damaged.found(key);
    return damagedObjectError(key, what);
  }

  #checkNoGapBefore(offset: number): void {
    if (offset <= this.#offset) return;
    this.#report({ baseOffset: this.#offset, nextOffset: offset }, 'No segment has these offsets.');
    this.#offset = offset;
  }

  /** Reports the range if `check` meets an unreadable object. Resolves with whether it met none. */
  async #attempt(range: OffsetRange, check: () => Promise<void>, folder = OWN_FOLDER): Promise<boolean> {
    try {
      await check();
      return true;
    } catch (error) {
      if (!isUnreadableIn(folder, error)) throw error;
      this.#report(range, error.message, error.reason === 'refused' ? 'missing' : error.reason);
      return false;
    }
  }

  #report({ baseOffset, nextOffset }: OffsetRange, message: string, kind = message): void {
    const last = this.#findings.at(-1);
    if (last?.kind === kind && last.nextOffset === baseOffset) last.nextOffset = nextOffset;
    else this.#findings.push({ baseOffset, nextOffset, message, kind });
  }

  /** Adds the partition's findings to the result of the whole verification. */
  #publish(): void {
    const { backup, found } = this.#context;
    const { topicId, partition } = this.#entry;
    const topic = backup.image.topics.get(topicId)?.name ?? topicId;
    for (const { baseOffset, nextOffset, message } of this.#findings) {
      found.partitions.add(backupPartitionKey(this.#entry));
      found.problemCount++;
      if (found.problemCount <= MAX_PROBLEMS) found.problems.push({ topic, topicId, partition, baseOffset, nextOffset, message });
    }
  }
}

async function nextObject(objects: AsyncGenerator<StoredObject>): Promise<StoredObject | undefined> {
  return (await objects.next()).value;
}

function checkSize(key: string, listed: number | undefined, needed: number): void {
  if (listed === undefined) throw missingObjectError(key);
  if (listed < needed) throw damagedObjectError(key, 'it is cut short');
}
