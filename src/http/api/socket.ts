/** Runs an endpoint of the API on a WebSocket. */
import { errorBody } from '../../http-server/errors.ts';
import { FAILED, NORMAL, openSocket, sendText } from '../../http-server/websocket.ts';
import type { ApiRequest, SocketEndpoint } from './endpoint.ts';

export async function serveSocket(endpoint: SocketEndpoint, request: ApiRequest<Record<string, unknown>>, head: Buffer): Promise<void> {
  const { exchange, signal, broker } = request;
  const raw = openSocket(exchange, head);
  if (raw === undefined) return;
  try {
    await endpoint.handle({ ...request, socket: { raw, send: (message) => sendText(raw, JSON.stringify(message), signal) } });
    signal.throwIfAborted();
    raw.close(NORMAL);
  } catch (thrown) {
    const error = broker.failureOf(signal.aborted ? signal.reason : thrown);
    raw.send(JSON.stringify({ type: 'error', ...errorBody(error) }), () => {});
    raw.close(FAILED, error.code);
  }
}
