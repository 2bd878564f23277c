/** Finds, at startup, the entries of a log that follow its segments and are stored only in the tail files that many logs share. */
import { continuesChain } from '../../entry/append-check.ts';
import type { Entry } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import type { RunRow } from './file.ts';

/** A run of a log's consecutive entries that recovery found in a shared tail file. */
export interface RecoveredRun<Run> {
  readonly run: Run;
  /** The entries of `run` that continue the log. Those that the log already has are left out. */
  readonly entries: readonly Entry[];
}

/**
 * Finds the runs of entries in shared tail files that continue a log after `last`, up to `untilIndex` or the first gap. `runs` must be in
 * the order of their files. If several runs have an entry, the newest is used, because an older one may be from a former replica.
 *
 * A caller that has not read the segments gives only the index of `last`. The first run is then not checked against the hash chain.
 */
export async function recoverRuns<Run extends RunRow>(
  runs: readonly Run[],
  last: LogPosition | Pick<LogPosition, 'index'>,
  untilIndex: number,
  read: (run: Run) => Promise<readonly Entry[] | undefined>,
): Promise<RecoveredRun<Run>[]> {
  const recovered: RecoveredRun<Run>[] = [];
  for (let previous = last; previous.index < untilIndex;) {
    const next = previous.index + 1;
    const run = runs.findLast(({ firstIndex, lastIndex }) => firstIndex <= next && next <= lastIndex && lastIndex <= untilIndex);
    const entries = run && (await read(run))?.slice(next - run.firstIndex);
    const first = entries?.[0];
    if (run === undefined || entries === undefined || first === undefined) break;
    if ('term' in previous && !continuesChain(previous, first)) break;
    recovered.push({ run, entries });
    previous = entries.at(-1) ?? first;
  }
  return recovered;
}
