/** How far a group is behind the ends of its partitions. */
import { compareGroupNames, formatGroupName as keyOf } from '../../base/group-name.ts';
import type { CallOptions } from '../cluster/calls.ts';
import type { Admin } from './admin.ts';
import type { GroupDescription, GroupOffset, GroupPartition } from './groups.ts';
import { offsetsAt } from './offsets-at.ts';

/** A partition as its group sees it. */
export interface Progress extends GroupPartition {
  /** Undefined: nothing was committed. */
  readonly committed: number | undefined;
  /** The offset after the last record. */
  readonly end: number;
  /** Offsets from the committed one on that are not done, markers and aborted records included. Undefined: it depends on where a member begins. */
  readonly lag: number | undefined;
  readonly metadata: string;
  /** Who works on it: a member's id. */
  readonly member: string | undefined;
}

/** What is committed or worked on, in the order of topics. Offsets of topics that were deleted say nothing any more. */
export async function progressOf(admin: Admin, group: GroupDescription, call: CallOptions): Promise<Progress[]> {
  const committed = new Map(group.offsets.filter(({ topic }) => topic !== '').map((offset) => [keyOf(offset), offset]));
  const members = new Map(group.members.flatMap(({ memberId, assigned }) => assigned.map((each) => [keyOf(each), memberId] as const)));
  const named = new Map<string, GroupPartition>();
  for (const each of [...committed.values(), ...group.members.flatMap(({ assigned }) => assigned)]) named.set(keyOf(each), each);
  const partitions = [...named.values()].filter(({ topic }) => topic !== '').sort(compareGroupNames);
  const ends = await offsetsAt(admin, partitions, 'end', call);
  return partitions.map(({ topic, partition }, at) => {
    const offset = committed.get(keyOf({ topic, partition }));
    const end = ends[at] ?? 0;
    return {
      ...{ topic, partition, end },
      committed: offset?.offset,
      lag: offset && Math.max(0, end - offset.offset - doneBeyond(offset)),
      metadata: offset?.metadata ?? '',
      member: members.get(keyOf({ topic, partition })),
    };
  });
}

/** Records above the committed offset that are done all the same. */
export function doneBeyond({ acknowledged }: GroupOffset): number {
  return acknowledged.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}
