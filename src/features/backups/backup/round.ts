/**
 * Makes one backup, with up to four attempts at a cut (a consistent snapshot of all partitions). An attempt is repeated if it misses a
 * partition that the previous backup had captured. The last attempt is accepted even then.
 */
import { abortError } from '../../../base/abort.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { pause } from '../../../base/pause.ts';
import type { BackupContext } from './context.ts';
import { Cut, partitionsOf } from './cut.ts';
import { findGaps } from './extents.ts';
import type { BackupSeries } from './series.ts';
import type { StoredBackup } from './stored-backup.ts';

/** The pauses between the attempts. Together they outlast an election. */
const RETRIES_MS = [250, 1_000, 3_000];

export interface RoundResult {
  readonly backup: StoredBackup;
  /** True if an upload ran out of time, so that the next backup should start at once and continue it. */
  readonly isUnfinished: boolean;
}

/** `confirm` rejects if this broker is no longer the controller. @throws The errors of `confirm`, Cut and Bucket. */
export async function runRound(context: BackupContext, series: BackupSeries, confirm: () => Promise<void>): Promise<RoundResult> {
  const { environment, signal } = context;
  let failed: ReadonlyMap<BrokerId, string> = new Map();
  for (let attempt = 0; ; attempt++) {
    const retryMs = RETRIES_MS[attempt];
    const isLast = retryMs === undefined;
    await confirm();
    // The last attempt leaves out the brokers that failed the previous one, so that one bad broker cannot prevent the backup of all others.
    const cut: Cut = new Cut(context, series, series.nextOrderMs(), isLast ? failed : new Map());
    const isAcceptable = () => isLast || [...cut.missed.keys()].every((id) => series.newest?.stale.has(id));
    const sinceMs = environment.monotonicMs();
    const failure = await cut.capture().catch(context.failureOf);
    const heldMs = environment.monotonicMs() - sinceMs;
    const uploaded = failure === undefined && isAcceptable() ? await cut.upload() : undefined;
    cut.end();
    if (uploaded !== undefined && isAcceptable()) {
      checkNotEmpty(cut);
      await confirm();
      return { backup: await series.add(cut, uploaded), isUnfinished: uploaded.some((entry) => findGaps(entry).length > 0) };
    }
    if (isLast) throw failure;
    failed = failure === undefined ? new Map() : cut.absent;
    await pause(environment, Math.max(retryMs, 2 * heldMs), signal, abortError);
  }
}

/**
 * Refuses an attempt at a backup that captured no partition at all. Such a backup would add nothing, and would hide that the previous
 * backup is the last good one.
 */
function checkNotEmpty({ image, excluded, missed, hasStorageFailure }: Cut): void {
  const [reason] = missed.values();
  if (reason !== undefined && missed.size === [...partitionsOf({ image, excluded })].length)
    throw new FlotillaError(hasStorageFailure ? 'STORAGE_ERROR' : 'BROKER_NOT_AVAILABLE', `No partition could be backed up. ${reason}`);
}
