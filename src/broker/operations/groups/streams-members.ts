/** Describes a streams group in the terms of a consumer group. A member has the partitions of its active tasks. */
import type { Group } from '../../../coordinator/group/state/image.ts';
import { STICKY } from '../../../coordinator/group/streams/assignor.ts';
import { assignedTasks, layoutOf, type StreamsGroup, type StreamsMember } from '../../../coordinator/group/streams/image.ts';
import { keysOfTasks } from '../../../coordinator/group/streams/partitions.ts';
import { inRole } from '../../../coordinator/group/streams/tasks.ts';
import { inputsOf, type Topology, topicsOf } from '../../../coordinator/group/streams/topology.ts';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../context.ts';
import type { DescribedMember } from './described-member.ts';

export function describedStreamsMembers(group: StreamsGroup, isConnected: (memberId: string) => boolean): DescribedMember[] {
  const topics = group.topology.subtopologies.flatMap(inputsOf).sort();
  const subscription = { topics, pattern: '', assignor: STICKY, userData: new Uint8Array() };
  return group.members.valuesByKey().map((known) => {
    const { memberId, clientId, host, rack, epoch, rebalanceTimeoutMs } = known;
    const assigned = keysOfTasks(group, inRole(assignedTasks(known), 'active'));
    const revoked = keysOfTasks(group, revokedActive(known));
    const details = { memberId, instanceId: '', clientId, host, rack, rebalanceTimeoutMs, sessionTimeoutMs: 0, subscription };
    const target = new Set(keysOfTasks(group, inRole(known.target, 'active')));
    const held = new Map([...assigned, ...revoked].map((key) => [key, epoch]));
    return { member: { ...details, epoch, target, held }, isClassic: false, connected: isConnected(memberId), assigned, revoked };
  });
}

function revokedActive({ held }: StreamsMember) {
  return [...held].filter(([, { role, state }]) => role === 'active' && state === 'revoked').map(([task]) => task);
}

/**
 * Returns why the members of a streams group get no tasks, or undefined if there is no problem. The text names topics only if the caller
 * may describe all of the group's topics.
 */
export function problemOf(context: BrokerContext, caller: Caller, { streams }: Group): string | undefined {
  const problem = streams?.members.size ? layoutOf(streams).problem : undefined;
  if (streams === undefined || problem === undefined) return undefined;
  if (!maySeeTopics(context, caller, streams.topology))
    return 'Topics of its topology are missing, or have the wrong number of partitions.';
  return problem.detail.endsWith('.') ? problem.detail : `${problem.detail}.`;
}

export function maySeeTopics({ authorizer }: BrokerContext, caller: Caller, topology: Topology): boolean {
  return !authorizer.isEnforced || [...topicsOf(topology)].every((topic) => authorizer.allows(caller, 'describe-topic', topic));
}
