/** The graph of components and topics, and the parts of it that a page shows. */
import { reachable } from '../../base/reachable.ts';
import type { Component } from '../../contracts/flows.ts';

/** A node of the data flow graph: a topic, or a component that reads or writes topics, such as a connector. */
export interface FlowNode {
  /** `TYPE:NAME`, where the type is that of a component or `topic`. */
  readonly id: string;
  readonly name: string;
  /** The component that this node stands for. Undefined if the node is a topic. */
  readonly component: Component | undefined;
  readonly inputs: FlowNode[];
  readonly outputs: FlowNode[];
}

export const nodeId = ({ type, name }: { readonly type: string; readonly name: string }) => `${type}:${name}`;

/** Builds the graph's nodes. Their order does not depend on that of `components`, so the boxes do not move from one poll to the next. */
export function graphOf(components: readonly Component[]): FlowNode[] {
  const nodes = new Map<string, FlowNode>();
  const nodeOf = (name: string, component?: Component) => {
    const id = nodeId(component ?? { type: 'topic', name });
    const node = nodes.get(id) ?? { id, name, component, inputs: [], outputs: [] };
    nodes.set(id, node);
    return node;
  };
  const connect = (from: FlowNode, to: FlowNode) => {
    from.outputs.push(to);
    to.inputs.push(from);
  };
  const { compare } = new Intl.Collator('en', { numeric: true });
  for (const component of components.toSorted((a, b) => compare(nodeId(a), nodeId(b)))) {
    const inputs = [...new Set(component.reads)].sort(compare).map((topic) => nodeOf(topic));
    const node = nodeOf(component.name, component);
    for (const input of inputs) connect(input, node);
    for (const topic of [...new Set(component.writes)].sort(compare)) connect(node, nodeOf(topic));
  }
  return [...nodes.values()];
}

/** Returns the nodes plus everything upstream and downstream of them. Other readers of the same topics are left out. */
export function lineageOf(nodes: readonly FlowNode[]): Set<FlowNode> {
  return new Set([...reachable(nodes, ({ inputs }) => inputs), ...reachable(nodes, ({ outputs }) => outputs)]);
}

export const hasFindings = ({ component }: FlowNode): boolean => component !== undefined && component.findings.length > 0;

/**
 * Splits the graph into flows (connected subgraphs), and puts the flows with findings first. Each flow keeps the order of `nodes`.
 *
 * At most `limit` nodes are kept: first the `wanted` nodes, then the nodes with findings, then the nearest neighbours of both.
 */
export function flowsOf(nodes: readonly FlowNode[], limit: number, wanted: readonly FlowNode[] = []): FlowNode[][] {
  const places = new Map(nodes.map((node, at) => [node, at]));
  const neighbours = ({ inputs, outputs }: FlowNode) => [...inputs, ...outputs].filter((node) => places.has(node));
  const troubled = nodes.filter(hasFindings);
  const flowOf = new Map<FlowNode, FlowNode>();
  for (const first of [...troubled, ...nodes]) {
    if (flowOf.has(first)) continue;
    for (const node of reachable([first], neighbours)) flowOf.set(node, first);
  }
  // Start from at most half of `limit` nodes, to leave room for their neighbours. Otherwise the page could show only unconnected boxes.
  const important = reachable([...new Set([...wanted, ...troubled])].slice(0, limit / 2), neighbours);
  const kept = new Set([...new Set([...important, ...flowOf.keys()])].slice(0, limit));
  const flows = Map.groupBy(
    [...flowOf.keys()].filter((node) => kept.has(node)),
    (node) => flowOf.get(node),
  );
  return [...flows.values()].map((flow) => flow.sort((a, b) => (places.get(a) ?? 0) - (places.get(b) ?? 0)));
}
