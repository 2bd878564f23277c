/** The gRPC services for schedules: Schedules for clients, and SchedulePeers between brokers. */

import { copyOf } from '../../base/bytes.ts';
import { topicIdFromBytes, topicIdToBytes } from '../../base/ids.ts';
import type { OffsetsTopic } from '../../broker/coordinators/groups/offsets-topic.ts';
import { withCallTimeout } from '../../broker/operations/call.ts';
import type { BrokerContext } from '../../broker/operations/context.ts';
import { operationHandler } from '../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../broker/rpc/other-brokers.ts';
import { SchedulePeers, type ScheduleRecord, Schedules } from '../../gen/flotilla/v1/schedule_pb.ts';
import type { TickRecord } from '../../queue/schedules/changes.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { ScheduleHost } from './host.ts';
import { ScheduleOperations } from './operations/schedules.ts';
import type { TicksContext } from './operations/ticks.ts';
import { takeTicks } from './operations/ticks.ts';

export function scheduleHandlers(broker: BrokerContext, host: ScheduleHost, offsetsTopic: OffsetsTopic): [string, UnaryHandler][] {
  const operations = new ScheduleOperations(broker, host, offsetsTopic);
  const { appendTicks, fenceTicks } = SchedulePeers.method;
  const ofClients = [
    operationHandler(broker, Schedules.method.setSchedule, async (request, call) => ({
      schedule: await operations.set(request, recordFromWire(request.record), call),
    })),
    operationHandler(broker, Schedules.method.createSchedule, async (request, call) => ({
      schedule: await operations.set(request, recordFromWire(request.record), call, 'only if new'),
    })),
    operationHandler(broker, Schedules.method.editSchedule, async (request, call) => ({
      schedule: await operations.edit(request, recordFromWire(request.record), call),
    })),
    operationHandler(broker, Schedules.method.changeSchedule, async (request, call) => ({
      schedule: await operations.change(request, call),
    })),
    operationHandler(broker, Schedules.method.listSchedules, async (request, call) => {
      const { schedules, record, hasMore } = await operations.list(request, call);
      return { schedules: schedules.map((schedule) => ({ ...schedule, record: record && recordToWire(record) })), hasMore };
    }),
    operationHandler(broker, Schedules.method.listScheduledTopics, async (_request, call) => ({ topics: await operations.topics(call) })),
  ];
  const ofBrokers = [appendTicks, fenceTicks].map((method) =>
    operationHandler(broker, method, async ({ topicId, partition, serial, senderEpoch, leaderEpoch, batch }, call) => {
      const append = method === appendTicks ? { leaderEpoch, batch: copyOf(batch) } : undefined;
      const ticks = { topicId: topicIdFromBytes(topicId), partition, serial, senderEpoch, append };
      return { isAppended: await withCallTimeout(broker, call, 'taking ticks', ({ signal }) => takeTicks(broker, ticks, signal)) };
    }),
  );
  return [...ofClients, ...ofBrokers];
}

function recordFromWire(record: ScheduleRecord | undefined): TickRecord {
  const headers = record?.headers.map(({ key, value = null }) => ({ key, value })) ?? [];
  return { key: record?.key ?? null, value: record?.value ?? null, headers };
}

function recordToWire(record: TickRecord) {
  const headers = record.headers.map(({ key, value }) => ({ key, value: value ?? undefined }));
  return { key: record.key ?? undefined, value: record.value ?? undefined, headers };
}

/** Returns the calling side of SchedulePeers. */
export function tickPeersOf({ callPeer }: Pick<BrokerChannels, 'callPeer'>): TicksContext['others'] {
  return {
    async takeTicks(broker, { topicId, append, ...fields }, limits) {
      const method = SchedulePeers.method[append === undefined ? 'fenceTicks' : 'appendTicks'];
      const { isAppended } = await callPeer(broker, method, { ...fields, ...append, topicId: topicIdToBytes(topicId) }, limits);
      return isAppended;
    },
  };
}
