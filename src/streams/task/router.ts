/** Chooses the partitions of those outputs of a task for which the producer's own partitioner would be wrong. */

import { partitionForKey } from '../../client/index.ts';
import type { OrderedSink } from '../topology/node.ts';
import { partitionOf } from '../topology/partitioners.ts';
import { type Plan, placedKeyOf, readerOf, type TaskId } from '../topology/plan.ts';
import { StalePlanError } from '../topology/stale-plan.ts';
import type { Input } from '../topology/subtopology.ts';
import type { PackedOutput } from './outputs.ts';

/** Returns the partition for an output record. */
type Route = (output: PackedOutput) => number;

/** This many records without a key go to one partition, so that they fill a batch. */
const KEYLESS_RUN = 256;

/**
 * Chooses the partitions of a task's outputs where the producer's partitioner would be wrong. That applies to output topics that are
 * written in event-time order, to repartitioned copies of user's topics, and to some other repartition topics.
 */
export class Router {
  readonly #routes = new Map<string, Route>();
  readonly #id: TaskId;
  #keyless = 0;

  constructor(plan: Plan, id: TaskId, partitionsOf: (topic: string) => number) {
    const { orderedTopics } = plan.timing;
    this.#id = id;
    for (const [{ kind, sink = '', ordered }, topic] of id.subtopology.outputs) {
      const count = partitionsOf(topic);
      const partitioner = plan.repartitions.includes(topic) ? readerOf(plan, topic)?.partitioner : undefined;
      if (ordered !== undefined)
        this.#routes.set(topic, topic === sink ? this.#toOwn(topic, count, ordered) : this.#toSorter(count, partitionsOf(sink), ordered));
      // If the state's partitioner is unknown, a copy with the same partition count keeps each record in its partition.
      else if (partitioner === 'unknown' && kind === 'copy' && count === id.subtopology.partitions)
        this.#routes.set(topic, () => id.partition);
      else if (partitioner !== undefined && kind === 'copy') {
        const input = readerOf(plan, topic)?.inputs.find((each) => each.topic === topic) as Input;
        this.#routes.set(topic, ({ key }) => {
          const placed = placedKeyOf(input, key);
          return placed === undefined ? this.#next(count) : partitionOf(partitioner, placed, count);
        });
      } else if (partitioner === 'crc32' || (partitioner !== undefined && orderedTopics.includes(topic)))
        this.#routes.set(
          topic,
          ({ key, partition }) => partition ?? (key === null ? this.#next(count) : partitionOf(partitioner, key, count)),
        );
    }
  }

  /** Returns the output's partition, or undefined to leave the choice to the producer. @throws {@link StalePlanError} */
  partitionOf(output: PackedOutput): number | undefined {
    return this.#routes.size === 0 ? output.partition : (this.#routes.get(output.topic)?.(output) ?? output.partition);
  }

  /**
   * Returns the routing for a task that writes directly to a topic in event-time order. Each of the n tasks must be the only writer of
   * every nth partition. A key that belongs to another task's partition throws {@link StalePlanError}, so that the topology is planned
   * again.
   */
  #toOwn(topic: string, count: number, { partitionKeyOf }: OrderedSink): Route {
    const { partition: own, subtopology } = this.#id;
    const tasks = subtopology.partitions;
    return ({ key }) => {
      if (key === null) return (own + tasks * this.#next(Math.max(1, Math.floor(count / tasks)))) % count;
      const partition = partitionForKey(partitionKeyOf(key), count);
      // Refuse a partition of another task, unless this task only sorts records for the sink (its last node is a copy). Such a task can
      // still have records that were routed before the sink got more partitions.
      if (partition % tasks !== own && subtopology.nodes.at(-1)?.kind !== 'copy') throw StalePlanError.misplaced(topic);
      return partition;
    };
  }

  #toSorter(sorters: number, count: number, { partitionKeyOf }: OrderedSink): Route {
    return ({ key }) => (key === null ? this.#next(sorters) : partitionForKey(partitionKeyOf(key), count) % sorters);
  }

  #next(count: number): number {
    return (this.#id.partition + Math.floor(this.#keyless++ / KEYLESS_RUN)) % count;
  }
}
