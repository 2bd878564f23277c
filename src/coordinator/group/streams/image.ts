/**
 * The state that a streams group (KIP-1071) has in addition to the epochs and offsets of every group: its topology, its members and their
 * tasks. records.ts has the encoding.
 */

import type { TopicId } from '../../../base/ids.ts';
import type { PersistentMap } from '../../../metadata/persistent-map.ts';
import { layOut, type TopologyLayout } from './layout.ts';
import type { Role, TaskId, Tasks } from './tasks.ts';
import type { Topology } from './topology.ts';

/** The protocol type of a streams group. */
export const STREAMS = 'streams';

export interface StreamsGroup extends StreamsDetails {
  readonly topology: Topology;
  readonly members: PersistentMap<string, StreamsMember>;
  /**
   * A counter that rises with every change of the group, and wraps at 2^31. A member that has seen the current value already has the
   * current endpoints for interactive queries.
   */
  readonly revision: number;
}

/** The group-wide state of a streams group, apart from its topology and its members. */
export interface StreamsDetails {
  /** The topology's topics that existed at the group's `metadataIndex`, by name. */
  readonly topics: ReadonlyMap<string, KnownTopic>;
  /** The number of standby tasks for each task with state. */
  readonly standbys: number;
  /** The member that asked the whole application to shut down, or empty. It is cleared when the last member leaves. */
  readonly shutdownBy: string;
}

export interface KnownTopic {
  readonly topicId: TopicId;
  readonly partitions: number;
}

/** Where an instance answers interactive queries. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The details that a member sends when it joins. A member is one thread. */
export interface StreamsMemberDetails {
  readonly memberId: string;
  readonly clientId: string;
  /** The member's address, for display. */
  readonly host: string;
  /** The member's rack. Empty if it reported none. */
  readonly rack: string;
  readonly rebalanceTimeoutMs: number;
  readonly topologyEpoch: number;
  /** The id of the member's process. Its threads share a state directory, so only one of them may have a given task, in any role. */
  readonly processId: string;
  readonly endpoint: Endpoint | undefined;
  readonly tags: ReadonlyMap<string, string>;
}

export interface StreamsMember extends StreamsMemberDetails, TaskHoldings {
  /** The tasks that the member should eventually hold. */
  readonly target: Tasks;
}

/** The tasks that a member holds, and its epochs. */
export interface TaskHoldings {
  /** The member epoch, which is 0 until the member has received an assignment. */
  readonly epoch: number;
  /** The epoch before the current one, which the member still sends if it has missed a response. */
  readonly previousEpoch: number;
  /** The tasks that the member may be running. */
  readonly held: ReadonlyMap<TaskId, HeldTask>;
}

/** One task that a member holds, and how far its handover has come. */
export interface HeldTask {
  readonly role: Role;
  /** The member epoch at which the task was assigned. */
  readonly epoch: number;
  /** `offered` until the member reports that it runs the task. `revoked` until it reports that it no longer does. */
  readonly state: 'offered' | 'owned' | 'revoked';
}

export const NOTHING_HELD: TaskHoldings = { epoch: 0, previousEpoch: 0, held: new Map() };

const layouts = new WeakMap<Topology, { readonly topics: StreamsGroup['topics']; readonly layout: TopologyLayout }>();

export function layoutOf({ topology, topics }: StreamsGroup): TopologyLayout {
  const known = layouts.get(topology);
  if (known?.topics === topics) return known.layout;
  const layout = layOut(topology, (name) => topics.get(name)?.partitions);
  layouts.set(topology, { topics, layout });
  return layout;
}

/** The tasks that a member may run, which are those that it holds and need not release. */
export function assignedTasks({ held }: TaskHoldings): Tasks {
  return new Map([...held].filter(([, { state }]) => state !== 'revoked').map(([task, { role }]) => [task, role]));
}
