/**
 * Decides how many replicas a new mirror gets. The cluster's default replication factor is not enough, because it may be 1, and a topic
 * must not lose its redundancy by moving to this cluster.
 */
import { byMachine } from '../../../base/failure-domains.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { defaultReplicationFactor } from '../../../controller/default-replicas.ts';
import { acceptsReplicas } from '../../../metadata/image.ts';
import type { SourceTopic } from '../mirrors/source.ts';
import { finding, findingAbout } from './findings.ts';
import type { SyncRound } from './sync.ts';

/** Returns the replication factor of a new mirror. Two replicas at the source become three, which Raft needs to survive one failure. */
export function replicasFor(round: SyncRound, original: SourceTopic): number {
  const { settings } = round;
  const wanted = replicasOf(original) === 2 ? 3 : replicasOf(original);
  return settings.replicas ?? Math.max(defaultOf(round), Math.min(wanted, machinesOf(round)));
}

export function replicaFindings(round: SyncRound, topics: readonly SourceTopic[]): LinkFinding[] {
  const machines = machinesOf(round);
  const needed = round.settings.replicas ?? defaultOf(round);
  const where = (holds: (topic: SourceTopic) => boolean) => topics.filter(holds).map(({ name }) => name);
  const withTwo = where((topic) => replicasOf(topic) === 2);
  const withFewer = where((topic) => replicasFor(round, topic) < replicasOf(topic));
  const two = 'These topics have two replicas. Raft needs a majority, so they need three here to survive a failure, and more disk space.';
  const fewer = 'These topics get fewer replicas than they have. Add machines first, or raise mirror.replication.factor.';
  const tooFew = `A mirror needs ${needed} replicas, but there are ${machines} machines. Add some, or set mirror.replication.factor.`;
  return [
    ...(machines < needed ? [finding('error', 'too-few-brokers', tooFew)] : []),
    ...findingAbout(withTwo, 'warning', 'two-replicas', two),
    ...findingAbout(withFewer, 'warning', 'fewer-replicas', fewer),
  ];
}

function defaultOf({ context: { broker } }: SyncRound): number {
  return defaultReplicationFactor(broker.metadata.image, broker.config.defaultReplicationFactor);
}

function replicasOf({ partitions }: SourceTopic): number {
  return partitions.reduce((fewest, { replicas }) => Math.min(fewest, replicas), partitions[0]?.replicas ?? 1);
}

/** Counts the machines that can hold replicas. Brokers that are down count too, so that a mirror created during a restart gets no fewer. */
function machinesOf({ context }: SyncRound): number {
  const { brokers } = context.broker.metadata.image;
  return byMachine([...brokers.values()].filter((broker) => acceptsReplicas({ ...broker, fenced: false }))).length;
}
