/** Where our transforms differ from the originals on purpose. `row` begins a row of the table in docs/reference/connect/transforms.md. */

import { isDeepStrictEqual } from 'node:util';
import { LOGICAL, type Schema, type Struct } from '../../../../src/connect/api/record.ts';
import { comparable } from './encoding.ts';
import type { Case } from './random-records.ts';

/** One of the three is set, or none if the record was dropped. */
export interface Answer {
  readonly result?: unknown;
  /** The configuration was refused. */
  readonly refused?: string;
  readonly failed?: string;
}

export interface Difference {
  readonly row: string;
  explains(given: Case, java: Answer, ours: Answer): boolean;
}

const textOf = (data: unknown) => JSON.stringify(data, (_, part) => (typeof part === 'bigint' ? Number(part) : part));
const isLogical = (schema: Schema | undefined) => Object.values<unknown>(LOGICAL).includes(schema?.name);

/** Whether both gave a result, and the two are equal after a change to each of their parts. */
function areEqualBut(java: Answer, ours: Answer, change: (part: unknown, key: string) => unknown): boolean {
  const changed = ({ result }: Answer) => JSON.parse(JSON.stringify(comparable(result), (key, part) => change(part, key)));
  return Boolean(java.result && ours.result) && isDeepStrictEqual(changed(java), changed(ours));
}

/** Only the original fails, in one of these classes and with this message. */
function onlyJavaFails(classes: RegExp, message: RegExp, applies: (given: Case) => boolean = () => true): Difference['explains'] {
  return (given, java, ours) => classes.test(given.className) && message.test(java.failed ?? '') && 'result' in ours && applies(given);
}

export const DIFFERENCES: readonly Difference[] = [
  {
    row: 'A null in a field that has a default',
    explains: ({ className, config }) =>
      /ExtractField/.test(className) && config['replace.null.with.default'] === 'false' && /\./.test(config['field'] ?? ''),
  },
  {
    row: 'A wrong `replacement`, `timestamp.format` or path',
    explains: ({ className, config }, java, { refused = '' }) =>
      /^replacement: (?:A '\$' stands alone|The pattern has no group)/.test(refused) ||
      (java.failed !== undefined && /^timestamp\.format/.test(refused)) ||
      (className.includes('ExtractField') && config['field'] === '' && refused !== ''),
  },
  {
    row: 'Cast or Flatten meets a date or a decimal without a schema',
    explains: onlyJavaFails(/Cast|Flatten/, /passed a value of type class java\.(?:util\.Date|math\.BigDecimal)/),
  },
  {
    row: 'Cast of a whole date, time, timestamp or decimal',
    explains: (given, java, ours) =>
      /Cast/.test(given.className) &&
      isLogical(given.data.schema) &&
      (onlyJavaFails(/Cast/, /Invalid default value/)(given, java, ours) ||
        areEqualBut(java, ours, (part, key) => (['name', 'version', 'parameters'].includes(key) ? undefined : withoutEarlyTime(part)))),
  },
  {
    row: 'Cast of a date or a timestamp before 2 January 1970 to a string',
    explains: ({ className }, java, ours) => /Cast/.test(className) && areEqualBut(java, ours, withoutEarlyTime),
  },
  {
    row: 'Cast of fields in a struct that has a default',
    explains: onlyJavaFails(/Cast/, /casting from STRUCT/, ({ data }) => data.schema?.type === 'struct' && data.schema.default != null),
  },
  {
    row: 'Cast of a value that the new type cannot hold',
    explains: (_, java, { failed = '' }) => 'result' in java && /', which cannot be cast to (?:int|float|boolean)/.test(failed),
  },
  {
    row: 'Cast of the text `1` to `boolean`',
    explains: ({ config, data }, java, ours) =>
      /boolean/i.test(config['spec'] ?? '') &&
      /"1"/.test(textOf(data)) &&
      areEqualBut(java, ours, (part) => (typeof part === 'boolean' ? true : part)),
  },
  {
    row: 'A date that does not exist',
    explains: (_, java, { failed = '' }) => 'result' in java && /does not fit the pattern/.test(failed),
  },
  {
    row: 'A date before 15 October 1582',
    explains: ({ className, data }, java, ours) =>
      (/TimestampConverter/.test(className) && /"1500-/.test(textOf(data)) && 'result' in ours) ||
      /before the year 1/.test(ours.failed ?? '') ||
      areEqualBut(java, ours, (part) => (/^(?:0\d|1[0-5])\d\d-/.test(String(part)) ? '' : part)),
  },
  {
    row: "TimestampConverter meets Debezium's `MicroTimestamp`",
    explains: ({ className, config, data }, java) =>
      /TimestampConverter/.test(className) && !('unix.precision' in config) && /MicroTimestamp/.test(textOf(data)) && 'result' in java,
  },
  {
    row: 'A time with digits beyond milliseconds',
    explains: ({ config }, java, ours) =>
      /fit into 64 bits/.test(ours.failed ?? '') ||
      (/^(?:micro|nano)/.test(config['unix.precision'] ?? '') && 'result' in java && 'result' in ours),
  },
  {
    row: 'Cast of a text with a hexadecimal float',
    explains: (_, __, { failed = '' }) => /'0x1p3', which cannot be cast to float/.test(failed),
  },
  {
    row: 'InsertHeader with a literal',
    explains: ({ config }, _, ours) => {
      const literal = config['value.literal'] ?? '';
      return /^(?:\+007|\.5)$/.test(literal) && (ours.result as { headers: { value: unknown }[] }).headers.at(-1)?.value === literal;
    },
  },
  {
    row: 'MaskField on a decimal',
    explains: ({ className }, java, ours) =>
      /MaskField/.test(className) &&
      (/is of the type Decimal, which cannot hold '-1\.5'/.test(ours.failed ?? '') ||
        areEqualBut(java, ours, (part, key) => (key === 'decimal' ? Number(part) : part))),
  },
  {
    row: 'ReplaceField renames a missing or removed field',
    explains: ({ className, config, data }, _, ours) => {
      const listed = (key: string) => config[key]?.split(',').filter(Boolean) ?? [];
      const stays = (name = '') =>
        data.schema?.fields?.some((field) => field.name === name) &&
        !listed('exclude').includes(name) &&
        (listed('include').length === 0 || listed('include').includes(name));
      const pairs = [...new Map(listed('renames').map((pair) => pair.split(':') as [string, string]))];
      const isTaken = (name: string) => stays(name) || pairs.some(([from, to]) => to === name && stays(from));
      return /ReplaceField/.test(className) && 'result' in ours && pairs.some(([from, to]) => !stays(from) && isTaken(to));
    },
  },
  {
    row: 'SetSchemaMetadata on a schema that is no struct',
    explains: onlyJavaFails(/SetSchemaMetadata/, /Cannot list fields on non-struct/),
  },
  {
    row: 'TimestampConverter or `route.by.field` meets a null of the wrong type',
    explains: onlyJavaFails(
      /TimestampConverter|State/,
      /does not correspond to a known timestamp type|is not of type STRING/,
      ({ config, data }) => {
        const row = data.value as Struct | null;
        const holder = 'route.by.field' in config ? ((row?.['after'] ?? row?.['before']) as Struct) : row;
        return holder === null || holder[config['route.by.field'] ?? config['field'] ?? ''] === null;
      },
    ),
  },
  {
    row: 'A time more than 270,000 years from 1970',
    explains: ({ data }, _, { failed = '' }) =>
      /more than 270,000 years/.test(failed) &&
      /\d{13}/.test(JSON.stringify(data, (_, part) => (typeof part === 'bigint' ? String(part) : part))),
  },
  {
    row: 'ExtractNewRecordState without a schema',
    explains: onlyJavaFails(/State/, /Schema\.fields\(\)" because "schema" is null/, ({ config }) => 'drop.fields.header.name' in config),
  },
];

/** Kafka prints only the time of day of such a value. */
function withoutEarlyTime(part: unknown): unknown {
  const [, year, time = '00:00:00.000Z'] = /^(\d{4})-\d\d-\d\d(?:T(.{12}Z))?$/.exec(typeof part === 'string' ? part : '') ?? [];
  return Number(year) < 1970 || String(year && part).startsWith('1970-01-01') ? time : part;
}
