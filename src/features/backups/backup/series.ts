/** The backups that a controller makes in one term. Each reuses the unchanged blocks of the previous one. */
import { isInternal, isWorkersOwn } from '../../../base/internal-topics.ts';
import { isObjectUnreadable } from '../../../base/object-store.ts';
import { backupKey, backupsFolder, packKey, parseBackupId, timeOfId } from '../../../bucket/keys.ts';
import { encodeImage } from '../../../metadata/checkpoint.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { fingerprintOf } from './capture.ts';
import type { BackupContext } from './context.ts';
import { type Cut, type PreviousBackup, partitionsOf } from './cut.ts';
import { findGaps } from './extents.ts';
import {
  type BackupRoot,
  backupPartitionKey,
  encodeRoot,
  encodeTable,
  type PackRange,
  type PartitionEntry,
  packRangesOf,
  packsOf,
  type StalePartition,
} from './format.ts';
import { checkOwnBackup, checkOwnBackupId } from './lineage.ts';
import { auditPacks } from './pack-audit.ts';
import { PackWriter } from './packs.ts';
import { openBackup, StoredBackup } from './stored-backup.ts';

/**
 * A backup reuses the previous table of partitions, and lists the changed partitions in its root object. It may list up to MIN_CHANGES of
 * them, or the fraction CHANGES_SHARE of all partitions if that is more. Beyond that, it writes a new table.
 */
const MIN_CHANGES = 64;
const CHANGES_SHARE = 1 / 32;
/**
 * The number of objects that one list request returns. If listing the backups' data objects takes N requests, they are audited once in N
 * backups, which averages one request per backup.
 */
const OBJECTS_PER_LISTING = 1_000;

export function userTopicsOf({ topics }: MetadataImage): TopicImage[] {
  return [...topics.values()].filter(({ name }) => !isInternal(name) && !isWorkersOwn(name));
}

/**
 * The chain of backups that one controller makes. It remembers the newest backup, says what the next backup can reuse of it, and writes
 * that backup's root object. It also tracks the packs (data objects) that must not be reused, because they are lost or waste space. The
 * caller must await each call before the next.
 * @throws The errors of Bucket.
 */
export class BackupSeries implements PreviousBackup {
  newest: StoredBackup | undefined;
  /**
   * The partial uploads of partitions that ran out of time, by partition. The newest backup lists their data objects as in use, so that
   * they are not deleted before the next upload continues from them.
   */
  drafts: ReadonlyMap<string, PartitionEntry> = new Map();
  readonly #context: BackupContext;
  /** The names of the packs (data objects) that new backups must not reuse. They include the lost packs. */
  #retired = new Set<string>();
  #lost = new Set<string>();
  /** The packs that a verification could not read. A listing may still show them. */
  #unreadable = new Set<string>();
  #orderMs = 0;
  #backupsUntilAudit = 0;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /**
   * Loads the newest backup from the bucket if it is newer than the known one, as happens after a write that succeeded despite its timeout.
   * This also checks that the bucket answers, before the next backup holds back any transactions.
   *
   * If the root cannot be read, the next backup starts from nothing. If its key is missing, that needs proof that this cluster has made
   * it, unless an operator has asked for a new start (`startsAgain`).
   */
  async refresh(startsAgain: boolean): Promise<void> {
    const { clusterId, buckets, log, signal } = this.#context;
    let id: string | undefined;
    const after = this.newest && backupKey(clusterId, this.newest.id);
    for await (const { key } of buckets.own.objects(backupsFolder(clusterId), signal, after)) id = parseBackupId(key) ?? id;
    if (id === undefined) return;
    this.#orderMs = Math.max(this.#orderMs, timeOfId(id));
    this.drafts = new Map();
    this.#backupsUntilAudit = 0;
    const found = await openBackup(buckets.own, clusterId, id, signal).catch((error: unknown) => {
      if (!isObjectUnreadable(error)) throw error;
      if (error.reason === 'undecryptable' && !startsAgain) checkOwnBackupId(this.#context.metadata.image, id);
      log.error('backup.unreadable', { backup: id, error: error.message });
      return undefined;
    });
    if (found !== undefined) checkOwnBackup(this.#context.metadata.image, found.image);
    this.newest = found;
  }

  /**
   * Looks for data objects (packs) that are lost or waste space, so that the next backup replaces them. Runs only when due, or if
   * `isForced`. Resolves with whether it found a newly lost one.
   */
  async audit(isForced: boolean): Promise<boolean> {
    if (this.newest === undefined || (this.#backupsUntilAudit > 0 && !isForced)) return false;
    const { clusterId, log } = this.#context;
    const { root, entries } = this.newest;
    const packRanges = [...root.metadata, ...root.table, ...[...entries.values(), ...this.drafts.values()].flatMap(packRangesOf)];
    const { listed, lost, wasteful } = await auditPacks(this.#context, packRanges);
    const news = lost.filter((pack) => !this.#lost.has(pack));
    if (news[0] !== undefined) log.error('backup.packs-lost', { count: news.length, key: packKey(clusterId, news[0]) });
    this.#unreadable = new Set(root.packs.filter((pack) => this.#unreadable.has(pack)));
    this.#lost = new Set([...lost, ...this.#unreadable]);
    this.#retired = new Set([...root.packs.filter((pack) => this.#retired.has(pack)), ...this.#lost, ...wasteful]);
    this.#backupsUntilAudit = Math.ceil(listed / OBJECTS_PER_LISTING);
    return news.length > 0;
  }

  /** Has the next audit treat these packs as lost. It may be called at any time. */
  markLost(packs: Iterable<string>): void {
    for (const pack of packs) this.#unreadable.add(pack);
  }

  retireAll(): void {
    this.#retired = new Set(this.newest?.root.packs);
  }

  /** Returns the time for the next backup's id. It is later than all earlier ones, even if this broker's clock is behind. */
  nextOrderMs(): number {
    this.#orderMs = Math.max(this.#orderMs + 1, Math.floor(this.#context.environment.wallMs()));
    return this.#orderMs;
  }

  fingerprintOf(id: string): string | undefined {
    const entry = this.newest?.entries.get(id);
    return entry !== undefined && this.#mayReuse(packRangesOf(entry)) ? fingerprintOf(entry) : undefined;
  }

  baseOf(id: string): PartitionEntry | undefined {
    const entry = this.drafts.get(id) ?? this.newest?.entries.get(id);
    return entry && { ...entry, extents: entry.extents.filter(({ packRange }) => this.#mayReuse([packRange])) };
  }

  /**
   * Completes a backup. It stores the captured metadata and the partitions' entries, and then writes the root object that refers to them.
   */
  async add(cut: Cut, uploaded: readonly PartitionEntry[]): Promise<StoredBackup> {
    const { clusterId, buckets, signal } = this.#context;
    const { id, timeMs, image, defaults, excluded } = cut;
    const { entries, drafts, stale } = this.#merge(cut, new Map(uploaded.map((entry) => [backupPartitionKey(entry), entry])));
    const writer = new PackWriter(this.#context, timeOfId(id));
    const known = this.newest?.image === image && this.#mayReuse(this.newest.root.metadata) ? this.newest.root.metadata : undefined;
    const metadata = known ?? (await writer.addSplit(encodeImage(image)));
    const { table, changes } = await this.#writeTableIfNeeded(cut, entries, writer);
    await writer.finish();
    const packs = packsOf([...metadata, ...table, ...[...entries, ...drafts.values()].flatMap(packRangesOf)]);
    const topics = userTopicsOf(image).filter(({ topicId }) => !excluded.has(topicId));
    const counts = { topics: topics.length, partitions: topics.reduce((sum, { partitions }) => sum + partitions.length, 0) };
    const settings = { defaults, excluded: [...excluded.values()] };
    const root = { timeMs, featureLevel: image.featureLevel, ...counts, packs, metadata, table, changes, stale, ...settings };
    const object = buckets.own.writer(backupKey(clusterId, id));
    object.add(encodeRoot(root));
    await buckets.own.put(object, signal);
    this.drafts = drafts;
    this.#backupsUntilAudit--;
    this.newest = new StoredBackup({ bucket: buckets.own, clusterId, id, root, image }, entries);
    return this.newest;
  }

  #merge({ image, excluded, missed, timeMs }: Cut, uploaded: ReadonlyMap<string, PartitionEntry>) {
    const { newest } = this;
    const entries: PartitionEntry[] = [];
    const stale: StalePartition[] = [];
    const drafts = new Map<string, PartitionEntry>();
    for (const { id, topicId, partition } of partitionsOf({ image, excluded })) {
      const fresh = uploaded.get(id);
      const old = newest?.entries.get(id);
      if (fresh !== undefined && findGaps(fresh).length === 0) {
        entries.push(fresh);
        continue;
      }
      const isKept = old !== undefined && !packRangesOf(old).some(({ pack }) => this.#lost.has(pack));
      if (isKept) entries.push(old);
      const reason = fresh === undefined ? missed.get(id) : 'Its records are still being uploaded.';
      if (reason === undefined) continue;
      const draft = fresh ?? this.drafts.get(id);
      if (draft !== undefined) drafts.set(id, draft);
      const sinceMs = newest?.stale.get(id)?.sinceMs ?? (isKept ? newest?.root.timeMs : undefined) ?? timeMs;
      stale.push({ topicId, partition, sinceMs, reason });
    }
    return { entries, drafts, stale };
  }

  async #writeTableIfNeeded(
    { excluded }: Cut,
    entries: readonly PartitionEntry[],
    writer: PackWriter,
  ): Promise<Pick<BackupRoot, 'table' | 'changes'>> {
    if (entries.length <= MIN_CHANGES) return { table: [], changes: entries };
    const { newest } = this;
    // A backup can override the entries of the previous table of partitions, but cannot remove any. So it needs a new table if a data
    // object is lost, or if a topic has just been taken out of backups.
    const removesEntries = this.#lost.size > 0 || [...excluded.keys()].some((topicId) => !newest?.excluded.has(topicId));
    if (newest !== undefined && !removesEntries && this.#mayReuse(newest.root.table)) {
      const changedBefore = new Set(newest.root.changes);
      const changes = entries.filter((entry) => changedBefore.has(entry) || newest.entries.get(backupPartitionKey(entry)) !== entry);
      if (changes.length <= Math.max(MIN_CHANGES, entries.length * CHANGES_SHARE)) return { table: newest.root.table, changes };
    }
    return { table: await writer.addSplit(encodeTable(entries)), changes: [] };
  }

  #mayReuse(packRanges: readonly PackRange[]): boolean {
    return !packRanges.some(({ pack }) => this.#retired.has(pack));
  }
}
