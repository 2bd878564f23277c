/** Removes the objects below a log's start from the manifest. After a delay, deleter.ts deletes them from the bucket. */
import { DELAY_PRECISION } from '../../bucket/horizon.ts';
import type { PendingDeletion } from '../../bucket/manifest.ts';
import { rowsFrom } from '../../bucket/row-tree.ts';
import type { ManifestWriter } from './manifest-writer.ts';

/** The most pending deletions that a partition's manifest lists. If deleting falls behind, further ones are merged into the newest. */
const MAX_EXPIRIES = 2 / DELAY_PRECISION;

/**
 * Removes from the manifest the objects that end at or below `offset`, the log's committed start, and schedules their deletion.
 * @throws The errors of ManifestWriter.commit.
 */
export async function expireRows(writer: ManifestWriter, offset: number): Promise<void> {
  const { rows, expiries } = writer.manifest;
  if (rows[0] === undefined || rows[0].nextOffset > offset) return;
  const left = await rowsFrom(rows, offset, writer.readPage);
  const { environment, config } = writer.context;
  const stepMs = Math.max(1, Math.ceil(config().deleteDelayMs * DELAY_PRECISION));
  const atMs = Math.ceil(Math.max(0, environment.wallMs()) / stepMs) * stepMs;
  await writer.commit({ rows: left, expiries: withExpiry(expiries, { offset, atMs }) });
}

function withExpiry(expiries: readonly PendingDeletion[], added: PendingDeletion): readonly PendingDeletion[] {
  const last = expiries.at(-1);
  if (last === undefined || (last.atMs < added.atMs && expiries.length < MAX_EXPIRIES)) return [...expiries, added];
  return [...expiries.slice(0, -1), { offset: added.offset, atMs: Math.max(last.atMs, added.atMs) }];
}
