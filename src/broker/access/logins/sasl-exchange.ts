/** One SASL login, message by message. */
import { must } from '../../../base/assert.ts';
import type { Cryptography } from '../../../base/cryptography.ts';
import type { SaslMechanism, ScramMechanism } from '../../../security/credential.ts';
import { readBearer, readPlain } from '../../../security/sasl.ts';
import { provesPassword, readClientFinal, readClientFirst, serverFinal, serverFirst } from '../../../security/scram.ts';
import type { LoginChecks, SaslAttempt } from './checks.ts';
import { type Login, openRefusal } from './login.ts';

/** Handles the client's next message. Throws SASL_AUTHENTICATION_FAILED, which is final, or BROKER_NOT_AVAILABLE. */
export type SaslStep = (message: Uint8Array) => Promise<SaslReply>;

/** The server's reply to one SASL message. It comes with the finished login, or with the handler for the client's next message. */
export type SaslReply = { readonly reply: Uint8Array } & ({ readonly login: Login } | { readonly next: SaslStep });

/** What the steps of one SASL login share. */
export interface SaslExchange {
  readonly checks: LoginChecks;
  readonly cryptography: Cryptography;
  readonly attempt: SaslAttempt & { readonly mechanism: SaslMechanism };
}

const NONCE_BYTES = 24;
const NOTHING = new Uint8Array();
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes UTF-8. Returns an empty string, which no mechanism accepts, if the bytes are invalid. */
export function decodeUtf8OrEmpty(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    return '';
  }
}

export function firstStep(exchange: SaslExchange): SaslStep {
  const { mechanism } = exchange.attempt;
  return (message) => {
    if (mechanism === 'PLAIN') return plain(exchange, decodeUtf8OrEmpty(message));
    return mechanism === 'OAUTHBEARER'
      ? bearer(exchange, decodeUtf8OrEmpty(message))
      : scram(exchange, mechanism, decodeUtf8OrEmpty(message));
  };
}

async function plain({ checks, attempt }: SaslExchange, message: string): Promise<SaslReply> {
  const given = readPlain(message);
  if (given === undefined)
    return checks.refuse(attempt, openRefusal('PLAIN needs a user name and a password in UTF-8, and no other authorization id'));
  const login = checks.password(attempt, given.name, given.password);
  return { reply: NOTHING, login: login instanceof Promise ? await login : checks.admit(attempt, login) };
}

/** Handles OAUTHBEARER. A refused token fails at once: RFC 7628 sends a challenge first, but kafkajs treats that as success. */
async function bearer({ checks, attempt }: SaslExchange, message: string): Promise<SaslReply> {
  const given = readBearer(message);
  if (given === undefined) return checks.refuse(attempt, openRefusal('the OAUTHBEARER message is malformed or has no token'));
  const login = checks.bearer(attempt, must(attempt.sasl.oauth, 'OAUTHBEARER has its settings'), given.token, given.actsAs);
  return { reply: NOTHING, login: login instanceof Promise ? await login : checks.admit(attempt, login) };
}

async function scram(
  { checks, cryptography, attempt: unnamed }: SaslExchange,
  mechanism: ScramMechanism,
  message: string,
): Promise<SaslReply> {
  const first = readClientFirst(message);
  if (first === undefined) return checks.refuse(unnamed, openRefusal('the first SCRAM message is malformed or demands channel binding'));
  const { name, header, isToken } = first;
  const attempt = { ...unnamed, name };
  if ((header.actsAs ?? name) !== name) return checks.refuse(attempt, openRefusal('the authorization id is not the user name'));
  const { passwords } = checks;
  const challenge = isToken ? passwords.challengeOfToken(attempt.origin.host, mechanism, name) : passwords.challengeOfUser(mechanism, name);
  const server = serverFirst(first, cryptography.randomBytes(NONCE_BYTES).toBase64(), challenge);
  const next: SaslStep = async (second) => {
    const final = readClientFinal(decodeUtf8OrEmpty(second), first, server, encoder.encode(header.text).toBase64());
    if (final === undefined) return checks.refuse(attempt, openRefusal('the last SCRAM message is malformed or belongs to another login'));
    let signature = '';
    const login = await checks.check(attempt, async () => {
      const { credential, verdict } = await challenge.open();
      signature = serverFinal(cryptography, credential, final);
      return verdict(provesPassword(cryptography, credential, final));
    });
    return { reply: encoder.encode(signature), login };
  };
  return { reply: encoder.encode(server.text), next };
}
