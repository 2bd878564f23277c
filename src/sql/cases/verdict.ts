/** Compares the records that a SQL test case expects with those that its queries wrote. */
import { type JsonNode, JsonNumber, printJson } from '../../base/json/tree.ts';
import { Decimal } from '../../values/decimal.ts';
import type { CaseRecord } from './case-file.ts';

const DOUBLE_TOLERANCE = 1e-6;

/** Returns the first difference in each topic that the case names. If the case expects no records at all, every topic is compared. */
export function differencesOf(expected: readonly CaseRecord[], written: readonly CaseRecord[]): string[] {
  const byTopic = Map.groupBy(written, ({ topic }) => topic);
  const wantedByTopic = Map.groupBy(expected, ({ topic }) => topic);
  return [...(expected.length === 0 ? byTopic : wantedByTopic).keys()].flatMap((topic) => {
    const wanted = wantedByTopic.get(topic) ?? [];
    const got = byTopic.get(topic) ?? [];
    let at = 0;
    while (at < wanted.length && at < got.length && isSameRecord(wanted[at] as CaseRecord, got[at] as CaseRecord)) at++;
    if (at === wanted.length && at === got.length) return [];
    const shown = (record: CaseRecord | undefined) => (record === undefined ? 'no further record' : printJson(jsonOf(record)));
    return `Record ${at + 1} of ${topic} differs.\n  expected ${shown(wanted[at])}\n  written  ${shown(got[at])}`;
  });
}

/** Returns a record in the JSON form of a case file. */
export function jsonOf({ topic, key, value, timestamp, window, headers }: CaseRecord): JsonNode {
  const number = (time: number) => new JsonNumber(String(time));
  const object = (fields: Record<string, JsonNode | undefined>) =>
    new Map(Object.entries(fields).filter((entry): entry is [string, JsonNode] => entry[1] !== undefined));
  return object({
    topic,
    key,
    value,
    timestamp: timestamp === undefined ? undefined : number(timestamp),
    window: window && object({ start: number(window.start), end: number(window.end), type: window.type }),
    headers: headers?.map((header) => object({ KEY: header.key, VALUE: header.value?.toBase64() ?? null })),
  });
}

/** Compares two records. The timestamp, the window and the headers are compared only if the expected record has them. */
function isSameRecord(expected: CaseRecord, written: CaseRecord): boolean {
  const { timestamp, window, headers } = expected;
  const compared = { ...written, timestamp: timestamp === undefined ? undefined : written.timestamp };
  return isSame(jsonOf(expected), jsonOf({ ...compared, window: window && written.window, headers: headers && written.headers }));
}

/** Compares two JSON values leniently: the expected one may have a field's name in lower case, and a decimal as a string. */
function isSame(expected: JsonNode, written: JsonNode | undefined): boolean {
  if (expected instanceof Map) {
    if (!(written instanceof Map) || written.size !== expected.size) return false;
    return [...expected].every(([name, value]) => isSame(value, written.has(name) ? written.get(name) : written.get(name.toUpperCase())));
  }
  if (Array.isArray(expected))
    return Array.isArray(written) && written.length === expected.length && expected.every((item, at) => isSame(item, written[at]));
  if (!(written instanceof JsonNumber)) return expected === written;
  const text = expected instanceof JsonNumber ? expected.text : typeof expected === 'string' ? expected : '';
  const wanted = Decimal.parse(text);
  const got = Decimal.parse(written.text);
  if (wanted === undefined || got === undefined) return false;
  // Allows a small difference if the written number has a fraction or an exponent, since it may be a double. A whole number must match
  // exactly.
  return wanted.compare(got) === 0 || (/[.eE]/.test(written.text) && Math.abs(Number(text) - Number(written.text)) < DOUBLE_TOLERANCE);
}
