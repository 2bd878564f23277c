/** What the writers and the readers of a table's topic agree on, in Connect and in SQL. */

/** The header of the deletes and tombstones that a sweep writes. Its value is the resync's id, as UTF-8 text. */
export const RESYNC_HEADER = '__flotilla.resync';

/**
 * The header of a sweep's tombstone for the old form of a key whose row now lives in another partition. Partitions have no order among
 * them, so a reader that merges them by the keys' values must ignore this tombstone. Its value is `equal` if the old and the new key have
 * the same values, and `overlapping` if they share only some fields.
 */
export const SUPERSEDED_HEADER = '__flotilla.superseded';

/** A time in a topic's settings that stands for "no limit". */
export const CENTURY_MS = '3153600000000';

/** The setting with which a reader that has been away for any time still gets each delete. */
export const LASTING_TOMBSTONES = { 'delete.retention.ms': CENTURY_MS };
