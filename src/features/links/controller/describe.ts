/** Gathers the state of a link's mirrors from their leaders. */
import { FlotillaError } from '../../../base/errors.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { type MirrorPartition, type MirrorTopic, mirrorPartitionStates } from '../../../contracts/links.ts';
import { NO_STATUS } from '../mirrors/status.ts';
import type { LeaderMirrorStatus, LinkContext, MirrorTopicImage } from './context.ts';

/** How long each broker has to answer. The partitions of a slower broker are reported as unavailable. */
const BROKER_MS = 3_000;

/** Asks all brokers for the status of the topics' partitions. The topics must belong to one link. @throws ABORTED. */
export async function describeTopics(
  context: LinkContext,
  topics: readonly MirrorTopicImage[],
  signal: AbortSignal,
): Promise<MirrorTopic[]> {
  const link = topics[0]?.mirror.link;
  if (link === undefined) return [];
  const { statusOf } = await fetchLeaderStatuses(context, link, signal);
  return topics.map(({ topicId, name, mirror: { sourceName, promotion }, partitions: all }) => {
    const partitions = all
      .slice(0, promotion?.partitions)
      .map(({ partition }): MirrorPartition => statusOf(topicId, partition)?.status ?? unavailable(partition));
    const state = mirrorPartitionStates.find((each) => partitions.some((partition) => partition.state === each)) ?? 'unavailable';
    return { name, topicId, sourceName, state, promotedAtMs: promotion?.atMs, partitions };
  });
}

/** Asks all brokers for the link's partitions, and keeps the answer of each partition's newest leader. @throws ABORTED. */
export async function fetchLeaderStatuses(context: LinkContext, link: string, signal: AbortSignal) {
  const newest = new Map<string, LeaderMirrorStatus>();
  for (const led of await askBrokers(context, link, signal)) {
    const key = `${led.topicId} ${led.status.partition}`;
    if (led.leaderEpoch > (newest.get(key)?.leaderEpoch ?? -1)) newest.set(key, led);
  }
  return { all: [...newest.values()], statusOf: (topicId: string, partition: number) => newest.get(`${topicId} ${partition}`) };
}

/** Returns the names, such as `orders/3`, of the partitions for which `holds` returns a truthy value. */
export function partitionsWhere(
  topics: readonly MirrorTopic[],
  holds: (partition: MirrorPartition, topic: MirrorTopic) => unknown,
): string[] {
  return topics.flatMap((topic) =>
    topic.partitions.filter((each) => holds(each, topic)).map(({ partition }) => `${topic.name}/${partition}`),
  );
}

/** Returns why a partition cannot be promoted as a complete copy. A doubt that the link is still settling is no such cause yet. */
export function causeOfIncompleteness({ state, problem, doubt, isCheckingDoubt }: MirrorPartition): string | undefined {
  if (state === 'stopped' || state === 'diverged') return problem ?? '';
  return isCheckingDoubt ? undefined : doubt;
}

/** Returns the names of the mirror partitions whose records differ from their source's, or might differ. */
export function incompleteCopies(topics: readonly MirrorTopic[]): string[] {
  return partitionsWhere(topics, ({ doubt, state }) => doubt !== undefined || state === 'stopped' || state === 'diverged');
}

async function askBrokers({ broker, ledMirrors }: LinkContext, link: string, parent: AbortSignal): Promise<LeaderMirrorStatus[]> {
  const live = [...broker.metadata.image.brokers.values()].filter(({ fenced, roles }) => !fenced && roles.broker);
  const answers = live.map(({ brokerId }) =>
    withTimeout(broker.environment, BROKER_MS, parent, `asking broker ${brokerId} for its mirrors`, (signal) =>
      ledMirrors(brokerId, link, { signal, timeoutMs: BROKER_MS }),
    ).catch((error: unknown) => (error instanceof FlotillaError && !parent.aborted ? [] : Promise.reject(error))),
  );
  return (await Promise.all(answers)).flat();
}

function unavailable(partition: number): MirrorPartition {
  return { ...NO_STATUS, partition, state: 'unavailable', problem: 'Its leader does not answer. See flotilla cluster health.' };
}
