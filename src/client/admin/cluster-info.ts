/** The cluster as its brokers describe it. */
import { FlotillaError } from '../../base/errors.ts';
import type { DescribeClusterResponse } from '../../gen/flotilla/v1/admin_pb.ts';
import { type BrokerNode, BrokerState } from '../../gen/flotilla/v1/common_pb.ts';
import { idOf, type TopicInfo, topicInfo } from './topic-info.ts';

export interface BrokerInfo {
  readonly brokerId: number;
  /** host:port */
  readonly address: string;
  readonly rack: string | undefined;
  /** Its `broker.machine`: brokers with the same one fail together. Absent: it is a machine of its own. */
  readonly machine?: string | undefined;
  /** Its heartbeats reach the controller. */
  readonly alive: boolean;
  readonly controller: boolean;
  /** What a person asked of it; see {@link Admin.changeBrokerState}. */
  readonly state: BrokerStateName;
}

export type BrokerStateName = 'active' | 'draining' | 'decommissioning';

export interface ClusterInfo {
  /** 32 hex digits */
  readonly clusterId: string;
  /** Undefined: no controller is known at the moment. */
  readonly controllerId: number | undefined;
  readonly brokers: readonly BrokerInfo[];
}

export interface ClusterDescription extends ClusterInfo {
  /** 0: the broker that was asked has no part in the metadata quorum, and does not know it. */
  readonly controllerEpoch: number;
  /** Broker ids of those who vote on the metadata, and of those who are to: they differ while controllers change. */
  readonly voters: readonly number[];
  readonly wantedControllers: readonly number[];
  readonly quorumRecovery: QuorumRecovery | undefined;
  readonly topics: readonly TopicInfo[];
}

/** The metadata quorum had lost its majority for good, and went on from one broker: what only the others knew is lost. */
export interface QuorumRecovery {
  readonly brokerId: number;
  readonly at: Date;
}

export function clusterDescription(answer: DescribeClusterResponse): ClusterDescription {
  return {
    clusterId: answer.clusterId,
    controllerId: idOf(answer.controllerId),
    controllerEpoch: Number(answer.controllerEpoch),
    brokers: answer.brokers.map(brokerInfo),
    voters: answer.voters,
    wantedControllers: answer.wantedControllers,
    quorumRecovery: recoveryOf(answer.quorumRecovery),
    topics: answer.topics.map(topicInfo),
  };
}

export function brokerInfo({ brokerId, address, rack, machine, alive, controller, state }: BrokerNode): BrokerInfo {
  const named = (Object.keys(wireStates) as BrokerStateName[]).find((name) => wireStates[name] === state);
  return { brokerId, address, rack: rack || undefined, ...(machine !== '' && { machine }), alive, controller, state: named ?? 'active' };
}

export const wireStates = {
  active: BrokerState.ACTIVE,
  draining: BrokerState.DRAINING,
  decommissioning: BrokerState.DECOMMISSIONING,
} as const;

function recoveryOf(wire: DescribeClusterResponse['quorumRecovery']): QuorumRecovery | undefined {
  return wire && { brokerId: wire.brokerId, at: new Date(Number(wire.atMs)) };
}

/** A cluster lists them in the order in which they first came. */
export function byId(brokers: readonly BrokerInfo[]): BrokerInfo[] {
  return [...brokers].sort((a, b) => a.brokerId - b.brokerId);
}

export function unknownBroker(id: number, brokers: readonly BrokerInfo[]): FlotillaError {
  const known = byId(brokers).map(({ brokerId }) => brokerId);
  return new FlotillaError('BROKER_ID_NOT_REGISTERED', `There is no broker ${id}: there are ${known.join(', ')}.`);
}
