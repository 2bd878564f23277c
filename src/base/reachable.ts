/** Returns the starts and all nodes that can be reached from them, the nearest first. It does not recurse, so a graph may be deep. */
export function reachable<Node>(starts: Iterable<Node>, next: (node: Node) => Iterable<Node>): Node[] {
  const found = new Set(starts);
  // A set's iterator also visits what is added meanwhile.
  for (const node of found) for (const other of next(node)) found.add(other);
  return [...found];
}
