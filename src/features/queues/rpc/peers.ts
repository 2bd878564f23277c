/** The calls that a broker's queues make to other brokers. */
import { topicIdToBytes } from '../../../base/ids.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import { QueuePeers } from '../../../gen/flotilla/v1/queue_pb.ts';
import type { CommandContext } from '../operations/commands.ts';
import type { DeadLetterContext } from '../operations/dead-letter-topic.ts';
import type { ExpiryContext } from '../operations/expiry.ts';
import type { LimitContext } from '../operations/limits.ts';
import { remoteLimitPeer } from './limits.ts';
import { commandMethods, commandToWire, resultFromWire } from './wire.ts';

type Peers = (CommandContext & DeadLetterContext & ExpiryContext & LimitContext)['others'];

export function queuePeersOf({ callPeer }: BrokerChannels): Peers {
  const { method } = QueuePeers;
  return {
    limitPeer: (broker) => remoteLimitPeer(callPeer, broker),
    async queueCommand(broker, command, limits) {
      const { partitions } = await callPeer(broker, commandMethods[command.type], commandToWire(command), limits);
      return partitions.map(resultFromWire);
    },
    async expireQueue(broker, { topicId, partitions, ...fields }, limits) {
      const request = { ...fields, topicId: topicIdToBytes(topicId), partitions: [...partitions] };
      const { agreed } = await callPeer(broker, method.expireQueue, request, limits);
      return agreed;
    },
    async relistQueue(broker, request, limits) {
      await callPeer(broker, method.relistQueue, request, limits);
    },
    async extendQueue(broker, { topicId, ...fields }, limits) {
      const { started } = await callPeer(broker, method.extendQueue, { ...fields, topicId: topicIdToBytes(topicId) }, limits);
      return started;
    },
    async appendDeadLetters(broker, { topicId, partition, batch }, limits) {
      await callPeer(broker, method.appendDeadLetters, { topicId: topicIdToBytes(topicId), partition, batch }, limits);
    },
  };
}
