/**
 * An OAuth issuer on the loopback interface. It gives a token to any client that asks (client credentials, RFC 6749), and publishes its
 * keys.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type CryptoKey, exportJWK, generateKeyPair, type JWK, SignJWT } from 'jose';

export const AUDIENCE = 'flotilla';

/** How the tokens of one client differ from valid ones. */
export interface TokenDefect {
  readonly clockAheadSeconds?: number;
  readonly lifeSeconds?: number;
  readonly issuer?: string;
  /** The key that signs them is not published. */
  readonly hasUnknownKey?: boolean;
}

interface SigningKey {
  readonly privateKey: CryptoKey;
  readonly published: JWK & { readonly kid: string };
}

async function newKey(kid: string): Promise<SigningKey> {
  const { privateKey, publicKey } = await generateKeyPair('RS256');
  return { privateKey, published: { ...(await exportJWK(publicKey)), kid, alg: 'RS256', use: 'sig' } };
}

export class Issuer implements AsyncDisposable {
  /** By client id. */
  readonly flaws = new Map<string, TokenDefect>();
  /** The clients that got a token with the newest key. */
  readonly servedWithNewestKey = new Set<string>();
  readonly #keys: SigningKey[] = [];
  readonly #lifeSeconds: number;
  readonly #server: Server;

  private constructor(lifeSeconds: number) {
    this.#lifeSeconds = lifeSeconds;
    this.#server = createServer(async (request, response) => {
      const body = request.url === '/keys' ? { keys: this.#keys.map(({ published }) => published) } : await this.#token(request);
      response.writeHead(200, { 'content-type': 'application/json', connection: 'close' }).end(JSON.stringify(body));
    });
  }

  static async start(lifeSeconds: number): Promise<Issuer> {
    const issuer = new Issuer(lifeSeconds);
    await issuer.rotateKey();
    await once(issuer.#server.listen(0, '127.0.0.1'), 'listening');
    return issuer;
  }

  /** The issuer's name in tokens. The keys are at `/keys`, and tokens at `/token`. */
  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Signs with a new key from now on, without notice. The old ones stay published. */
  async rotateKey(): Promise<void> {
    this.#keys.push(await newKey(`key-${this.#keys.length + 1}`));
    this.servedWithNewestKey.clear();
  }

  async #token({ headers }: IncomingMessage): Promise<object> {
    const [client = ''] = atob(headers.authorization?.replace('Basic ', '') ?? '').split(':');
    const { clockAheadSeconds = 0, lifeSeconds = this.#lifeSeconds, issuer = this.url, hasUnknownKey } = this.flaws.get(client) ?? {};
    const { privateKey, published } = hasUnknownKey ? await newKey('unknown') : this.#keys.at(-1)!;
    this.servedWithNewestKey.add(client);
    const iat = Math.floor(Date.now() / 1000) + clockAheadSeconds;
    const token = new SignJWT({ iss: issuer, aud: AUDIENCE, sub: client, iat, exp: iat + lifeSeconds });
    token.setProtectedHeader({ alg: 'RS256', kid: published.kid });
    return { access_token: await token.sign(privateKey), token_type: 'Bearer', expires_in: lifeSeconds };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = once(this.#server.close(), 'close');
    this.#server.closeAllConnections();
    await closed;
  }
}
