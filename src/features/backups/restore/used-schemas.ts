/** Finds the schemas that a topic's records in a backup name. */
import { must } from '../../../base/assert.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { isObjectUnreadable } from '../../../base/object-store.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import { isControlBatch, readBatchHeader, splitBatches } from '../../../record/batch.ts';
import { MAX_INSPECTED_BYTES } from '../../../record/cleaning.ts';
import { decodeInParts } from '../../../record/parts.ts';
import type { Record } from '../../../record/types.ts';
import { type SchemaName, unframe } from '../../../schema/framing.ts';
import { backupPartitionKey, type PartitionEntry } from '../backup/format.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';
import type { RecordCodecs } from './connectors.ts';

/** How much is read, because the restore's caller waits. A record or a header counts as its bytes plus {@link ITEM_BYTES}. */
const MAX_READ_BYTES = 64 << 20;
const ITEM_BYTES = 100;

/** Resolves with undefined if the topic is too large, or if some of its records are tiered or unreadable. @throws The errors of Bucket. */
export async function findUsedSchemas(
  backup: StoredBackup,
  topic: string,
  codecs: RecordCodecs,
  signal: AbortSignal,
): Promise<SchemaName[] | undefined> {
  const { topicId, partitions } = must(imageOfTopic(backup.image, topic), 'the backup has the topic');
  const entries = partitions.flatMap(({ partition }) => backup.entries.get(backupPartitionKey({ topicId, partition })) ?? []);
  if (entries.some(({ localFrom, logStartOffset }) => localFrom > logStartOffset)) return undefined;
  const names = new Map<number | string, SchemaName>();
  let bytes = 0;
  try {
    for await (const records of readParts(backup, entries, codecs, signal)) {
      for (const record of records) {
        for (const part of ['key', 'value'] as const) {
          const content = record[part];
          const name = content && unframe(content, part, record.headers)?.name;
          if (name) names.set('id' in name ? name.id : name.guid, name);
        }
        bytes += sizeOf(record);
      }
      if (bytes > MAX_READ_BYTES) return undefined;
    }
  } catch (error) {
    if (isObjectUnreadable(error) || (error instanceof FlotillaError && !error.retriable && !signal.aborted)) return undefined;
    throw error;
  }
  return [...names.values()];
}

async function* readParts(backup: StoredBackup, entries: readonly PartitionEntry[], { compression }: RecordCodecs, signal: AbortSignal) {
  for (const entry of entries) {
    for await (const { bytes } of backup.batches(entry, signal)) {
      for (const batch of splitBatches(bytes).filter((each) => !isControlBatch(each)))
        yield* decodeInParts(batch, { compression, maxBytes: MAX_INSPECTED_BYTES }, readBatchHeader(batch));
    }
  }
}

function sizeOf({ key, value, headers }: Record): number {
  const ofRecord = ITEM_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  return headers.reduce((sum, header) => sum + ITEM_BYTES + header.key.length + (header.value?.length ?? 0), ofRecord);
}
