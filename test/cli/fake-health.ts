/** The health reports of the fake cluster when it is healthy. */
import type { BrokerReportResult, ClusterHealth } from '../../src/client/index.ts';

export function healthy(): ClusterHealth {
  const disk = { freeBytes: 5e9, totalBytes: 10e9, watermarkBytes: 1e8, room: 'ample' } as const;
  return {
    status: 'healthy',
    clusterId: 'c'.repeat(32),
    controllerId: 1,
    featureLevel: 3,
    findings: [],
    brokers: [1, 2, 3].map((brokerId) => ({
      brokerId,
      address: `127.0.0.1:${7100 + brokerId}`,
      rack: undefined,
      state: 'ready',
      release: '1.0.0',
      features: { min: 1, max: 3 },
      disk,
      leaders: 4,
      replicas: 12,
      controller: brokerId === 1,
    })),
    topics: 1,
    partitions: { total: 12, healthy: 12, 'under-replicated': 0, refusing: 0, unknown: 0, leaderless: 0, offline: 0 },
  };
}

export function responseOf(brokerId: number): BrokerReportResult {
  const report = {
    release: '1.0.0',
    incarnation: 1,
    features: { min: 1, max: 3 },
    featureLevel: 3,
    disk: undefined,
    scrub: undefined,
    controllerId: 1,
    controllers: [1, 2, 3],
    metadataIndex: 10,
    brokers: [],
    notReady: [],
    replicas: new Map(),
    troubles: [],
    troubleCount: 0,
  };
  return { brokerId, address: `127.0.0.1:${7100 + brokerId}`, rack: undefined, alive: true, report };
}
