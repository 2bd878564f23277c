/**
 * The sub-topologies that the planner adds by itself. They move records from one topic to another as bytes, to repartition or to order
 * them.
 */
import type { Data } from '../../client/index.ts';
import { itemOf } from './item.ts';
import type { Node, OrderedSink, Source } from './node.ts';
import type { Input, Subtopology } from './subtopology.ts';

/** The `index` of the nodes that the planner adds by itself, which are not in the topology's list of nodes. */
const NO_INDEX = -1;

/** Builds a *copier*: a sub-topology that copies a user's topic to one in which each key is in the partition of its state. */
export function buildCopier({ topic, decoders, registryTopic, loadedEnds }: Input, partitions: number, to: string): Subtopology {
  const timed = decoders.some(({ hasOwnTime, isFirst }) => hasOwnTime || isFirst !== undefined) ? { decoders, registryTopic } : {};
  const mover = buildMover(topic, partitions, to, undefined);
  return { ...mover, inputs: mover.inputs.map((input) => ({ ...input, ...timed, loadedEnds })) };
}

/**
 * Builds a *sorter*: a sub-topology that merges the records of several tasks by their watermarks, and writes them to an output topic whose
 * partitions must be in event-time order.
 */
export function buildSorter(topic: string, partitions: number, to: string, ordered: OrderedSink): Subtopology {
  return buildMover(topic, partitions, to, ordered);
}

function buildMover(topic: string, partitions: number, to: string, ordered: OrderedSink | undefined): Subtopology {
  const source: Source = { topic, read: ({ key, value, timestamp, headers }) => itemOf(key, undefined, value, timestamp, headers) };
  const reading: Node = {
    index: NO_INDEX,
    kind: 'source',
    parents: [],
    source,
    create: (step) => ({ process: (item) => step.forward(item) }),
  };
  const writing: Node = {
    index: NO_INDEX,
    kind: 'copy',
    parents: [reading],
    sink: to,
    ordered,
    create: (step) => ({
      process({ key, value, timestamp, headers }) {
        const origin = ordered === undefined ? step.origin : undefined;
        step.send({ topic: to, key: key as Data, value: value as Data, timestamp, headers, partition: undefined, origin });
      },
    }),
  };
  return {
    name: topic,
    partitions,
    partitioner: 'murmur2',
    inputs: [{ topic, registryTopic: undefined, sources: [reading], decoders: [source], isKeyed: false }],
    nodes: [reading, writing],
    stores: [],
    outputs: new Map([[writing, to]]),
  };
}
