/** What the stored connectors use, and who came first. */
import type { RawConfig } from '../api/settings.ts';
import type { Definition } from '../cluster/definition.ts';
import { fingerprintOf } from '../config/fingerprint.ts';
import { areaOf } from './names.ts';
import type { StoredUse, StoredUses, Use } from './use.ts';

export interface Claim extends StoredUse {
  readonly connector: string;
  readonly principal: string;
}

const IS_CHECKED = new WeakMap<Definition, boolean>();

export function fingerprintFor(principal: string, config: RawConfig): string {
  return fingerprintOf(JSON.stringify([principal, config]));
}

/** Returns undefined if the configuration was stored before grants applied. */
export function usesOf(definition: Definition): StoredUses | undefined {
  const { uses, owner, config } = definition;
  if (uses !== undefined && !IS_CHECKED.has(definition))
    IS_CHECKED.set(definition, uses.fingerprint === fingerprintFor(owner.principal, config));
  return IS_CHECKED.get(definition) ? uses : undefined;
}

/** Whether whoever has `held` also has `use`. */
export function includes(held: Use, use: Use): boolean {
  if (held.type !== use.type || held.operation !== use.operation) return false;
  return use.type === 'path' ? areaOf(use.name).startsWith(areaOf(held.name)) : use.name === held.name;
}

/** Since when one of these principals has had this use. Infinity if none has. */
export function heldSince(claims: readonly Claim[], principals: readonly string[], use: Use): number {
  return Math.min(...claims.filter((claim) => principals.includes(claim.principal) && includes(claim, use)).map(({ since }) => since));
}
