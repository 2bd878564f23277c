/** Makes a restored partition independent of the folders that it was restored from. */
import { exponentialMs } from '../../base/backoff.ts';
import { DamagedBlockError } from '../../bucket/blocks.ts';
import { clusterUrl } from '../../bucket/folder-kinds.ts';
import { clusterOf } from '../../bucket/keys.ts';
import { includesFolder, isUnreadableIn, type Manifest, type ManifestRow, type ObjectFolder, objectKeyOf } from '../../bucket/manifest.ts';
import { leavesFrom, replaceLeaves } from '../../bucket/row-tree.ts';
import type { OldStoreUse } from '../../contracts/tiers.ts';
import type { RemoteTier } from '../../storage/log/remote-tier.ts';
import type { ManifestWriter } from './manifest-writer.ts';
import type { Uploader } from './uploader.ts';

/** One step looks at no more rows than this, so that uploads need not wait long. */
const MAX_ROWS = 1_000;
/** If a pass has left objects behind, the pause before the next doubles between these times. */
const MIN_PAUSE_MS = 10_000;
const MAX_PAUSE_MS = 3_600_000;

/**
 * Copies the segments in other folders into the partition's own, during one term of leadership. A pass walks through the manifest from the
 * oldest row on. Each step copies a few segments and commits their new rows, so a new leader repeats no copy.
 *
 * At the end of a pass, the folders in which it has left no segment are marked as unused in the manifest. That also happens without any
 * copy, once retention has removed all their rows.
 */
export class Copier {
  readonly #writer: ManifestWriter;
  readonly #uploader: Uploader;
  readonly #onFinished: () => void;
  /** Where the next step begins. */
  #offset = 0;
  /** The folders in which this pass has left a segment or a lost page. */
  #stillUsed: ObjectFolder[] = [];
  /** The highest offset that was seen in another folder, to estimate what is left. */
  #foreignTo = 0;
  #passes = 0;
  #resumeAtMs = Number.NEGATIVE_INFINITY;
  #decoded: { readonly tier: RemoteTier | undefined; readonly manifest: Manifest | undefined } | undefined;

  /** `onFinished` is called when a folder has become unused. */
  constructor(writer: ManifestWriter, uploader: Uploader, onFinished: () => void) {
    this.#writer = writer;
    this.#uploader = uploader;
    this.#onFinished = onFinished;
  }

  get isDue(): boolean {
    const { environment } = this.#writer.context;
    const manifest = this.#dependentManifest;
    if (manifest === undefined || environment.monotonicMs() < this.#resumeAtMs) return false;
    const [oldest] = manifest.rows;
    const mayHaveExpired = oldest === undefined || this.#writer.kindOf(oldest.folder) === 'own';
    return mayHaveExpired || this.#foreignFolders(manifest).some((folder) => this.#isCopied(folder));
  }

  /** The folders of other clusters or topics that the partition may still read from. */
  get oldStores(): OldStoreUse[] {
    const manifest = this.#dependentManifest;
    if (manifest === undefined) return [];
    const { buckets } = this.#writer.context;
    const bytes = this.#estimateBytesLeft(manifest);
    return this.#foreignFolders(manifest).map((folder, at) => ({
      url: clusterUrl(buckets.at(folder.origin).url, clusterOf(folder.path)),
      state: this.#isCopied(folder) ? 'copying' : 'in-place',
      bytes: at === 0 ? bytes : 0,
    }));
  }

  /** Copies a few segments. @throws The errors of ManifestWriter.commit. */
  async step(): Promise<void> {
    const writer = this.#writer;
    const { concurrentUploads } = writer.context.config();
    const wanted: ManifestRow[] = [];
    let nextOffset: number | undefined;
    let seen = 0;
    for await (const row of leavesFrom(writer.manifest.rows, this.#offset, writer.readPage)) {
      if (row.level === 0 && this.#isCopied(row.folder)) wanted.push(row);
      else this.#keepUsing(row);
      seen++;
      if (wanted.length < concurrentUploads && seen < MAX_ROWS) continue;
      nextOffset = row.nextOffset;
      break;
    }
    await this.#copy(wanted);
    if (nextOffset === undefined) await this.#endPass();
    else this.#offset = nextOffset;
  }

  /** The manifest, if it may name objects in other folders. It is decoded once for each change, because this is asked every second. */
  get #dependentManifest(): Manifest | undefined {
    const { context, partition } = this.#writer;
    const tier = partition.log.remote;
    if (context.metadata.image.topics.get(partition.topicId)?.source === undefined) return undefined;
    if (this.#decoded === undefined || this.#decoded.tier !== tier) {
      const { manifest } = this.#writer;
      this.#decoded = { tier, manifest: this.#foreignFolders(manifest).length > 0 ? manifest : undefined };
    }
    return this.#decoded.manifest;
  }

  #foreignFolders({ folders, unusedFolders }: Manifest): ObjectFolder[] {
    return folders.filter((folder) => this.#writer.kindOf(folder) !== 'own' && !includesFolder(unusedFolders, folder));
  }

  #isCopied(folder: ObjectFolder): boolean {
    const kind = this.#writer.kindOf(folder);
    return kind === 'borrowed' || (kind === 'inherited' && this.#writer.context.config().copiesOldStores);
  }

  /** Notes that a row stays as it is. A lost page may name segments in any folder. */
  #keepUsing({ level, folder }: ManifestRow): void {
    const used = level > 0 ? this.#writer.manifest.folders : [folder];
    this.#stillUsed.push(...used.filter((each) => !includesFolder(this.#stillUsed, each)));
  }

  async #copy(rows: readonly ManifestRow[]): Promise<void> {
    const writer = this.#writer;
    const copies = new Map<string, ManifestRow>();
    const copyOne = async (row: ManifestRow) => {
      try {
        copies.set(objectKeyOf(row), await this.#uploader.copy(writer, row));
      } catch (error) {
        if (!isUnreadableIn(row.folder, error)) throw error;
        writer.reportLost(row, error, error instanceof DamagedBlockError ? error.block : undefined);
        this.#keepUsing(row);
      }
    };
    for (const outcome of await Promise.allSettled(rows.map(copyOne))) if (outcome.status === 'rejected') throw outcome.reason;
    if (copies.size === 0) return;
    const replaced = await replaceLeaves(writer.manifest.rows, copies, writer.readPage, writer.writePage);
    // A page that cannot be read a second time hides its segments from the replacement, so they count as not copied.
    if (writer.partition.tiered.hasDamage) for (const row of rows) this.#keepUsing(row);
    await writer.commit({ rows: replaced });
  }

  async #endPass(): Promise<void> {
    const { context, partition, manifest } = this.#writer;
    const foreign = this.#foreignFolders(manifest);
    const unused = foreign.filter((folder) => !includesFolder(this.#stillUsed, folder));
    if (unused.length > 0) {
      await this.#writer.commit({ unusedFolders: [...manifest.unusedFolders, ...unused] });
      context.log.info('restore.copied', {
        topic: partition.topic,
        partition: partition.partition,
        folders: unused.map(({ path }) => path),
      });
      this.#onFinished();
    }
    this.#offset = 0;
    this.#stillUsed = [];
    this.#resumeAtMs = context.environment.monotonicMs() + exponentialMs(this.#passes++, MIN_PAUSE_MS, MAX_PAUSE_MS);
  }

  /** Estimates the bytes in other folders from the top rows alone. A page that is partly copied counts by its share of the offsets. */
  #estimateBytesLeft({ rows }: Manifest): number {
    const lastForeign = rows.findLast(({ folder }) => this.#writer.kindOf(folder) !== 'own');
    this.#foreignTo = Math.max(this.#foreignTo, lastForeign?.nextOffset ?? 0);
    let bytes = 0;
    for (const { baseOffset, nextOffset, level, folder, ...row } of rows) {
      const isOwn = this.#writer.kindOf(folder) === 'own';
      const offsetsLeft = Math.min(nextOffset, this.#foreignTo) - Math.max(baseOffset, this.#offset);
      if (!isOwn) bytes += row.bytes;
      else if (level > 0 && this.#offset > 0 && offsetsLeft > 0) bytes += (row.bytes * offsetsLeft) / (nextOffset - baseOffset);
    }
    return Math.round(bytes);
  }
}
