/**
 * Gives a new queue a position at the end of each partition, before its first worker joins. Workers then never ask for the end, so a
 * partition in which the queue has no position later is read from its beginning, and no job is skipped.
 */
import { pause } from '../../../base/pause.ts';
import { mapInSlices } from '../../../base/slices.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { Caller } from '../../../broker/access/caller.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { type CommandContext, runAtLeaders } from './commands.ts';
import { type ExtendContext, extendQueue } from './unattended.ts';

/** How long the start waits for partitions without a leader. That covers an election. */
const PATIENCE_MS = 5_000;
const ATTEMPT_MS = 1_000;
const RETRY_MS = 200;
const STARTED_TOGETHER = 256;

/** It keeps the positions that the queue has, also from before an expiry. @throws UNKNOWN_TOPIC_OR_PARTITION. */
export async function startAtEnds(context: CommandContext & ExtendContext, groupId: string, topic: string, caller: Caller): Promise<void> {
  const { broker, host } = context;
  const { environment } = broker;
  const topicId = broker.partitions.topicIdOf(topic);
  const beganMs = environment.monotonicMs();
  const elapsedMs = () => Math.ceil(environment.monotonicMs() - beganMs);
  const describe = { type: 'describe', groupId, topic, partitions: [{ partition: 0, offsets: [] }], limit: 0 } as const;
  const [first] = await runAtLeaders(context, describe, { caller, signal: undefined, timeoutMs: ATTEMPT_MS, forwarded: false });
  // A queue that comes back after its expiry has started already.
  if (first?.expiredPartitionCount !== undefined) return;

  /** Resolves with whether to try again. */
  const attempt = async (partition: number) => {
    // A late attempt goes back to the time of the start, because producers may have reached a new leader first.
    const request = { groupId, topicId, partition, ageMs: elapsedMs() < RETRY_MS ? 0 : elapsedMs() };
    try {
      await withTimeout(environment, ATTEMPT_MS, undefined, 'starting a queue', (signal) =>
        extendQueue(context, request, { signal, timeoutMs: ATTEMPT_MS }),
      );
      return false;
    } catch (error) {
      return failureOf(broker, error).retriable;
    }
  };
  let pending = Array.from({ length: host.context.partitionCountOf(topic) }, (_, partition) => partition);
  for (;;) {
    const isRetried = await mapInSlices(pending, environment, STARTED_TOGETHER, attempt);
    pending = pending.filter((_, at) => isRetried[at]);
    if (pending.length === 0 || elapsedMs() >= PATIENCE_MS) return;
    await pause(environment, RETRY_MS, undefined);
  }
}
