/** Decimals in change events without schemas, where Debezium writes their digits as Base64. */
import { ConnectorError, type Data, DataError, Decimal, type SinkRecord, type Struct, type Value } from 'flotilla/connect';
import { isObject } from './structs.ts';
import { hasOwnSource } from './table-records.ts';

export const VARIABLE_DECIMAL = 'io.debezium.data.VariableScaleDecimal';
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

export function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text);
}

/** Whether a value is Debezium's VariableScaleDecimal as plain JSON has it. */
export function isPlainDecimal(value: Value): boolean {
  if (!isObject(value) || !Number.isInteger(value['scale']) || Object.keys(value).length !== 2) return false;
  const digits = value['value'];
  return typeof digits === 'string' && digits !== '' && isBase64(digits);
}

/**
 * Returns the number in Debezium's VariableScaleDecimal, with or without its schema. Returns undefined for any other value.
 * @throws DataError
 */
export function variableDecimalOf({ schema, value }: Data): Decimal | undefined {
  if (value === null || (schema === undefined ? !isPlainDecimal(value) : schema.name !== VARIABLE_DECIMAL)) return undefined;
  const { scale, value: given } = value as Struct;
  const bytes = typeof given === 'string' ? Buffer.from(given, 'base64') : given;
  const decimal = bytes instanceof Uint8Array && Number.isInteger(scale) ? Decimal.fromBytes(bytes, scale as number) : undefined;
  if (decimal === undefined) throw new DataError('The VariableScaleDecimal is incomplete, or has more than 1,000 digits.');
  return decimal;
}

/** A value of a captured row, for which a sink is about to choose a column's type. */
export interface NewValue extends Data {
  readonly record: SinkRecord;
  readonly name: string;
}

/**
 * Refuses to make a column of text for what may be decimals. Flotilla's sources send the scales in a header, so their texts are texts.
 * From another source, only a value that is no Base64 proves that.
 * @throws ConnectorError
 */
export async function requireKnownTypes(context: Parameters<typeof hasOwnSource>[0], values: readonly NewValue[]): Promise<void> {
  const texts = values.filter(({ schema, value }) => schema === undefined && typeof value === 'string');
  for (const [name, column] of Map.groupBy(texts, (each) => each.name)) {
    const { record } = column[0] as NewValue;
    const { topic } = record.origin;
    const mayBeDecimal = column.every(({ value }) => value !== '' && isBase64(value as string));
    if (!mayBeDecimal || (await hasOwnSource(context, topic))) continue;
    throw new ConnectorError(
      `The change events in ${topic} have no schemas, so their field ${name} may be text, or a decimal in Base64 without its scale. ` +
        'Capture the table into a new topic with value.converter.schemas.enable=true. If the field is text, create its column yourself.',
    );
  }
}

/** Returns a row of plain JSON with what `convert` makes of each VariableScaleDecimal in it. */
export function withPlainDecimals(row: Struct, convert: (decimal: Decimal) => Value): Struct {
  if (!hasPlainDecimal(row)) return row;
  const fields = Object.entries(row).map(([name, value]) => {
    const decimal = variableDecimalOf({ value });
    return [name, decimal === undefined ? value : convert(decimal)];
  });
  return Object.fromEntries(fields);
}

function hasPlainDecimal(row: Struct): boolean {
  for (const name in row) if (isPlainDecimal(row[name] ?? null)) return true;
  return false;
}
