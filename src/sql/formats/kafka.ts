/**
 * The format KAFKA: one column, as Kafka's own serializers write it.
 *
 * A NUMERIC is the 8 bytes of a BIGINT, or of a DOUBLE if its sample had fractions. A value that those cannot hold is its decimal text,
 * with a space after it if it has 8 characters. JSON is text.
 */

import { copyOf } from '../../base/bytes.ts';
import { parseInteger } from '../../java/numbers.ts';
import { numberFormats } from '../../values/primitives.ts';
import type { Format } from '../../values/types.ts';
import { parseJsonValue, unquotedJson } from '../expressions/json-values.ts';
import { numericOf, numericText } from '../expressions/numerics.ts';
import type { Numeric, SqlType, Value } from '../types.ts';
import { jsonKeyText } from './carriers.ts';
import { same } from './codec.ts';
import type { Layout, Reader, Writer } from './layout.ts';
import { typeOf } from './rows.ts';
import { lenientText, scalarParser } from './scalars.ts';

const NUMBERS: Readonly<Record<string, Format>> = {
  INTEGER: numberFormats.int32,
  BIGINT: numberFormats.int64,
  DOUBLE: numberFormats.float64,
};

const NUMBER_BYTES = 8;

export function kafkaReader(layout: Layout): Reader['read'] {
  const read = readerOf(typeOf(layout));
  return (bytes, row, at) => {
    row[at] = read(bytes) as Value;
    return true;
  };
}

function readerOf(type: SqlType): (bytes: Uint8Array) => unknown {
  if (type.kind === 'JSON' && type.isMixed) return (bytes) => JSON.stringify(lenientText(bytes));
  if (type.kind === 'JSON') return (bytes) => parseJsonValue(lenientText(bytes)) ?? JSON.stringify(lenientText(bytes));
  if (type.kind !== 'NUMERIC') return NUMBERS[type.kind]?.read ?? (type.kind === 'STRING' ? lenientText : copyOf);
  const { read } = type.sampled === 'fractions' ? numberFormats.float64 : numberFormats.int64;
  const parse = scalarParser(type);
  return (bytes) => (bytes.length === NUMBER_BYTES ? numericOf(read(bytes) as number | bigint) : parse(lenientText(bytes).trimEnd()));
}

export function kafkaWriter(layout: Layout): Writer {
  const write = writerOf(typeOf(layout));
  return ([value = null]) => (value === null ? null : write(value as never));
}

function writerOf(type: SqlType): (value: never) => Uint8Array | string | null {
  if (type.kind === 'JSON' && type.isGuessed) return type.isMixed ? unquotedJson : jsonKeyText;
  if (type.kind !== 'NUMERIC') return NUMBERS[type.kind]?.write ?? same;
  const isDouble = type.sampled === 'fractions';
  return (value: Numeric) => {
    if (isDouble && typeof value === 'number') return numberFormats.float64.write(value);
    const text = numericText(value);
    const whole = isDouble ? undefined : parseInteger(text, 64);
    if (whole !== undefined) return numberFormats.int64.write(whole);
    return text.length === NUMBER_BYTES ? `${text} ` : text;
  };
}
