/** The dependencies of the controller's side of backups. */

import type { MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { Environment, Logger } from '../../../base/environment.ts';
import type { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import type { StoreConfig } from '../../../broker/config/store.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import type { BackupPeers } from '../../../gen/flotilla/v1/backup_pb.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import type { Crc32c } from '../../../record/types.ts';

type BackupPeerMethods = typeof BackupPeers.method;

/** Calls a backup method on a broker, which may be this one. Rejects if the response carries an error. */
export type CallPeer = <M extends BackupPeerMethods[keyof BackupPeerMethods]>(
  broker: BrokerId,
  method: M,
  request: MessageInitShape<M['input']>,
  limits: { readonly signal: AbortSignal; readonly timeoutMs: number },
) => Promise<MessageShape<M['output']>>;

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
