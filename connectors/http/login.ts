/** Makes the header `Authorization`, and keeps the token of OAuth 2's client credentials fresh. */
import {
  answerJson,
  basicAuthorization,
  ConnectorError,
  type Context,
  describeAnswer,
  type HttpAnswer,
  type HttpRequest,
  LoginError,
  OutageError,
  retryAfterMs,
} from 'flotilla/connect';
import { headersOf, type SharedConfig } from './settings.ts';

/** A token is renewed after this share of its life. */
const RENEWAL = 0.9;

export class Login {
  readonly #context: Context<SharedConfig>;
  readonly #send: (request: HttpRequest) => Promise<HttpAnswer>;
  #token: { readonly text: string; readonly renewAtMs: number } | undefined;

  constructor(context: Context<SharedConfig>, send: (request: HttpRequest) => Promise<HttpAnswer>) {
    this.#context = context;
    this.#send = send;
  }

  /** Returns undefined without a login. */
  async authorization(): Promise<string | undefined> {
    const { config, clock } = this.#context;
    const type = config['auth.type'];
    if (type === 'NONE') return undefined;
    if (type === 'BASIC') return basicAuthorization(config['connection.user'], config['connection.password']);
    if (type === 'BEARER') return `Bearer ${config['bearer.token']?.reveal()}`;
    if (this.#token === undefined || clock.monotonicMs() >= this.#token.renewAtMs) this.#token = await this.#fetchToken();
    return `Bearer ${this.#token.text}`;
  }

  /** Returns whether there was a token, so that another may help. */
  forgetToken(): boolean {
    const had = this.#token !== undefined;
    this.#token = undefined;
    return had;
  }

  async #fetchToken() {
    const { config, clock } = this.#context;
    const { 'oauth2.token.url': url, 'oauth2.client.id': id, 'oauth2.client.secret': secret, 'oauth2.client.scope': scope } = config;
    const isInForm = config['oauth2.client.auth.mode'] === 'url';
    const basic = basicAuthorization(id, secret);
    const form = new URLSearchParams({
      grant_type: 'client_credentials',
      ...(scope !== '' && { scope }),
      ...(isInForm && { client_id: id, client_secret: secret?.reveal() ?? '' }),
    });
    const headers = {
      accept: 'application/json',
      'content-type': 'application/x-www-form-urlencoded',
      ...(!isInForm && { authorization: basic }),
      ...headersOf(config['oauth2.client.headers'], config['oauth2.client.header.separator']),
    };
    const startMs = clock.monotonicMs();
    const answer = await this.#send({ method: 'POST', url, headers, body: String(form), maxBytes: 1 << 20 });
    const what = () => `The token server ${new URL(url).origin} answered ${describeAnswer(answer, basic.split(' ').slice(1))}.`;
    if (answer.status === 408 || answer.status === 429 || answer.status >= 500)
      throw new OutageError(what(), { retryAfterMs: retryAfterMs(answer, clock.wallMs()) });
    if (answer.status >= 300)
      throw new LoginError(`${what()} Check oauth2.token.url, and the client's id, secret and scope.`, { key: 'oauth2.client.secret' });
    const { [config['oauth2.token.property']]: text, expires_in: seconds } = fieldsOf(answer);
    // The body is not shown, because it may have the token under another name.
    if (typeof text !== 'string' || !/^[\x21-\x7e]+$/.test(text))
      throw new ConnectorError(
        `The token server's answer is not JSON with a token in ${config['oauth2.token.property']}. Check oauth2.token.property.`,
      );
    return { text, renewAtMs: Number(seconds) > 0 ? startMs + RENEWAL * 1_000 * Number(seconds) : Number.POSITIVE_INFINITY };
  }
}

function fieldsOf(answer: HttpAnswer): Readonly<Record<string, unknown>> {
  return Object(answerJson(answer));
}
