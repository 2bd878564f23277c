/**
 * Converts a column's DEFAULT to the default in its Connect schema. A default that cannot be parsed with certainty is left out, which does
 * not affect the records' values.
 */
import { Decimal, type Value } from 'flotilla/connect';
import { int64, UnfitValueError } from '../../common/debezium/codec.ts';
import { roundDecimal } from '../../common/debezium/decimals.ts';
import type { Config } from '../config.ts';
import type { Column, ColumnDefault } from '../ddl/index.ts';
import { type Cell, isAddress, isBinary, isInteger, isShape, parseTimeMicros } from './cell.ts';
import { createCodec } from './codecs.ts';

const DATE = /^(\d{4})-(\d\d?)-(\d\d?)(?:[ T](\d\d?):(\d\d?)(?::(\d\d?)(?:\.(\d{1,6}))?)?)?$/;

/**
 * Returns a column's default for its schema, or undefined. As in Debezium, CURRENT_TIMESTAMP becomes the start of 1970, and so does a zero
 * date. A nullable column has none, because a converter may put the default in place of NULL.
 */
export function convertDefault(column: Column, config: Config): Value | undefined {
  const given = column.default;
  if (given === undefined || given.kind === 'expression' || column.nullable) return undefined;
  const codec = createCodec(column, config, () => {});
  const cell = given.kind === 'now' ? codec.zero : parseDefaultCell(column, given);
  if (cell === undefined) return undefined;
  try {
    return codec.read(cell) ?? codec.read(codec.zero);
  } catch (error) {
    if (error instanceof UnfitValueError) return undefined;
    throw error;
  }
}

function parseDefaultCell(column: Column, given: ColumnDefault): NonNullable<Cell> | undefined {
  const { type, length = 0, scale = 0, labels = [] } = column;
  const text = given.text.trim();
  if (isShape(type) || isAddress(type) || type === 'vector' || type === 'json') return undefined;
  if (isBinary(type)) return type === 'binary' ? Buffer.concat([bytesOf(given)], length) : bytesOf(given);
  if (type === 'date' || type === 'datetime' || type === 'timestamp') return dateOf(text === '0' ? '0000-00-00' : text, scale);
  if (type === 'time') return /^-?\d+:\d+(?::\d+(?:\.\d{1,6})?)?$/.test(text) ? parseTimeMicros(text) : undefined;
  if (type === 'enum' || type === 'set') {
    const chosen = (type === 'set' ? given.text.split(',') : [given.text]).map((each) => each.toLowerCase());
    const found = labels.filter((label) => chosen.includes(label.toLowerCase()));
    return given.kind === 'string' && (found.length === chosen.length || given.text === '') ? found.join() : undefined;
  }
  if (column.charset !== undefined) return given.kind === 'string' || given.kind === 'number' ? given.text : undefined;
  return numericCell(column, given);
}

function numericCell({ type, length = 0, scale = 0 }: Column, given: ColumnDefault): NonNullable<Cell> | undefined {
  const isBytes = given.kind === 'hex' || given.kind === 'bits' || (type === 'bit' && given.kind === 'string');
  const number = isBytes ? new Decimal(BigInt(`0x0${bytesOf(given).toString('hex')}`), 0) : Decimal.parse(given.text.trim());
  if (number === undefined) return undefined;
  if (type === 'decimal') return roundDecimal(number, scale).toString();
  if (type === 'float' || type === 'double') return (type === 'float' ? Math.fround : Number)(Number(number.toString()));
  const whole = roundDecimal(number, 0).unscaled;
  if (type === 'bit') return Buffer.from(whole.toString(16).padStart(2 * ((length + 7) >> 3), '0'), 'hex');
  return isInteger(type) || whole === 0n || whole > 1_900n ? int64(whole) : undefined;
}

function bytesOf({ kind, text }: ColumnDefault): Buffer {
  if (kind === 'bits')
    return Buffer.from(
      BigInt(`0b0${text}`)
        .toString(16)
        .padStart(2 * Math.ceil(text.length / 8), '0'),
      'hex',
    );
  return kind === 'hex' ? Buffer.from(text.length % 2 === 0 ? text : `0${text}`, 'hex') : Buffer.from(text);
}

function dateOf(text: string, scale: number): string | undefined {
  const parts = DATE.exec(text);
  if (parts === null) return undefined;
  const [month, day, hour, minute, second] = parts.slice(2, 7).map((part = '0') => part.padStart(2, '0'));
  const fraction = scale === 0 ? '' : `.${(parts[7] ?? '').padEnd(scale, '0').slice(0, scale)}`;
  return `${parts[1]}-${month}-${day} ${hour}:${minute}:${second}${fraction}`;
}
