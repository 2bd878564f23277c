/** Works out what a topology's lookups need of their tables: which keep the versions of their rows, and which are loaded first. */
import type { Node, Topology } from './node.ts';

/** How long a lookup keeps the versions of its table's rows, unless it is told otherwise. */
export const DEFAULT_HISTORY_MS = 86_400_000;

type Graph = Pick<Topology, 'nodes' | 'repartitions'>;

/** Returns the user's topics from which a node's records are computed. */
function topicsBefore(graph: Graph, node: Node, seen = new Set<Node>()): string[] {
  if (seen.has(node)) return [];
  seen.add(node);
  const topic = node.source?.topic;
  if (topic !== undefined && !graph.repartitions.has(topic)) return [topic];
  const parents = topic === undefined ? node.parents : graph.nodes.filter(({ sink }) => sink === topic);
  return parents.flatMap((parent) => topicsBefore(graph, parent, seen));
}

/** Returns whether the records of a topic reach both nodes. */
export function shareTopic(graph: Graph, one: Node, other: Node): boolean {
  const topics = topicsBefore(graph, one);
  return topicsBefore(graph, other).some((topic) => topics.includes(topic));
}

/** Returns for how long a node with a store must keep the versions of its rows, or undefined if no lookup reads them. */
export function historyOf(nodes: readonly Node[], store: Node): number | undefined {
  const isReadThrough = (table: Node): boolean => (table.layout === undefined ? table.parents.some(isReadThrough) : table === store);
  const spans = nodes.flatMap(({ tables, historyMs }) => (tables?.some(isReadThrough) ? (historyMs ?? []) : []));
  return spans.length === 0 ? undefined : Math.max(...spans);
}

/**
 * Returns the topics whose existing records a new application reads before its streams. These are the tables that are looked up by time,
 * and that no other step needs in the order of time.
 */
export function loadableTopicsOf(graph: Graph): string[] {
  const topicsBeforeAll = (nodes: readonly Node[]) => new Set(nodes.flatMap((node) => topicsBefore(graph, node)));
  const tables = graph.nodes.flatMap(({ tables = [], historyMs }) => (historyMs === undefined ? [] : tables));
  const needsOrder = ({ source, time, tables }: Node) =>
    source === undefined ? time !== undefined || tables !== undefined : !source.isTable && !graph.repartitions.has(source.topic);
  const ordered = topicsBeforeAll(graph.nodes.filter(needsOrder));
  return [...topicsBeforeAll(tables)].filter((topic) => !ordered.has(topic));
}

/** Returns the errors of the lookups whose history nobody has chosen. See `Policies.lateErrors`. */
export function lookupErrorsOf({ nodes }: Graph): Map<string, Error> {
  const advice = "Give the join a longer history, or history: 'none' to join the newest row. To skip such records, set onLate.";
  const error = new RangeError(
    `The table's row has changed since the record's time, and that version of it is not kept any more. ${advice}`,
  );
  return new Map(nodes.filter(({ isHistoryImplied }) => isHistoryImplied).map(({ name = '' }) => [name, error]));
}
