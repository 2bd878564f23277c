/** Chooses the backups that the rules of `flotilla.backup.keep` keep. */
import type { KeepRule } from '../../../broker/config/keep-rules.ts';
import type { BackupWithMarkers } from '../../../bucket/backup-listing.ts';
import { timeOfId } from '../../../bucket/keys.ts';

/** Periods are counted from Monday, 5 January 1970, 00:00 UTC, so that days begin at midnight and weeks on Monday. */
const FIRST_MONDAY_MS = 4 * 86_400_000;

/**
 * Returns the ids of the backups that the rules keep at the time `nowMs`. `backups` must be in the order of their ids.
 *
 * A rule keeps the first backup of each period, so no later backup can take the place of a kept one. If that backup is not whole, the rule
 * also keeps the period's first whole one. `isWhole` is called only until that one is found.
 */
export async function chooseScheduled(
  backups: readonly BackupWithMarkers[],
  rules: readonly KeepRule[],
  nowMs: number,
  isWhole: (backup: BackupWithMarkers) => Promise<boolean>,
): Promise<Set<string>> {
  const chosen = new Set<string>();
  for (const { everyMs, forMs } of rules) {
    const periods = Map.groupBy(backups, (backup) => Math.floor((startMsOf(backup) - FIRST_MONDAY_MS) / everyMs));
    for (const period of periods.values()) {
      for (const [at, backup] of period.entries()) {
        const isWholeBackup = await isWhole(backup);
        // A backup that was kept as the whole one must keep its place if it has become unreadable, because its key may come back.
        const isRepresentative = at === 0 || isWholeBackup || backup.isKept;
        if (isRepresentative && nowMs - backup.modifiedMs <= forMs) chosen.add(backup.id);
        if (isWholeBackup) break;
      }
    }
  }
  return chosen;
}

/**
 * Returns when a backup was made. Its id is too late if a controller's clock was ever ahead, and the store's time is too late if the bucket
 * was copied. Either would put many backups into one period, of which only one would stay, so the earlier time counts.
 */
function startMsOf({ id, modifiedMs }: BackupWithMarkers): number {
  return Math.min(timeOfId(id), modifiedMs);
}
