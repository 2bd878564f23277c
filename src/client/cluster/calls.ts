/** Calls to any broker that answers, tried again while it may help. */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import { METADATA_INDEX_HEADER } from '../../rpc/types.ts';
import { abortSignal, duration, type Reads } from '../options/values.ts';
import { linkSignals, retryDelayMs, sleep, throwIfAborted } from '../wait.ts';
import type { Cluster } from './cluster.ts';
import { neverConnected } from './connection-failure.ts';
import { type FailedCall, isHandshakeFailure, throwIfUntrusted } from './refusals.ts';

export interface CallOptions {
  /** Aborts the call with ABORTED. What the cluster already began goes on. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds for the whole call with its retries; default 30,000. Then REQUEST_TIMED_OUT. */
  readonly timeoutMs?: number | undefined;
}

export const callReads: Reads<CallOptions> = { signal: abortSignal, timeoutMs: duration };

export const DEFAULT_CALL_TIMEOUT_MS = 30_000;

/** Fewer milliseconds than any call takes over a network; somebody may have meant seconds. */
const LIKE_SECONDS = 60;

/** `in time`, for the message of a call whose time was over. */
export function inTime({ timeoutMs = DEFAULT_CALL_TIMEOUT_MS }: CallOptions = {}): string {
  return timeoutMs > LIKE_SECONDS ? 'in time' : `in time (timeoutMs is ${Math.ceil(timeoutMs)} milliseconds)`;
}

/** For work of several calls: the options of the next one, with the time that is left for all. */
export function clock({ environment }: Pick<Cluster, 'environment'>, options: CallOptions | undefined): () => CallOptions {
  const deadline = environment.monotonicMs() + (options?.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS);
  return () => ({ signal: options?.signal, timeoutMs: Math.max(1, deadline - environment.monotonicMs()) });
}

/** One broker's share of a call's time, so that a hung broker leaves time for the others. */
const ATTEMPT_TIMEOUT_MS = 10_000;

/** The error of an answer, as what the SDK throws. */
export function fromWire(error: WireError): FlotillaError {
  return FlotillaError.fromNumber(error.code, error.message);
}

/** Whether another try may help: by our own table, or by what the broker says of a code that this client doesn't know. */
export function isRetriable(error: WireError): boolean {
  return error.retriable || fromWire(error).retriable;
}

/** Errors of calls that may have been carried out: the answer was lost, or who was asked ceased to lead before it knew. */
const DOUBTFUL = new Set(['NETWORK_EXCEPTION', 'REQUEST_TIMED_OUT', 'NOT_CONTROLLER', 'NOT_COORDINATOR']);

export function isInDoubt(error: FlotillaError): boolean {
  return DOUBTFUL.has(error.code) && !neverConnected(error);
}

/**
 * A unary call to any broker that answers, tried again with backoff while the error is retriable and time is left.
 * @param attempt makes one call with the milliseconds it may take, and throws a FlotillaError for an error in the answer. `mayBeDone`: one before it may have been
 *   carried out
 */
export async function withRetries<T>(
  cluster: Cluster,
  options: CallOptions | undefined,
  attempt: (address: string, timeoutMs: number, signal: AbortSignal, mayBeDone: boolean) => Promise<T>,
): Promise<T> {
  const { environment, metadata } = cluster;
  const deadline = environment.monotonicMs() + (options?.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS);
  const { signal, release } = linkSignals(options?.signal, cluster.closing);
  let mayBeDone = false;
  // Of an earlier round, where the time is over before any broker is asked again.
  let failure: unknown;
  try {
    for (let round = 1; ; round++) {
      const failures: FailedCall[] = [];
      for (const address of metadata.addressesForCalls()) {
        throwIfAborted(signal);
        const left = deadline - environment.monotonicMs();
        if (left <= 0) break;
        try {
          const answer = await attempt(address, Math.ceil(Math.min(left, ATTEMPT_TIMEOUT_MS)), signal, mayBeDone);
          metadata.answeredAt(address);
          return answer;
        } catch (error) {
          throwIfAborted(signal);
          failures.push({ address, error });
          if (isHandshakeFailure(error)) continue;
          if (!(error instanceof FlotillaError && error.retriable)) throw error;
          failure = error;
          mayBeDone ||= isInDoubt(error);
        }
      }
      throwIfUntrusted(failures, cluster.channels);
      if (environment.monotonicMs() >= deadline) {
        const last = failure === undefined ? '' : `; the last error: ${messageOf(failure)}`;
        throw new FlotillaError('REQUEST_TIMED_OUT', `no broker answered ${inTime(options)}${last}`, { cause: failure });
      }
      await sleep(environment, Math.min(retryDelayMs(round, environment), deadline - environment.monotonicMs()), signal);
    }
  } finally {
    release();
  }
}

/** A call to any broker, for an answer that holds its error. `mayBeDone`: see {@link withRetries}. */
export function callAny<M extends DescMethod>(
  cluster: Cluster,
  method: M,
  request: (timeoutMs: number) => MessageShape<M['input']>,
  errorOf: (answer: MessageShape<M['output']>, mayBeDone: boolean) => WireError | undefined,
  options?: CallOptions,
): Promise<MessageShape<M['output']>> {
  return withRetries(cluster, options, async (address, timeoutMs, signal, mayBeDone) => {
    const { changedAt } = cluster.metadata;
    const headers = changedAt === 0n ? undefined : { [METADATA_INDEX_HEADER]: String(changedAt) };
    const answer = await cluster.channels.get(address).unary(method, request(timeoutMs), { timeoutMs, signal, headers });
    const error = errorOf(answer, mayBeDone);
    if (error) throw fromWire(error);
    // What a broker merely knows, another need not know yet; what this client did, it is to see.
    if ('metadataIndex' in answer && method.name !== Admin.method.metadata.name) cluster.metadata.changed(answer.metadataIndex as bigint);
    return answer;
  });
}
