/** The parts into which a plan cuts a topology. */

import type { Topic } from '../../client/index.ts';
import type { PartitionerName } from '../../contracts/streams-state.ts';
import type { Node, Source } from './node.ts';

/** A topic that a sub-topology reads. */
export interface Input {
  readonly topic: string;
  readonly registryTopic: Topic | undefined;
  /** The source nodes that receive the topic's records. */
  readonly sources: readonly Node[];
  /**
   * The source definitions that decode the records to read their event times. If this sub-topology only copies the topic, they come from
   * the sub-topology that reads the copy.
   */
  readonly decoders: readonly Source[];
  /** True if this is a user's topic whose keys reach a store unchanged. Each key must then be in the partition of its state. */
  readonly isKeyed: boolean;
  /** Set for a table that is loaded before the streams that look it up: the offset in each partition at which the loading ends. */
  readonly loadedEnds?: readonly number[] | undefined;
  /** Set if the input is a repartitioned copy of a user's topic: the name of that topic. */
  readonly copyOf?: string;
}

/** A state store of a sub-topology. `layout` describes the format of its content, and `changelog` is the topic that backs it. */
export interface PlannedStore {
  readonly name: string;
  readonly layout: string;
  readonly changelog: string;
}

/** Nodes that pass items to each other in memory. A task is one partition of a sub-topology. */
export interface Subtopology {
  /** The alphabetically first of its input topics. Only one sub-topology reads a topic, so the name is unique and survives most edits. */
  readonly name: string;
  readonly partitions: number;
  readonly partitioner: PartitionerName;
  readonly inputs: readonly Input[];
  readonly nodes: readonly Node[];
  readonly stores: readonly PlannedStore[];
  /**
   * For each sink node, the topic that it writes. If the sink must be in event-time order, that may be an internal topic, from which
   * another sub-topology merges the records into the sink.
   */
  readonly outputs: ReadonlyMap<Node, string>;
}

/** A topology, divided into sub-topologies. */
export interface SubtopologyGraph {
  readonly subtopologies: readonly Subtopology[];
  /** The partition counts of all topics that the sub-topologies read, and of the changelogs. */
  readonly partitions: ReadonlyMap<string, number>;
  /** The topics between the sub-topologies. */
  readonly repartitions: readonly string[];
}
