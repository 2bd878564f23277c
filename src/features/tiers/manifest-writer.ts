/** Reads and commits a partition's manifest (the list of its objects in the bucket) on behalf of the partition's leader. */

import { abortable } from '../../base/abort.ts';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { generationOf } from '../../base/ids.ts';
import type { RemoteStorageError } from '../../base/object-store.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { BlockReference, ObjectWriter } from '../../bucket/blocks.ts';
import { type FolderKind, kindOfFolder } from '../../bucket/folder-kinds.ts';
import { type LogObject, logObjectName, partitionFolder } from '../../bucket/keys.ts';
import {
  decodeManifest,
  decodePage,
  encodeManifest,
  encodePage,
  isUnreadableIn,
  type Manifest,
  type ManifestRow,
  type ObjectFolder,
  objectKeyOf,
} from '../../bucket/manifest.ts';
import { type ReadPage, spillIntoPages, type WritePage } from '../../bucket/row-tree.ts';
import { EntryKind } from '../../entry/entry.ts';
import type { MetadataView } from '../../metadata/image.ts';
import { encodeRemoteTier } from '../../storage/log/remote-tier.ts';

export interface TierContext extends RemoteStorage {
  readonly environment: Environment;
  readonly log: Logger;
  readonly metadata: MetadataView;
  /** How long a change of a manifest may take to commit in the partition's log. */
  readonly requestTimeoutMs: () => number;
  /** Fires when the broker stops. */
  readonly signal: AbortSignal;
}

/**
 * Changes one partition's manifest during one term of this broker's leadership, in which nobody else can change it. A new term needs a new
 * writer.
 *
 * Each commit replaces the whole manifest, so it must build on the last committed one. The caller therefore runs one operation at a time,
 * and starts one only while {@link isSettled} is true.
 */
export class ManifestWriter {
  readonly context: TierContext;
  readonly partition: Partition;
  readonly term: number;
  /** When this writer was created for the term, in monotonic milliseconds. */
  readonly sinceMs: number;
  #proposedIndex = 0;

  constructor(context: TierContext, partition: Partition) {
    this.context = context;
    this.partition = partition;
    this.term = partition.leaderEpoch;
    this.sinceMs = context.environment.monotonicMs();
  }

  get isLeading(): boolean {
    const { isLeader, leaderEpoch, replica } = this.partition;
    return isLeader && leaderEpoch === this.term && !replica.closed;
  }

  /** Whether this broker still leads, and no proposed manifest is waiting to commit. A proposal that has timed out may still commit. */
  get isSettled(): boolean {
    return this.isLeading && this.partition.state.isCurrent && this.#proposedIndex <= this.partition.log.lastIndex;
  }

  get manifest(): Manifest {
    return decodeManifest(this.partition.log.remote);
  }

  get generation(): number {
    return generationOf(this.partition.replica.group);
  }

  /** The folder into which new objects are written. */
  get folder(): ObjectFolder {
    const { topicId, partition } = this.partition;
    return { origin: '', path: partitionFolder(this.context.clusterId, topicId, partition) };
  }

  /** A topic that this broker's metadata no longer has counts as having no source, so that only its own folder is deleted from. */
  kindOf(folder: ObjectFolder): FolderKind {
    const { clusterId, metadata } = this.context;
    const { topicId } = this.partition;
    return kindOfFolder(folder, clusterId, metadata.image.topics.get(topicId) ?? { topicId });
  }

  get deadlineMs(): number {
    return this.context.environment.monotonicMs() + this.context.requestTimeoutMs();
  }

  newObject(kind: LogObject['kind'], nextOffset: number): Pick<ManifestRow, 'folder' | 'name'> & { readonly object: ObjectWriter } {
    const { folder, generation, term, context } = this;
    const name = logObjectName({ kind, nextOffset, generation, term }, context.environment);
    return { folder, name, object: context.buckets.own.writer(folder.path + name) };
  }

  /**
   * Commits a changed manifest. The objects that it names must already be in the bucket.
   * @throws NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, and the errors of Bucket.
   */
  async commit(change: Partial<Manifest>): Promise<void> {
    const { replica, state } = this.partition;
    const changed = { ...this.manifest, ...change };
    const tier = encodeManifest({ ...changed, rows: await spillIntoPages(changed.rows, this.writePage) });
    this.#checkSettled();
    const { localStartOffset, endOffset } = tier;
    const isCovered = localStartOffset <= Math.max(endOffset, replica.log.logStartOffset);
    assert(isCovered, 'records leave the disks only if the bucket has them', { localStartOffset, endOffset });
    const payload = encodeRemoteTier(tier);
    const proposal = { kind: EntryKind.remoteTier, payload, recordCount: 0, payloadChecksum: crc32(payload) };
    // The proposal is marked as urgent, because this manifest may be what frees a full disk.
    this.#proposedIndex = replica.propose(proposal, true).index;
    await abortable(state.untilApplied(this.#proposedIndex, this.deadlineMs), this.context.signal);
    this.#checkSettled();
  }

  /**
   * Reads the last block of the object that a manifest row names, directly from the bucket and not from the caches. If the object is
   * missing or damaged, this reports the loss and resolves with undefined.
   */
  async readLastBlock(row: ManifestRow): Promise<Uint8Array | undefined> {
    const { buckets, signal } = this.context;
    try {
      const body = await buckets.at(row.folder.origin).read(objectKeyOf(row), row.lastBlock, signal);
      this.partition.tiered.damage.intact(row, row.lastBlock);
      return body;
    } catch (error) {
      if (!isUnreadableIn(row.folder, error)) throw error;
      this.reportLost(row, error, row.lastBlock);
      return undefined;
    }
  }

  reportLost(row: ManifestRow, error: RemoteStorageError, block?: BlockReference): void {
    if (this.partition.tiered.damage.found(row, error, block))
      this.context.log.error('remote.object-lost', { key: objectKeyOf(row), error: error.message });
  }

  readonly readPage: ReadPage = async (page) => {
    const body = await this.readLastBlock(page);
    return body && decodePage(body, page);
  };

  readonly writePage: WritePage = async (rows) => {
    const { object, ...location } = this.newObject('page', rows.at(-1)?.nextOffset ?? 0);
    const lastBlock = object.add(encodePage(rows));
    await this.context.buckets.own.put(object, this.context.signal);
    return { ...location, lastBlock };
  };

  #checkSettled(): void {
    if (!this.isSettled) throw this.partition.state.notLeader('the leader changed before the manifest was committed');
  }
}
