/** Keeps a failover from giving out a schema id that the source has used. */
import { FlotillaError } from '../../../base/errors.ts';
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { isMirroring, type MirrorImage } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { lastSchemaId } from '../../../metadata/schema-ids.ts';
import type { LinkContext, MirrorTopicImage } from './context.ts';
import { describeTopics } from './describe.ts';

/** The registry's default context. It repeats registry/names.ts, so that the broker need not load the registry for it. */
const DEFAULT_CONTEXT = '.';
/** How many schema ids a failover skips. The source may have given out up to this many that the mirror lacks. */
const SKIPPED_IDS = 1_000;
/** The highest ids are saved after this many new records. Saving reads the whole topic, so it is not done for each record. */
const SAVED_EVERY = SKIPPED_IDS / 10;
/** How long a failover waits for the registry's log to be read. */
const READ_MS = 3_000;

/**
 * The end offset of the mirrored `_schemas` when its highest schema ids were last saved. It is kept only in memory, so a new controller
 * reads the topic once more.
 */
const savedEnds = new WeakMap<MirrorImage, number>();

/**
 * Saves the highest schema ids of the mirrored `_schemas` in the metadata, every {@link SAVED_EVERY} records. A failover needs them, and
 * the mirror may have no leader at that moment. @throws The errors of SchemaIds.keepAll.
 */
export async function followMirroredIds(context: LinkContext, topic: MirrorTopicImage, signal: AbortSignal): Promise<void> {
  const [described] = await describeTopics(context, [topic], signal);
  const end = described?.partitions[0]?.endOffset ?? -1;
  const saved = savedEnds.get(topic.mirror);
  if (end <= 0 || (saved !== undefined && end - saved < SAVED_EVERY)) return;
  await context.broker.late.schemaIds.value.keepAll(signal);
  savedEnds.set(topic.mirror, end);
}

/** Saves the highest ids of a mirror that is about to fail over, for {@link skippedIdRecords}. @throws ABORTED. */
export async function saveMirroredIds({ broker }: LinkContext, topics: readonly MirrorTopicImage[], signal: AbortSignal): Promise<void> {
  const { environment, late, log } = broker;
  if (!topics.some((topic) => topic.name === SCHEMAS_TOPIC && isMirroring(topic))) return;
  try {
    await withTimeout(environment, READ_MS, signal, `reading ${SCHEMAS_TOPIC}`, (limited) => late.schemaIds.value.keepAll(limited));
  } catch (error) {
    if (signal.aborted || !(error instanceof FlotillaError)) throw error;
    log.warn('link.schema-ids-unread', { error: error.message });
  }
}

/**
 * Returns the metadata records with which a failover skips {@link SKIPPED_IDS} schema ids. A record may have been copied although its
 * schema was not. If that id were given out again, the record would silently be read with another schema.
 */
export function skippedIdRecords({ schemaIds }: MetadataImage, failingOver: readonly MirrorTopicImage[]): MetadataRecord[] {
  const registryTopicId = failingOver.find(({ name }) => name === SCHEMAS_TOPIC)?.topicId;
  if (registryTopicId === undefined) return [];
  return Array.from(new Set([DEFAULT_CONTEXT, ...(schemaIds?.lastIds.keys() ?? [])]), (context) => {
    return { type: 'schemaIds', registryTopicId, context, lastId: lastSchemaId(schemaIds, context) + SKIPPED_IDS };
  });
}
