/** Assembles restores, and the removal of deleted topics' objects. */
import type { QuorumController } from '../../controller/controller.ts';
import { BackupCache } from '../../features/backups/restore/backup-cache.ts';
import { Seeder } from '../../features/backups/restore/seeder.ts';
import { createTombstoneSweep } from '../../features/backups/restore/tombstones.ts';
import type { MetadataQuorum } from '../membership/metadata-quorum.ts';
import type { BrokerContext } from '../operations/context.ts';
import type { RemoteStorage } from '../operations/remote-storage.ts';
import type { AssemblyContext } from './context.ts';

/** The services that restore partitions: `sources` opens and caches backups, and `seeder` fills new replicas' logs from them. */
export interface RestoreComponents {
  readonly sources: BackupCache;
  readonly seeder: Seeder;
}

/**
 * Builds the cache of backups to restore from, and the seeder, which fills a restored partition's log from its backup. A broker without an
 * object store needs them too, because it must not open a restored partition as empty.
 */
export function assembleRestore(context: AssemblyContext, remote: RemoteStorage | undefined, checkRoom: () => void): RestoreComponents {
  const { options, storage, metadata, parts, fatal } = context;
  const { environment, log, compression, crc32c } = options;
  const sources = parts.add('backups to restore from', new BackupCache(remote, environment));
  return { sources, seeder: new Seeder({ sources, storage, metadata, environment, log, compression, crc32c, checkRoom, fatal }) };
}

export function assembleSweep({ parts }: AssemblyContext, broker: BrokerContext, quorum: MetadataQuorum): void {
  const { remote, metadata, environment, log } = broker;
  if (remote === undefined) {
    broker.late.topicPurge.bind(undefined);
    return;
  }
  const purge: { problem: string | undefined } = { problem: undefined };
  const controller = () => activeController(quorum);
  const report = (problem: string | undefined) => {
    purge.problem = problem;
  };
  parts.add("deleted topics' objects", createTombstoneSweep({ ...remote, metadata, environment, log, controller, report }));
  broker.late.topicPurge.bind(purge);
}

export function activeController({ controller }: MetadataQuorum): QuorumController | undefined {
  return controller?.active ? controller : undefined;
}
