/** Explains why a group is stuck or lagging. */

import { TOPOLOGY_REMEDY } from '../../../admin/flows/groups.ts';
import { many } from '../../../base/format-value.ts';
import { formatGroupName as nameOf } from '../../../base/group-name.ts';
import type { GroupDescription, GroupMember } from '../../../client/index.ts';
import { BEHIND_MS } from './activity.ts';
import type { PartitionLag, Reason } from './shapes.ts';

/** The time without progress after which a group counts as stalled. It is several times the usual pause between commits. */
export const STANDSTILL_MS = 30_000;

type Group = Pick<GroupDescription, 'state' | 'members' | 'problem'>;

/** One possible cause of a partition's lag: how to detect it, and how to explain it. */
interface Rule {
  readonly kind: string;
  readonly matches: (partition: PartitionLag, group: Group, nowMs: number) => boolean;
  /** Builds the explanation. `where` names the affected partitions, and `worst` is the one that is furthest behind. */
  readonly message: (where: string, worst: PartitionLag, group: Group) => string;
  readonly remedy: string;
}

const isBehind = ({ lagMs = 0 }: PartitionLag) => lagMs > BEHIND_MS;
const titleOf = (member: GroupMember | undefined) =>
  member === undefined ? 'A member' : `Member ${member.clientId || member.memberId} on ${member.host}`;

/** The causes of lag. Each partition is explained by the first rule that matches it. */
const rules: readonly Rule[] = [
  {
    kind: 'no-leader',
    matches: ({ end }) => end === undefined,
    message: (where) => `No leader answers for ${where}.`,
    remedy: "The cluster's health report shows which broker is missing.",
  },
  {
    kind: 'records-deleted',
    matches: ({ committed = Infinity, start = 0 }) => committed < start,
    message: (where) => `Records of ${where} were deleted before the group read them.`,
    remedy: 'Consumers continue according to auto.offset.reset, or fail. Reset the offsets, and keep records for longer.',
  },
  {
    kind: 'no-members',
    matches: ({ lag = 0 }, { members }) => lag > 0 && members.length === 0,
    message: (where) => `Records are waiting in ${where}, and the group has no members.`,
    remedy:
      'Start its consumers, or delete the group if nobody needs it. Consumers that pick their own partitions do not count as members.',
  },
  {
    kind: 'open-transaction',
    matches: (each) => isBehind(each) && (each.committed ?? 0) >= (each.lastStableOffset ?? 0),
    message: (where) => `An open transaction blocks ${where}. Consumers with read_committed wait for it.`,
    remedy: 'It ends when its producer commits or it times out. You can also abort it.',
  },
  {
    kind: 'unassigned',
    matches: (each, { state }) => isBehind(each) && each.member === undefined && state === 'stable',
    message: (where) => `No member reads ${where}.`,
    remedy: 'Subscribe to the topic again, or drop its offsets if the group is done with it.',
  },
  {
    kind: 'standstill',
    matches: (each, _group, nowMs) =>
      each.member !== undefined && (each.lagMs ?? 0) > STANDSTILL_MS && nowMs - (each.movedAt ?? nowMs) > STANDSTILL_MS,
    message: (where, worst, { members }) =>
      `The group is stalled in ${where}. ${titleOf(members.find(({ memberId }) => memberId === worst.member))} has not got past offset ${worst.committed} of ${nameOf(worst)}.`,
    remedy:
      "Its handler may hang or fail on that record, or it does not commit. Read the consumer's log. To skip the record, reset the offset.",
  },
  {
    kind: 'too-slow',
    matches: (each) => isBehind(each) && each.member !== undefined && (each.trend.at(-1) ?? 0) > (each.trend[0] ?? Infinity) + 2,
    message: (where) => `The group falls further behind in ${where}.`,
    remedy: 'Make the handler faster, or add members. Members beyond the number of partitions get nothing to do.',
  },
];

export function reasonsOf(group: Group, partitions: readonly PartitionLag[], nowMs: number): Reason[] {
  const byRule = Map.groupBy(partitions, (partition) => rules.find(({ matches }) => matches(partition, group, nowMs)));
  const ofPartitions = rules.flatMap((rule) => {
    const [worst, ...others] = (byRule.get(rule) ?? []).sort((a, b) => (b.lagMs ?? 0) - (a.lagMs ?? 0));
    if (worst === undefined) return [];
    const where = others.length === 0 ? nameOf(worst) : `${nameOf(worst)} and ${many(others.length, 'other partition')}`;
    const at = { topic: worst.topic, partition: worst.partition, offset: worst.committed };
    return [{ kind: rule.kind, message: rule.message(where, worst, group), remedy: rule.remedy, at }];
  });
  return [...reasonsOfMembers(group), ...ofPartitions];
}

function reasonsOfMembers({ state, members, problem }: Group): Reason[] {
  if (problem !== undefined) return [{ kind: 'not-ready', message: `No task can run. ${problem}`, remedy: TOPOLOGY_REMEDY }];
  const reasons: Reason[] = [];
  const gone = members.find(({ connected, assigned }) => !connected && assigned.length > 0);
  if (gone !== undefined) {
    const message = `${titleOf(gone)} has lost its connection and still holds ${many(gone.assigned.length, 'partition')}.`;
    reasons.push({ kind: 'disconnected', message, remedy: 'Other members get them when its session times out.' });
  }
  if (state === 'assigning' || state === 'reconciling') {
    const slow = members.find(({ revoking }) => revoking.length > 0);
    const waits = slow === undefined ? '' : ` ${titleOf(slow)} has yet to give up ${many(slow.revoking.length, 'partition')}.`;
    const remedy = 'This takes seconds. If it lasts, a member is stuck in its handler, or members keep restarting.';
    reasons.push({ kind: 'rebalancing', message: `The group is rebalancing.${waits}`, remedy });
  }
  return reasons;
}
