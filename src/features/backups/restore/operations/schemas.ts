/** Brings back the schemas that a restored topic's records name. */
import { FlotillaError } from '../../../../base/errors.ts';
import { listFew } from '../../../../base/format-value.ts';
import { isSystemTopic, SCHEMAS_TOPIC } from '../../../../base/internal-topics.ts';
import { isObjectUnreadable } from '../../../../base/object-store.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import { decodeBatch, isControlBatch, splitBatches } from '../../../../record/batch.ts';
import { MAX_INSPECTED_BYTES } from '../../../../record/cleaning.ts';
import { backupPartitionKey, type PartitionEntry } from '../../backup/format.ts';
import type { StoredBackup } from '../../backup/stored-backup.ts';
import type { RecordCodecs } from '../connectors.ts';
import { findUsedSchemas } from '../used-schemas.ts';
import type { RestoreContext } from './context.ts';

export interface RestoreSchemasRequest {
  /** The topic's name in the backup, and after the restore. */
  readonly from: string;
  readonly to: string;
  readonly validateOnly: boolean;
  readonly allowIncomplete: boolean;
}

/**
 * Resolves with the notes for the report. With `allowIncomplete`, schemas that cannot come back are a note too.
 * @throws INVALID_REQUEST, and the errors of Bucket and of the registry's log.
 */
export async function restoreSchemas(
  context: RestoreContext,
  backup: StoredBackup,
  { from, to, validateOnly, allowIncomplete }: RestoreSchemasRequest,
  signal: AbortSignal,
): Promise<string[]> {
  const { broker } = context.operations;
  const topicId = backup.image.topicIds.get(SCHEMAS_TOPIC);
  const entry = topicId && backup.entries.get(backupPartitionKey({ topicId, partition: 0 }));
  if (entry === undefined || isSystemTopic(from)) return [];
  const isReadOnly = isMirroring(imageOfTopic(broker.metadata.image, SCHEMAS_TOPIC));
  const findUsed = () => findUsedSchemas(backup, from, broker, signal);
  const restore = { records: readRecords(backup, entry, broker, signal), findUsed, from, to, isReadOnly };
  try {
    const subjects = await (await context.registry()).restoreSchemas(restore, { validateOnly, signal });
    return subjects.length === 0 ? [] : [`These subjects get their schemas from the backup: ${listFew(subjects)}.`];
  } catch (error) {
    const isLasting = isObjectUnreadable(error) || (error instanceof FlotillaError && !error.retriable);
    if (!isLasting || signal.aborted) throw error;
    const problem = `The schemas of ${from} cannot be restored. ${error.message}`;
    if (allowIncomplete) return [problem];
    throw new FlotillaError('INVALID_REQUEST', `${problem} Fix that, or allow an incomplete restore.`, { cause: error });
  }
}

async function* readRecords(backup: StoredBackup, entry: PartitionEntry, { compression, crc32c }: RecordCodecs, signal: AbortSignal) {
  for await (const { bytes } of backup.batches(entry, signal)) {
    for (const batch of splitBatches(bytes).filter((each) => !isControlBatch(each)))
      yield* decodeBatch(batch, { compression, crc32c, maxBytes: MAX_INSPECTED_BYTES });
  }
}
