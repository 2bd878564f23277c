/** Returns the strongly connected components with more than one node (iterative Tarjan's algorithm). Nodes are numbered from 0. */
export function stronglyConnectedComponents(edges: readonly (readonly number[])[]): number[][] {
  const order = new Int32Array(edges.length).fill(-1);
  const lowest = new Int32Array(edges.length);
  const isOpen = new Uint8Array(edges.length);
  /** The next edge to visit, per node. */
  const next = new Int32Array(edges.length);
  const open: number[] = [];
  const path: number[] = [];
  const found: number[][] = [];
  let visited = 0;
  const enter = (node: number) => {
    order[node] = visited;
    lowest[node] = visited++;
    isOpen[node] = 1;
    open.push(node);
    path.push(node);
  };
  for (let root = 0; root < edges.length; root++) {
    if (order[root] === -1) enter(root);
    while (path.length > 0) {
      const node = path.at(-1) as number;
      const at = next[node] as number;
      next[node] = at + 1;
      const to = edges[node]?.[at];
      if (to === undefined) {
        path.pop();
        const parent = path.at(-1);
        if (parent !== undefined) lowest[parent] = Math.min(lowest[parent] as number, lowest[node] as number);
        if (lowest[node] !== order[node]) continue;
        const members = open.splice(open.lastIndexOf(node));
        for (const member of members) isOpen[member] = 0;
        if (members.length > 1) found.push(members);
      } else if (order[to] === -1) enter(to);
      else if (isOpen[to] === 1) lowest[node] = Math.min(lowest[node] as number, order[to] as number);
    }
  }
  return found;
}

/** Returns a shortest cycle through `start` that uses only the nodes in `among`. `start` appears only at the beginning. */
export function shortestCycle(edges: readonly (readonly number[])[], start: number, among: readonly number[]): number[] {
  const allowed = new Set(among);
  const from = new Map<number, number>();
  const queue = [start];
  for (const node of queue) {
    for (const to of edges[node] ?? []) {
      if (to === start && node !== start) {
        const way = [node];
        for (let at = node; at !== start; way.unshift(at)) at = from.get(at) as number;
        return way;
      }
      if (to === start || !allowed.has(to) || from.has(to)) continue;
      from.set(to, node);
      queue.push(to);
    }
  }
  return [];
}
