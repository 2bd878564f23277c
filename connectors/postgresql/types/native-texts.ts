/** Says how PostgreSQL compares the texts of a column, so that SQL can do the same. */
import type { NativeText, Schema } from 'flotilla/connect';
import type { Column } from '../catalog.ts';
import type { Collation } from '../collation.ts';

const BY_CODE_POINTS = /^(?:C|POSIX|C\.utf-?8|PG_UNICODE_FAST)$/i;
/** The types whose texts need no rules beyond their collation's. */
const PLAIN_TYPES = new Set(['text', 'varchar', 'name', 'char', 'bit', 'varbit']);
const RENAMED_TYPES = new Map(Object.entries({ cidr: 'inet', money: 'numeric' }));

/** `schema` is the column's. The result describes the items of an array, and is empty if the values are no texts. */
export function nativeTextOf({ type: whole, collation }: Pick<Column, 'type' | 'collation'>, schema: Schema): NativeText {
  const { name, labels } = (schema.items && whole.element) ?? whole;
  const { type, name: logicalName } = schema.items ?? schema;
  if (type !== 'string') return {};
  // An enum has no collation, but its text gets the database's.
  const ordered = { collation: collation?.isOwn || labels ? collationOf(collation) : undefined };
  // Debezium's list of labels is ambiguous if they have these characters.
  if (labels && logicalName) return { ...ordered, labels: labels.some((label) => /[,\\]/.test(label)) ? labels : undefined };
  if (labels) return { ...ordered, type: 'enum', labels };
  if (name === 'citext') return { ...ordered, type: /^(?:C|POSIX)$/.test(collation?.caseLocale ?? '') ? 'ascii-citext' : name };
  const isKnown = PLAIN_TYPES.has(name) || (logicalName !== undefined && name !== 'tsvector');
  return isKnown ? ordered : { ...ordered, type: RENAMED_TYPES.get(name) ?? name };
}

function collationOf(collation: Collation | undefined): string | undefined {
  if (collation === undefined || BY_CODE_POINTS.test(collation.locale)) return undefined;
  return `${collation.isDeterministic ? 'postgresql' : 'nondeterministic'}:${collation.locale}`;
}
