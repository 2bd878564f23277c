/** The highest ids that the schema registry has given out. They are kept outside `_schemas`, so that they outlive that topic. */
import { ids, map, type RecordOf, record, string, struct, type ValueOf, varint } from '../rsm/layout.ts';

/** The ids' part of a checkpoint. */
export const storedSchemaIds = struct({
  /** The id of the `_schemas` topic in which the registry last stored a schema. That topic may have been deleted since. */
  registryTopicId: ids.topic,
  /** The highest schema id in each of the registry's contexts (namespaces). Read it with {@link lastSchemaId}. */
  lastIds: map(string, varint),
});
export type SchemaIdsImage = ValueOf<typeof storedSchemaIds>;

/** From feature level 9. */
export const schemaIdsRecords = { schemaIds: record(36, { registryTopicId: ids.topic, context: string, lastId: varint }) };
export type SchemaIdsRecord = RecordOf<typeof schemaIdsRecords>;

/**
 * The number of registry contexts (namespaces) that get their own schema id counter. The limit bounds the size of the metadata. All further
 * contexts share one counter, so their ids have gaps.
 */
export const MAX_COUNTED_CONTEXTS = 1_000;
/** The key of the shared counter. It cannot collide with a context, whose name begins with a dot. */
const OTHER_CONTEXTS = '*';

/** Returns the highest schema id that has been assigned in the context, or 0 if there is none. */
export function lastSchemaId(known: SchemaIdsImage | undefined, context: string): number {
  return known?.lastIds.get(context) ?? known?.lastIds.get(OTHER_CONTEXTS) ?? 0;
}

/** Whether the record would change nothing. */
export function hasSchemaId(
  known: SchemaIdsImage | undefined,
  { registryTopicId, context, lastId }: Omit<SchemaIdsRecord, 'type'>,
): boolean {
  return known?.registryTopicId === registryTopicId && lastSchemaId(known, context) >= lastId;
}

export function withSchemaId(known: SchemaIdsImage | undefined, { registryTopicId, context, lastId }: SchemaIdsRecord): SchemaIdsImage {
  const lastIds = new Map(known?.lastIds);
  const key = lastIds.has(context) || lastIds.size < MAX_COUNTED_CONTEXTS ? context : OTHER_CONTEXTS;
  return { registryTopicId, lastIds: lastIds.set(key, Math.max(lastIds.get(key) ?? 0, lastId)) };
}
