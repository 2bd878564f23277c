/**
 * A web page that somebody has open can send requests to whatever their machine reaches, a broker on its loopback among it. So where a broker answers everybody, pages of
 * other sites get nothing: neither what they ask for in their own name, nor, under a name that their site gave this machine's address, what they could then read.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { hostIn } from './answer.ts';
import { type HttpAnswer, refusal } from './routes.ts';

/** No other site can have them for its name. */
const ADDRESS = /^(?:localhost|\d+(?:\.\d+){3}|\[[\da-f:.%]+\])$/i;

/** Undefined: it may ask. `names`: what this machine is called, in lower case. */
export function refusalOf(headers: IncomingHttpHeaders, names: ReadonlySet<string>, scheme: 'http' | 'https'): HttpAnswer | undefined {
  const host = hostIn(headers.host).toLowerCase();
  // Whoever says nothing is no browser.
  if (host !== '' && !ADDRESS.test(host) && !names.has(host)) {
    return refusal(403, `this broker does not know itself as ${host}: ask for it by its address, or by its name in advertised.listeners`);
  }
  const { origin, 'sec-fetch-site': site = 'none' } = headers;
  const isOwn = origin === undefined || origin === `${scheme}://${headers.host}`;
  if (isOwn && (site === 'none' || site === 'same-origin')) return undefined;
  return refusal(403, 'pages of other sites get nothing here');
}
