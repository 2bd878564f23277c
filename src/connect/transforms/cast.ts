/** Cast: changes the type of fields, or of a whole key or value. A value that the new type cannot hold fails its record. */

import { quoted } from '../../base/format-value.ts';
import { JsonNumber } from '../../base/json/tree.ts';
import { isDate } from '../../base/realms.ts';
import { DAY_MS } from '../../java/calendar.ts';
import { compileDatePattern } from '../../java/date-format.ts';
import { decimalText, doubleText, floatText, parseFloating, parseInteger } from '../../java/numbers.ts';
import { Decimal } from '../../values/decimal.ts';
import { BITS, isInteger } from '../../values/scalars.ts';
import { int64Of } from '../../values/types.ts';
import { type Data, LOGICAL, type Schema, type SchemaType, type Value } from '../api/record.ts';
import { harmless, invalidRecord } from '../api/safe-cause.ts';
import { defineForParts, notEmpty, REPLACE_NULL } from './parts.ts';
import { bySchema, fieldConverter, fieldSubject, kindOf, withFields } from './structs.ts';
import { checkedTime, formatTime, timeOf } from './timestamp-converter.ts';

const TARGETS = ['int8', 'int16', 'int32', 'int64', 'float32', 'float64', 'boolean', 'string'] as const;
/** A type that the Cast transform can convert a value to. */
type Target = (typeof TARGETS)[number];

const BOOLEANS = new Map(Object.entries({ true: true, false: false, 1: true, 0: false }));
const DATE = compileDatePattern('yyyy-MM-dd');
const TIME = compileDatePattern("HH:mm:ss.SSS'Z'");
const TIMESTAMP = [...DATE, 'T', ...TIME];

export const cast = defineForParts({
  name: 'cast',
  className: 'Cast',
  doc: (part) => `Changes the type of the ${part}, or of some of its fields.`,
  config: {
    spec: {
      type: 'list',
      doc: `One type for the whole, or pairs such as \`age:int32,zip:string\`. The types are ${TARGETS.join(', ')}.`,
      check: (spec) => notEmpty(spec) ?? specProblem(spec),
    },
    ...REPLACE_NULL,
  },
  create(config, { part }) {
    const pairs = config.spec.map(pairOf) as [string | undefined, Target][];
    const targets = new Map(pairs);
    const whole = targets.get(undefined);
    const names = pairs.flatMap(([name]) => name ?? []);
    const castFields = fieldConverter(names, part, config['replace.null.with.default'], (data, name) =>
      castValue(data, targets.get(name) as Target, () => fieldSubject(name)),
    );
    const schemaOf = bySchema((schema): Schema => {
      if (whole !== undefined) {
        // A logical type's name and metadata are dropped, because they would be wrong for the new type.
        const { name, version, doc, parameters }: Partial<Schema> = Object.values<unknown>(LOGICAL).includes(schema.name) ? {} : schema;
        return { ...castSchema(schema, whole, part), name, version, doc, parameters };
      }
      const fields = (schema.fields ?? []).map((field) => {
        const target = targets.get(field.name);
        return target === undefined ? field : { name: field.name, schema: castSchema(field.schema, target, fieldSubject(field.name)) };
      });
      const fallback = schema.default == null ? undefined : castFields({ schema, value: schema.default });
      return { ...withFields(schema, fields), optional: schema.optional, default: fallback };
    });
    return (data) => {
      if (data.value === null) return data;
      const value = whole === undefined ? castFields(data) : castValue(data, whole, () => part);
      return { schema: data.schema && schemaOf(data.schema), value };
    };
  },
});

function pairOf(entry: string): [name: string | undefined, type: string] {
  const colon = entry.indexOf(':');
  const type = entry.slice(colon + 1).trim();
  return [colon < 0 ? undefined : entry.slice(0, colon).trim(), type.toLowerCase()];
}

function specProblem(spec: readonly string[]): string | undefined {
  const pairs = [...new Set(spec)].map(pairOf);
  const wrong = pairs.find(([, type]) => !TARGETS.includes(type as Target));
  if (wrong !== undefined) return `There is no type ${quoted(wrong[1])}. Use one of ${TARGETS.join(', ')}.`;
  const isMixed = pairs.length > 1 && pairs.some(([name]) => name === undefined);
  return isMixed ? 'Give either one type for the whole, or only pairs of a field and a type.' : undefined;
}

function castSchema(schema: Schema, target: Target, subject: string): Schema {
  const type: SchemaType = target === 'float32' ? 'float' : target === 'float64' ? 'double' : target;
  const fallback =
    schema.default == null ? undefined : castValue({ schema, value: schema.default }, target, () => `default of the ${subject}`);
  return { type, optional: schema.optional, default: fallback };
}

function castValue(data: Data, target: Target, subject: () => string): Value {
  const { schema, value } = data;
  const result = target === 'string' ? textOf(data, subject) : scalarOf(data, target);
  // Without a schema, a float is written as a double. So use the double that prints the same digits as the float.
  if (result !== undefined) return target === 'float32' && schema === undefined ? Number(floatText(result as number)) : result;
  const isScalar = typeof value === 'string' || numberOf(value) !== undefined;
  const found = isScalar ? quoted(String(numberOf(value) ?? value)) : kindOf(data);
  const advice = isScalar ? 'Correct the data, or choose another type in `spec`.' : 'Leave it out of `spec`.';
  throw invalidRecord`The ${harmless(subject())} is ${found}, which cannot be cast to ${harmless(target)}. ${harmless(advice)}`;
}

function isFloating({ schema, value }: Data): boolean {
  return schema === undefined ? !Number.isSafeInteger(value) : schema.type === 'float' || schema.type === 'double';
}

function textOf(data: Data, subject: () => string): string | undefined {
  const { schema, value } = data;
  const time = timeOf(data);
  if (time !== undefined) {
    const ms = checkedTime(time, subject);
    return formatTime(schema?.name === LOGICAL.time ? TIME : ms % DAY_MS === 0 ? DATE : TIMESTAMP, { ms, nanos: 0 }, subject);
  }
  if (typeof value === 'number' && isFloating(data)) return schema?.type === 'float' ? floatText(value) : doubleText(value);
  if (typeof value !== 'object') return String(value);
  if (value instanceof JsonNumber) return value.text;
  return value instanceof Decimal ? decimalText(value) : value instanceof Uint8Array ? value.toBase64() : undefined;
}

/** Returns undefined unless the target type holds the value. */
function scalarOf({ value }: Data, target: Exclude<Target, 'string'>): Value | undefined {
  const given = typeof value === 'string' ? value : numberOf(value);
  if (given === undefined) return undefined;
  if (target === 'boolean') return BOOLEANS.get(String(given).toLowerCase());
  if (target === 'float32' || target === 'float64') return floatOf(given, target === 'float32' ? 32 : 64);
  if (typeof given === 'string') return parseInteger(given, BITS[target]);
  if (typeof given === 'number' && !Number.isInteger(given)) return undefined;
  const whole = given instanceof Decimal ? given.withScale(0)?.unscaled : BigInt(given);
  return isInteger(whole, BITS[target]) ? int64Of(whole as bigint) : undefined;
}

/** A float holds a number if it equals it, or prints the same digits, as it does for 0.1. */
function floatOf(given: string | number | bigint | Decimal, bits: 32 | 64): number | undefined {
  if (typeof given === 'number' && (bits === 64 || Object.is(Math.fround(given), given))) return given;
  const text = String(given).trim();
  const float = parseFloating(text, bits);
  if (float === undefined || /NaN|Infinity/.test(text)) return float;
  const exact = Decimal.parse(text.replace(/[fd]$/i, ''));
  const isSame = (digits: string) => exact !== undefined && Decimal.parse(digits)?.compare(exact) === 0;
  const isHeld = isSame(bits === 32 ? floatText(float) : String(float)) || isSame(float.toExponential(100));
  return isHeld ? float : undefined;
}

function numberOf(value: Value): number | bigint | Decimal | undefined {
  if (typeof value === 'number' || typeof value === 'bigint' || value instanceof Decimal) return value;
  if (typeof value === 'boolean' || isDate(value)) return Number(value);
  return value instanceof JsonNumber ? Decimal.parse(value.text) : undefined;
}
