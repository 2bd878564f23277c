/** The parts into which a plan cuts a topology. */

import type { Topic } from '../../client/index.ts';
import type { PartitionerName } from '../../contracts/streams-state.ts';
import type { Node, Source } from './node.ts';

export interface Input {
  readonly topic: string;
  readonly registryTopic: Topic | undefined;
  /** The nodes that get its records. */
  readonly sources: readonly Node[];
  /** What reads the event times of its records. In a copier, these belong to the sub-topology that gets the copy. */
  readonly decoders: readonly Source[];
  /** True if it is a user's topic, and its keys reach state as they are. Each must then be in its state's partition. */
  readonly isKeyed: boolean;
  /** The user's topic of which this is a copy. */
  readonly copyOf?: string;
}

export interface PlannedStore {
  readonly name: string;
  readonly layout: string;
  readonly changelog: string;
}

/** Nodes that pass items to each other in memory. A task is one partition of a sub-topology. */
export interface Subtopology {
  /** The first of its topics by name. A topic has one sub-topology, so the name survives most edits. */
  readonly name: string;
  readonly partitions: number;
  readonly partitioner: PartitionerName;
  readonly inputs: readonly Input[];
  readonly nodes: readonly Node[];
  readonly stores: readonly PlannedStore[];
  /** For each node that writes, the topic that gets its records. For an ordered sink that may be a topic on the way. */
  readonly outputs: ReadonlyMap<Node, string>;
}

export interface Cut {
  readonly subtopologies: readonly Subtopology[];
  /** The partition counts of all topics that the sub-topologies read, and of the changelogs. */
  readonly partitions: ReadonlyMap<string, number>;
  /** The topics between the sub-topologies. */
  readonly repartitions: readonly string[];
}
