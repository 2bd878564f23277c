/** Finds the credentials in a request's headers. */
import type { IncomingHttpHeaders } from 'node:http';

/**
 * A browser cannot set headers on a WebSocket. Instead it offers two subprotocols: `flotilla`, and this prefix followed by the header's
 * value in base64url.
 */
const AUTHORIZATION_PROTOCOL = 'flotilla.authorization.';

export function authorizationOf({ authorization, 'sec-websocket-protocol': protocols }: IncomingHttpHeaders): string | undefined {
  const offered = protocols?.split(/[\s,]+/).find((each) => each.startsWith(AUTHORIZATION_PROTOCOL));
  return offered === undefined ? authorization : Buffer.from(offered.slice(AUTHORIZATION_PROTOCOL.length), 'base64url').toString();
}
