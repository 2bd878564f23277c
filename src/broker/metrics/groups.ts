/** The member count and lag of the consumer groups that this broker coordinates. */
import type { TopicId } from '../../base/ids.ts';
import { lagOf, type UnreadRecords } from '../../base/lag.ts';
import { countSkipped, gapsOf } from '../../base/skipped-offsets.ts';
import type { GroupCoordinator } from '../../coordinator/group/coordinator.ts';
import { type Group, sizeOf } from '../../coordinator/group/state/image.ts';
import { numberOf, topicOf } from '../../coordinator/group/state/partition-key.ts';
import type { BrokerContext } from '../operations/context.ts';
import { consumedBy, doneBeyond } from '../operations/groups/group-positions.ts';
import { toListedGroup } from '../operations/groups/groups.ts';
import type { PartitionOffset } from '../operations/health/survey.ts';

/** The number of groups per broker that get their own metrics: those with members first, and then by name. The rest are only counted. */
export const MAX_GROUPS = 200;

export interface GroupProgress {
  readonly group: string;
  readonly members: number;
  /** The number of committed records that the group has not processed, in the partitions whose end offsets are known. */
  readonly lag: number;
  /** The age of the oldest of those records, by its timestamp. Undefined if there are some, and no age is known. */
  readonly lagMs: number | undefined;
}

/** Looks up the end offsets of partitions, from which the groups' lag is computed. */
export interface PartitionEnds {
  /** The end offset on the local replica, or undefined if there is no local replica. */
  readonly here: (topicId: TopicId, partition: number) => number | undefined;
  /** The end offsets by partition, from the leaders that respond in time. */
  readonly elsewhere: (topicId: TopicId) => Promise<ReadonlyMap<number, number>>;
  /** What follows each position. Positions for which no replica answers in time are left out. */
  readonly unread: <Position extends PartitionOffset>(positions: readonly Position[]) => Promise<ReadonlyMap<Position, UnreadRecords>>;
}

export async function progressOfGroups(
  context: Pick<BrokerContext, 'metadata' | 'environment'>,
  groups: readonly { readonly group: Group; readonly coordinator: GroupCoordinator }[],
  ends: PartitionEnds,
): Promise<readonly GroupProgress[]> {
  const reported = groups
    .toSorted((a, b) => Number(sizeOf(a.group) === 0) - Number(sizeOf(b.group) === 0) || (a.group.groupId < b.group.groupId ? -1 : 1))
    .slice(0, MAX_GROUPS)
    .map(({ group, coordinator }) => {
      const isConsumed = consumedBy(context, toListedGroup(group, coordinator));
      return { group, offsets: [...group.offsets].filter(([key]) => isConsumed(topicOf(key))) };
    });
  const absent = new Set<TopicId>();
  for (const { offsets } of reported)
    for (const [key] of offsets) if (ends.here(topicOf(key), numberOf(key)) === undefined) absent.add(topicOf(key));
  const elsewhere = new Map(await Promise.all([...absent].map(async (topicId) => [topicId, await ends.elsewhere(topicId)] as const)));
  const measured = reported.map(({ group, offsets }) => {
    const positions = offsets.flatMap(([key, committed]) => {
      const partition = numberOf(key);
      const topic = context.metadata.image.topics.get(topicOf(key));
      const end = ends.here(topicOf(key), partition) ?? elsewhere.get(topicOf(key))?.get(partition);
      if (end === undefined || topic === undefined) return [];
      const { offset } = committed;
      const acknowledgedAbove = doneBeyond(committed);
      // If the partition was lost and restarted at a higher offset, the skipped offsets hold no records. Do not count them as lag.
      const gap = countSkipped(gapsOf(topic.partitions[partition]?.recoveries ?? []), offset + acknowledgedAbove);
      return { topic: topic.name, partition, offset, acknowledgedAbove, end: end - gap };
    });
    return { group, behind: positions.filter((position) => lagOf(position, position.end) > 0) };
  });
  // The lookups may run out of time, so each group's first partition comes before any group's second.
  const ranked = measured.flatMap(({ behind }) => behind.map((position, rank) => ({ position, rank }))).sort((a, b) => a.rank - b.rank);
  const unread = await ends.unread(ranked.map(({ position }) => position));
  const nowMs = context.environment.wallMs();
  return measured.map(({ group, behind }) => {
    const lag = behind.reduce((sum, position) => sum + lagOf(position, position.end, unread.get(position)), 0);
    const times = behind.map((position) => unread.get(position)?.time).filter((time) => typeof time === 'number');
    const lagMs = lag > 0 && times.length === 0 ? undefined : times.reduce((most, time) => Math.max(most, nowMs - time), 0);
    return { group: group.groupId, members: sizeOf(group), lag, lagMs };
  });
}
