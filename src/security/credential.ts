/**
 * The stored form of a password (RFC 5802, section 3). It can verify a login, but cannot be used to log in.
 *
 * Its text form (RFC 5803) is `SCRAM-SHA-512$iterations:salt$storedKey:serverKey`, with the last three in base64.
 */
import { fromBase64 } from '../base/base64.ts';
import type { Cryptography, HashName } from '../base/cryptography.ts';

/** The SCRAM mechanisms, which Kafka numbers 1 and 2. */
export const scramMechanisms = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
export type ScramMechanism = (typeof scramMechanisms)[number];

export const saslMechanisms = ['PLAIN', ...scramMechanisms, 'OAUTHBEARER'] as const;
export type SaslMechanism = (typeof saslMechanisms)[number];

export const scramHashes: Readonly<Record<ScramMechanism, { readonly name: HashName; readonly bytes: number }>> = {
  'SCRAM-SHA-256': { name: 'sha256', bytes: 32 },
  'SCRAM-SHA-512': { name: 'sha512', bytes: 64 },
};

/** Kafka's bounds on the iterations of a SCRAM credential. The lower one is also the default. */
export const MIN_ITERATIONS = 4096;
export const MAX_ITERATIONS = 16_384;

/** The length of the salts that Flotilla generates. */
export const SALT_BYTES = 24;

export interface ScramCredential {
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
  readonly salt: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

/** A user with the stored form of its password, for one or both mechanisms. */
export interface UserCredentials {
  readonly name: string;
  readonly credentials: readonly ScramCredential[];
}

/**
 * What an import has done with a user:
 * - `added`: the user is new.
 * - `unchanged`: the user already has these credentials.
 * - `conflict`: the user exists with other credentials, and keeps them.
 * - `replaced`: the user existed with other credentials, and now has only the imported ones.
 */
export type ImportOutcome = 'added' | 'unchanged' | 'conflict' | 'replaced';

/** The data that a client sends to set a password. It is sufficient to log in, so it is never stored. */
export interface SaltedPassword extends Pick<ScramCredential, 'mechanism' | 'iterations' | 'salt'> {
  readonly saltedPassword: Uint8Array;
}

/** Salts a password with a new salt. */
export async function saltPassword(
  cryptography: Cryptography,
  mechanism: ScramMechanism,
  password: string,
  iterations = MIN_ITERATIONS,
): Promise<SaltedPassword> {
  const salt = cryptography.randomBytes(SALT_BYTES);
  const saltedPassword = await cryptography.saltPassword(scramHashes[mechanism].name, password, salt, iterations);
  return { mechanism, iterations, salt, saltedPassword };
}

export function deriveCredential(
  cryptography: Cryptography,
  { mechanism, iterations, salt, saltedPassword }: SaltedPassword,
): ScramCredential {
  const { name } = scramHashes[mechanism];
  const storedKey = cryptography.hash(name, cryptography.hmac(name, saltedPassword, 'Client Key'));
  return { mechanism, iterations, salt, storedKey, serverKey: cryptography.hmac(name, saltedPassword, 'Server Key') };
}

export function formatCredential({ mechanism, iterations, salt, storedKey, serverKey }: ScramCredential): string {
  return `${mechanism}$${iterations}:${salt.toBase64()}$${storedKey.toBase64()}:${serverKey.toBase64()}`;
}

/** Whether a user's credentials include this one. Do not use it to check a password, because its time depends on the keys. */
export function includesCredential(credentials: readonly ScramCredential[] | undefined, wanted: ScramCredential): boolean {
  return credentials?.some((each) => each === wanted || formatCredential(each) === formatCredential(wanted)) ?? false;
}

/** Parses a credential's text form. Returns undefined if the text is not a valid credential. */
export function parseCredential(text: string): ScramCredential | undefined {
  const [, name, count, ...encoded] = /^([\w-]+)\$(\d+):([^$]+)\$([^:]+):(.+)$/.exec(text) ?? [];
  const mechanism = scramMechanisms.find((known) => known === name);
  const iterations = Number(count);
  const [salt, storedKey, serverKey] = encoded.map(fromBase64);
  if (mechanism === undefined || salt === undefined || iterations < MIN_ITERATIONS || iterations > MAX_ITERATIONS) return undefined;
  const { bytes } = scramHashes[mechanism];
  return storedKey?.length === bytes && serverKey?.length === bytes ? { mechanism, iterations, salt, storedKey, serverKey } : undefined;
}
