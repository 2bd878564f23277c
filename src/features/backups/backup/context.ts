/** The dependencies of the controller's side of backups. */

import type { Environment, Logger } from '../../../base/environment.ts';
import type { FlotillaError } from '../../../base/errors.ts';
import type { StoreConfig } from '../../../broker/config/store.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import type { CallPeer } from '../../../broker/rpc/call.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import type { Crc32c } from '../../../record/types.ts';

export interface BackupContext extends Pick<RemoteStorage, 'clusterId' | 'buckets' | 'config'> {
  readonly environment: Environment;
  readonly log: Logger;
  readonly metadata: MetadataView;
  readonly store: StoreConfig;
  readonly callPeer: CallPeer;
  readonly crc32c: Crc32c;
  /** Converts a caught error to a FlotillaError. Ends the process instead if the error is a broken invariant. */
  readonly failureOf: (error: unknown) => FlotillaError;
  /** Fires when the broker stops. */
  readonly signal: AbortSignal;
}
