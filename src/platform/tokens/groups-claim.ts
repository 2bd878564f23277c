/** Reads a user's groups from a token. A list that cannot be read in full refuses the token, because a DENY may name a missing group. */

/** For the list as JSON. Brokers pass it on in a header, and owners store it. */
export const MAX_CLAIM_BYTES = 12_000;

/** `name` is a claim, or else a path with dots, such as `realm_access.roles`. Returns the groups sorted. */
export function groupsIn(claims: object, name: string): string[] | { readonly refused: string } {
  const value = fieldOf(claims, name) ?? name.split('.').reduce<unknown>(fieldOf, claims);
  // OpenID Connect's distributed claims. Entra ID uses them for users with many groups.
  if (fieldOf(fieldOf(claims, '_claim_names'), name) !== undefined)
    return { refused: `its claim ${name} only points to the groups; let the issuer put fewer groups into tokens` };
  const listed: unknown[] = [value ?? []].flat();
  if (!listed.every((group) => typeof group === 'string')) return { refused: `its claim ${name} is neither a name nor a list of names` };
  const groups = [...new Set(listed.map((group) => group.toWellFormed()))].sort();
  if (Buffer.byteLength(JSON.stringify(groups)) <= MAX_CLAIM_BYTES) return groups;
  return { refused: `its claim ${name} has more than ${MAX_CLAIM_BYTES} bytes; let the issuer put fewer groups into tokens` };
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, name) ? Reflect.get(value, name) : undefined;
}
