/** Restores a cluster, a topic or one partition from a backup, and waits until its partitions have leaders. */

import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { many } from '../../base/format-value.ts';
import { type TopicId, topicIdToBytes } from '../../base/ids.ts';
import { CHECKING_CODE, type RestoreReport } from '../../contracts/restore.ts';
import {
  type DescribeRestoreRequest,
  DescribeRestoreRequestSchema,
  RestoreClusterRequestSchema,
  RestorePartitionRequestSchema,
  type RestoreResponse,
  Restores,
  RestoreTopicRequestSchema,
} from '../../gen/flotilla/v1/restore_pb.ts';
import { type CallOptions, callAny, callReads, fromWire, shareDeadline } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callBroker, fetchMetadata, withCancellation } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { readTime } from '../options/place.ts';
import { callback, flag, nonEmptyText, type OptionReaders, topicName } from '../options/values.ts';
import { sleep } from '../wait.ts';
import { lostRecordsFromWire } from './backups.ts';
import { FinalError, throwIfFinal } from './final-error.ts';
import { readCall, recoveryPlan, recoveryReads } from './input.ts';

const DEFAULT_TIMEOUT_MS = 3_600_000;
/** The timeout for starting a restore. A store that is down, or a cluster without a controller, is reported after this long. */
const BEGIN_TIMEOUT_MS = 120_000;
const POLL_MS = 200;
/**
 * If a partition has a problem that needs an operator, the wait for the restore fails once no other partition has finished for this long.
 */
const STALL_MS = 15_000;

export interface RestoreSource {
  /** The old cluster's `flotilla.remote.storage.url`. The brokers read it with their own login. */
  readonly from: string;
  /** The old cluster's id. It is needed if the store has backups of several other clusters. */
  readonly cluster?: string | undefined;
  /** The id of the backup to restore. Default: the newest. */
  readonly backup?: string | undefined;
  /** Chooses the last backup from before this time, given as a Date or in milliseconds since the epoch. */
  readonly at?: Date | number | undefined;
  /** Reads the old records where they are, instead of copying them into this cluster's store in the background. Default: false. */
  readonly inPlace?: boolean | undefined;
}

export interface RestoreOptions extends CallOptions {
  /** Checks and reports everything, and changes nothing. */
  readonly validateOnly?: boolean | undefined;
  /** Restores a backup although the store lacks some of its records. The report lists them in `lost`. Default: false. */
  readonly allowIncomplete?: boolean | undefined;
  /** How long to wait, in milliseconds. The brokers continue the restore after a timeout. Default: one hour. */
  readonly timeoutMs?: number | undefined;
  /** Called several times a second while the brokers fill the partitions. */
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

export interface RestoreTopicOptions extends RestoreOptions {
  /** The name of the restored topic. Under another name, it has no retention. Default: that of the deleted one. */
  readonly as?: string | undefined;
  /** The deleted topic's id. It is needed if several deleted topics had the name. */
  readonly topicId?: string | undefined;
  /**
   * Restores a copy from the last backup before this time, given as a Date or in milliseconds since the epoch. The topic need not be
   * deleted, but the copy's name must be free.
   */
  readonly at?: Date | number | undefined;
  /** Like `at`, but chooses the backup by its id. */
  readonly backup?: string | undefined;
  /** Whether the groups and queues get their positions from the backup. Default: only if the topic keeps its name. */
  readonly groups?: boolean | undefined;
  /** If false, the call resolves as soon as the topic is created. Follow the restore with `describeRestore` then. Default: true. */
  readonly wait?: boolean | undefined;
}

export interface RestorePartitionOptions extends RestoreOptions {
  /** Confirms that the records which were written after the backup are given up. */
  readonly acceptDataLoss: true;
  /** The id of the backup to restore. Default: the newest that has the partition. */
  readonly backup?: string | undefined;
  /** Proceeds even if the offsets that only the bucket knows cannot be read, as when the newest backup is damaged. Default: false. */
  readonly force?: boolean | undefined;
}

export interface RestoreProgress {
  readonly partitions: number;
  /** The partitions that have no leader yet. */
  readonly waiting: number;
  /** Why some replicas cannot read the backup. They keep trying. */
  readonly problems: readonly string[];
}

const sourceReads: OptionReaders<RestoreSource> = {
  from: nonEmptyText,
  cluster: nonEmptyText,
  backup: nonEmptyText,
  at: readTime,
  inPlace: flag,
};
const optionReads: OptionReaders<RestoreOptions> = { ...callReads, validateOnly: flag, allowIncomplete: flag, onProgress: callback };
const topicReads: OptionReaders<RestoreTopicOptions> = {
  ...optionReads,
  as: topicName,
  topicId: nonEmptyText,
  at: readTime,
  backup: nonEmptyText,
  groups: flag,
  wait: flag,
};

const partitionReads: OptionReaders<RestorePartitionOptions> = {
  ...optionReads,
  acceptDataLoss: recoveryReads.acceptDataLoss,
  backup: nonEmptyText,
  force: flag,
};

const errorOf = ({ error }: Pick<RestoreResponse, 'error'>) => error;

export async function restoreCluster(cluster: Cluster, source: unknown, given: unknown): Promise<RestoreReport> {
  const wanted = readCall(cluster.observer, 'restoreCluster', source, sourceReads, { required: ['from'] });
  const options = readCall(cluster.observer, 'restoreCluster', given, optionReads);
  const { from: url, cluster: clusterId = '', backup: backupId = '', at, inPlace = false } = wanted;
  const request = create(RestoreClusterRequestSchema, { url, clusterId, backupId, inPlace, ...timeField(at), ...flagsOf(options) });
  return restore(cluster, {}, options, (call, check) => callAny(cluster, Restores.method.restoreCluster, () => request, check, call));
}

export async function restoreTopic(cluster: Cluster, topic: unknown, given: unknown): Promise<RestoreReport> {
  const name = topicName(topic, 'name');
  const {
    as: newName = name,
    topicId = '',
    backup: backupId = '',
    at,
    groups,
    ...options
  } = readCall(cluster.observer, 'restoreTopic', given, topicReads);
  const request = create(RestoreTopicRequestSchema, {
    name,
    newName,
    topicId,
    backupId,
    ...(groups !== undefined && { groups }),
    ...timeField(at),
    ...flagsOf(options),
  });
  return restore(cluster, { topic: newName }, options, (call, check) =>
    callAny(cluster, Restores.method.restoreTopic, () => request, check, call),
  );
}

export async function restorePartition(cluster: Cluster, plan: unknown, given: unknown): Promise<RestoreReport> {
  const options = readCall(cluster.observer, 'restorePartition', given, partitionReads, { required: ['acceptDataLoss'] });
  const { topic, topicId, partition, generation, term } = recoveryPlan(plan, 'plan');
  const { backup: backupId = '', force = false } = options;
  const target = { topic, topicId: topicIdToBytes(topicId as TopicId), partition, generation, term };
  const request = create(RestorePartitionRequestSchema, { ...target, backupId, force, ...flagsOf(options) });
  const begin: BeginRestore = (call, check) => {
    const checkAndStopIfFinal: typeof errorOf = (response) => throwIfFinal(check(response));
    return callAny(cluster, Restores.method.restorePartition, () => request, checkAndStopIfFinal, call);
  };
  return restore(cluster, { topic, partition }, options, begin);
}

function timeField(at: Date | number | undefined) {
  return at === undefined ? {} : { atMs: Number(at) };
}

function flagsOf({ validateOnly = false, allowIncomplete = false }: RestoreOptions) {
  return { validateOnly, allowIncomplete };
}

/** Sends the request that begins a restore, with retries. `check` returns the error of each response. */
type BeginRestore = (call: CallOptions, check: typeof errorOf) => Promise<RestoreResponse>;

/** Begins the restore. It keeps asking beyond {@link BEGIN_TIMEOUT_MS} while the controller answers that it is checking the backup. */
async function beginAfterCheck({ environment }: Cluster, begin: BeginRestore, deadlineMs: number, { signal }: CallOptions) {
  for (;;) {
    let isChecking = false;
    const check: typeof errorOf = ({ error }) => {
      isChecking = error !== undefined && fromWire(error).code === CHECKING_CODE;
      return error;
    };
    try {
      return await begin({ signal, timeoutMs: Math.min(Math.ceil(deadlineMs - environment.monotonicMs()), BEGIN_TIMEOUT_MS) }, check);
    } catch (error) {
      if (!isChecking || signal?.aborted || environment.monotonicMs() + POLL_MS >= deadlineMs) throw error;
    }
  }
}

/** The partitions that a restore fills. An empty scope means the whole cluster. */
interface RestoreScope {
  readonly topic?: string;
  readonly partition?: number;
}

/** Begins a restore, and waits for the leaders of the partitions in `scope`. */
async function restore(cluster: Cluster, scope: RestoreScope, options: RestoreTopicOptions, begin: BeginRestore) {
  const { environment } = cluster;
  const { signal, timeoutMs = DEFAULT_TIMEOUT_MS, validateOnly, wait = true, onProgress } = options;
  const left = shareDeadline(cluster, { signal, timeoutMs });
  const deadlineMs = environment.monotonicMs() + timeoutMs;
  const response = await beginAfterCheck(cluster, begin, deadlineMs, { signal });
  const report = reportFromWire(response);
  if (validateOnly || !wait) return report;
  const request = create(DescribeRestoreRequestSchema, { ...scope, metadataIndex: response.metadataIndex });
  const partitions = report.topics.reduce((sum, each) => sum + each.partitions.length, 0);
  let last = { waiting: partitions, atMs: environment.monotonicMs() };
  for (;;) {
    const { waiting, problems, isLasting } = await fetchProgress(cluster, request, left());
    onProgress?.({ partitions, waiting, problems });
    if (waiting === 0) return report;
    const atMs = environment.monotonicMs();
    if (waiting !== last.waiting) last = { waiting, atMs };
    const state = `The restore still waits for ${waiting} of ${many(partitions, 'partition')}. The brokers keep trying. Run it again to wait.`;
    const message = [state, ...problems].join('\n  ');
    if (isLasting && atMs - last.atMs >= STALL_MS) throw new FinalError('STORAGE_ERROR', message);
    if (atMs + 2 * POLL_MS >= deadlineMs) throw new FlotillaError('REQUEST_TIMED_OUT', message);
    await withCancellation(cluster, options, (either) => sleep(environment, POLL_MS, either));
  }
}

/** See Admin.describeRestore. */
export async function describeRestore(cluster: Cluster, name: unknown, options: CallOptions): Promise<RestoreProgress> {
  const topic = topicName(name, 'name');
  const { partitions, waiting, problems } = await fetchProgress(cluster, create(DescribeRestoreRequestSchema, { topic }), options);
  if (!partitions)
    throw new FlotillaError('RESOURCE_NOT_FOUND', `There is no restored topic ${topic}. Its restore has not begun, or it was deleted.`);
  return { partitions, waiting, problems };
}

/** Fetches how many partitions are still waiting. It asks every broker for problems, because each knows only its own. */
async function fetchProgress(cluster: Cluster, request: DescribeRestoreRequest, options: CallOptions) {
  const { describeRestore } = Restores.method;
  const { partitions, waiting } = await callAny(cluster, describeRestore, () => request, errorOf, options);
  const brokers = waiting === 0 ? [] : (await fetchMetadata(cluster, [NO_TOPIC], options)).brokers;
  const answers = await withCancellation(cluster, options, (signal) =>
    Promise.all(brokers.map((each) => callBroker(cluster, each, signal, (to, limits) => to.unary(describeRestore, request, limits)))),
  );
  const reports = answers.flatMap((answer) => (answer instanceof FlotillaError ? [] : answer));
  const problems = [...new Set(reports.flatMap((report) => report.problems))];
  return { partitions, waiting, problems, isLasting: reports.some(({ isLasting }) => isLasting) };
}

function reportFromWire(response: RestoreResponse): RestoreReport {
  const { clusterId, backupId, timeMs, topics, stale, excluded, connectors, notes, lost, isRepeat } = response;
  return {
    clusterId,
    backupId,
    timeMs,
    topics: topics.map(({ name, topicId, replicas, formerReplicas, addedSettings, partitions }) => ({
      name,
      topicId,
      replicas,
      formerReplicas,
      addedSettings: { ...addedSettings },
      partitions: partitions.map(({ partition, startOffset, endOffset }) => ({ partition, startOffset, endOffset })),
    })),
    stale: stale.map(({ topic, partition, timeMs, reason, effect }) => ({ topic, partition, timeMs, reason, effect })),
    excluded,
    connectors,
    notes,
    lost: lost.map(lostRecordsFromWire),
    isRepeat,
  };
}
