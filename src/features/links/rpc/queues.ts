/** The callers and the handlers of the LinkPeers methods with which a cluster link copies the state of queues from its source cluster. */
import type { BrokerId } from '../../../base/ids.ts';
import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { awaitMetadata, type ControllerContext } from '../../../broker/operations/decisions.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import { LinkPeers } from '../../../gen/flotilla/v1/link_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { notController } from '../controller/context.ts';
import type { LinkSupervisor } from '../controller/supervisor.ts';
import type { AwaitCut, QueuePeer, QueuePeerAt } from '../mirrors/queues/protocol.ts';

const { followQueues, startQueues, registerQueues, awaitCut } = LinkPeers.method;
const AWAIT_CUT_TIMEOUT_MS = 5_000;

export function linkQueueHandlers(broker: BrokerContext, here: QueuePeer): [string, UnaryHandler][] {
  const reached = ({ metadataIndex }: { readonly metadataIndex: bigint }, { signal }: Call) =>
    awaitMetadata(broker, Number(metadataIndex), signal as AbortSignal);
  return [
    operationHandler(broker, followQueues, async (request, call) => {
      await reached(request, call);
      return { partitions: await here.follow(request) };
    }),
    operationHandler(broker, startQueues, async (request, call) => {
      await reached(request, call);
      return { partitions: await here.start(request) };
    }),
    operationHandler(broker, registerQueues, async (request, call) => {
      await reached(request, call);
      return here.register(request);
    }),
  ];
}

export function queuePeerAt(broker: BrokerContext, { callPeer }: BrokerChannels): QueuePeerAt {
  return (brokerId, limits) => {
    const metadataIndex = BigInt(broker.metadata.image.index);
    return {
      follow: async (request) => (await callPeer(brokerId, followQueues, { ...request, metadataIndex }, limits)).partitions,
      start: async (request) => (await callPeer(brokerId, startQueues, { ...request, metadataIndex }, limits)).partitions,
      register: (request) => callPeer(brokerId, registerQueues, { ...request, metadataIndex }, limits),
    };
  };
}

export function awaitCutHandler(broker: BrokerContext, supervisor: LinkSupervisor): [string, UnaryHandler] {
  return operationHandler(broker, awaitCut, async (request, { signal }) => ({
    isAllowed: await supervisor.running(request.link).cuts.awaitCut(request, signal as AbortSignal),
  }));
}

export function awaitCutAtController(hint: ControllerContext['hint'], { callPeer }: BrokerChannels): AwaitCut {
  return async (request, signal) => {
    const controller = hint()?.brokerId as BrokerId | undefined;
    if (controller === undefined) throw notController();
    return (await callPeer(controller, awaitCut, request, { signal, timeoutMs: AWAIT_CUT_TIMEOUT_MS })).isAllowed;
  };
}
