/**
 * Decides how a partition continues after a link was reversed. The partition took writes before, and its new source used to be its mirror.
 * It is now sealed: it takes no writes and copies nothing yet. Once the new source is promoted, the partition starts copying from its own
 * end if the source has all its records. Otherwise it has diverged: it keeps its records, and copies nothing.
 */

import { endOfEpoch } from '../../../broker/partition/leader-epochs.ts';
import type { SwitchPoint } from '../../../gen/flotilla/v1/link_pb.ts';
import type { FetchTarget, SourceLeader } from './history.ts';
import type { Mirror } from './mirror.ts';
import { callSource } from './source-call.ts';

/**
 * After a reversal, asks the new source at which offsets its partitions were promoted. Each partition for which it answers then starts
 * copying, or is marked as diverged. @throws The errors of LinkSource.
 */
export async function findSwitchPoints({ source, broker, signal, step }: SourceLeader, targets: readonly FetchTarget[]): Promise<void> {
  if (targets.length === 0) return;
  const topicIds = [...new Set(targets.map(({ topicId }) => topicId))];
  const { switchPoints } = await callSource(source, broker, { case: 'switchPoints', value: { topicIds } }, signal);
  const points = new Map(switchPoints.map((point) => [`${point.topicId} ${point.partition}`, point]));
  for (const target of targets) {
    const point = points.get(`${target.topicId} ${target.partition}`);
    step(target, () => (point === undefined ? target.mirror.failed(undefined) : unseal(target.mirror, point)));
  }
}

function unseal(mirror: Mirror, point: SwitchPoint): void {
  const { log } = mirror;
  const commonEnd = findCommonEnd(mirror, point);
  mirror.succeeded();
  if (commonEnd === log.endOffset && commonEnd === point.offset && point.stableOffset === point.offset && !point.hasDoubt) {
    log.update({ phase: 'copying', beganMs: Math.max(1, Math.floor(point.caughtUpMs)) });
    return;
  }
  const reason = `The source took over at offset ${point.offset}, and the two logs may differ from offset ${commonEnd} on.`;
  log.update({ phase: 'diverged', offset: commonEnd, stableOffset: Math.min(commonEnd, point.stableOffset), reason });
}

/**
 * Returns the offset up to which this log and the source's are the same. It can be below the offset at which the source was promoted. That
 * happens if this log lost records after the source had copied them, and has other records at their offsets.
 * @throws OFFSET_NOT_AVAILABLE.
 */
function findCommonEnd({ partition, log }: Mirror, { offset, sourceEpoch, epochOffset }: SwitchPoint): number {
  const own = sourceEpoch < 0 ? undefined : endOfEpoch(partition, sourceEpoch, 0);
  const keptTo = own === undefined ? log.endOffset : own.endOffset;
  const lacksEpoch = sourceEpoch >= 0 && own?.leaderEpoch !== sourceEpoch;
  return Math.min(offset, keptTo, lacksEpoch ? epochOffset : offset);
}
