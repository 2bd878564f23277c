/**
 * Builds the `offsetsLog` records. They supply what the Kafka-format offsets log (log.ts) needs and only the leader knows: that the feature
 * level allows the log, the topics' names, and the time.
 */
import type { TopicId } from '../../../base/ids.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { GroupsImage } from '../state/image.ts';
import { topicOf } from '../state/partition-key.ts';
import type { GroupRecord } from '../state/records.ts';
import { isTombstoneBefore, topicsWithOffsets, UNNAMED } from './log.ts';

/** How long tombstones are kept, which is Kafka's default for delete.retention.ms. A reader that pauses for longer may miss a deletion. */
export const TOMBSTONE_RETENTION_MS = 86_400_000;

/** The record types that may append to the offsets log but carry no time. An `offsetsLog` record must precede them to supply it. */
const untimed: ReadonlySet<GroupRecord['type']> = new Set(['group', 'member', 'classicGeneration', 'offsetsRemoved', 'groupRemoved']);

/**
 * Returns an operation's records, preceded by an `offsetsLog` record if one is needed to start the offsets log, name a topic or supply the
 * time.
 */
export function withLogRecord(
  image: GroupsImage,
  records: readonly GroupRecord[],
  metadata: MetadataImage,
  nowMs: () => number,
): readonly GroupRecord[] {
  if (records.length === 0) return records;
  const topicIds = records.flatMap((record) => ('offsets' in record ? Array.from(record.offsets.keys(), topicOf) : []));
  const names = newNames(image, new Set(topicIds), metadata);
  const isNeeded = image.offsetsLog === undefined || names.size > 0 || records.some(({ type }) => untimed.has(type));
  return isNeeded ? [{ type: 'offsetsLog', nowMs: nowMs(), names }, ...records] : records;
}

/**
 * Returns the record that starts the offsets log, or that supplies the names of topics whose offsets could not be logged without them.
 * Returns none if nothing is missing.
 */
export function catchUpRecords(image: GroupsImage, metadata: MetadataImage, nowMs: () => number): GroupRecord[] {
  const { groups, offsetsLog } = image;
  if (groups.size === 0) return [];
  const names = newNames(image, offsetsLog?.topicNames.keys() ?? topicsWithOffsets(groups), metadata);
  return offsetsLog === undefined || names.size > 0 ? [{ type: 'offsetsLog', nowMs: nowMs(), names }] : [];
}

export function expireTombstones({ offsetsLog }: GroupsImage, nowMs: number): GroupRecord[] {
  const writtenBeforeMs = Math.floor(nowMs) - TOMBSTONE_RETENTION_MS;
  for (const { records } of offsetsLog?.groups.looseOrBefore(writtenBeforeMs) ?? [])
    for (const record of records.values())
      if (isTombstoneBefore(record, writtenBeforeMs)) return [{ type: 'tombstonesRemoved', writtenBeforeMs }];
  return [];
}

function newNames({ offsetsLog }: GroupsImage, topicIds: Iterable<TopicId>, { topics }: MetadataImage): Map<TopicId, string> {
  const names = new Map<TopicId, string>();
  for (const topicId of topicIds) {
    const isUnnamed = (offsetsLog?.topicNames.get(topicId) ?? UNNAMED) === UNNAMED;
    const name = isUnnamed ? topics.get(topicId)?.name : undefined;
    if (name !== undefined) names.set(topicId, name);
  }
  return names;
}
