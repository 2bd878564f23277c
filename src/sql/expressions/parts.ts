/** Walks over expressions as they were written. */
import type { Expression, Lambda } from '../syntax/tree.ts';

/** The nodes directly below one. A subquery has none, and a call has only its arguments. */
export function partsOf(node: Expression | Lambda): readonly (Expression | Lambda)[] {
  switch (node.kind) {
    case 'call':
      return node.args;
    case 'lambda':
      return [node.body];
    case 'arithmetic':
    case 'comparison':
      return [node.left, node.right];
    case 'and':
    case 'or':
      return node.operands;
    case 'between':
      return [node.operand, node.low, node.high];
    case 'in':
      return [node.operand, ...node.items];
    case 'like':
      return [node.operand, node.pattern];
    case 'subscript':
      return [node.operand, node.index];
    case 'case':
      return [node.operand ?? [], node.branches.flatMap(({ when, result }) => [when, result]), node.otherwise ?? []].flat();
    case 'array':
      return node.items;
    case 'map':
      return node.entries.flatMap(({ key, value }) => [key, value]);
    case 'struct':
      return node.fields.map((field) => field.value);
    default:
      return 'operand' in node ? [node.operand] : [];
  }
}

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
