/**
 * Describes a partition that is or was a mirror. Its phase comes from the committed log, so a change of leader never reverts it to an
 * earlier phase.
 */
import type { Clock } from '../../../base/environment.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { MirrorPartition, MirrorPartitionState } from '../../../contracts/links.ts';
import type { LinkImage, MirrorImage } from '../../../metadata/links.ts';
import type { MirrorState } from '../../../queue/mirror.ts';
import { adviseOnDoubt, adviseOnStop, causeOf } from './advice.ts';
import type { Mirror } from './mirror.ts';
import { isDoubtUnresolved } from './tombstone-doubt.ts';

const MAX_TRANSACTIONS = 100;
/** How long a new leader reports no lag while it waits for the source's first answer. After that, it uses the older time from the log. */
const FIRST_CONTACT_MS = 5_000;

export const NO_STATUS: Omit<MirrorPartition, 'partition' | 'state'> = {
  endOffset: -1,
  sourceEndOffset: undefined,
  lagRecords: undefined,
  lagMs: undefined,
  skipped: 0,
  problem: undefined,
  doubt: undefined,
  isCheckingDoubt: false,
  switchOffset: undefined,
  stableOffset: undefined,
  transactions: [],
};

/** Builds the status of a mirror partition. `running` is undefined once the partition is promoted, and `link` once that is deleted. */
export function describeMirrorPartition(
  partition: Partition,
  wanted: MirrorImage,
  running: Mirror | undefined,
  link: LinkImage | undefined,
  clock: Clock,
): MirrorPartition {
  const committed = partition.state.queues?.mirror;
  const state = committed !== undefined && committed.generation >= wanted.generation ? committed : undefined;
  const open = partition.openTransactions().map(({ producerId }) => producerId);
  const status = { ...NO_STATUS, partition: partition.partition, state: stateOf(wanted, state), endOffset: partition.highWatermark };
  if (state === undefined) return { ...status, problem: running?.problem, transactions: open.slice(0, MAX_TRANSACTIONS) };
  const isPromoted = state.phase === 'promoted';
  const hasSwitched = isPromoted || state.phase === 'diverged';
  const live = state.phase === 'copying' && running?.phase === 'copying' ? running : undefined;
  const { sourceEnd } = live?.progress ?? state;
  const subject = { topic: partition.topic, mirror: wanted, link };
  const isChecking = live !== undefined && wanted.promotion === undefined && isDoubtUnresolved(state.doubt);
  return {
    ...status,
    ...(sourceEnd >= 0 && {
      sourceEndOffset: sourceEnd,
      lagRecords: Math.max(0, sourceEnd - (isPromoted ? state.offset : status.endOffset)),
    }),
    ...(hasSwitched && { switchOffset: state.offset, stableOffset: state.stableOffset }),
    lagMs: live === undefined ? since(state.caughtUpMs, wanted.promotion?.atMs ?? clock.wallMs()) : lagMsOf(live, clock),
    skipped: state.skipped,
    problem:
      state.phase === 'stopped'
        ? adviseOnStop(causeOf(state.reason), subject)
        : state.reason || (isPromoted ? undefined : running?.problem),
    doubt: state.doubt === '' ? undefined : adviseOnDoubt(causeOf(state.doubt), subject, live),
    isCheckingDoubt: isChecking && live.auditProblem === undefined,
    transactions: (isPromoted ? state.aborted : open).slice(0, MAX_TRANSACTIONS),
  };
}

function stateOf({ promotion }: MirrorImage, state: MirrorState | undefined): MirrorPartitionState {
  if (promotion !== undefined && state?.phase !== 'promoted') return 'promoting';
  return state?.phase ?? 'starting';
}

/** Returns the lag in time. Until the mirror has caught up once, it is estimated from the timestamp of the last copied batch. */
function lagMsOf(mirror: Mirror, clock: Clock): number | undefined {
  if (!mirror.lag.hasSighting && clock.monotonicMs() - mirror.sinceMs < FIRST_CONTACT_MS) return undefined;
  return since(mirror.progress.caughtUpMs || mirror.lastTimestamp, clock.wallMs());
}

function since(timeMs: number, nowMs: number): number | undefined {
  return timeMs > 0 ? Math.max(0, Math.round(nowMs - timeMs)) : undefined;
}
