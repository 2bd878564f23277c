/** ShareFetch: a member of a share group acknowledges records and acquires more. */
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import { readableBytes } from '../../broker/access/quotas/throttle.ts';
import { MAX_FETCH_BYTES, MEMORY_CHECK_MS, SHORT_FETCH_BYTES } from '../../broker/operations/fetch/fetch.ts';
import type { Delivery, Queue, QueuePartition, Worker } from '../../features/queues/operations/deliveries.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { leaderIdAndEpoch, NamedLeaders, nodeEndpoints } from '../leaders.ts';
import { type AcknowledgeResult, acknowledge, acknowledgedTopics, partitionsOf } from '../share/acknowledgements.ts';
import { byTopicId, partitionError } from '../share/responses.ts';
import { CLOSED, CLOSES, continueSession, OPENS, openSession, type ShareSession, sessionNameOf } from '../share/sessions.ts';
import type { Read, Written } from '../wire/codec.ts';
import { boolean, int8, int16, int32, int64, records, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const BATCH_OPTIMIZED = 0;
/** A response that has only errors waits this long, because clients ask again at once. */
const ERROR_WAIT_MS = 20;

const request = struct({
  groupId: nullable(string),
  memberId: nullable(string),
  shareSessionEpoch: int32,
  maxWaitMs: int32,
  minBytes: int32,
  maxBytes: int32,
  maxRecords: int32,
  batchSize: int32,
  shareAcquireMode: from(2, int8),
  isRenewAck: from(2, boolean),
  topics: acknowledgedTopics,
  forgottenTopicsData: array(struct({ topicId: uuid, partitions: array(int32) })),
});

const partitionResponse = struct({
  partitionIndex: int32,
  errorCode: int16,
  errorMessage: nullable(string),
  acknowledgeErrorCode: int16,
  acknowledgeErrorMessage: nullable(string),
  currentLeader: leaderIdAndEpoch,
  records,
  acquiredRecords: array(struct({ firstOffset: int64, lastOffset: int64, deliveryCount: int16 })),
});

/** What the response says about one partition: its records or fetch error, and the error of its acknowledgements. */
interface FetchedPartition extends QueuePartition {
  delivery?: Delivery | FlotillaError | undefined;
  acknowledgeError?: FlotillaError | undefined;
}

interface ShareFetchContext {
  readonly requested: Read<typeof request>;
  readonly worker: Worker;
  readonly memberId: string;
  readonly session: ShareSession;
}

export const shareFetch = defineApi({
  key: 78,
  name: 'ShareFetch',
  versions: [1, 2],
  flexibleSince: 0,
  request,
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    acquisitionLockTimeoutMs: int32,
    responses: array(struct({ topicId: uuid, partitions: array(partitionResponse) })),
    nodeEndpoints,
  }),
  handle: async (requested, call) => {
    const { deliveries } = call.operations;
    const { shareSessionEpoch: epoch, isRenewAck, forgottenTopicsData } = requested;
    const name = sessionNameOf(requested);
    const { groupId, memberId } = name;
    const worker = { groupId, caller: call.caller, start: 'latest' } as const;
    deliveries.admit(worker);
    const named = partitionsOf(requested.topics);
    const toAcknowledge = named.filter(({ batches }) => batches.length > 0);
    checkRequest(requested, toAcknowledge.length > 0);
    const session = epoch === OPENS ? openSession(call, name) : continueSession(call, name, epoch);
    const forgotten = forgottenTopicsData.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => ({ topicId: topicId as TopicId, partition })),
    );
    session.update(named, forgotten);
    const acknowledged = acknowledge(call, { worker, memberId, isRenewAck }, toAcknowledge);
    if (epoch === CLOSES) session.end(CLOSED);
    const fetched = epoch === CLOSES || isRenewAck ? [] : await fetchRecords({ requested, worker, memberId, session }, call);
    const leaders = new NamedLeaders(call);
    const responses = byTopicId(mergeResults(named, fetched, await acknowledged), (partition) => viewOf(partition, call, leaders));
    return {
      errorCode: 0,
      errorMessage: null,
      acquisitionLockTimeoutMs: deliveries.lockMs(groupId),
      responses,
      nodeEndpoints: leaders.endpoints,
    };
  },
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] }),
});

/**
 * Checks the combinations of fields that the protocol forbids.
 * @throws INVALID_REQUEST
 */
function checkRequest(
  { shareSessionEpoch, isRenewAck, maxBytes, minBytes, maxRecords, maxWaitMs }: Read<typeof request>,
  acknowledges: boolean,
): void {
  if (shareSessionEpoch === OPENS && acknowledges)
    throw new FlotillaError('INVALID_REQUEST', 'The request that opens a session cannot acknowledge records.');
  if (isRenewAck && (maxBytes !== 0 || minBytes !== 0 || maxRecords !== 0 || maxWaitMs !== 0))
    throw new FlotillaError('INVALID_REQUEST', 'A request with IsRenewAck must have 0 in MaxBytes, MinBytes, MaxRecords and MaxWaitMs.');
}

/**
 * Acquires records for the member, and resolves as soon as there are records or errors. It does not wait for MinBytes, because the locks on
 * the first records would run down meanwhile.
 */
async function fetchRecords(fetch: ShareFetchContext, call: KafkaCall): Promise<FetchedPartition[]> {
  const { requested, worker, session } = fetch;
  const { deliveries, broker } = call.operations;
  const { environment } = broker;
  const deadlineMs = environment.monotonicMs() + requested.maxWaitMs;
  for (const partitions = session.nextPartitions(); ;) {
    const queues = await deliveries.queuesOf(worker, partitions);
    const hasRoom = call.session.responseMemory?.room !== 'none';
    const results = hasRoom && !session.isEnded ? await acquire(fetch, queues, call) : [];
    const fetched = partitions.flatMap((partition, at) => (results[at] === undefined ? [] : { ...partition, delivery: results[at] }));
    const leftMs = deadlineMs - environment.monotonicMs();
    if (leftMs <= 0 || session.isEnded || fetched.some(({ delivery }) => !(delivery instanceof FlotillaError))) return fetched;
    const signal = call.longPollSignal();
    if (fetched.length > 0 || !hasRoom || requested.maxRecords <= 0) {
      await pause(environment, Math.min(leftMs, fetched.length > 0 ? ERROR_WAIT_MS : MEMORY_CHECK_MS), signal);
      return fetched;
    }
    if (!(await deliveries.untilAvailable(queues as Queue[], requested.maxRecords, leftMs, signal))) return fetched;
    // Stop if the caller lost its permission on the group while it waited. Its next request is then refused.
    if (!broker.authorizer.allows(worker.caller, 'work-in-queue', worker.groupId)) return fetched;
  }
}

async function acquire({ requested, memberId, session }: ShareFetchContext, queues: readonly (Queue | FlotillaError)[], call: KafkaCall) {
  const { deliveries, broker } = call.operations;
  const { responseMemory: memory, throttle } = call.session;
  for (const queue of queues) if (!(queue instanceof FlotillaError)) session.attach(queue);
  const wantedBytes = Math.min(requested.maxBytes, memory?.room === 'short' ? SHORT_FETCH_BYTES : MAX_FETCH_BYTES);
  const results = await deliveries.acquire(queues, {
    holder: memberId,
    maxRecords: requested.maxRecords,
    maxBytes: Math.max(1, readableBytes(broker.quotas, call.caller, wantedBytes)),
    completesBatch: requested.shareAcquireMode === BATCH_OPTIMIZED,
    isolatesFailures: true,
  });
  let bytes = 0;
  for (const [at, delivery] of results.entries()) {
    if (delivery === undefined || delivery instanceof FlotillaError) continue;
    bytes += delivery.bytes;
    // If the session ended while the records were being acquired, put them back in the queue. Ending the session released only the locks
    // that existed at that moment.
    if (session.isEnded) (queues[at] as Queue).settle(delivery.locks, { type: 'return' });
  }
  throttle.take(call.caller, 'consumer_byte_rate', bytes);
  memory?.add(bytes);
  call.afterResponse(() => memory?.add(-bytes));
  return session.isEnded ? [] : results;
}

/** Merges the results by partition. The response has the partitions that the request names, and those with records or errors. */
function mergeResults(
  named: readonly QueuePartition[],
  fetched: readonly FetchedPartition[],
  acknowledged: readonly AcknowledgeResult[],
): Iterable<FetchedPartition> {
  const all = new Map<string, FetchedPartition>();
  const entryOf = ({ topicId, partition }: QueuePartition) =>
    all.getOrInsertComputed(`${topicId}${partition}`, () => ({ topicId, partition }));
  for (const partition of named) entryOf(partition);
  for (const partition of fetched) entryOf(partition).delivery = partition.delivery;
  for (const result of acknowledged) entryOf(result).acknowledgeError ??= result.error;
  return all.values();
}

function viewOf(
  { partition, delivery, acknowledgeError }: FetchedPartition,
  call: KafkaCall,
  leaders: NamedLeaders,
): Written<typeof partitionResponse> {
  const error = delivery instanceof FlotillaError ? delivery : undefined;
  const delivered = delivery instanceof FlotillaError ? undefined : delivery;
  const acknowledged = partitionError(call, leaders, acknowledgeError);
  return {
    partitionIndex: partition,
    ...partitionError(call, leaders, error),
    records: delivered?.chunks ?? [],
    acknowledgeErrorCode: acknowledged.errorCode,
    acknowledgeErrorMessage: acknowledged.errorMessage,
    acquiredRecords:
      delivered?.ranges.map(({ firstOffset, lastOffset, deliveries }) => ({ firstOffset, lastOffset, deliveryCount: deliveries })) ?? [],
  };
}
