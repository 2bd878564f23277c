/** Moves the copied offsets of groups back to a link's cut, just before a failover to that cut. */
import { FlotillaError } from '../../../../base/errors.ts';
import { listFew } from '../../../../base/format-value.ts';
import { pause } from '../../../../base/pause.ts';
import type { LinkCut, LinkCuts } from '../../../../metadata/link-cuts.ts';
import type { LinkContext, MirrorTopicImage } from '../context.ts';
import { sendOffsets } from '../offset-calls.ts';
import type { GroupCopy } from '../offset-writes.ts';

/** The attempts together outlast an election of a coordinator. */
const ATTEMPTS = 20;
const RETRY_MS = 500;

/**
 * Gives each group its offsets of the cut in the covered topics, and deletes the copied offsets that it did not have then. As with any
 * copy, a group that is in use here keeps its own offsets. It is safe to repeat.
 * @throws INVALID_REQUEST if some group's coordinator does not take the offsets, ABORTED.
 */
export async function rewindGroups(
  context: LinkContext,
  cut: LinkCut,
  topicCuts: LinkCuts['topics'],
  covered: readonly MirrorTopicImage[],
  signal: AbortSignal,
): Promise<void> {
  const { environment } = context.broker;
  const round = { context, purpose: 'final', signal } as const;
  const topics = covered.map(({ topicId, mirror, partitions }) => {
    const endOffsets = partitions.map(({ partition }) => topicCuts.get(topicId)?.partitions[partition]?.endOffset ?? 0);
    return { topicId, generation: mirror.generation, endOffsets };
  });
  const groups = groupCopiesOf(cut, covered);
  const send = async () => {
    const readAtMs = Math.max(0, Math.floor(environment.wallMs()));
    const first = await sendOffsets(round, { readAtMs, topics, groups, listsOthers: true });
    const later = first.others.map((groupId) => ({ groupId, hasMembers: false, offsets: [] }));
    const second = await sendOffsets(round, { readAtMs, topics, groups: later, listsOthers: false });
    const [failure] = [...first.failures, ...second.failures];
    if (failure !== undefined) throw failure.error;
    const late = [...first.uncopied, ...second.uncopied].filter(({ reason }) => reason === 'late').map(({ groupId }) => groupId);
    if (late.length > 0)
      throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `The offsets of ${listFew(late)} were copied by a clock that is ahead.`);
  };

  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      if (signal.aborted || !(error instanceof FlotillaError)) throw error;
      const advice = 'See flotilla cluster health, and try again. With --keep-all, a failover does not return to the cut.';
      if (attempt === ATTEMPTS)
        throw new FlotillaError('INVALID_REQUEST', `Nothing was failed over, because groups cannot be rewound. ${error.message} ${advice}`);
      await pause(environment, RETRY_MS, signal);
    }
  }
}

function groupCopiesOf(cut: LinkCut, covered: readonly MirrorTopicImage[]): GroupCopy[] {
  const indexes = new Map(covered.map(({ topicId }, at) => [topicId, at]));
  const groups = Array.from(cut.groups, ([groupId, all]) => {
    const offsets = all.flatMap(({ topicId, partition, offset, metadata, acknowledged }) => {
      const topic = indexes.get(topicId);
      const ranges = acknowledged.map(({ first, last }) => ({ first: BigInt(first), last: BigInt(last) }));
      return topic === undefined ? [] : [{ topic, partition, offset: BigInt(offset), metadata, acknowledged: ranges }];
    });
    return { groupId, hasMembers: false, offsets };
  });
  return groups.filter(({ offsets }) => offsets.length > 0);
}
