/**
 * The doubt of a compacted mirror that may have missed tombstones, and would then keep their keys for ever. It is stored as text in the
 * mirror's state. It is first unresolved, and tombstone-auditor.ts then removes or confirms it.
 */
import type { Mirror } from './mirror.ts';

/** How a confirmed doubt begins. Logs store it, so it must not change. Any other doubt of a copying mirror is unresolved. */
const CONFIRMED = 'It has missed a tombstone';

export function isDoubtUnresolved(doubt: string): boolean {
  return doubt !== '' && !doubt.startsWith(CONFIRMED);
}

/** Returns the doubt of a mirror that keeps the record at `offset`, although the source has deleted its key. */
export function confirmedDoubt(offset: number): string {
  return `${CONFIRMED}, and keeps keys that the source has deleted, such as that of offset ${offset}.`;
}

/**
 * Call it before a mirror copies a gap that compaction has left. If the mirror lags by more than delete.retention.ms, the gap may have held
 * a tombstone, and this records a doubt. @throws The errors of Replica.propose.
 */
export function checkTombstones(mirror: Mirror): void {
  const { log, partition } = mirror;
  const { compacts, deleteRetentionMs } = partition.compaction;
  if (!compacts) return;
  const behindMs = mirror.nowMs - Math.max(mirror.progress.caughtUpMs, log.state.beganMs);
  if (behindMs <= deleteRetentionMs) return;
  mirror.riskyGaps = { count: mirror.riskyGaps.count + 1, sourceEnd: mirror.lag.sourceEnd };
  if (log.state.doubt !== '') return;
  const why = `It was ${behindMs} ms behind at offset ${log.endOffset}, and the source has delete.retention.ms=${deleteRetentionMs}.`;
  log.update({ doubt: `${why} It may keep keys that the source has deleted.` });
}
