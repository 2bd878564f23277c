/** Reads the properties in a statement's `WITH (…)` clause, such as its topic and formats. */

import { isTopicName } from '../../base/group-name.ts';
import { type Period, periodOf } from '../../base/period.ts';
import { SqlError, suggestion } from '../errors.ts';
import { UNIT_MS } from '../syntax/keywords.ts';
import type { Property } from '../syntax/tree.ts';

const SPAN = /^(\d{1,16})\s*([A-Z]+)$/;
const OF_FORMAT = ['DELIMITER', 'SCHEMA_ID', 'SCHEMA_FULL_NAME', 'PROTOBUF_NULLABLE_REPRESENTATION'];
const OF_CREATE = [
  ...['KAFKA_TOPIC', 'PARTITIONS', 'REPLICAS', 'RETENTION_MS', 'CLEANUP_POLICY', 'TIMESTAMP', 'TIMESTAMP_FORMAT'],
  ...['FORMAT', 'KEY_FORMAT', 'VALUE_FORMAT', 'WRAP_SINGLE_VALUE', 'VALUE_AVRO_SCHEMA_FULL_NAME'],
  ...OF_FORMAT.flatMap((name) => [`KEY_${name}`, `VALUE_${name}`]),
];

const OF_ERRORS = ['ON_ERROR', 'DEAD_LETTER_TOPIC'];

export const PROPERTIES = {
  create: [...OF_CREATE, 'WINDOW_TYPE', 'WINDOW_SIZE', 'WINDOW_TIME_ZONE', 'SOURCE_CONNECTOR'],
  createAs: [...OF_CREATE, 'FORCE', 'TTL', ...OF_ERRORS],
  createView: ['KAFKA_TOPIC', 'PARTITIONS', 'REPLICAS', 'VALUE_FORMAT', 'FORCE', ...OF_ERRORS],
  insertSelect: ['QUERY_ID', ...OF_ERRORS],
  control: OF_ERRORS,
  assertTopic: ['PARTITIONS', 'REPLICAS'],
} as const;

/**
 * The properties of one WITH clause. Each getter returns undefined if the property is missing, and throws a SqlError if its value is
 * invalid.
 */
export class Properties {
  readonly #given = new Map<string, Property>();

  constructor(given: readonly Property[], known: readonly string[]) {
    for (const property of given) {
      const name = property.name.toUpperCase();
      if (!known.includes(name)) throw new SqlError(`This statement has no property ${name}.${suggestion(name, known)}`, property);
      this.#given.set(name, property);
    }
  }

  has(name: string): boolean {
    return this.#given.has(name);
  }

  /** Returns an error whose position is that of the property in the statement. */
  refusal(name: string, message: string): SqlError {
    return new SqlError(message, this.#given.get(name));
  }

  text(name: string): string | undefined {
    const value = this.#given.get(name)?.value;
    if (value?.kind === 'null') throw this.refusal(name, `${name} cannot be NULL. Leave it out.`);
    return value && ('text' in value ? value.text : String(value.value));
  }

  /** Returns the property as one of `words`, which must be in upper case. The property's own case is ignored. */
  word<Word extends string>(name: string, words: readonly Word[]): Word | undefined {
    const text = this.text(name);
    const word = words.find((each) => each === text?.trim().toUpperCase());
    if (text !== undefined && word === undefined) throw this.refusal(name, `${name} must be one of ${words.join(', ')}, not '${text}'.`);
    return word;
  }

  flag(name: string): boolean | undefined {
    return this.has(name) ? this.word(name, ['TRUE', 'FALSE']) === 'TRUE' : undefined;
  }

  count(name: string, least: number, most = 2 ** 31 - 1): number | undefined {
    const text = this.text(name)?.trim();
    if (text === undefined) return undefined;
    if (/^-?\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw this.refusal(name, `${name} must be a whole number from ${least} to ${most}, not '${text}'.`);
  }

  /** Parses a property such as '30 SECONDS' into milliseconds. */
  duration(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const [, count, unit = ''] = SPAN.exec(text.trim().toUpperCase()) ?? [];
    const ms = Number(count) * (UNIT_MS.get(unit) ?? Number.NaN);
    if (Number.isSafeInteger(ms) && ms > 0) return ms;
    throw this.refusal(name, `${name} must be a number and a unit from MILLISECONDS to DAYS, such as '30 SECONDS', not '${text}'.`);
  }

  /** Parses a property as a calendar period. Returns undefined also if the value is not in whole days, weeks, months or years. */
  period(name: string): Period | undefined {
    const [, count, unit = ''] = SPAN.exec(this.text(name)?.trim().toUpperCase() ?? '') ?? [];
    return periodOf(Number(count), unit);
  }

  topic(name: string, fallback?: string): string | undefined {
    const topic = this.text(name) ?? fallback;
    if (topic === undefined || isTopicName(topic)) return topic;
    throw this.refusal(name, `'${topic}' cannot name a topic. Set ${name} to at most 249 letters, digits, '.', '_' and '-'.`);
  }
}
