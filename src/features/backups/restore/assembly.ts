/** Assembles the restores. A broker without an object store needs them too, because it must not open a restored partition as empty. */
import type { BrokerComponents } from '../../../broker/assembly/components.ts';
import { activeController } from '../../../broker/assembly/quorum.ts';
import type { FeatureHooks } from '../../../broker/operations/feature-hooks.ts';
import type { QueueOperations } from '../../queues/operations/served.ts';
import { acceptLossHandler, createBackupHandler } from '../rpc/backups.ts';
import { listBackupsHandler } from '../rpc/catalog.ts';
import { pinBackupHandler } from '../rpc/pins.ts';
import { surveyPartitionHandler, surveyThrough } from '../rpc/recovery-peers.ts';
import { restoreHandlers, restorePartitionHandler } from '../rpc/restores.ts';
import { BackupCache } from './backup-cache.ts';
import { surveyPartition } from './lost-partition/restart-survey.ts';
import { Seeder } from './seeder.ts';

export interface RestoresFeature {
  readonly hooks: Pick<FeatureHooks, 'seeder' | 'surveyPartition'>;
  /** Serves the calls about backups and restores. */
  serve(operations: QueueOperations): void;
}

export function assembleRestores({ assemblyContext, hosted, quorum, schemas }: BrokerComponents): RestoresFeature {
  const { options, storage, metadata, parts, host, dispatcher, fatal } = assemblyContext;
  const { environment, log, compression, crc32c } = options;
  const { broker, coordinators, others, diskMonitor } = hosted;
  const sources = parts.add('backups to restore from', new BackupCache(broker.remote, environment));
  const checkRoom = () => diskMonitor.checkRecords();
  const seeder = new Seeder({ sources, storage, metadata, environment, log, compression, crc32c, checkRoom, fatal });
  const surveying = { broker, host, coordinators, sources, surveyAt: surveyThrough(others) };
  const restoring = { sources, coordinators, registry: schemas.internalRegistry, controller: () => activeController(quorum) };
  return {
    hooks: { seeder, surveyPartition: (call, request) => surveyPartition(surveying, call, request) },
    serve: (operations) =>
      dispatcher.addUnary(
        createBackupHandler(quorum, others.callPeer),
        pinBackupHandler(quorum, others.callPeer),
        acceptLossHandler(quorum, others.callPeer),
        listBackupsHandler(broker),
        surveyPartitionHandler(surveying),
        restorePartitionHandler({ ...hosted, ...quorum, ...surveying }),
        ...restoreHandlers({ ...restoring, operations }, others, seeder),
      ),
  };
}
