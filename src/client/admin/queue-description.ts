/** The description of a queue and its partitions, and its conversion from a coordinator's response. */

import type { FlotillaError } from '../../base/errors.ts';
import type { QueueHealth, QueuePartitionResult, QueueResponse, QueueTally } from '../../gen/flotilla/v1/queue_pb.ts';
import { fromWire } from '../cluster/calls.ts';
import type { JobIdCounts } from './jobs.ts';
import { limitsOf, type QueueLimits } from './queue-limits.ts';

/** Identifies a queue, which is the state of one group on one topic. */
export interface QueueName {
  readonly topic: string;
  readonly group: string;
}

/** The number of a queue's records in each state. Times are in milliseconds since the epoch. */
export interface QueueCounts {
  /**
   * The number of records that are due and not locked by any worker. Only the first 20,000 unread records of a partition are inspected, so
   * delayed records beyond those are counted here too.
   */
  readonly waiting: number;
  /** The records that are not due yet, including retries. */
  readonly delayed: number;
  readonly inWork: number;
  /** The dead letters. A partition keeps up to 100,000, for as long as the topic keeps their records. */
  readonly dead: number;
  /** The records that retention removed before they were done. */
  readonly lost: number;
  /** Since when the oldest waiting record has been due. Undefined if none waits. */
  readonly waitingSince: number | undefined;
  /** When the next delayed record is due. */
  readonly nextDueAt: number | undefined;
}

export interface QueuePartition extends QueueCounts {
  readonly partition: number;
  /** The offset before which all records are accepted or dead. Undefined if no worker has asked this partition yet, or with an `error`. */
  readonly startOffset: number | undefined;
  readonly endOffset: number | undefined;
  /** Why the partition's records are not being delivered or finished, if there is a problem. */
  readonly problem: string | undefined;
  /** Set if the partition's leader did not answer. The counts are 0 then. */
  readonly error: FlotillaError | undefined;
  /** Milliseconds since the leader last delivered a record or ended a lock. */
  readonly idleMs?: number | undefined;
  /**
   * Counts the deliveries that have ended, so that a caller can compute rates. A new leader counts from 0. `failed` counts the records that
   * were released or rejected, or whose lock expired.
   */
  readonly outcomes?: { readonly accepted: number; readonly failed: number } | undefined;
  /** The number of waiting records that are blocked by an earlier record with the same key. */
  readonly blocked?: number | undefined;
  /** Whether a delayed record prevents retention from deleting the records from `startOffset` on. */
  readonly isHeld?: boolean | undefined;
  /** Retention by age keeps the unfinished records before this offset. */
  readonly keptTo?: number | undefined;
  /** The offset of the first job that is unfinished or has failed. Retention by age keeps the log from there on. */
  readonly keptFrom?: number | undefined;
  /** Whether a pause or a limit has kept records from a worker in the last 15 s. */
  readonly isLimited?: boolean | undefined;
  /**
   * True if the partition is a read-only mirror of another cluster's partition. It takes no workers, and the counts are those of the
   * source.
   */
  readonly isMirror?: boolean | undefined;
  /** Why the group gets fewer records than its rate or concurrency limit allows. Undefined if there is no such problem. */
  readonly limitProblem?: string | undefined;
  /** The group's `errors.deadletterqueue.topic.name`. */
  readonly deadLetterTopic?: string | undefined;
  /** The number of dead letters that cannot be written to the dead letter topic, and the offset of the first. `problem` says why. */
  readonly uncopied?: { readonly count: number; readonly offset: number } | undefined;
  readonly losses?: QueueLosses | undefined;
  /** Statistics on the partition's job ids. Undefined if the partition never had a job id. */
  readonly jobIds?: JobIdCounts | undefined;
}

/**
 * The records that a group did not finish, by what happened to them. The counts survive retention and a reset of the queue. Each of them is
 * undefined while it is 0.
 */
export interface QueueLosses {
  /**
   * When the counting began, in milliseconds since the epoch. Until it has begun, the counts are derived from the queue's current `dead`
   * and `lost`.
   */
  readonly since: number | undefined;
  /** The records that became dead letters, except those that expired. */
  readonly died: QueueLoss | undefined;
  readonly expired: QueueLoss | undefined;
  /** The records that were removed from the topic before they were done. */
  readonly deleted: QueueLoss | undefined;
}

/** The number of records that were lost in one way, with the details of the last one. */
export interface QueueLoss {
  readonly count: number;
  /** How many of these records an operator has retried or discarded. */
  readonly cleared: number;
  readonly offset: number | undefined;
  /** When the last record was lost, in milliseconds since the epoch. */
  readonly at: number | undefined;
  readonly cause: DeadLetterCause | undefined;
  /** The reason that the last record's worker gave. The caller sees it only with the right to read the topic. */
  readonly message: string | undefined;
}

export interface QueueDescription extends QueueName, QueueCounts {
  readonly workers: readonly { readonly memberId: string; readonly clientId: string; readonly host: string }[];
  readonly partitions: readonly QueuePartition[];
  /** The topic's records that were skipped so far, because an earlier job had their id. Undefined if it never had a job id. */
  readonly duplicates?: number | undefined;
  /** The number of the topic's jobs that were cancelled so far. Undefined if it never had a job id. */
  readonly cancelled?: number | undefined;
  /** The group's pause and its rate and concurrency limits. Undefined if the group is not paused and has no limit. */
  readonly limits?: QueueLimits | undefined;
}

/** Why a record became a dead letter. `exhausted`: it reached `share.delivery.count.limit`. `unreadable`: its batch cannot be decoded. */
export type DeadLetterCause = 'rejected' | 'exhausted' | 'expired' | 'unreadable';

/** The causes of dead letters, in the order of their numbers in the protocol. */
export const deadLetterCauses: readonly DeadLetterCause[] = ['rejected', 'exhausted', 'expired', 'unreadable'];

/** Converts a DescribeQueue response, and adds up the counts of its partitions. */
export function queueFromWire(name: QueueName, response: QueueResponse): QueueDescription {
  const partitions = response.partitions.map(partitionFromWire);
  const sum = (field: 'waiting' | 'delayed' | 'inWork' | 'dead' | 'lost') => partitions.reduce((total, each) => total + each[field], 0);
  const first = (field: 'waitingSince' | 'nextDueAt') => partitions.flatMap((each) => each[field] ?? []).sort((a, b) => a - b)[0];
  return {
    ...name,
    waiting: sum('waiting'),
    delayed: sum('delayed'),
    inWork: sum('inWork'),
    dead: sum('dead'),
    lost: sum('lost'),
    waitingSince: first('waitingSince'),
    nextDueAt: first('nextDueAt'),
    partitions,
    limits: limitsOf(response),
    ...skippedIn(partitions),
    workers: response.workers.map(({ memberId, clientId, host }) => ({ memberId, clientId, host })),
  };
}

function partitionFromWire({ partition, description, error }: QueuePartitionResult): QueuePartition {
  const {
    waiting = 0,
    delayed = 0,
    inWork = 0,
    dead = 0,
    lost = 0,
    startOffset,
    endOffset,
    waitingSinceMs,
    nextDueMs,
    problem,
  } = description ?? {};
  const outcomes = description?.health?.outcomes;
  return {
    partition,
    waiting,
    delayed,
    inWork,
    dead,
    lost,
    waitingSince: waitingSinceMs,
    nextDueAt: nextDueMs,
    startOffset,
    endOffset,
    problem: problem || undefined,
    error: error && fromWire(error),
    ...(description?.health && healthFromWire(description.health)),
    ...(description?.health?.jobIds && { jobIds: jobIdsFromWire(description.health.jobIds) }),
    outcomes: outcomes && { accepted: outcomes.accepted, failed: outcomes.failed },
  };
}

function healthFromWire(health: QueueHealth) {
  const { idleMs, blocked, isHeld, deadLetterTopic, uncopied, firstUncopied, sinceMs, died, expired, deleted } = health;
  return {
    idleMs,
    blocked,
    isHeld,
    keptFrom: health.keptFrom,
    keptTo: health.keptTo,
    isLimited: health.isLimited,
    ...(health.isMirror && { isMirror: true }),
    limitProblem: health.limitProblem || undefined,
    deadLetterTopic: deadLetterTopic || undefined,
    uncopied: uncopied === 0 ? undefined : { count: uncopied, offset: firstUncopied },
    losses: { since: sinceMs || undefined, died: lossFromWire(died), expired: lossFromWire(expired), deleted: lossFromWire(deleted) },
  };
}

function jobIdsFromWire({ duplicates, cancelled, misplaced, known, haveMoved }: JobIdCounts): JobIdCounts {
  return { duplicates, cancelled, misplaced, known, haveMoved };
}

function skippedIn(partitions: readonly QueuePartition[]): Pick<QueueDescription, 'duplicates' | 'cancelled'> {
  const counts = partitions.flatMap(({ jobIds }) => jobIds ?? []);
  const sum = (field: 'duplicates' | 'cancelled') => counts.reduce((total, each) => total + each[field], 0);
  return counts.length === 0 ? {} : { duplicates: sum('duplicates'), cancelled: sum('cancelled') };
}

function lossFromWire(tally: QueueTally | undefined): QueueLoss | undefined {
  if (tally === undefined || tally.count === 0) return undefined;
  const { count, cleared, offset: last, atMs, cause, message } = tally;
  return {
    count,
    cleared,
    offset: atMs === 0 ? undefined : last,
    at: atMs || undefined,
    cause: deadLetterCauses[cause - 1],
    message: message || undefined,
  };
}
