/** Finds the parts of a lambda that depend on its parameters. */
import type { Expression, Lambda } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';

/** Returns the nodes in a lambda that use a parameter of a lambda around them. */
export function usersOfParameters(outermost: Lambda): Set<Expression | Lambda> {
  const users = new Set<Expression | Lambda>();
  const depths = new Map<string, number>();
  /** Returns the depth of the outermost lambda whose parameter the node uses. */
  const visit = (node: Expression | Lambda, depth: number): number => {
    let used = (node.kind === 'column' && node.source === undefined ? depths.get(node.name) : undefined) ?? Number.POSITIVE_INFINITY;
    const names = node.kind === 'lambda' ? node.parameters.map(({ name }) => name).filter((name) => !depths.has(name)) : [];
    for (const name of names) depths.set(name, depth);
    for (const part of partsOf(node)) used = Math.min(used, visit(part, node.kind === 'lambda' ? depth + 1 : depth));
    for (const name of names) depths.delete(name);
    if (used < depth) users.add(node);
    return used;
  };
  visit(outermost, 0);
  return users;
}

function partsOf(node: Expression | Lambda): readonly (Expression | Lambda)[] {
  return node.kind === 'lambda' ? [node.body] : node.kind === 'call' ? node.args : childrenOf(node);
}
