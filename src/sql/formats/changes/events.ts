/** Tells Debezium's change events from other records. */
import type { StructType } from '../../types.ts';
import type { StoredType } from '../codec.ts';
import { membersOf } from '../connect/envelope.ts';
import { withUnknownCollations } from '../connect/native-texts.ts';
import { OPEN_OBJECT } from '../json-input.ts';
import { lenientText } from '../scalars.ts';
import { isFromMongodb } from './documents.ts';

/** The values of `op` in events whose `after` is the row: a read of a snapshot, a create and an update. */
const SETTING_OPERATIONS: readonly unknown[] = ['r', 'c', 'u'];
export const DELETE = 'd';
export const TRUNCATE = 't';

export function setsRow(operation: unknown): boolean {
  return SETTING_OPERATIONS.includes(operation);
}

/** Whether a record with this `op` is a change event. `hasRow` says whether its `after` is an object. */
export function isChangeEvent(operation: unknown, hasRow: boolean): boolean {
  return setsRow(operation) ? hasRow : operation === DELETE || operation === TRUNCATE;
}

/** Returns the type of the rows in events of this type, or undefined if it is not the type of change events. */
export function rowTypeOf(event: StoredType): StructType | undefined {
  const typeOf = (field: string) => (event.kind === 'STRUCT' ? event.fields.find(({ name }) => name === field)?.type : undefined);
  const after = typeOf('after');
  if (typeOf('op')?.kind !== 'STRING' || after?.kind !== 'STRUCT') return undefined;
  const source = typeOf('source');
  const isFromMysql = source?.kind === 'STRUCT' && source.fields.some(({ name }) => name === 'server_id');
  return isFromMysql ? withUnknownCollations(after) : after;
}

/** Returns the JSON of each member of a change event, or undefined if the JSON is something else. */
export function eventMembersOf(json: Uint8Array): ReadonlyMap<string, Uint8Array> | undefined {
  const members = membersOf(json);
  const operation = members?.get('op');
  if (members === undefined || operation === undefined) return undefined;
  // One of MongoDB's updates may have no document, and is a change event nonetheless.
  const hasRow = members.get('after')?.[0] === OPEN_OBJECT || isFromMongodb(members);
  return isChangeEvent(JSON.parse(lenientText(operation)), hasRow) ? members : undefined;
}
