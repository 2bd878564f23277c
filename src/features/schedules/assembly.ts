/** Assembles the schedules of the topics whose partition 0 this broker leads. */

import type { DecisionHold } from '../../base/decision-hold.ts';
import type { BrokerComponents } from '../../broker/assembly/components.ts';
import { failureOf } from '../../broker/operations/failures.ts';
import { ScheduleHost } from './host.ts';
import { checkRecord, ownerProblem } from './operations/checks.ts';
import { callLeader, leaderEpochOf, type TicksContext } from './operations/ticks.ts';
import { scheduleHandlers, tickPeersOf } from './rpc.ts';

export interface SchedulesFeature {
  readonly host: ScheduleHost;
  serve(): void;
}

export function assembleSchedules({ assemblyContext, hosted, membership }: BrokerComponents): SchedulesFeature {
  const { broker, others } = hosted;
  const host = createHost({ broker, others: tickPeersOf(others) }, assemblyContext.decisionHold);
  return {
    host,
    serve() {
      assemblyContext.dispatcher.addUnary(...scheduleHandlers(broker, host, membership.offsetsTopic));
      host.serve();
    },
  };
}

function createHost(cluster: TicksContext, decisionHold: DecisionHold): ScheduleHost {
  const { broker } = cluster;
  return new ScheduleHost({
    environment: broker.environment,
    decisionHold,
    crc32c: broker.crc32c,
    clock: broker.steadyClock,
    quotas: broker.quotas,
    counts: { sent: 0, skipped: 0 },
    partitionCountOf: (topicId) => broker.metadata.image.topics.get(topicId)?.partitions.length ?? 0,
    leaderEpochOf: (topicId, partition) => leaderEpochOf(broker, topicId, partition),
    callLeader: (call, signal) => callLeader(cluster, call, signal),
    ownerProblem: (topic, settings) => ownerProblem(broker, topic, settings),
    checkRecord: (home, settings) => checkRecord(broker, home, settings),
    failureOf: (error) => failureOf(broker, error),
  });
}
