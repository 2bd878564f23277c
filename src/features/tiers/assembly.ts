import type { BrokerComponents } from '../../broker/assembly/components.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import { createDamageSaver } from '../../bucket/damage-markers.ts';
import { StoreProbe } from './probe.ts';
import { createLostObjectsRecheck } from './recheck.ts';
import { Tiers } from './tiers.ts';

export interface TiersFeature {
  readonly tiers: Tiers;
  readonly probe: StoreProbe;
  addParts(): void;
}

/** `reportLoss` tells the controller that objects are lost, so that it checks the backups too. */
export function assembleTiers(
  { assemblyContext: { storage, dynamic, parts }, hosted: { broker, clock } }: BrokerComponents,
  remote: RemoteStorage,
  reportLoss: (signal: AbortSignal) => Promise<void>,
): TiersFeature {
  const { metadata, partitions, environment, log } = broker;
  const self = { brokerId: broker.config.nodeId, directoryId: storage.directoryId, incarnation: storage.incarnation };
  const shared = { ...remote, self, metadata, environment, log };
  const probe = new StoreProbe({ ...shared, onProbeLost: () => tiers.suspectLoss() });
  const tiers: Tiers = new Tiers({
    ...shared,
    partitions,
    probe,
    clock,
    requestTimeoutMs: () => dynamic.now.requestTimeoutMs,
    partialRetention: broker.partialRetention,
    checkIntervalMs: () => dynamic.now.retentionCheckIntervalMs,
    reportLoss,
    async deleteRecords(partition, offset, deadlineMs) {
      const deleted = await broker.late.lossDetector.valueIfBound?.beforeDeletion(partition, offset, 0);
      await partition.startAt(offset, deadlineMs);
      await deleted?.(offset);
    },
  });
  const damageSaver = createDamageSaver(remote.buckets, remote.clusterId, environment);
  remote.buckets.damaged.onFound = () => {
    damageSaver.runNow();
    tiers.suspectLoss();
  };
  const addParts = () => {
    parts.add("the store's probe", probe);
    parts.add('markers of damage', damageSaver);
    parts.add('lost objects', createLostObjectsRecheck(partitions, environment));
    parts.add('tiers', tiers);
  };
  return { tiers, probe, addParts };
}
