import type { ClusterId } from '../../base/ids.ts';
import type { Buckets } from '../../bucket/bucket.ts';
import type { DeletionHorizon } from '../../bucket/horizon.ts';
import type { RemoteReader } from '../../bucket/reader.ts';
import type { RemoteConfig } from '../config/remote.ts';

/** The services that tiered storage, backups and restores share on a broker that is configured with an object store. */
export interface RemoteStorage {
  readonly clusterId: ClusterId;
  readonly buckets: Buckets;
  readonly reader: RemoteReader;
  readonly horizon: DeletionHorizon;
  readonly config: () => RemoteConfig;
}
