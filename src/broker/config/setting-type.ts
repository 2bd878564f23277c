/** Presents settings to Kafka clients, which expect plain bytes and milliseconds without units. */

import type { BrokerKey } from './keys.ts';
import { beyondRange, type ConfigKey, INT32_MAX, parseConfigValue } from './value.ts';

/** The types in Kafka's DescribeConfigs. */
export type SettingType = 'boolean' | 'string' | 'int' | 'short' | 'long' | 'double' | 'list' | 'class' | 'password';

/** Kafka's value for "no limit". A number cannot hold it exactly. */
const LONG_MAX = '9223372036854775807';

/** The type that Kafka reports for each of these settings, where it differs from the type that would be derived from Flotilla's range. */
const typesInKafka: Readonly<Partial<Record<BrokerKey, SettingType>>> = {
  'log.dir': 'list',
  'log.retention.check.interval.ms': 'long',
  'log.segment.delete.delay.ms': 'long',
  'log.cleaner.dedupe.buffer.size': 'long',
  'log.cleaner.io.max.bytes.per.second': 'double',
  'log.cleaner.backoff.ms': 'long',
  'remote.log.manager.task.interval.ms': 'long',
  'queued.max.request.bytes': 'long',
  'leader.imbalance.check.interval.seconds': 'long',
  'offsets.topic.replication.factor': 'short',
  'offsets.retention.check.interval.ms': 'long',
};

export function settingType({ key, type, isSecret, values = [], max = Number.POSITIVE_INFINITY }: ConfigKey): SettingType {
  if (isSecret === true) return 'password';
  const known = (typesInKafka as Readonly<Record<string, SettingType>>)[key];
  if (known !== undefined) return known;
  switch (type) {
    case 'boolean':
    case 'string':
    case 'list':
      return type;
    case 'number':
      return 'double';
    case 'enum':
      if (values.every((value) => /^-?\d+$/.test(value))) return 'int';
      return values.includes('true') ? 'boolean' : 'string';
    case 'int':
    case 'bytes':
    case 'duration':
      return max <= INT32_MAX ? 'int' : 'long';
  }
}

/** Converts a value to Kafka's form, such as `7d` to 604800000. A value that cannot be parsed is returned unchanged. */
export function plainValue(row: ConfigKey, text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  // Report an out-of-range value as it was given. A tool that read back another value than it wrote would keep writing it.
  const given = beyondRange(row, text)?.given;
  if (given !== undefined && Math.abs(given) < 2 ** 63) return /^-?\d+$/.test(text) ? text : String(given);
  try {
    const value = parseConfigValue(row, text);
    if (value === Number.MAX_SAFE_INTEGER) return LONG_MAX;
    return Array.isArray(value) ? value.join(',') : String(value ?? '');
  } catch {
    return text;
  }
}
