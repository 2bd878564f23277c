/** The messages of OAuth's client credentials grant (RFC 6749, section 4.4). The caller sends the request and words the errors. */
import { TextEncoder } from './text-codecs.ts';

/** A client's credentials, and the token that it asks for. */
export interface OAuthClient {
  readonly id: string;
  readonly secret: string;
  readonly scope: string | undefined;
  /** Whether the id and the secret are escaped as in a URL, before they go into the `Authorization` header. */
  readonly isEscaped: boolean;
  /** If true, the id and the secret are fields of the form instead of a header. Default: false. */
  readonly isInForm?: boolean | undefined;
  /** The service that the token is for. Default: none. */
  readonly audience?: string | undefined;
}

/**
 * Why a token server gave no token.
 * - `outage`: it is down or busy, so a retry may help.
 * - `refused`: it rejects the client's id, secret or scope.
 * - `wrong-url`: its status is none that a token endpoint sends, such as 404 or a redirect.
 * - `no-token`: it reports success, but the body has no usable token.
 */
export type TokenFailure = 'outage' | 'refused' | 'wrong-url' | 'no-token';

/** The parsed answer of an OAuth token server: either the token, or the reason why there is none. */
export type TokenResponse =
  | {
      readonly token: string;
      /** Undefined if the server does not say when the token expires. */
      readonly lifeMs: number | undefined;
    }
  | {
      readonly failure: TokenFailure;
      /** The body's `error`, if it is one of the standard codes. Unlike the rest of the body, it is safe to show to anyone. */
      readonly errorCode: string | undefined;
    };

/** The standard error codes of a token endpoint (RFC 6749, section 5.2). */
const ERROR_CODES = /^(?:invalid_(?:request|client|grant|scope)|unauthorized_client|unsupported_grant_type|access_denied)$/;
/** A token goes into headers and SASL messages, so it may have only visible ASCII characters. */
const TOKEN = /^[!-~]+$/;

/** Returns the headers and the body of the POST that asks for a token, and the secrets that no message may repeat. */
export function tokenRequest({ id, secret, scope, audience, isEscaped, isInForm }: OAuthClient) {
  const basic = utf8ToBase64((isEscaped ? [id, secret].map(encodeURIComponent) : [id, secret]).join(':'));
  const fields = { grant_type: 'client_credentials', ...(isInForm && { client_id: id, client_secret: secret }), scope, audience };
  const pairs = Object.entries(fields).flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value.toWellFormed())}` : []));
  return {
    headers: {
      accept: 'application/json',
      ...(!isInForm && { authorization: `Basic ${basic}` }),
      'content-type': 'application/x-www-form-urlencoded',
    },
    body: pairs.join('&'),
    secrets: [basic, secret],
  };
}

/** Reads a token server's response. `tokenField` is the field of the JSON body that holds the token. */
export function parseTokenResponse(status: number, body: string, tokenField = 'access_token'): TokenResponse {
  const { [tokenField]: token, expires_in: seconds, error } = parseJsonFields(body);
  if (status < 300 && typeof token === 'string' && TOKEN.test(token))
    return { token, lifeMs: Number(seconds) > 0 ? Number(seconds) * 1_000 : undefined };
  return { failure: classifyFailure(status), errorCode: typeof error === 'string' && ERROR_CODES.test(error) ? error : undefined };
}

/**
 * Returns the fields of a JSON object, or none if the text is not JSON. The parser's error would quote the text, which may hold a token.
 */
export function parseJsonFields(text: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}

function classifyFailure(status: number): TokenFailure {
  if (status < 300) return 'no-token';
  if (status === 408 || status === 429 || status >= 500) return 'outage';
  return [400, 401, 403].includes(status) ? 'refused' : 'wrong-url';
}

function utf8ToBase64(text: string): string {
  return new TextEncoder().encode(text).toBase64();
}
