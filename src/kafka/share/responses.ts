/** The parts that the responses of ShareFetch and ShareAcknowledge share. */
import { ErrorCodes, type FlotillaError } from '../../base/errors.ts';
import { MirrorError } from '../../broker/partition/mirror-rules.ts';
import type { QueuePartition } from '../../features/queues/operations/deliveries.ts';
import type { KafkaCall } from '../api.ts';
import { kafkaError, NO_ERROR } from '../errors.ts';
import type { NamedLeaders } from '../leaders.ts';

/** The leader field of a response that names none. Kafka's brokers send zeros, and clients read it only after NOT_LEADER_OR_FOLLOWER. */
export const NO_LEADER = { leaderId: 0, leaderEpoch: 0 } as const;
const UNKNOWN_LEADER = { leaderId: -1, leaderEpoch: -1 } as const;

export function partitionError({ operations }: KafkaCall, leaders: NamedLeaders, error: FlotillaError | undefined) {
  if (error === undefined) return { errorCode: NO_ERROR, errorMessage: null, currentLeader: NO_LEADER };
  const known = kafkaError(operations.broker, error);
  // Most retriable errors become NOT_LEADER_OR_FOLLOWER, because Java's share consumer throws on them. So does the error for a mirror topic
  // (a read-only copy from another cluster): the consumer would hide its message here, but shows it at the next heartbeat.
  const isKept = !error.retriable || error.code.startsWith('UNKNOWN_TOPIC') || error.code === 'STORAGE_ERROR';
  const errorCode =
    isKept && error.code !== 'ABORTED' && !(error instanceof MirrorError) ? known.errorCode : ErrorCodes.NOT_LEADER_OR_FOLLOWER.code;
  const unnamed = errorCode === ErrorCodes.NOT_LEADER_OR_FOLLOWER.code ? UNKNOWN_LEADER : NO_LEADER;
  return { errorCode, errorMessage: known.errorMessage, currentLeader: leaders.of(known) ?? unnamed };
}

export function byTopicId<P extends QueuePartition, View>(partitions: Iterable<P>, viewOf: (partition: P) => View) {
  const topics = Map.groupBy(partitions, ({ topicId }) => topicId);
  return Array.from(topics, ([topicId, own]) => ({ topicId, partitions: own.map(viewOf) }));
}
