/** The feature levels that this build works at. A record's number is its type in the metadata log (records.ts). */

/**
 * From this level on, the coordinator decides where a new queue starts, queues remember which jobs were discarded, a topic can be
 * restored without its queues, and topics remember when they grew. Adds records 82 and 83, image format 13, and the queues' change and
 * section 70.
 */
export const SAFE_DEFAULTS_LEVEL = 18;
/** The feature level that a new cluster starts at, and the highest that this build supports. */
export const FEATURE_LEVEL = SAFE_DEFAULTS_LEVEL;
/** The floor: the highest level of the previous release, and the lowest that this build works at. See controller/migration.ts. */
export const MIN_FEATURE_LEVEL = 17;

/** Whether the metadata is of a cluster that has not been migrated to the floor. Level 0 means that there is no metadata yet. */
export function isBelowFloor({ featureLevel }: { readonly featureLevel: number }): boolean {
  return featureLevel > 0 && featureLevel < MIN_FEATURE_LEVEL;
}
