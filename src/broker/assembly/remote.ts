/** Assembles a broker's access to the object store, and its services for tiered storage. */

import { must } from '../../base/assert.ts';
import type { BrokerId } from '../../base/ids.ts';
import { Buckets } from '../../bucket/bucket.ts';
import { createDamageSaver } from '../../bucket/damage-markers.ts';
import { DeletionHorizon } from '../../bucket/horizon.ts';
import { RemoteReader } from '../../bucket/reader.ts';
import { notController } from '../../features/backups/backup/backups.ts';
import type { CallPeer } from '../../features/backups/backup/context.ts';
import { readHeldObjects } from '../../features/backups/backup/kept-needs.ts';
import { StoreProbe } from '../../features/tiers/probe.ts';
import { createLostObjectsRecheck } from '../../features/tiers/recheck.ts';
import { Tiers } from '../../features/tiers/tiers.ts';
import { BackupPeers } from '../../gen/flotilla/v1/backup_pb.ts';
import type { BrokerContext } from '../operations/context.ts';
import type { ControllerContext } from '../operations/decisions.ts';
import type { RemoteStorage } from '../operations/remote-storage.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import type { AssemblyContext } from './context.ts';

/** Opens access to the bucket. Returns undefined if no object store is configured. */
export function assembleRemoteStorage(
  { options, cluster, dynamic, parts }: AssemblyContext,
  clock: TrustedClock,
): RemoteStorage | undefined {
  const { environment, crc32, log } = options;
  const { clusterId } = cluster;
  const { url } = options.config.remote;
  if (url === undefined) return undefined;
  const config = () => dynamic.now.remote;
  const platform = must(options.remote, 'a broker with a store can open it');
  const buckets = new Buckets(url, { platform, environment, crc32, timeoutMs: () => config().timeoutMs });
  parts.add('buckets', { stop: () => buckets.close() });
  const reader = parts.add('reads from the bucket', new RemoteReader({ buckets, environment, log, config }));
  const horizon = new DeletionHorizon({
    clusterId,
    bucket: buckets.own,
    environment,
    clock,
    config,
    readHeldObjects: (backups, signal) => readHeldObjects({ clusterId, buckets, config, signal }, backups),
  });
  return { clusterId, buckets, reader, horizon, config };
}

/** Registers the services for tiered storage. Call it after the partitions were registered, so that tiering stops before them. */
export function assembleTiers(
  assemblyContext: AssemblyContext,
  { broker, clock, others }: { broker: BrokerContext; clock: TrustedClock; others: { callPeer: CallPeer } },
  { hint }: ControllerContext,
): void {
  const { storage, dynamic, parts } = assemblyContext;
  const { remote, metadata, partitions, environment, log } = broker;
  if (remote === undefined) {
    broker.late.storeProbe.bind(undefined);
    broker.late.tiers.bind(undefined);
    return;
  }
  const self = { brokerId: broker.config.nodeId, directoryId: storage.directoryId, incarnation: storage.incarnation };
  const shared = { ...remote, self, metadata, environment, log };
  const probe = parts.add("the store's probe", new StoreProbe({ ...shared, onProbeLost: () => tiers.suspectLoss() }));
  const tiers: Tiers = new Tiers({
    ...shared,
    partitions,
    probe,
    clock,
    requestTimeoutMs: () => dynamic.now.requestTimeoutMs,
    partialRetention: broker.partialRetention,
    checkIntervalMs: () => dynamic.now.retentionCheckIntervalMs,
    async reportLoss(signal) {
      const controller = hint()?.brokerId as BrokerId | undefined;
      if (controller === undefined) throw notController();
      const report = { damagedKeys: [...remote.buckets.damaged] };
      await others.callPeer(controller, BackupPeers.method.reportLoss, report, { signal, timeoutMs: dynamic.now.requestTimeoutMs });
    },
    async deleteRecords(partition, offset, deadlineMs) {
      const deleted = await broker.late.lossDetector.valueIfBound?.beforeDeletion(partition, offset, 0);
      await partition.startAt(offset, deadlineMs);
      await deleted?.(offset);
    },
  });
  const damageSaver = parts.add('markers of damage', createDamageSaver(remote.buckets, remote.clusterId, environment));
  remote.buckets.damaged.onFound = () => {
    damageSaver.runNow();
    tiers.suspectLoss();
  };
  parts.add('lost objects', createLostObjectsRecheck(partitions, environment));
  broker.late.storeProbe.bind(probe);
  broker.late.tiers.bind(parts.add('tiers', tiers));
}
