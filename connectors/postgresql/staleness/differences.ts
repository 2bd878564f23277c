/** Compares a table's stored fingerprint with the catalogs, and says why its topic no longer reflects its rows. */
import { isDeepStrictEqual } from 'node:util';
import { digestMembers } from './definitions.ts';
import type { ColumnFingerprint, TableFingerprint } from './fingerprint.ts';
import type { CurrentTable } from './reading.ts';

export const KEY_CHANGED = 'Its key has changed.';
export const REPLACED = 'It was replaced by another table of the same name.';
/** The fingerprint of the default replica identity, in a table without a primary key. */
const NO_IDENTITY = 'd';
const REWRITTEN = 'It or one of its partitions was rewritten or truncated.';

export const columnGone = (name: string) => `Its column ${name} was dropped or renamed.`;
export const columnRetyped = (name: string) => `Its column ${name} has a new type.`;
export const typeRedefined = (name: string) => `A label or an attribute of the type of its column ${name} has changed.`;

/**
 * Returns why a table is stale as a sentence, or undefined if each row still equals its last record.
 * @param compacted The OIDs of the parts whose new file is proven to hold the same rows, as after VACUUM FULL.
 */
export function findDifference(stored: TableFingerprint, current: CurrentTable, compacted: ReadonlySet<number>): string | undefined {
  const now = current.fingerprint;
  if (stored.oid !== now.oid) return REPLACED;
  if (stored.route !== undefined && stored.route !== now.route)
    return now.route === '' ? 'It has left the publication.' : 'It was not published for a while, or its publication has changed.';
  const files = new Map(stored.parts.map(({ oid, file }) => [oid, file]));
  // A table's first file is named after its OID.
  const moved = now.parts.filter(({ oid, file }) => file !== 0 && file !== (files.get(oid) ?? oid));
  const difference = findColumnDifference(stored, current, moved.length > 0) ?? findPartitionDifference(stored, current);
  if (difference !== undefined) return difference;
  if (!isDeepStrictEqual(stored.key, now.key)) return KEY_CHANGED;
  if (stored.keySchema !== undefined && stored.keySchema !== now.keySchema) return 'The definition of its key has changed.';
  if (hasOtherIdentity(stored, now)) return 'Its replica identity has changed.';
  return moved.every(({ oid }) => compacted.has(oid)) ? undefined : REWRITTEN;
}

/** Returns why a table that was created during the capture is stale, although the stream has had no change of it. */
export function findDifferenceOfEmpty(current: CurrentTable): string | undefined {
  const { fingerprint } = current;
  return findDifference({ ...fingerprint, parts: [] }, current, new Set());
}

/** Whether the replica identity has changed. A table that had none has had no updates or deletes, so giving it one does not count. */
function hasOtherIdentity({ identity }: TableFingerprint, now: TableFingerprint): boolean {
  return identity !== undefined && identity !== now.identity && identity !== NO_IDENTITY;
}

function findColumnDifference(stored: TableFingerprint, current: CurrentTable, hasNewFile: boolean): string | undefined {
  const now = current.fingerprint;
  const places = new Map(now.columns.map(({ name }, at) => [name, at]));
  let lastPlace = -1;
  let droppedColumns = stored.droppedColumns;
  for (const column of stored.columns) {
    const place = places.get(column.name) ?? -1;
    const found = now.columns[place];
    if (found === undefined && column.isExcluded) {
      droppedColumns++;
      continue;
    }
    // Columns keep their order. So one that has moved is another column under an old name.
    if (found === undefined || place < lastPlace) return columnGone(column.name);
    lastPlace = place;
    const difference = compareColumn(column, found, current);
    if (difference !== undefined) return difference;
  }
  if (droppedColumns !== now.droppedColumns) return 'One of its columns was dropped or renamed.';
  const known = new Set(stored.columns.filter(({ isAdded }) => !isAdded).map(({ name }) => name));
  const isFromStream = stored.route === undefined;
  const added = now.columns.filter(
    ({ name, isExcluded, mayBeUnsent }) => !known.has(name) && !isExcluded && !(isFromStream && mayBeUnsent),
  );
  // A new file counts, because VACUUM FULL writes an added column's value into the rows and removes its trace from the catalogs.
  const filled = added.find(({ name }) => hasNewFile || current.filled.has(name) || current.defaulted.has(name));
  return filled && `Its column ${filled.name} was added, and the records of earlier rows lack its value.`;
}

function compareColumn(stored: ColumnFingerprint, now: ColumnFingerprint, { members, fingerprint }: CurrentTable): string | undefined {
  const { name, definition } = stored;
  if (stored.isExcluded !== now.isExcluded) return `Its column ${name} has joined or left the column lists.`;
  if (stored.isExcluded) return undefined;
  if (stored.type !== now.type) return columnRetyped(name);
  // Views learn a collation from the records, and they read only tables with a key.
  const isRecollated = stored.collation !== undefined && stored.collation !== now.collation;
  if (isRecollated && fingerprint.key.length > 0) return `Its column ${name} has a new collation.`;
  if (definition === undefined) return undefined;
  return digestMembers(members.get(name) ?? [], definition.newestLabel).digest === definition.digest ? undefined : typeRedefined(name);
}

function findPartitionDifference(stored: TableFingerprint, { fingerprint, attached }: CurrentTable): string | undefined {
  const before = new Map(stored.parts.map((part) => [part.oid, part]));
  const remaining = new Set(fingerprint.parts.map(({ oid }) => oid));
  if (stored.parts.some(({ oid }) => !remaining.has(oid))) return 'One of its partitions was dropped or detached.';
  const isAttached = fingerprint.parts.some(({ oid, attachedBy }) => {
    const earlier = before.get(oid)?.attachedBy;
    return earlier === undefined ? attached.has(oid) : earlier !== attachedBy;
  });
  return isAttached ? 'A partition was attached or detached.' : undefined;
}
