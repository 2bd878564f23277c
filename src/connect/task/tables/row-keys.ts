/** Finds out whether a record's key still identifies its row after the source's transforms. Compaction would lose rows otherwise. */
import { concat } from '../../../base/bytes.ts';
import { Decimal } from '../../../values/decimal.ts';
import type { ConnectRecord, Value } from '../../api/record.ts';
import type { ProbeResult } from '../../api/resync.ts';
import { canonicalJson } from '../../cluster/source-offsets.ts';
import { isStruct } from '../../converters/fit.ts';

type Probe = (record: ConnectRecord) => Promise<ProbeResult>;

/**
 * Whether rows with different keys still have different ones. It changes one field of the key at a time, and passes that row through the
 * transforms. So it also works for a user's own transform. `transformedKey` is what they make of the record's own key.
 */
export async function keepsKeysApart(probe: Probe, record: ConnectRecord, transformedKey: Value): Promise<boolean> {
  for (const neighbour of neighboursOf(record)) {
    if (neighbour === undefined) return false;
    const transformed = await probe(neighbour);
    if (canonicalJson(transformed.record.key) === canonicalJson(transformedKey)) return false;
  }
  return true;
}

/** Whether a transformed key has the topic that its record had before the transforms, as `ByLogicalTableRouter` adds it. */
export function namesTable(transformedKey: Value, sourceTopic: string): boolean {
  return isStruct(transformedKey) && Object.values(transformedKey).includes(sourceTopic);
}

/** Returns, for each field of the key, the record of a row that differs only in that field. It is undefined if none can be made up. */
function neighboursOf(record: ConnectRecord): (ConnectRecord | undefined)[] {
  if (!isStruct(record.key)) {
    const key = anotherValue(record.key);
    return [key === undefined ? undefined : { ...record, key }];
  }
  return Object.entries(record.key).map(([name, value]) => {
    const other = anotherValue(value);
    // The value changes too, because a transform may build the key from it.
    return other === undefined
      ? undefined
      : { ...record, key: withField(record.key, name, other), value: withField(record.value, name, other) };
  });
}

/** Returns a different value of the same type. */
function anotherValue(value: Value): Value | undefined {
  if (typeof value === 'number') return value + 1;
  if (typeof value === 'bigint') return value + 1n;
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'string') return anotherText(value);
  if (value instanceof Decimal) return new Decimal(value.unscaled + 1n, value.scale);
  return value instanceof Uint8Array ? concat([value, Uint8Array.of(1)]) : undefined;
}

/** Replaces only the last letter or digit, so that a text with a syntax, such as an ObjectId in JSON, stays valid. */
function anotherText(text: string): string {
  const at = text.search(/[a-z\d][^a-z\d]*$/i);
  if (at < 0) return `${text}1`;
  return text.slice(0, at) + (text[at] === '1' ? '2' : '1') + text.slice(at + 1);
}

/** Replaces each field with this name, at any depth. */
function withField(value: Value, name: string, replacement: Value): Value {
  if (!isStruct(value)) return value;
  const entries = Object.entries(value).map(([field, each]) => [field, field === name ? replacement : withField(each, name, replacement)]);
  return Object.fromEntries(entries);
}
