/** Chooses the number of replicas of a new topic whose creator has not given one. */
import { FlotillaError } from '../base/errors.ts';
import { byMachine } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';
import { acceptsReplicas, type MetadataImage } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { createTopicRecord, isAwaited, type NewTopicInput } from './topics.ts';
import type { CreateTopic } from './types.ts';

/** The smallest number with which a partition survives the loss of a machine. */
const SAFE_REPLICAS = 3;

/**
 * Returns the replication factor that applies by default. `configured` is default.replication.factor, if it is set. Machines count even
 * while they are down, drained or still starting, so that a restart does not leave a topic with fewer replicas for good.
 */
export function defaultReplicationFactor(image: MetadataImage, configured: number | undefined): number {
  if (configured !== undefined) return configured;
  const staying = [...image.brokers.values()].filter(({ roles, state }) => roles.broker && state !== 'decommissioning');
  const machines = byMachine(staying).length + unregisteredVoters(image).length;
  return Math.max(1, Math.min(SAFE_REPLICAS, machines));
}

/** Returns the voters that formed the cluster and have not registered as brokers yet. */
export function unregisteredVoters({ controllers, brokers }: MetadataImage): BrokerId[] {
  return (controllers?.voters ?? []).map(({ brokerId }) => brokerId).filter((brokerId) => !brokers.has(brokerId));
}

/**
 * Returns the records that create a topic. A request with 0 replicas gets the default replication factor. If that is three and one of the
 * machines cannot take a replica yet, the topic starts with two, and an `owedReplicas` record makes the balancer add the third later.
 * Throws like {@link createTopicRecord}.
 */
export function newTopicRecords(
  image: MetadataImage,
  request: CreateTopic,
  configured: number | undefined,
  draw: NewTopicInput,
): MetadataRecord[] {
  if (request.replicas !== 0) return [createTopicRecord(image, request, draw)];
  const wanted = defaultReplicationFactor(image, configured);
  if (configured !== undefined || wanted === 1) return [createTopicRecord(image, { ...request, replicas: wanted }, draw)];
  const brokers = [...image.brokers.values()];
  const live = byMachine(brokers.filter(acceptsReplicas)).length;
  const placeable = byMachine(brokers.filter((broker) => acceptsReplicas(broker) || isAwaited(broker))).length;
  // Skips this check for an existing topic, so that the caller gets TOPIC_ALREADY_EXISTS however many brokers are down.
  if (live <= wanted / 2 && !image.topicIds.has(request.name)) throw tooFewLive(wanted, live);
  const replicas = Math.min(wanted, placeable);
  const created = createTopicRecord(image, { ...request, replicas }, draw);
  if (replicas === wanted) return [created];
  return [created, { type: 'owedReplicas', topicId: draw.topicId, count: wanted - replicas }];
}

function tooFewLive(wanted: number, live: number): FlotillaError {
  return new FlotillaError(
    'INVALID_REPLICATION_FACTOR',
    `A topic gets ${wanted} replicas by default, but only ${live} of the machines can take one now. Start or undrain the other brokers, or give the number of replicas.`,
  );
}
