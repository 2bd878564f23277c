/** Input for health assessments: a healthy cluster of three brokers and three partitions, which tests modify. */
import { FlotillaError } from '../../../src/base/errors.ts';
import { METADATA_TOPIC_ID } from '../../../src/base/ids.ts';
import type { BrokerReport, ClusterReport, KnownTopic, ReplicaReport } from '../../../src/client/health/reports.ts';

export const GIB = 2 ** 30;

/** The differences from a healthy cluster. */
export interface Change {
  /** The brokers that do not answer. `alive` means that the controller still gets their heartbeats. */
  readonly silent?: Readonly<Record<number, 'dead' | 'alive'>>;
  readonly report?: (brokerId: number) => Partial<BrokerReport>;
  /** Changes the report of a partition's replica on a broker. Undefined means that the replica is missing. */
  readonly replica?: (at: { brokerId: number; group: string }) => Partial<ReplicaReport> | undefined;
  readonly topics?: readonly KnownTopic[];
  readonly moves?: ClusterReport['moves'];
  readonly brokers?: number;
}

export const orders = topicOf('orders', [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
]);

export function topicOf(name: string, replicas: readonly (readonly number[])[]): KnownTopic {
  const partitions = replicas.map((all, partition) => ({ partition, replicas: all, leader: all[0] ?? 0 }));
  return { topicId: name.padEnd(32, '0'), name, partitions };
}

/** Returns a healthy cluster of three brokers and three partitions, with the change applied. */
export function cluster({ silent = {}, report, replica, topics = [orders], moves = [], brokers: size = 3 }: Change = {}): ClusterReport {
  const ids = Array.from({ length: size }, (_, at) => at + 1);
  const told = (brokerId: number): BrokerReport => {
    const replicas = new Map<string, Map<number, ReplicaReport>>();
    const groups = [{ ...topicOf('metadata', [[1, 2, 3]]), topicId: METADATA_TOPIC_ID as string }, ...topics];
    for (const { topicId, name, partitions } of groups) {
      const held = partitions.flatMap(({ partition, replicas: all, leader }): [number, ReplicaReport][] => {
        if (!all.includes(brokerId)) return [];
        const own = { leader, lagging: [], refusesRecords: false };
        const group = topicId === METADATA_TOPIC_ID ? 'metadata' : `${name}/${partition}`;
        if (replica === undefined) return [[partition, own]];
        const changed = replica({ brokerId, group });
        return changed === undefined ? [] : [[partition, { ...own, ...changed }]];
      });
      replicas.set(topicId, new Map(held));
    }
    return {
      release: '1.0.0',
      incarnation: 1,
      features: { min: 1, max: 3 },
      featureLevel: 3,
      disk: { freeBytes: 100 * GIB, totalBytes: 200 * GIB, watermarkBytes: GIB, room: 'ample' },
      scrub: { running: false, segments: 0, segmentsDone: 0 },
      controllerId: 1,
      controllers: [1, 2, 3],
      metadataIndex: 100,
      brokers: ids.map((id) => ({ brokerId: id, alive: silent[id] !== 'dead', state: 'active' })),
      notReady: [],
      replicas,
      troubles: [],
      troubleCount: 0,
      clockAheadMs: 0,
      minInsyncReplicas: new Map(),
      loads: new Map(),
      unlistedTroubles: [],
      flaws: [],
      exposedListeners: [],
      connectionLimits: [],
      certificates: [],
      heldPartitions: [],
      linkProblems: [],
      ...report?.(brokerId),
    };
  };
  return {
    clusterId: 'c'.repeat(32),
    topics,
    moves,
    brokers: ids.map((brokerId) => ({
      brokerId,
      address: `b${brokerId}:9400`,
      rack: undefined,
      alive: silent[brokerId] !== 'dead',
      report:
        silent[brokerId] === undefined ? told(brokerId) : new FlotillaError('NETWORK_EXCEPTION', `b${brokerId}:9400 can't be reached`),
    })),
  };
}
