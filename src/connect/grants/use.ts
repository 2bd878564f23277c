/** A use is a connector's access to a resource of its worker: a secret, a path or a cloud identity. */
import { commandLine } from '../../base/command-line.ts';
import type { RawConfig } from '../api/settings.ts';
import { PLACEHOLDER } from '../config/secrets.ts';

/** A connector's access to one resource of its worker: a secret, a path or a cloud identity. */
export interface Use {
  readonly type: 'secret' | 'path' | 'cloud-identity';
  readonly operation: 'read' | 'write';
  /** Such as `env:PASSWORD`, `/data/orders.txt`, `aws` or a role's ARN. */
  readonly name: string;
  /**
   * True for a path that the configuration does not name, such as a rotated file. Access to it is checked, but is not recorded for the
   * connector.
   */
  readonly isIncidental?: true;
}

/** A secret, a path or a cloud identity that a connector's definition records as permitted. */
export interface StoredUse extends Use {
  /** The version of the topic of definitions since which the owner has used this resource. 0 means since before grants applied. */
  readonly since: number;
}

/** The secrets, paths and cloud identities that a connector was permitted to use, as stored in its definition. */
export interface StoredUses {
  /**
   * A hash of the owner and the configuration that the list was made for. It shows that a list is stale if an earlier release changed the
   * configuration and kept the list.
   */
  readonly fingerprint: string;
  readonly all: readonly StoredUse[];
}

/**
 * Resolves if the connector's owner still exists, and may use all of these secrets, paths and cloud identities.
 * @throws FlotillaError CONNECTOR_AUTHORIZATION_FAILED with the command that grants one, OWNER_REMOVED
 */
export type Permit = (uses: readonly Use[]) => Promise<void>;

/** How often a running connector or task checks again that its owner may use its secrets, paths and cloud identities. */
export const CONFIRM_MS = 3_000;

export function keyOf({ type, operation, name }: Use): string {
  return `${type} ${operation} ${name}`;
}

export function secretUse(name: string): Use {
  return { type: 'secret', operation: 'read', name };
}

export function placeholdersOf(config: RawConfig): Use[] {
  const found = Object.values(config).flatMap((value) => value.match(PLACEHOLDER) ?? []);
  return Array.from(new Set(found), (whole) => secretUse(whole.slice(2, -1)));
}

/**
 * Returns the `flotilla acl add` command that grants access to a resource. Undefined for a name with a `*`, which the command would treat
 * as a wildcard.
 */
export function grantCommand(principal: string, { type, operation, name }: Use): string | undefined {
  return name.includes('*') ? undefined : commandLine`flotilla acl add ${principal} ${operation} ${type}:${name}`;
}
