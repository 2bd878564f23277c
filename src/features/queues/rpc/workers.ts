/** The calls of the Queues service that workers make. */

import type { MessageInitShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../../base/errors.ts';
import { topicIdFromBytes } from '../../../base/ids.ts';
import { readableBytes, Throttle } from '../../../broker/access/quotas/throttle.ts';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { awaitMetadata } from '../../../broker/operations/decisions.ts';
import { isolations } from '../../../broker/rpc/isolation.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { errorForClient } from '../../../broker/rpc/wire.ts';
import {
  type Acknowledgement,
  AcknowledgementType,
  type AwaitRecordsRequest,
  Queues,
  type ReceiveRequest,
  type ReceiveResponseSchema,
} from '../../../gen/flotilla/v1/queue_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { type Deliveries, MAX_HOLDER_LENGTH, type Outcome, type Queue, type Worker } from '../operations/deliveries.ts';
import { hasIsolation } from '../operations/isolation.ts';
import { LEAVES, type ShareGroupOperations } from '../operations/share-groups.ts';

const MAX_RECORDS = 10_000;
const MAX_BYTES = 2 << 20;
const MAX_WAIT_MS = 60_000;
/** The limit on the partitions of one request, and on its acknowledgements. */
const MAX_ITEMS = 100_000;

export function workerHandlers(context: BrokerContext, deliveries: Deliveries, groups: ShareGroupOperations): [string, UnaryHandler][] {
  const { method } = Queues;
  return [
    operationHandler(context, method.queueHeartbeat, async (request, call) => {
      const { groupId, memberId, topic, leave, readCommitted, isolationLevel, fromEnd } = request;
      const named = isolations[isolationLevel];
      if ((readCommitted || named !== undefined) && !leave) await groups.isolate(groupId, topic, named, call);
      const hasStarted = fromEnd && !leave && (await groups.startAtEnd(groupId, topic, call));
      if (memberId === '') await groups.register(groupId, topic, call);
      else await groups.heartbeat({ groupId, memberId, epoch: leave ? LEAVES : 0, rack: undefined, topics: [topic], takesAll: true }, call);
      return {
        heartbeatIntervalMs: groups.heartbeatIntervalMs(groupId),
        readCommitted: deliveries.readsCommitted(groupId),
        isolationIndex: BigInt(hasIsolation(context, groupId) ? context.metadata.image.index : 0),
        hasStarted,
      };
    }),
    operationHandler(context, method.receive, (request, call) =>
      withCallTimeout(context, call, 'receiving from a queue', ({ signal }) => receive(context, deliveries, request, { ...call, signal })),
    ),
    operationHandler(context, method.awaitRecords, async (request, call) => {
      const { worker, partitions } = admitWorker(deliveries, request, call);
      const queues = await deliveries.queuesOf(worker, partitions);
      const failure = queues.find((queue) => queue instanceof FlotillaError);
      if (failure?.code === 'TOPIC_AUTHORIZATION_FAILED') throw failure;
      // Answer `ready` if a partition has failed, so that the worker's next Receive gets that partition's error.
      if (failure !== undefined) return { ready: true };
      const wants = Math.max(1, request.maxRecords);
      const waitMs = Math.min(request.maxWaitMs, MAX_WAIT_MS);
      return { ready: await deliveries.untilAvailable(queues as Queue[], wants, waitMs, call.signal ?? new AbortController().signal) };
    }),
  ];
}

function admitWorker(deliveries: Deliveries, request: ReceiveRequest | AwaitRecordsRequest, { caller }: Call) {
  const worker: Worker = { groupId: request.groupId, caller, start: request.fromEnd ? 'latest' : 'earliest' };
  deliveries.admit(worker);
  if (request.partitions.length > MAX_ITEMS) throw invalid(`A request can name at most ${MAX_ITEMS} partitions.`);
  const topicId = topicIdFromBytes(request.topicId);
  return { worker, topicId, partitions: [...new Set(request.partitions)].map((partition) => ({ topicId, partition })) };
}

async function receive(
  context: BrokerContext,
  deliveries: Deliveries,
  request: ReceiveRequest,
  call: Call & { readonly signal: AbortSignal },
): Promise<MessageInitShape<typeof ReceiveResponseSchema>> {
  const { caller, signal } = call;
  const { holder, acknowledgements, runsHandler, confirmsSolo, isolationIndex } = request;
  if (request.metadataIndex > context.metadata.image.index) await awaitMetadata(context, Number(request.metadataIndex), signal);
  if (isolationIndex > context.metadata.image.index && !hasIsolation(context, request.groupId))
    await awaitMetadata(context, Number(isolationIndex), signal);
  const { worker, topicId, partitions } = admitWorker(deliveries, request, call);
  if (holder.length > MAX_HOLDER_LENGTH || (holder === '' && request.maxRecords > 0))
    throw invalid(`holder must have 1 to ${MAX_HOLDER_LENGTH} characters.`);
  if (acknowledgements.length > MAX_ITEMS) throw invalid(`A request can have at most ${MAX_ITEMS} acknowledgements.`);
  const failed = (error: unknown) => ({ error: errorForClient(context, caller.listener, error) });
  const results = acknowledgements.map(async (given) => {
    const outcome = outcomeFromWire(given);
    const queue = deliveries.queueOf(worker, { topicId, partition: given.partition });
    const offsets = outcome.type === 'return' && given.offsets.length === 0 ? undefined : given.offsets;
    const from = { holder: given.holder, runsHandler };
    return { refused: queue === undefined ? given.offsets : await deliveries.acknowledge(queue, from, offsets, outcome, signal) };
  });
  const acknowledged = Promise.all(results.map((result) => result.catch(failed)));
  const throttle = new Throttle(context);
  throttle.join(caller, 'consumer_byte_rate');
  const throttleMs = throttle.waitMs;
  const maxRecords = throttleMs > 0 ? 0 : Math.min(request.maxRecords, MAX_RECORDS);
  const maxBytes = Math.max(1, readableBytes(context.quotas, caller, Math.min(request.maxBytes || MAX_BYTES, MAX_BYTES)));
  const queues = await deliveries.queuesOf(worker, partitions);
  const acquired = await deliveries.acquire(queues, {
    holder,
    maxRecords,
    maxBytes,
    completesBatch: false,
    isolatesFailures: false,
    runsHandler,
    confirmsSolo,
  });
  const sent = partitions.flatMap(({ partition }, at) => {
    const delivery = acquired[at];
    if (delivery === undefined) return [];
    if (delivery instanceof FlotillaError) return { partition, ...failed(delivery) };
    throttle.take(caller, 'consumer_byte_rate', delivery.bytes);
    const { chunks, ranges, lockMs, deliveryLimit, hasMore, isSolo } = delivery;
    return { partition, chunks: [...chunks], ranges: [...ranges], lockMs, deliveryLimit, hasMore, isSolo };
  });
  const isLimited = queues.some((queue) => !(queue instanceof FlotillaError) && queue.gate.mode !== 'open' && queue.available(1) > 0);
  return { results: await acknowledged, isLimited, deliveries: sent, throttleMs };
}

function outcomeFromWire({ type, delayMs, message, stack, deliveryLimit, offsets, isPostponed }: Acknowledgement): Outcome {
  if (!offsets.every((offset) => Number.isSafeInteger(offset) && offset >= 0)) throw invalid('An offset must be an integer from 0 on.');
  if (type === AcknowledgementType.ACCEPT) return { type: 'accept' };
  if (type === AcknowledgementType.RELEASE && isPostponed) return { type: 'postpone', delayMs: delayMs ?? 0 };
  if (type === AcknowledgementType.RELEASE) return { type: 'release', delayMs, message, stack, deliveryLimit: deliveryLimit || undefined };
  if (type === AcknowledgementType.REJECT) return { type: 'reject', message, stack };
  if (type === AcknowledgementType.RENEW) return { type: 'renew' };
  if (type === AcknowledgementType.RETURN) return { type: 'return' };
  if (type === AcknowledgementType.BEGIN_SOLO) return { type: 'begin-solo' };
  throw invalid(`The acknowledgement type ${type} is not known.`);
}

function invalid(why: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', why);
}
