/** Splits a graph into its connected parts, and orders each so that a node comes after those that feed it. */

export interface Step {
  readonly node: string;
  /** Indexes of earlier steps. */
  readonly parents: readonly number[];
}

/** A node that feeds itself in a circle gets a second step, where the circle begins. */
export function flowsOf(nodes: Iterable<string>, edges: readonly (readonly [from: string, to: string])[]): Step[][] {
  const [into, outOf] = [Map.groupBy(edges, ([, to]) => to), Map.groupBy(edges, ([from]) => from)];
  const feeders = (node: string) => [...new Set(into.get(node)?.map(([from]) => from))];
  const seen = new Set<string>();
  const flows: Step[][] = [];
  for (const first of nodes) {
    if (seen.has(first)) continue;
    const members = new Set([first]);
    for (const node of members) {
      seen.add(node);
      for (const other of [...feeders(node), ...(outOf.get(node) ?? []).map(([, to]) => to)]) members.add(other);
    }
    flows.push(inOrder(members, feeders));
  }
  return flows;
}

function inOrder(members: Iterable<string>, feeders: (node: string) => string[]): Step[] {
  const steps: Step[] = [];
  /** Undefined while the node's feeders are being placed. */
  const places = new Map<string, number | undefined>();
  const place = (node: string): number => {
    if (places.has(node)) return places.get(node) ?? steps.push({ node, parents: [] }) - 1;
    places.set(node, undefined);
    const parents = feeders(node).map(place);
    places.set(node, steps.length);
    return steps.push({ node, parents }) - 1;
  };
  for (const node of members) place(node);
  return steps;
}
