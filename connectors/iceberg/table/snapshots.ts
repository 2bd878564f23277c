/**
 * Commits a snapshot: writes its manifests and its manifest list, and points the branch at it unless another writer has committed first.
 */

import { concurrently, OutageError } from 'flotilla/connect';
import { assert } from '../../common/assert.ts';
import type { CommitRequest } from '../catalog/catalog.ts';
import {
  CONTENT,
  type ContentFile,
  fileKeyOf,
  type Manifest,
  type ManifestEntry,
  STATUS,
  writeManifest,
  writeManifestList,
} from '../format/manifests.ts';
import { type Properties, refsOf, type Snapshot } from '../format/metadata.ts';
import { assignRowIds, inheritRowIds } from '../format/row-lineage.ts';
import { isVersion3 } from '../format/versions.ts';
import { offsetsPropertyOf } from './offsets.ts';
import type { NewFile, SnapshotChange } from './snapshot-change.ts';
import { REQUESTS_AT_ONCE, type Table } from './table.ts';
import { findFullTier } from './tiers.ts';
import { settleVectors } from './vector-changes.ts';

export type { NewFile, SnapshotChange };

export function countRecords(files: readonly NewFile[]): number {
  return files.reduce((sum, { file }) => sum + file.records, 0);
}

/** A file that has been in no snapshot for this long may be deleted as an orphan. */
export const ORPHAN_MS = 3_600_000;
const MANIFEST_ENTRIES = 2_000;

/**
 * One commit of a snapshot, over all its attempts. The snapshot's id is chosen once, so that an attempt can tell whether an earlier one
 * succeeded despite an error. Create it before writing the first file: it measures the files' age, and refuses to commit files that the
 * sweep for orphans might delete.
 */
export class SnapshotCommit {
  readonly #table: Table;
  readonly #id: number;
  readonly #began: { readonly monotonicMs: number; readonly wallMs: number };

  constructor(table: Table) {
    const { context, codecs } = table.lake;
    this.#table = table;
    this.#id = Number(Buffer.from(codecs.randomBytes(8)).readBigUInt64LE() >> 12n) + 1;
    this.#began = { monotonicMs: context.clock.monotonicMs(), wallMs: context.clock.wallMs() };
  }

  /**
   * Commits the change that `plan` returns. Each attempt calls `plan` again, with the table's current metadata. Returns false if `plan`
   * cancels the commit by returning undefined.
   *
   * If the catalog hides the table's history, another writer's snapshot can hide an attempt that has succeeded despite an error. So `plan`
   * must notice from the table's offsets or files that its change is there already.
   */
  async run(plan: () => Promise<SnapshotChange | undefined>): Promise<boolean> {
    const table = this.#table;
    const isCommitted = () => table.metadata.snapshots?.some((snapshot) => snapshot['snapshot-id'] === this.#id) === true;
    let offsets: string | undefined;
    await table.commit(async () => {
      const plannedFrom = table.metadata;
      const change = isCommitted() ? undefined : await plan();
      if (change === undefined) return undefined;
      offsets = change.properties?.[offsetsPropertyOf(table)];
      const request = await this.#prepare(change);
      assert(table.metadata === plannedFrom, 'The table was reloaded while a commit was planned.');
      return request;
    });
    if (!isCommitted()) return false;
    if (offsets !== undefined) await table.copyOffsets(offsets);
    return true;
  }

  async #prepare(planned: SnapshotChange): Promise<CommitRequest> {
    const table = this.#table;
    const { metadata, branch } = table;
    const change = isVersion3(metadata) ? await settleVectors(table, planned) : planned;
    const [parent] = table.lineage;
    const sequence = metadata['last-sequence-number'] + 1;
    const rewritten = await new ManifestRewrite(table, this.#id, sequence).apply(change);
    const firstRowId = BigInt(metadata['next-row-id'] ?? 0);
    const lineage = isVersion3(metadata) ? assignRowIds(rewritten, firstRowId) : undefined;
    const manifests = lineage?.manifests ?? rewritten;
    const location = table.newLocation('metadata', '-list.avro');
    const ids = {
      'snapshot-id': this.#id,
      'parent-snapshot-id': parent?.['snapshot-id'],
      'sequence-number': sequence,
      ...(lineage && { 'first-row-id': firstRowId }),
    };
    const meta = Object.fromEntries(Object.entries(ids).map(([key, value]) => [key, String(value ?? null)]));
    await table.storage.write(location, writeManifestList(manifests, meta, table.lake.codecs, metadata['format-version']));
    table.rememberList(location, manifests);
    const snapshot: Snapshot = {
      ...ids,
      ...(lineage && { 'added-rows': lineage.addedRows }),
      // A catalog refuses a snapshot that is much older than the one before it.
      'timestamp-ms': Math.max(table.lake.catalog.nowMs(), parent?.['timestamp-ms'] ?? 0),
      'manifest-list': location,
      'schema-id': table.schema['schema-id'],
      summary: { ...buildSummary(change, parent), ...change.properties },
    };
    const ref = refsOf(metadata).get(branch);
    this.#checkAge();
    return {
      requirements: [
        { type: 'assert-ref-snapshot-id', ref: branch, 'snapshot-id': ref?.['snapshot-id'] ?? null },
        // A column may be replaced without a new snapshot. Files that were planned before that would lack its values.
        { type: 'assert-current-schema-id', 'current-schema-id': metadata['current-schema-id'] },
      ],
      updates: [
        { action: 'add-snapshot', snapshot },
        { action: 'set-snapshot-ref', 'ref-name': branch, ...ref, type: 'branch', 'snapshot-id': this.#id },
        ...(change.properties ? [{ action: 'set-properties', updates: change.properties }] : []),
      ],
    };
  }

  /**
   * Refuses to commit if this commit began half an hour ago or more, because its files might soon be deleted as orphans. Both clocks are
   * checked: the monotonic clock may stop while a machine is suspended, and the wall clock may be set back.
   */
  #checkAge(): void {
    const { clock } = this.#table.lake.context;
    if (Math.max(clock.monotonicMs() - this.#began.monotonicMs, clock.wallMs() - this.#began.wallMs) < ORPHAN_MS / 2) return;
    throw new OutageError(`A commit to ${this.#table.name} took so long that its files may count as orphans. The task writes them again.`);
  }
}

/**
 * Builds the manifests of a new snapshot. It reuses the parent's manifests, except those that list a removed file or are merged because
 * they are small.
 */
class ManifestRewrite {
  readonly #table: Table;
  readonly #snapshotId: number;
  readonly #sequence: number;
  /** The entries that are not written yet, grouped by partition spec and by whether they are data or deletes. */
  readonly #open = new Map<string, ManifestEntry[]>();
  readonly #written: Manifest[] = [];

  constructor(table: Table, snapshotId: number, sequence: number) {
    this.#table = table;
    this.#snapshotId = snapshotId;
    this.#sequence = sequence;
  }

  async apply({ added, removed }: SnapshotChange): Promise<Manifest[]> {
    const table = this.#table;
    const snapshotId = this.#snapshotId;
    const sequence = this.#sequence;
    const manifests = (await table.manifests()).filter(({ liveFiles }) => liveFiles > 0);
    const gone = new Set(removed.map(fileKeyOf));
    const small = manifests.filter(({ liveFiles }) => liveFiles < MANIFEST_ENTRIES / 2);
    const alike = Map.groupBy(small, ({ specId, hasDeletes }) => `${specId} ${hasDeletes}`).values();
    const rewritten = new Set([...alike].flatMap((each) => findFullTier(each, ({ liveFiles }) => liveFiles)));
    for (const manifest of gone.size === 0 ? [] : manifests)
      if ((await table.readLiveFiles(manifest)).some((file) => gone.has(fileKeyOf(file)))) rewritten.add(manifest);
    for (const file of added) await this.#add({ ...file, status: STATUS.added, snapshotId, sequence, fileSequence: sequence });
    let liveEntries = added.length;
    const unmatched = new Set(gone);
    await concurrently([...rewritten], REQUESTS_AT_ONCE, async (manifest) => {
      for (const entry of await readLiveEntries(table, manifest)) {
        const key = fileKeyOf(entry.file);
        const isRemoved = gone.has(key);
        if (isRemoved) unmatched.delete(key);
        else liveEntries++;
        await this.#add(isRemoved ? { ...entry, status: STATUS.deleted, snapshotId } : { ...entry, status: STATUS.existing });
      }
    });
    await concurrently([...this.#open.values()], REQUESTS_AT_ONCE, (entries) => this.#write(entries));
    const written = this.#written.reduce((sum, { liveFiles }) => sum + liveFiles, 0);
    assert(unmatched.size === 0, 'A commit removes a file that the table does not have.');
    assert(written === liveEntries, `A commit's new manifests list ${written} of ${liveEntries} files.`);
    return [...this.#written, ...manifests.filter((manifest) => !rewritten.has(manifest))];
  }

  async #add(entry: ManifestEntry): Promise<void> {
    const key = `${entry.file.specId} ${entry.file.content === CONTENT.data}`;
    const entries = this.#open.getOrInsert(key, []);
    entries.push(entry);
    if (entries.length < MANIFEST_ENTRIES) return;
    this.#open.delete(key);
    await this.#write(entries);
  }

  async #write(entries: readonly ManifestEntry[]): Promise<void> {
    const table = this.#table;
    const about = { path: table.newLocation('metadata', '-manifest.avro'), snapshotId: this.#snapshotId, sequence: this.#sequence };
    const { bytes, manifest } = writeManifest(about, table.layout(entries[0]?.file.specId), entries, table.lake.codecs);
    await table.storage.write(about.path, bytes);
    table.rememberManifest(manifest, entries);
    this.#written.push(manifest);
  }
}

/** Returns the entries of a manifest's live files, with the row ids that they inherit. Another manifest must store those ids. */
async function readLiveEntries(table: Table, manifest: Manifest): Promise<ManifestEntry[]> {
  const entries = (await table.readEntries(manifest)).filter(({ status }) => status !== STATUS.deleted);
  const stored = entries.map(({ file }) => file);
  const files = inheritRowIds(stored, manifest);
  return entries.map((entry, at) => ({ ...entry, file: files[at] as ContentFile }));
}

/**
 * The counters of a snapshot's summary. Each has its keys for the added amount, the removed amount and the total, if it has one, and a
 * function that gives a file's amount.
 */
const COUNTS: readonly (readonly [string, string, string | undefined, (file: ContentFile) => number])[] = [
  ['added-data-files', 'deleted-data-files', 'total-data-files', ({ content }) => Number(content === CONTENT.data)],
  ['added-delete-files', 'removed-delete-files', 'total-delete-files', ({ content }) => Number(content !== CONTENT.data)],
  ['added-records', 'deleted-records', 'total-records', recordsOf(CONTENT.data)],
  ['added-position-deletes', 'removed-position-deletes', 'total-position-deletes', recordsOf(CONTENT.positionDeletes)],
  ['added-equality-deletes', 'removed-equality-deletes', 'total-equality-deletes', recordsOf(CONTENT.equalityDeletes)],
  ['added-files-size', 'removed-files-size', 'total-files-size', ({ bytes, vector }) => vector?.bytes ?? bytes],
  ['added-dvs', 'removed-dvs', undefined, ({ vector }) => Number(vector !== undefined)],
];

function recordsOf(kind: number): (file: ContentFile) => number {
  return ({ content, records }) => (content === kind ? records : 0);
}

function buildSummary({ operation, added, removed }: SnapshotChange, parent: Snapshot | undefined): Properties {
  const summary: Record<string, string> = { operation, 'engine-name': 'flotilla' };
  for (const [addedName, removedName, totalName, amountOf] of COUNTS) {
    const more = added.reduce((sum, { file }) => sum + amountOf(file), 0);
    const less = removed.reduce((sum, file) => sum + amountOf(file), 0);
    if (more > 0) summary[addedName] = String(more);
    if (less > 0) summary[removedName] = String(less);
    if (totalName === undefined) continue;
    const total = (parent === undefined ? 0 : Number(parent.summary?.[totalName])) + more - less;
    if (total >= 0) summary[totalName] = String(total);
  }
  return summary;
}
