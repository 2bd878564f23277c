/**
 * The live feeds that push periodic samples to the console. A sampler, which takes the samples, belongs to one caller's SDK client, so
 * viewers share it only if they have the same rights. Samplers are dropped with the client, a minute after the caller's last request or
 * socket.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { Client } from '../../../client/index.ts';
import { type ErrorBody, errorBody } from '../../../http-server/errors.ts';
import type { LocalBroker } from '../local-broker.ts';
import type { FeedRequest } from './feed.ts';
import { eventLoopBusyMs, type Sample, Sampler, type SamplerContext } from './sampler.ts';

/** The most samplers per caller. Above it, the sampler that has been unwatched the longest is dropped with its history. */
export const MAX_SAMPLERS = 64;

/** What a sampled feed sends. */
export type SampleMessage<T> = Omit<Sample<T>, 'error'> & { readonly error?: ErrorBody };

/** Something that a feed samples periodically. */
export interface Source<T> {
  /** Identifies the source. One caller's viewers of the same key share a sampler. */
  readonly key: string;
  /** Called once per sampler. The returned function takes one sample and may keep a history. */
  start(client: Client): (signal: AbortSignal) => Promise<T>;
}

/** The parts of a subscriber's request that are needed to find or create its sampler. */
type Viewer = Pick<FeedRequest<unknown>, 'client' | 'broker' | 'signal' | 'fresh'>;

const samplerContexts = new WeakMap<LocalBroker, SamplerContext>();
const samplers = new WeakMap<Client, Map<string, Sampler<unknown>>>();

/** Yields the source's samples. `view` selects the part of each that this feed sends. @throws THROTTLING_QUOTA_EXCEEDED */
export async function* sampled<T, View = T>(
  viewer: Viewer,
  source: Source<T>,
  view?: (value: T) => View,
): AsyncGenerator<SampleMessage<View | T>> {
  for await (const { value, error, ...when } of samplerOf(viewer, source).watch(viewer.signal, viewer.fresh)) {
    if (error !== undefined) yield { ...when, error: errorBody(error) };
    else yield { ...when, value: view === undefined ? (value as T) : view(value as T) };
  }
}

/** Returns one sample, for a plain GET. It may be as old as the pause between samples. Throws the sample's error or the signal's reason. */
export async function oneSample<T>(viewer: Omit<Viewer, 'fresh'>, source: Source<T>): Promise<T> {
  for await (const { value, error } of samplerOf(viewer, source).watch(viewer.signal, false)) {
    if (error !== undefined) throw error;
    return value as T;
  }
  throw viewer.signal.reason;
}

function samplerOf<T>({ client, broker }: Pick<Viewer, 'client' | 'broker'>, { key, start }: Source<T>): Sampler<T> {
  const own = samplers.getOrInsertComputed(client, () => new Map<string, Sampler<unknown>>());
  if (!own.has(key) && own.size >= MAX_SAMPLERS) {
    const unwatched = [...own].find(([, { isWatched }]) => !isWatched);
    if (unwatched === undefined)
      throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', `You are already watching ${MAX_SAMPLERS} different views. Close some.`);
    own.delete(unwatched[0]);
  }
  const sampler = own.get(key) ?? new Sampler(samplerContextOf(broker), start(client));
  own.delete(key);
  own.set(key, sampler);
  return sampler as Sampler<T>;
}

function samplerContextOf(broker: LocalBroker): SamplerContext {
  const context = samplerContexts.get(broker) ?? {
    environment: broker.environment,
    failureOf: broker.failureOf,
    busyMs: eventLoopBusyMs,
    watched: 0,
  };
  samplerContexts.set(broker, context);
  return context;
}
