/** Audits a partition's objects: compares a range of its manifest with a listing of the bucket, and deletes abandoned uploads. */

import type { RemoteFailure, StoredObject } from '../../base/object-store.ts';
import { DamagedBlockError, damagedObjectError, missingObjectError } from '../../bucket/blocks.ts';
import type { Bucket } from '../../bucket/bucket.ts';
import { SegmentKeyCheck } from '../../bucket/key-check.ts';
import { keyBefore, parseLogObject } from '../../bucket/keys.ts';
import { LOSS_REASONS, type LossReason, overlaps } from '../../bucket/lost-ranges.ts';
import { distinctFolders, isUnreadableIn, type ManifestRow, objectBytes, objectKeyOf } from '../../bucket/manifest.ts';
import { leavesFrom } from '../../bucket/row-tree.ts';
import { decodeSegmentIndex } from '../../bucket/segment.ts';
import type { ManifestWriter } from './manifest-writer.ts';

/** One audit covers at most this many segments, so that uploads need not wait long. */
const MAX_SEGMENTS = 900;

/** A row whose object cannot be read. */
export interface LostRow extends ManifestRow {
  readonly reason: LossReason;
}

export interface AuditResult {
  /** The audit covers the objects that end at or below this offset. Infinity if it reached the manifest's end. */
  readonly nextOffset: number;
  /** The manifest rows whose objects cannot be read, in offset order. The audit has already reported them. */
  readonly lost: readonly LostRow[];
  /** The objects in the bucket that the partition's manifest does not list. */
  readonly unnamed: readonly StoredObject[];
}

/** Audits the objects from offset `from` up to the first one that reaches `until`. @throws The errors of Bucket. */
export async function auditObjects(writer: ManifestWriter, from: number, until: number): Promise<AuditResult> {
  const rows: ManifestRow[] = [];
  let nextOffset = Number.POSITIVE_INFINITY;
  for await (const row of leavesFrom(writer.manifest.rows, from, writer.readPage)) {
    rows.push(row);
    if (rows.length < MAX_SEGMENTS && row.nextOffset < until) continue;
    nextOffset = row.nextOffset;
    break;
  }
  const listed = await listObjects(writer, rows, from, nextOffset);
  const keys = new SegmentKeyCheck();
  const damaged = writer.partition.tiered.lostRanges.filter(({ reason }) => reason === 'damaged');
  const lost: LostRow[] = [];
  for (const row of rows) {
    const wasDamaged = damaged.some((range) => overlaps(range, row));
    const reason = await findLoss(writer, row, { listed: listed.get(objectKeyOf(row)), keys, wasDamaged });
    if (reason !== undefined) lost.push({ ...row, reason });
    listed.delete(objectKeyOf(row));
  }
  return { nextOffset, lost, unnamed: [...listed.values()] };
}

/** What an audit knows about one object before it checks it. */
interface ObjectEvidence {
  readonly listed: StoredObject | undefined;
  readonly keys: SegmentKeyCheck;
  /** Whether an earlier audit found wrong bytes at its offsets. */
  readonly wasDamaged: boolean;
}

/** Checks one leaf of the manifest, and updates the log's list of lost objects. Resolves with undefined if the object is intact. */
async function findLoss(writer: ManifestWriter, row: ManifestRow, evidence: ObjectEvidence): Promise<LossReason | undefined> {
  const { buckets, signal } = writer.context;
  const { damage } = writer.partition.tiered;
  const { listed, keys, wasDamaged } = evidence;
  const key = objectKeyOf(row);
  const bucket = buckets.at(row.folder.origin);
  const known = damage.of(row);
  // A page is a leaf only if reading it has failed, and that failure was reported.
  if (row.level > 0) return toLossReason(known?.reason);
  try {
    if (listed === undefined) throw missingObjectError(key);
    if (listed.bytes !== objectBytes(row)) throw damagedObjectError(key, `it has ${listed.bytes} bytes instead of ${objectBytes(row)}`);
    await keys.check(bucket, row, signal);
    // A listing does not show wrong bytes, so an object that had some is read in full.
    if (wasDamaged || known?.reason === 'damaged' || buckets.damaged.has(key)) await readAllBlocks(bucket, row, signal);
    buckets.damaged.forget(key);
    damage.forget({ key });
    return undefined;
  } catch (error) {
    if (!isUnreadableIn(row.folder, error)) throw error;
    writer.reportLost(row, error, error instanceof DamagedBlockError ? error.block : known?.block);
    return toLossReason(error.reason);
  }
}

async function readAllBlocks(bucket: Bucket, row: ManifestRow, signal: AbortSignal): Promise<void> {
  const key = objectKeyOf(row);
  const { blocks } = decodeSegmentIndex(await bucket.read(key, row.lastBlock, signal), key);
  for (const block of blocks) await bucket.read(key, block, signal);
}

function toLossReason(failure: RemoteFailure | undefined): LossReason {
  return LOSS_REASONS.find((reason) => reason === failure) ?? 'missing';
}

/** Commits a manifest that lists only `rows`, which drops its newest objects. {@link deleteAbandoned} deletes those objects later. */
export function rewind(writer: ManifestWriter, rows: readonly ManifestRow[]): Promise<void> {
  return writer.commit({ rows, rewoundAtMs: Math.max(0, Math.ceil(writer.context.environment.wallMs())) });
}

/**
 * Deletes the segments that no manifest will ever name, such as those whose upload finished after its timeout.
 *
 * Three kinds of unnamed segments are kept. Those of a later term may be in a manifest that this leader has not seen. Those of another
 * generation may be the last copy of lost records (ADR 13). And if the audit found a lost object, nothing is deleted, because the
 * segments of a lost page only look unnamed.
 */
export async function deleteAbandoned(writer: ManifestWriter, { unnamed, lost }: AuditResult): Promise<void> {
  const { buckets, horizon, environment, signal } = writer.context;
  if (lost.length > 0) return;
  // The delete delay starts no earlier than this term. The disks may have been restored to an earlier state before it, and older backups
  // may still name the objects.
  const unnamedMs = Math.max(writer.manifest.rewoundAtMs, environment.wallMs() - (environment.monotonicMs() - writer.sinceMs));
  const keys: string[] = [];
  for (const listed of unnamed) {
    const { key, modifiedMs } = listed;
    const object = key.startsWith(writer.folder.path) ? parseLogObject(key) : undefined;
    const isAbandoned = object?.kind === 'segment' && object.generation === writer.generation && object.term <= writer.term;
    const held = isAbandoned ? await horizon.permitDeletion(Math.max(modifiedMs, unnamedMs), signal) : undefined;
    if (held !== undefined && !held.includes(listed)) keys.push(key);
  }
  // The next audit finds the objects again that a retention policy still protects.
  await buckets.own.deleteUnlessRetained(keys, signal);
}

async function listObjects(
  writer: ManifestWriter,
  rows: readonly ManifestRow[],
  from: number,
  until: number,
): Promise<Map<string, StoredObject>> {
  const { buckets, signal } = writer.context;
  const listed = new Map<string, StoredObject>();
  // An emptied manifest schedules no deletions. So list from the start, to find segments that a backup held while the log's start passed
  // them.
  const isEmptied = writer.manifest.rows.length === 0 && writer.manifest.expiries.length === 0;
  const start = isEmptied ? 0 : from;
  for (const { origin, path } of distinctFolders([writer.folder, ...rows.map(({ folder }) => folder)])) {
    // If the folder belongs to the cluster that this one was restored from, stop at the last object that our manifest lists. That cluster
    // may have written more objects since.
    const end = path === writer.folder.path ? until : (rows.findLast(({ folder }) => folder.path === path)?.nextOffset ?? from);
    try {
      for await (const object of buckets.at(origin).objects(path, signal, keyBefore(path, start))) {
        if ((parseLogObject(object.key)?.nextOffset ?? from) > end) break;
        listed.set(object.key, object);
      }
    } catch (error) {
      // The objects of an old store that is gone count as missing.
      if (!isUnreadableIn({ origin, path }, error)) throw error;
    }
  }
  return listed;
}
