/** Shared code for connectors that use HTTP. */
import { HIDDEN, type Secret } from '../../base/secret.ts';
import type { Setting } from './settings.ts';
import type { HttpAnswer, HttpRequest } from './system.ts';

const MAX_EXCERPT = 300;
const SCANNED_BYTES = 16 << 10;

/** Returns the milliseconds that an answer's `Retry-After` asks for, or undefined if it has none. `nowMs` is the wall clock. */
export function retryAfterMs({ headers }: Pick<HttpAnswer, 'headers'>, nowMs: number): number | undefined {
  const text = headers['retry-after']?.trim() ?? '';
  if (/^\d+(?:\.\d+)?$/.test(text)) return Number(text) * 1_000;
  // A date is compared with the server's `Date` header if there is one, because the two clocks may differ.
  const ms = text.endsWith('GMT') ? Date.parse(text) - (Date.parse(headers['date'] ?? '') || nowMs) : Number.NaN;
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}

/** Returns the value of the header `Authorization` for a user and a password. */
export function basicAuthorization(user: string, password: Secret | undefined): string {
  return `Basic ${new TextEncoder().encode(`${user}:${password?.reveal() ?? ''}`).toBase64()}`;
}

/** Returns an answer's body, decoded as UTF-8. It hides `secrets`. */
export function answerText({ body }: Pick<HttpAnswer, 'body'>, secrets: readonly string[] = []): string {
  return secrets.reduce((text, secret) => (secret === '' ? text : text.replaceAll(secret, HIDDEN)), new TextDecoder().decode(body));
}

/** Returns an answer's body as JSON, or undefined if it is not JSON. Pass `parse` to keep large numbers exact. */
export function answerJson(answer: Pick<HttpAnswer, 'body'>, parse: (text: string) => unknown = JSON.parse): unknown {
  try {
    return parse(answerText(answer));
  } catch {
    return undefined;
  }
}

/** Returns an answer's status and the start of its body on one line, such as `400 (no such user)`. It hides `secrets` in the body. */
export function describeAnswer({ status, body }: HttpAnswer, secrets: readonly string[] = []): string {
  const hidden = answerText({ body: body.subarray(0, SCANNED_BYTES) }, secrets);
  const line = hidden.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  return line === '' ? String(status) : `${status} (${line.length > MAX_EXCERPT ? `${line.slice(0, MAX_EXCERPT).toWellFormed()}…` : line})`;
}

/** Returns what is wrong with a URL, or undefined if it is right. */
export function urlProblem(url: string): string | undefined {
  return /^https?:\/\/[^/\\]/i.test(url) && URL.canParse(url) ? undefined : 'Expected a URL that begins with http:// or https://.';
}

const PEM_KEYS = {
  'ssl.truststore.certificates': 'The certificate authorities to trust, as PEM. Default: the usual public ones.',
  'ssl.keystore.certificate.chain': "The client's certificate, as PEM.",
  'ssl.keystore.key': "The client's private key, as PEM.",
  'ssl.key.password': 'The password of that key.',
} as const;

/** One of Kafka's configuration keys for PEM certificates, after a prefix, such as `https.ssl.keystore.key`. */
type PemKey<Prefix extends string> = `${Prefix}${keyof typeof PEM_KEYS}`;
/** The declaration of a configuration key that holds PEM text. It is optional and secret. */
type PemSetting = { readonly type: 'password'; readonly default: null; readonly doc: string };

/** Declares Kafka's keys for TLS after a prefix, such as `https.`. Certificates are PEM, and Java's stores are refused. */
export function tlsSettings<Prefix extends string>(prefix: Prefix): Record<PemKey<Prefix>, PemSetting> {
  const instead = (keys: string) => `Give PEM text in ${keys}. \${directory:PATH:FILE} reads it from a file.`;
  const pem = Object.entries(PEM_KEYS).map(([key, doc]): [string, Setting] => [key, { type: 'password', default: null, doc }]);
  const settings: Record<string, Setting> = {
    ...Object.fromEntries(pem),
    'ssl.truststore.location': { type: 'unsupported', doc: instead(`${prefix}ssl.truststore.certificates`) },
    'ssl.keystore.location': { type: 'unsupported', doc: instead(`${prefix}ssl.keystore.certificate.chain and ${prefix}ssl.keystore.key`) },
    'ssl.endpoint.identification.algorithm': { type: 'ignored', doc: "The server's name is always checked." },
    'ssl.': { type: 'ignored', doc: "TLS 1.2 or 1.3 is used, with Node's ciphers." },
  };
  const entries = Object.entries(settings).map(([key, setting]) => [prefix + key, { ...setting, group: 'TLS' }]);
  return Object.fromEntries(entries);
}

/** Returns `HttpRequest.tls` for the keys that {@link tlsSettings} declares. */
export function tlsOf<Prefix extends string>(
  prefix: Prefix,
  config: NoInfer<Readonly<Record<PemKey<Prefix>, Secret | undefined>>>,
): HttpRequest['tls'] {
  const option = (name: string, key: keyof typeof PEM_KEYS) => {
    const text = config[`${prefix}${key}`]?.reveal();
    return text ? { [name]: text } : {};
  };
  return {
    ...option('ca', 'ssl.truststore.certificates'),
    ...option('cert', 'ssl.keystore.certificate.chain'),
    ...option('key', 'ssl.keystore.key'),
    ...option('passphrase', 'ssl.key.password'),
  };
}
