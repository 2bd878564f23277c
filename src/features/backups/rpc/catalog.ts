/** The service BackupCatalog. */
import { FlotillaError } from '../../../base/errors.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import { withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { DEFAULT_LISTED_BACKUPS, MAX_LISTED_BACKUPS } from '../../../contracts/backup-list.ts';
import { BackupCatalog, type ListBackupsRequest } from '../../../gen/flotilla/v1/backup_catalog_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { type BackupRange, describeBackups } from '../restore/backup-catalog.ts';
import { DeletedTopicFinder } from '../restore/deleted-topics.ts';

export function listBackupsHandler(broker: BrokerContext): [string, UnaryHandler] {
  const finder = new DeletedTopicFinder();
  return operationHandler(broker, BackupCatalog.method.listBackups, async (request, call) => {
    const { authorizer, metadata, remote } = broker;
    authorizer.require(call.caller, 'list-backups');
    const range = readRange(request);
    if (remote === undefined)
      throw new FlotillaError('INVALID_CONFIG', 'This broker has no store for backups. Set flotilla.remote.storage.url on all brokers.');
    const tombstones = [...(metadata.image.tombstones?.values() ?? [])];
    const visible = tombstones.filter(({ name }) => authorizer.allows(call.caller, 'describe-topic', name));
    try {
      return await withCallTimeout(broker, call, 'listing the backups', async ({ signal }) => {
        const { deletedTopics, uncheckedDeletions } = await finder.list(remote.buckets, visible, signal);
        const { backups, total } = await describeBackups(remote, range, signal);
        return { backups: [...backups], total, deletedTopics: [...deletedTopics], uncheckedDeletions };
      });
    } catch (error) {
      // A store that refuses needs an operator. Use a code that is not retriable, or clients would retry until their timeout.
      if (!(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
      throw new FlotillaError('INVALID_CONFIG', error.message, { cause: error });
    }
  });
}

function readRange({ sinceMs = 0, untilMs = Number.POSITIVE_INFINITY, limit }: ListBackupsRequest): BackupRange {
  if (!(sinceMs <= untilMs)) throw new FlotillaError('INVALID_REQUEST', 'The range of times ends before it begins. Swap the two times.');
  if (limit > MAX_LISTED_BACKUPS)
    throw new FlotillaError('INVALID_REQUEST', `The limit is ${limit}. Ask for at most ${MAX_LISTED_BACKUPS} backups at a time.`);
  return { sinceMs, untilMs, limit: limit || DEFAULT_LISTED_BACKUPS };
}
