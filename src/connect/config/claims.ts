/** Keeps two connectors from using what only one can have. */
import { utf8Bytes } from '../../values/primitives.ts';
import type { Claim } from '../api/connector.ts';
import type { Problem } from '../api/settings.ts';
import type { Resolved } from './resolve.ts';
import type { Redact } from './secrets.ts';

export interface HashedClaim extends Claim {
  /** Only this is stored, because the text may have the value of a placeholder. */
  readonly hash: string;
}

export function claimsOf({ plugin, config, common }: Resolved, redact: Redact): HashedClaim[] {
  const claims = plugin.claims?.(config, common.name, common['tasks.max']) ?? [];
  return claims.map(({ key, what }) => ({ key, what: redact(what), hash: hashOf(what) }));
}

/** FNV-1a, with 64 bits. */
function hashOf(text: string): string {
  let hash = 0xcbf29ce484222325n;
  for (const byte of utf8Bytes(text)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(16);
}

/** It does not name the other connector, which the caller may have no right to see. */
export function claimProblems(
  name: string | undefined,
  claims: readonly HashedClaim[],
  connectors: ReadonlyMap<string, { readonly claims?: readonly string[] }>,
): Problem[] {
  const taken = new Set([...connectors].flatMap(([other, definition]) => (other === name ? [] : (definition.claims ?? []))));
  const clash = claims.find(({ hash }) => taken.has(hash));
  return clash === undefined ? [] : [{ key: clash.key, message: `Another connector uses ${clash.what}. Change ${clash.key}.` }];
}
