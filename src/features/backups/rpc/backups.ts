/** The gRPC services for backups: Backups for clients, and BackupPeers between brokers. */

import { create } from '@bufbuild/protobuf';
import { must } from '../../../base/assert.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import { withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { ControllerContext } from '../../../broker/operations/decisions.ts';
import type { CallPeer } from '../../../broker/rpc/call.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { formatLostRecords } from '../../../contracts/tiers.ts';
import { BackupPeers, Backups as BackupService, CreateBackupResponseSchema } from '../../../gen/flotilla/v1/backup_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import type { Tiers } from '../../tiers/tiers.ts';
import { type Backups, backupsAreOff, notController } from '../backup/backups.ts';
import type { CutParticipant } from '../backup/participant.ts';
import { auditAtLeaders, auditLedPartitions } from '../backup/requested-audits.ts';

export function createBackupHandler({ broker, hint }: ControllerContext, callPeer: CallPeer): [string, UnaryHandler] {
  return operationHandler(broker, BackupService.method.createBackup, async ({ timeoutMs, full }, { caller, signal }) => {
    broker.authorizer.require(caller, 'create-backup');
    if (broker.remote === undefined) throw backupsAreOff();
    const controller = hint()?.brokerId;
    if (controller === undefined) throw notController();
    const made = await withCallTimeout(broker, { timeoutMs, signal }, 'making a backup', (limits) =>
      callPeer(controller as BrokerId, BackupPeers.method.forwardBackup, { timeoutMs: limits.timeoutMs, full }, limits),
    );
    const isVisible = ({ topic }: { readonly topic: string }) => broker.authorizer.allows(caller, 'describe-topic', topic);
    const excluded = made.excluded.filter((topic) => isVisible({ topic }));
    return { ...made, stale: made.stale.filter(isVisible), lost: made.lost.filter(isVisible), excluded };
  });
}

export function acceptLossHandler({ broker }: ControllerContext, callPeer: CallPeer): [string, UnaryHandler] {
  return operationHandler(broker, BackupService.method.acceptLoss, async ({ accept, timeoutMs }, { caller, signal }) => {
    const { authorizer, metadata, audit } = broker;
    authorizer.require(caller, 'accept-loss');
    // The topic's name in the request proves nothing, because the leaders go by its id.
    const topics = accept.map(({ topicId }) => metadata.image.topics.get(topicId as TopicId)?.name);
    for (const topic of new Set(topics)) if (topic !== undefined) authorizer.require(caller, 'delete-records', topic);
    if (broker.remote === undefined) throw new FlotillaError('INVALID_CONFIG', 'This broker has no store, so it cannot have lost objects.');
    const damagedKeys = [...broker.remote.buckets.damaged];
    const request = { partitions: [], accept: accept.filter((_, at) => topics[at] !== undefined), damagedKeys };
    const { lost, accepted } = await withCallTimeout(broker, { timeoutMs, signal }, 'checking the lost objects', (limits) =>
      auditAtLeaders(callPeer, metadata.image, request, limits),
    );
    if (accepted.length > 0) audit.changed(caller, 'loss-accepted', { records: accepted.map(formatLostRecords) });
    return { lost: lost.filter(({ topic }) => authorizer.allows(caller, 'describe-topic', topic)), accepted };
  });
}

export function backupPeerHandlers(
  broker: BrokerContext,
  participant: CutParticipant,
  backups: Backups,
  tiers: Tiers,
): [string, UnaryHandler][] {
  const { prepareCut, holdCut, captureCut, releaseCut, uploadCut, abandonCut, forwardBackup, auditObjects, reportLoss } =
    BackupPeers.method;
  const { damaged } = must(broker.remote, 'a broker that takes part in backups has a store').buckets;
  const done = async (step: unknown) => {
    await step;
    return {};
  };
  return [
    operationHandler(broker, prepareCut, (request) => done(participant.prepare(request))),
    operationHandler(broker, holdCut, (request) => done(participant.hold(request))),
    operationHandler(broker, captureCut, (request) => done(participant.capture(request))),
    operationHandler(broker, releaseCut, async (request) => participant.release(request)),
    operationHandler(broker, uploadCut, (request) => participant.upload(request)),
    operationHandler(broker, abandonCut, (request) => done(participant.abandon(request))),
    operationHandler(broker, forwardBackup, async ({ full }, call) => {
      const made = await withCallTimeout(broker, call, 'making a backup', ({ signal }) => backups.create(full, signal));
      const stale = made.stale.map((each) => ({ ...each, sinceMs: BigInt(each.sinceMs) }));
      const { clusterId = '' } = broker.metadata.image;
      const { problemCount: lostCount, lost, unreadable } = made.verification;
      if (unreadable !== undefined) throw new RemoteStorageError('missing', `The new backup cannot be read back. ${unreadable}`);
      const summary = {
        clusterId,
        id: made.id,
        timeMs: BigInt(made.timeMs),
        excludedCount: made.excluded.length,
        excluded: [...made.excluded],
      };
      return create(CreateBackupResponseSchema, { ...summary, staleCount: stale.length, stale, lostCount, lost: [...lost] });
    }),
    operationHandler(broker, auditObjects, (request, call) => {
      damaged.addAll(request.damagedKeys);
      return withCallTimeout(broker, call, 'auditing the objects', ({ signal }) =>
        auditLedPartitions(tiers, broker.partitions.all(), request, signal),
      );
    }),
    operationHandler(broker, reportLoss, ({ damagedKeys }) => {
      damaged.addAll(damagedKeys);
      return done(backups.suspect());
    }),
  ];
}
