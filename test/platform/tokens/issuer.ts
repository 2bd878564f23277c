import { exportJWK, generateKeyPair, type JWTHeaderParameters, SignJWT } from 'jose';

/** A key of an identity provider: `jwk` is what it publishes. */
export async function signingKey(kid: string) {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  return {
    jwk: { ...(await exportJWK(publicKey)), kid },
    sign: (claims: Record<string, unknown>, header: Partial<JWTHeaderParameters> = { kid }) =>
      new SignJWT(claims).setProtectedHeader({ alg: 'ES256', ...header }).sign(privateKey),
  };
}
