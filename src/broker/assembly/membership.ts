/** Assembles the parts for cluster membership: registration, reassignments, internal topics, draining and shutdown. */
import { onOneMachine } from '../../base/failure-domains.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { CoordinatorTopic } from '../coordinators/topic.ts';
import { OffsetsTopic } from '../groups/offsets-topic.ts';
import { Drain, takesLeaderships } from '../membership/drain.ts';
import { type HandOverOptions, handOverAll } from '../membership/hand-over.ts';
import { LagReports } from '../membership/lag-reports.ts';
import { Reassignments } from '../membership/reassignments.ts';
import { Registration } from '../membership/registration.ts';
import { topicOfTransactions } from '../transactions/coordinators.ts';
import type { Ground } from './ground.ts';
import type { Held } from './partitions.ts';
import type { Part } from './parts.ts';
import type { Quorum } from './quorum.ts';

/** The share of the shutdown deadline that leadership transfers may use. */
const HAND_OVER_SHARE = 0.5;

export interface Membership {
  readonly registration: Registration;
  readonly reassignments: Reassignments;
  readonly lagReports: LagReports;
  readonly offsetsTopic: OffsetsTopic;
  readonly transactionsTopic: CoordinatorTopic;
  /** Transfers leaderships to other brokers at shutdown. */
  readonly leaderships: Part;
  readonly drain: Drain;
}

export function takePart(ground: Ground, { broker, coordinators, transactionCoordinators }: Held, { controller }: Quorum): Membership {
  const { options, storage, metadata, dynamic, news } = ground;
  const { config, environment, log } = options;
  const { partitions, assignedReplicas } = broker;
  const registration = register(ground, broker.partitions, controller);
  const reassignments = new Reassignments({
    brokerId: config.nodeId,
    incarnation: storage.incarnation,
    controller,
    partitions,
    failed: () => assignedReplicas.failed(),
    metadata,
    environment,
    log,
    get requestTimeoutMs() {
      return dynamic.now.requestTimeoutMs;
    },
  });
  news.leadershipChanged = (partition) => {
    registration.leadershipChanged(partition);
    reassignments.changed();
  };
  news.failedChanged = () => reassignments.changed();
  const voters = config.voters.map((voter) => voter.brokerId);
  const rooms = { controller, metadata, environment, log, voters, requestTimeoutMs: () => dynamic.now.requestTimeoutMs };
  const lagReports = new LagReports({ ...rooms, brokerId: config.nodeId, incarnation: storage.incarnation, host: ground.host, partitions });
  const offsetsTopic = new OffsetsTopic({ ...rooms, config: () => dynamic.now.groups, isKeeper: () => coordinators.leads(0) });
  const transactionsTopic = topicOfTransactions(() => dynamic.now.transactions, {
    ...rooms,
    isKeeper: () => transactionCoordinators.leads(0),
  });
  const handOver = handOverOptions(ground);
  const leaderships = {
    stop: async (leftMs: number) => {
      registration.announceStop();
      log.info('broker.handed-over', { left: await handOverAll(handOver, leftMs * HAND_OVER_SHARE) });
    },
  };
  return {
    registration,
    reassignments,
    lagReports,
    offsetsTopic,
    transactionsTopic,
    leaderships,
    drain: new Drain({ ...handOver, metadata }),
  };
}

export function handOverOptions({ options, host, metadata }: Ground): HandOverOptions {
  const { config, environment, log } = options;
  const own = { brokerId: config.nodeId, machine: config.machine };
  const sharesMachine = (brokerId: BrokerId) => onOneMachine(own, metadata.image.brokers.get(brokerId));
  return { host, brokerId: config.nodeId, environment, log, takes: takesLeaderships(metadata), sharesMachine };
}

function register(ground: Ground, partitions: Held['broker']['partitions'], controller: Quorum['controller']): Registration {
  const { options, home, advertised, storage, here, metadata, dynamic, refused } = ground;
  const { config, environment, log } = options;
  return new Registration({
    registration: {
      brokerId: config.nodeId,
      directoryId: home.directoryId,
      incarnation: storage.incarnation,
      rack: config.rack,
      machine: config.machine,
      listeners: advertised,
      peerAddress: here.peerAddress,
      roles: config.roles,
    },
    controller,
    partitions,
    metadata,
    environment,
    log,
    get heartbeatIntervalMs() {
      return dynamic.now.heartbeatIntervalMs;
    },
    get requestTimeoutMs() {
      return dynamic.now.requestTimeoutMs;
    },
    refused,
  });
}
