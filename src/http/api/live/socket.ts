/** `/api/live`: one WebSocket on which a page subscribes to feeds and leaves them. */
import * as v from 'valibot';
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import { errorBody } from '../../../http-server/errors.ts';
import { type ApiRequest, type ApiSocket, socketEndpoint } from '../endpoint.ts';
import { parseJson, validateShape } from '../input.ts';
import { tailFeed } from '../records/feed.ts';
import { clusterFeeds } from './cluster.ts';
import type { Feed } from './feed.ts';

/** All feeds of `/api/live`. */
const feeds: readonly Feed[] = [...clusterFeeds, tailFeed];

export const MAX_SUBSCRIPTIONS = 16;
/** The most subscriptions that a socket may have running, including ended ones whose last message is not written yet. */
const MAX_RUNNING = 256;

const id = v.pipe(v.number(), v.safeInteger());
const subscribe = v.strictObject({
  type: v.literal('subscribe'),
  id,
  feed: v.string(),
  input: v.optional(v.record(v.string(), v.unknown()), {}),
  fresh: v.optional(v.boolean(), false),
});
const receives = v.variant('type', [subscribe, v.strictObject({ type: v.literal('leave'), id })]);
const sends = v.variant('type', [
  v.object({ type: v.literal('data'), id, data: v.unknown() }),
  v.object({ type: v.literal('end'), id }),
  v.object({ type: v.literal('failed'), id, code: v.string(), message: v.string(), retriable: v.boolean() }),
]);

/** A message that a page sends on the live WebSocket, to subscribe to a feed or to leave it. */
export type LiveRequest = v.InferInput<typeof receives>;
/** A message that the broker sends to a page on the live WebSocket. */
export type LiveMessage = v.InferOutput<typeof sends>;

type Request = ApiRequest<unknown> & { readonly socket: ApiSocket };

export const liveSocket = socketEndpoint({
  id: 'live',
  path: '/api/live',
  tag: 'Live',
  summary: 'Subscribe to feeds, and leave them',
  description: `The client picks the id of each subscription. A socket has at most ${MAX_SUBSCRIPTIONS}. Feeds: ${feeds.map(({ name }) => `\`${name}\``).join(', ')}.`,
  receives,
  sends,
  handle: serve,
});

async function serve(request: Request): Promise<void> {
  const { socket, signal } = request;
  const subscriptions = new Map<number, AbortController>();
  const running = new Set<Promise<void>>();
  const ended = Promise.withResolvers<void>();
  const take = (text: unknown) => {
    const message = validateShape(receives, parseJson(String(text), 'The message'), 'The message');
    subscriptions.get(message.id)?.abort(left());
    subscriptions.delete(message.id);
    if (message.type === 'leave') return;
    if (subscriptions.size >= MAX_SUBSCRIPTIONS || running.size >= MAX_RUNNING)
      throw new FlotillaError('INVALID_REQUEST', `A socket has at most ${MAX_SUBSCRIPTIONS} subscriptions. Leave one first.`);
    const leaving = new AbortController();
    subscriptions.set(message.id, leaving);
    const run = forward(message, { ...request, signal: leaving.signal }).finally(() => {
      running.delete(run);
      if (subscriptions.get(message.id) === leaving) subscriptions.delete(message.id);
    });
    running.add(run);
  };
  const onMessage = (text: unknown) => {
    try {
      take(text);
    } catch (error) {
      ended.reject(error);
    }
  };
  socket.raw.on('message', onMessage);
  signal.addEventListener('abort', () => ended.resolve(), { once: true });
  try {
    await ended.promise;
  } finally {
    socket.raw.off('message', onMessage);
    for (const leaving of subscriptions.values()) leaving.abort(left());
  }
}

/** Sends a feed's values to the socket, and then `end` or `failed`. It never rejects. */
async function forward({ id, feed: name, input, fresh }: v.InferOutput<typeof subscribe>, request: Request): Promise<void> {
  const { socket, signal, broker } = request;
  const send = (message: LiveMessage) => (signal.aborted ? Promise.reject(signal.reason) : socket.send(message));
  try {
    const feed = feeds.find((each) => each.name === name);
    const names = feeds.map((each) => each.name).join(', ');
    if (feed === undefined) throw new FlotillaError('INVALID_REQUEST', `There is no feed ${quoted(name)}. The feeds are ${names}.`);
    const values = feed.open({ ...request, fresh, input: validateShape(v.strictObject(feed.input), input, 'The input') });
    for await (const data of values) await send({ type: 'data', id, data });
    await send({ type: 'end', id });
  } catch (error) {
    if (signal.aborted) return;
    // If the socket is gone, the error cannot be reported.
    await send({ type: 'failed', id, ...errorBody(broker.failureOf(error)) }).catch(() => undefined);
  }
}

function left(): FlotillaError {
  return new FlotillaError('ABORTED', 'The subscription was left.');
}
