/** Builds the advice in an authorization error: the `flotilla acl` command that grants the missing right. */

import { quotedCommand } from '../base/command-line.ts';

export interface MissingRight {
  readonly principal: string;
  readonly operation: string;
  readonly resourceType: string;
  /** The resource's name, or undefined for the cluster. */
  readonly name: string | undefined;
}

/**
 * Returns the advice for one missing right. If a rule denies it, the advice is to remove that rule, because no grant overrides a denial.
 */
export function grantAdvice(right: MissingRight, isDenied: boolean): string {
  const rule = ruleOf(right.principal, right.operation, [resourceOf(right)]);
  return isDenied
    ? `A rule denies it. Remove the rule that ${quotedCommand`flotilla acl check ${rule}`} shows.`
    : adviceToGrant(right.principal, [right]);
}

/**
 * Returns advice with the `flotilla acl add` commands that grant the rights. One command grants all its operations on all its resources, so
 * resources are combined into one command only if they lack the same operations.
 */
export function adviceToGrant(principal: string, rights: readonly Omit<MissingRight, 'principal'>[]): string {
  const byResource = Map.groupBy(rights, resourceOf);
  const operationsOn = (resource: string) => (byResource.get(resource) ?? []).map(({ operation }) => operation).join(',');
  const commands = Array.from(
    Map.groupBy(byResource.keys(), operationsOn),
    ([operations, resources]) => quotedCommand`flotilla acl add ${ruleOf(principal, operations, resources)}`,
  );
  return `To grant ${rights.length === 1 ? 'it' : 'them'}, run ${commands.join(' and ')}.`;
}

function resourceOf({ resourceType, name }: Pick<MissingRight, 'resourceType' | 'name'>): string {
  return name === undefined ? resourceType : `${resourceType}:${name}`;
}

function ruleOf(principal: string, operations: string, resources: readonly string[]): string[] {
  return [principal, operations, ...resources].map((word) => word.toWellFormed());
}
