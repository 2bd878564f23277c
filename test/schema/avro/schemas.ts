import { avroFormat } from '../../../src/schema/avro/format.ts';
import { sourceOf } from '../written.ts';

export const avro = (schema: unknown) => avroFormat.parse(sourceOf(schema));

export function record(name: string, fields: Record<string, unknown>, defaults: Record<string, unknown> = {}) {
  const field = ([key, type]: [string, unknown]) => ({
    name: key,
    type,
    ...(Object.hasOwn(defaults, key) ? { default: defaults[key] } : {}),
  });
  return { type: 'record', name, fields: Object.entries(fields).map(field) };
}

export const enumOf = (name: string, symbols: readonly string[]) => ({ type: 'enum', name, symbols });
export const arrayOf = (items: unknown) => ({ type: 'array', items });
export const mapOf = (values: unknown) => ({ type: 'map', values });
export const fixedOf = (name: string, size: number) => ({ type: 'fixed', name, size });
