/** Calls to SQL's HTTP API on real ports. */
import { once } from 'node:events';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { type RequestOptions, request as tlsRequest } from 'node:https';
import { type ClientOptions, WebSocket } from 'ws';
import { type Answer, ask } from '../../worker/http/rig.ts';

export function post(url: string, path: string, body: object, options: RequestOptions = {}): Promise<Answer> {
  return ask(url, `POST ${path}`, { ...options, body });
}

/** Starts a push query. `ended` resolves with all its text. */
export async function follow(url: string, body: object, options: RequestOptions = {}) {
  const send = url.startsWith('https') ? tlsRequest : plainRequest;
  const request = send(`${url}/query-stream`, { ...options, method: 'POST', agent: false }).end(JSON.stringify(body));
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let text = '';
  response.on('data', (chunk) => (text += chunk)).on('error', () => {});
  const ended = new Promise<string>((resolve) => response.once('close', () => resolve(response.complete ? text : 'cut off')));
  await once(response, 'data');
  return { queryId: JSON.parse(text.split('\n')[0]!).queryId as string, ended, leave: () => void request.destroy() };
}

/** Resolves with the messages of `/ws/query`, and last with the code that closed it. */
export async function messagesOf(url: string, ksql: string, options: ClientOptions = {}, protocols: string[] = []): Promise<unknown[]> {
  const socket = new WebSocket(
    `${url.replace('http', 'ws')}/ws/query?request=${encodeURIComponent(JSON.stringify({ ksql }))}`,
    protocols,
    options,
  );
  const messages: unknown[] = [];
  socket.on('message', (message) => messages.push(JSON.parse(String(message))));
  const [code] = await once(socket, 'close');
  return [...messages, code];
}
