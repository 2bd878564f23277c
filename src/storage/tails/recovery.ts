/** Finds the entries in shared files that continue a log's segments. */
import { continuesChain } from '../../raft/core/append-check.ts';
import type { Entry } from '../../raft/core/entry.ts';
import type { LogPosition } from '../../raft/core/types.ts';
import type { RunRow } from './file.ts';

export interface RecoveredRun<Run> {
  readonly run: Run;
  /** The run's entries that follow the log so far. */
  readonly entries: readonly Entry[];
}

/**
 * Follows the log from `last` up to `untilIndex`, or as far as the runs allow. `runs` are in the order of their files. The newest run that
 * has an entry counts, because an older one may be from a former replica. A caller that has not read the segments gives only
 * the index of `last`, and the first run is then taken on trust.
 */
export async function recoverRuns<Run extends RunRow>(
  runs: readonly Run[],
  last: LogPosition | Pick<LogPosition, 'index'>,
  untilIndex: number,
  read: (run: Run) => Promise<readonly Entry[] | undefined>,
): Promise<RecoveredRun<Run>[]> {
  const recovered: RecoveredRun<Run>[] = [];
  for (let previous = last; previous.index < untilIndex; ) {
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
