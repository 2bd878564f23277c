/**
 * Reads keys as a consumer that compares their values does. A key's bytes can change while the row stays the same, as when its column goes
 * from INT to BIGINT, or the key gains a column.
 */

import { byIdentity } from '../../../base/cache.ts';

import { JsonNumber } from '../../../base/json/tree.ts';
import { Decimal } from '../../../values/decimal.ts';
import { parseText } from '../../../values/json/format.ts';
import { utf8Of } from '../../../values/primitives.ts';
import { isOutage } from '../../api/errors.ts';
import type { Converter } from '../../api/plugin.ts';
import type { Data, Value } from '../../api/record.ts';
import { canonicalJson } from '../../cluster/source-offsets.ts';
import { isStruct } from '../../converters/fit.ts';
import type { KeyedRecord } from './topic-reader.ts';

export interface LogicalKey {
  /** The values as text, by the field's name in lower case. A key that is no struct has one field with an empty name. */
  readonly fields: ReadonlyMap<string, string>;
  /** Describes how the key is encoded. Two keys of one form have the same bytes exactly if they have the same values. */
  form(): string;
}

/** The length of the prefix with which the schema registry's converters name a schema. */
const SCHEMA_ID_BYTES = 5;

const describeSchema = byIdentity((schema: object) => canonicalJson(schema));

export async function readLogicalKey(
  converter: Converter,
  topic: string,
  { key, headers }: Pick<KeyedRecord, 'key' | 'headers'>,
): Promise<LogicalKey> {
  let data: Data;
  try {
    data = await converter.read(topic, key, headers);
  } catch (error) {
    if (isOutage(error)) throw error;
    data = readWithoutConverter(key);
  }
  // JSON with a schema looks like this to a converter that expects none.
  const isWrapped = isStruct(data.value) && Object.keys(data.value).join() === 'schema,payload';
  const value = isWrapped ? ((data.value as Record<string, Value>)['payload'] ?? null) : data.value;
  const entries: [string, Value][] = isStruct(value) ? Object.entries(value) : [['', value]];
  return {
    fields: new Map(entries.map(([name, each]) => [name.toLowerCase(), textOf(each)])),
    form() {
      const schema = isWrapped ? (data.value as Record<string, Value>)['schema'] : data.schema;
      const schemaId = key[0] === 0 && isStruct(value) ? [...key.subarray(0, SCHEMA_ID_BYTES)] : [];
      const hasSchema = typeof schema === 'object' && schema !== null;
      return `${schemaId} ${hasSchema ? describeSchema(schema) : JSON.stringify(entries.map(([name, each]) => [name, typeof each]))}`;
    },
  };
}

/** Whether two keys have the same values in the same order, whatever their fields are called. */
export function hasSameValues(a: LogicalKey, b: LogicalKey): boolean {
  return canonicalJson([...a.fields.values()]) === canonicalJson([...b.fields.values()]);
}

/** Reads a key that an earlier configuration has written with another converter. */
function readWithoutConverter(key: Uint8Array): Data {
  try {
    return { value: parseText(utf8Of(key)) as Value };
  } catch {
    return { value: key };
  }
}

/** Gives the same text for the same number in any type, and for a text with its digits. */
export function textOf(value: Value): string {
  if (value instanceof Uint8Array) return value.toBase64();
  if (value instanceof Decimal || value instanceof JsonNumber) {
    const digits = value instanceof JsonNumber ? value.text : value.toString();
    return /^-?\d+\.\d+$/.test(digits) ? digits.replace(/\.?0*$/, '') : digits;
  }
  return typeof value === 'object' ? canonicalJson(value) : String(value);
}
