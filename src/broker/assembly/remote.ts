/** Assembles a broker's access to the object store. */

import { must } from '../../base/assert.ts';
import { Buckets } from '../../bucket/bucket.ts';
import { DeletionHorizon } from '../../bucket/horizon.ts';
import { RemoteReader } from '../../bucket/reader.ts';
import type { LateModules } from '../operations/late-modules.ts';
import type { RemoteStorage } from '../operations/remote-storage.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import type { AssemblyContext } from './context.ts';

/** Opens access to the bucket. Returns undefined if no object store is configured. */
export function assembleRemoteStorage(
  { options, cluster, dynamic, parts }: AssemblyContext,
  clock: TrustedClock,
  { features }: LateModules,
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
    readHeldObjects: (backups, signal) => features.value.readHeldObjects(backups, signal),
  });
  return { clusterId, buckets, reader, horizon, config };
}
