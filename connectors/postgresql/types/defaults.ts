/** Converts a column's DEFAULT to the default value in its Connect schema. */
import type { Value } from 'flotilla/connect';
import { type Codec, UnfitValueError } from '../../common/debezium/codec.ts';
import type { Column } from '../catalog.ts';
import type { Config } from '../config.ts';
import { isText } from './index.ts';

const WITH_DEFAULTS = /^(?:bit|varbit|bool|bpchar|varchar|text|numeric|float\d|int\d|jsonb?|xml|uuid|date|time|timestamp(?:tz)?|interval)$/;
const COMPUTED = /^\(?[\w.]+\(|^(?:current_(?:timestamp|time|date)|localtime|localtimestamp)$/i;
const CONSTANT = /^\(?(?:'((?:[^']|'')*)'|([\d.]+|true|false))\)?(?:::[\w ."]+(?:\([\d,]+\)[a-z ]*)?)?$/;
const COMPUTED_TEXTS = new Map(Object.entries({ json: '{}', jsonb: '{}', uuid: '00000000-0000-0000-0000-000000000000' }));
/** The patterns that a constant default must match. A constant of another type, such as a date for a timestamp, would be misread. */
const FORMS = new Map(Object.entries({ int: /^-?\d+$/, timestamp: /infinity|^\d+-\d\d-\d\d \d\d:/ }));

/**
 * Returns a column's default for its schema, or undefined. As in Debezium, a computed default, such as `now()`, becomes the type's zero.
 * A nullable column has none, because a converter may put the default in place of NULL.
 */
export function convertDefault({ type, expression, isOptional }: Column, codec: Codec, config: Config): Value | undefined {
  if (isOptional || isText(type, config)) return undefined;
  if (expression === null || type.isDomain || codec.schema.type === 'struct') return undefined;
  if (type.labels === undefined && !WITH_DEFAULTS.test(type.name)) return undefined;
  if (COMPUTED.test(expression)) return type.labels === undefined ? codec.read(COMPUTED_TEXTS.get(type.name) ?? codec.zero) : undefined;
  const [, inQuotes, bare] = CONSTANT.exec(expression) ?? [];
  const text = inQuotes?.replaceAll("''", "'") ?? bare;
  if (text === undefined || FORMS.get(type.name.replace(/(?:\d|tz)$/, ''))?.test(text) === false) return undefined;
  try {
    return codec.read(text);
  } catch (error) {
    if (error instanceof UnfitValueError) return undefined;
    throw error;
  }
}
