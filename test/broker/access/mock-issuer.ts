/** A mock of an identity provider for simulated brokers. Its tokens are not signed, and never expire. */
import type { TokenVerifier } from '../../../src/base/token-verifier.ts';

export const WITH_TOKENS = {
  'sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER',
  'sasl.oauthbearer.jwks.endpoint.url': 'file:///keys.json',
  'sasl.oauthbearer.expected.issuer': 'issuer',
  'sasl.oauthbearer.expected.audience': 'flotilla',
  'flotilla.oauthbearer.groups.claim.name': 'groups',
};

let issuedMs = 0;

/** Each token is newer than the one before. */
export function mockToken(user: string, ...groups: readonly string[]): string {
  return [user, ++issuedMs, ...groups].join('~');
}

/** Tells the SDK when to fetch the next token. */
export function withExpiry(token: string, expiresMs: number): string {
  return `${token}.${Buffer.from(JSON.stringify({ exp: expiresMs / 1000 })).toString('base64url')}.unsigned`;
}

export const mockVerifier: TokenVerifier = {
  async verify(token) {
    const [subject = '', issued, ...groups] = token.split('.')[0]!.split('~');
    return { subject, expiresMs: Number.POSITIVE_INFINITY, claim: { groups, issuedMs: Number(issued) } };
  },
  close() {},
};
