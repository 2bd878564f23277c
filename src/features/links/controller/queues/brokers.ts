/** Sends the controller's requests about queues to all brokers, and finds the partitions for which none has succeeded. */
import { FlotillaError } from '../../../../base/errors.ts';
import { withTimeout } from '../../../../base/timeout.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { FollowedPartition, QueuePeer } from '../../mirrors/queues/protocol.ts';
import { findingAbout } from '../findings.ts';
import type { SyncRound } from '../sync.ts';

export const BEHIND = 'queues-behind';

/**
 * How long a broker may take to answer in a periodic copy of the queues, and in the final copy before a promotion. The final copy gets more
 * time, because it waits until large queue states are transferred.
 */
const REGULAR_MS = 3_000;
const FINAL_MS = 130_000;

/** Asks all live brokers, and resolves with the answers of those that succeed. @throws ABORTED. */
export async function askBrokers<T>({ context, purpose, signal }: SyncRound, ask: (peer: QueuePeer) => Promise<T>): Promise<T[]> {
  const { metadata, environment } = context.broker;
  const timeoutMs = purpose === 'final' ? FINAL_MS : REGULAR_MS;
  const live = [...metadata.image.brokers.values()].filter(({ fenced, roles }) => !fenced && roles.broker);
  const answers = live.map(({ brokerId }) =>
    withTimeout(environment, timeoutMs, signal, `copying queues at broker ${brokerId}`, async (own) => [
      await ask(context.queuePeerAt(brokerId, { signal: own, timeoutMs })),
    ]).catch((error: unknown) => (error instanceof FlotillaError && !signal.aborted ? [] : Promise.reject(error))),
  );
  return (await Promise.all(answers)).flat();
}

/**
 * Reports the partitions whose queues are not up to date. In the final copy before a promotion, that includes the partitions for which no
 * broker has answered.
 */
export function reportUnfollowedPartitions(
  { purpose }: SyncRound,
  all: readonly { readonly topicId: string; readonly name: string; readonly partition: number }[],
  answers: readonly FollowedPartition[],
): LinkFinding[] {
  const byPartition = Map.groupBy(answers, ({ topicId, partition }) => `${topicId} ${partition}`);
  const unanswered = purpose === 'final' ? 'A leader here does not answer, or cannot reach the source.' : '';
  const failed = all.flatMap(({ topicId, name, partition }) => {
    // One answer without a problem is enough. A deposed leader may answer too, but always with a problem.
    const problems = byPartition.get(`${topicId} ${partition}`)?.map(({ problem }) => problem) ?? [unanswered];
    return problems.includes('') ? [] : [{ subject: `${name}/${partition}`, problem: problems[0] as string }];
  });
  const subjects = failed.map(({ subject }) => subject);
  return reportQueuesBehind(subjects, failed[0]?.problem ?? '');
}

export function reportQueuesBehind(subjects: readonly string[], why: string): LinkFinding[] {
  return findingAbout(subjects, 'error', BEHIND, `These queues are not up to date. ${why}`);
}
