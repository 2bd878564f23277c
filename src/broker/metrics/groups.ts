/** The consumer groups that this broker coordinates: how many members each has, and how far it is behind. */
import type { TopicId } from '../../base/ids.ts';
import { type Group, sizeOf } from '../../coordinator/group/image.ts';
import { numberOf, topicOf } from '../../coordinator/group/partition-key.ts';
import { doneBeyond } from '../operations/group-positions.ts';

/** Groups of a broker that are told of one by one, from the first name on; the rest are only counted. */
export const MAX_GROUPS = 200;

export interface GroupProgress {
  readonly group: string;
  readonly members: number;
  /** Records that are committed in its partitions and not done, as far as the partitions' ends are known. */
  readonly lag: number;
}

export interface PartitionEnds {
  /** As the replica here knows it; undefined: there is none. */
  readonly here: (topicId: TopicId, partition: number) => number | undefined;
  /** As the leaders say, by partition, as far as they answer in time. */
  readonly elsewhere: (topicId: TopicId) => Promise<ReadonlyMap<number, number>>;
}

export async function progressOfGroups(groups: Iterable<Group>, ends: PartitionEnds): Promise<readonly GroupProgress[]> {
  const told = [...groups].sort((a, b) => (a.groupId < b.groupId ? -1 : 1)).slice(0, MAX_GROUPS);
  const absent = new Set<TopicId>();
  for (const { offsets } of told)
    for (const key of offsets.keys()) if (ends.here(topicOf(key), numberOf(key)) === undefined) absent.add(topicOf(key));
  const elsewhere = new Map(await Promise.all([...absent].map(async (topicId) => [topicId, await ends.elsewhere(topicId)] as const)));
  return told.map((group) => {
    const { groupId, offsets } = group;
    let lag = 0;
    for (const [key, committed] of offsets) {
      const end = ends.here(topicOf(key), numberOf(key)) ?? elsewhere.get(topicOf(key))?.get(numberOf(key));
      if (end !== undefined) lag += Math.max(0, end - committed.offset - doneBeyond(committed));
    }
    return { group: groupId, members: sizeOf(group), lag };
  });
}
