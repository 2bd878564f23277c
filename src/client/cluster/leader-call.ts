/** Calls the leader of one partition. */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import { abortable, linkSignals, retryDelayMs, sleep, throwIfAborted } from '../wait.ts';
import { ATTEMPT_TIMEOUT_MS, type CallOptions, DEFAULT_CALL_TIMEOUT_MS, fromWire, inTime } from './calls.ts';
import type { Cluster } from './cluster.ts';

/** Retries retriable errors until the timeout. The method's response must report errors in its field `error`. */
export async function callLeader<M extends DescMethod>(
  { environment, metadata, channels, closing }: Cluster,
  method: M,
  request: MessageShape<M['input']> & { readonly topic: string; readonly partition: number },
  options: CallOptions,
): Promise<MessageShape<M['output']>> {
  const { topic, partition } = request;
  const deadlineMs = environment.monotonicMs() + (options.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS);
  const leftMs = () => Math.max(1, Math.ceil(deadlineMs - environment.monotonicMs()));
  const { signal, release } = linkSignals(options.signal, closing);
  const attempt = async (isRetry: boolean) => {
    if (isRetry) await abortable(metadata.refresh(), signal);
    const leader = metadata.leader(topic, partition);
    if (leader === undefined) throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `${topic}-${partition} has no leader.`);
    const timeoutMs = Math.min(leftMs(), ATTEMPT_TIMEOUT_MS);
    const response = await channels.get(leader.address).unary(method, request, { timeoutMs, signal });
    const { error } = response as { readonly error?: WireError };
    if (error?.leader) metadata.applyHint(topic, partition, error.leader);
    if (error) throw fromWire(error);
    return response;
  };
  try {
    for (let round = 1; ; round++) {
      await metadata.topicWith(topic, partition, signal);
      try {
        return await attempt(round > 1);
      } catch (error) {
        throwIfAborted(signal);
        if (!(error instanceof FlotillaError && error.retriable)) throw error;
        await sleep(environment, Math.min(retryDelayMs(round, environment), leftMs()), signal);
        if (environment.monotonicMs() < deadlineMs) continue;
        const late = `The leader of ${topic}-${partition} did not answer ${inTime(options)}. Last error: ${sentenceOf(error)}`;
        throw new FlotillaError('REQUEST_TIMED_OUT', late, { cause: error });
      }
    }
  } finally {
    release();
  }
}
