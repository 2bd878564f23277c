/**
 * A web page that somebody has open can send requests to whatever their machine reaches, such as a broker on its loopback. So a broker refuses pages of other
 * origins, and host names that it does not know: a site can point its own name at this machine, and then count as the same origin.
 */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { hostIn } from './answer.ts';

/** No other site can have them for its name. */
const ADDRESS = /^(?:localhost|\d+(?:\.\d+){3}|\[[\da-f:.%]+\])$/i;

export class PageRules {
  readonly #names: ReadonlySet<string>;
  readonly #origins: ReadonlySet<string>;

  /** `names`: what this machine is called. `origins`: the pages that may call, whose hosts count as names, since a proxy passes its own on. */
  constructor(names: readonly string[], origins: readonly string[] = []) {
    const ofOrigins = origins.map((origin) => hostIn(origin.replace(/^.*\/\//, '')));
    this.#names = new Set([...names, ...ofOrigins].map((name) => name.toLowerCase()));
    this.#origins = new Set(origins);
  }

  /** Undefined: it may ask. `isPublic`: a link on any site may lead to what it asks for. */
  refusalOf(headers: IncomingHttpHeaders, scheme: 'http' | 'https', isPublic: boolean): string | undefined {
    const host = hostIn(headers.host).toLowerCase();
    // Whoever says nothing is no browser.
    if (host !== '' && !ADDRESS.test(host) && !this.#names.has(host))
      return `This broker does not know itself as ${host}. Use its address, or add the name to flotilla.http.allowed.hosts.`;
    const { origin, 'sec-fetch-site': site = 'none', 'sec-fetch-dest': destination } = headers;
    if (origin !== undefined && this.#origins.has(origin)) return undefined;
    const isOwn = origin === undefined || origin === `${scheme}://${headers.host}`;
    if (isOwn && (site === 'none' || site === 'same-origin' || (isPublic && destination === 'document'))) return undefined;
    return `Pages of other origins may not call this broker. To allow ${origin ?? 'one'}, add it to flotilla.http.allowed.origins.`;
  }

  /** What lets a listed origin read an answer. Undefined: the request is from none. */
  sharingWith({ origin }: IncomingHttpHeaders): Readonly<Record<string, string>> | undefined {
    if (origin === undefined || !this.#origins.has(origin)) return undefined;
    return { 'access-control-allow-origin': origin, 'access-control-expose-headers': '*' };
  }
}

/** The answer to a listed origin's preflight request. */
export function preflightHeaders(headers: IncomingHttpHeaders): OutgoingHttpHeaders {
  return {
    'access-control-allow-methods': 'GET, HEAD, POST, PUT, PATCH, DELETE',
    'access-control-allow-headers': headers['access-control-request-headers'] ?? '',
    'access-control-allow-private-network': 'true',
    'access-control-max-age': '600',
  };
}
