/** The calls that pin and unpin a backup. */

import { create } from '@bufbuild/protobuf';
import { must } from '../../../base/assert.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { ControllerContext } from '../../../broker/operations/decisions.ts';
import type { CallPeer } from '../../../broker/rpc/call.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { BackupPeers, Backups as BackupService, PinBackupResponseSchema } from '../../../gen/flotilla/v1/backup_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { type Backups, notController } from '../backup/backups.ts';
import { checkPinnedBackup } from '../backup/pins.ts';

/** Handles a client's call on any broker, by passing it on to the controller. */
export function pinBackupHandler({ broker, hint }: ControllerContext, callPeer: CallPeer): [string, UnaryHandler] {
  return operationHandler(broker, BackupService.method.pinBackup, async ({ id, unpin, timeoutMs }, { caller, signal }) => {
    const { authorizer, audit } = broker;
    authorizer.require(caller, 'pin-backup');
    if (broker.remote === undefined) throw new FlotillaError('INVALID_CONFIG', 'This broker has no store, so it has no backups.');
    const controller = hint()?.brokerId;
    if (controller === undefined) throw notController();
    const result = await withCallTimeout(broker, { timeoutMs, signal }, 'changing the pin of a backup', (limits) =>
      callPeer(controller as BrokerId, BackupPeers.method.forwardPin, { id, unpin, timeoutMs: limits.timeoutMs }, limits),
    );
    if (result.isChanged) audit.changed(caller, unpin ? 'backup-unpinned' : 'backup-pinned', { backup: id });
    return { ...result, lost: result.lost.filter(({ topic }) => authorizer.allows(caller, 'describe-topic', topic)) };
  });
}

/** Handles the forwarded call on the controller. The pin comes before the check, so that the backup cannot expire after it was checked. */
export function forwardPinHandler(broker: BrokerContext, backups: Backups): [string, UnaryHandler] {
  return operationHandler(broker, BackupPeers.method.forwardPin, ({ id, unpin }, call) =>
    withCallTimeout(broker, call, 'changing the pin of a backup', async ({ signal }) => {
      const { clusterId, buckets } = must(broker.remote, 'a broker with backups has a store');
      const { timeMs, isChanged } = await backups.setPin(id, !unpin, signal);
      const found = unpin ? {} : await checkPinnedBackup({ clusterId, buckets, crc32c: broker.crc32c, signal }, id);
      return create(PinBackupResponseSchema, { clusterId, timeMs: BigInt(timeMs), isChanged, ...found });
    }),
  );
}
