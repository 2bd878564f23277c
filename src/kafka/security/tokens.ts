/** What the APIs of delegation tokens share. */
import type { IssuedToken } from '../../broker/operations/security/delegation-tokens.ts';
import { principalName } from '../../security/principal.ts';
import type { Read } from '../wire/codec.ts';
import { int16, int32, int64, string } from '../wire/primitives.ts';
import { from, struct } from '../wire/schema.ts';

/** In the place of a time, in an answer with an error. */
export const NO_TIME = -1;

export const principal = struct({ principalType: string, principalName: string });

/** The answer to a renewal, and to an expiry. */
export const expiryResponse = struct({ errorCode: int16, expiryTimestampMs: int64, throttleTimeMs: from(0, int32) });

export function principalOf(fields: Read<typeof principal>): string {
  return `${fields.principalType}:${fields.principalName}`;
}

export function principalFields(text: string): Read<typeof principal> {
  return { principalType: text.slice(0, text.indexOf(':')), principalName: principalName(text) };
}

/** Whose token it is, and who made it. */
export function holderFields({ owner, requester }: Pick<IssuedToken, 'owner' | 'requester'>) {
  const { principalType: tokenRequesterPrincipalType, principalName: tokenRequesterPrincipalName } = principalFields(requester);
  return { ...principalFields(owner), tokenRequesterPrincipalType, tokenRequesterPrincipalName };
}
