/** Defines a transform once, for both the key and the value. */
import { defineTransform, type PluginDefinition, type TransformDefinition } from '../api/plugin.ts';
import type { ConnectRecord, Data, Header } from '../api/record.ts';
import type { ConfigOf, Settings } from '../api/settings.ts';

export const KAFKA_PACKAGE = 'org.apache.kafka.connect.transforms';

export type KeyOrValue = 'key' | 'value';

/** Transforms a key or a value. It returns the new one, and the record's headers if they change. */
export type DataTransform = (data: Data, record: ConnectRecord) => Data & { readonly headers?: readonly Header[] };

/** The context of a transform, plus whether it works on the record's key or on its value. */
type Context = Parameters<TransformDefinition['create']>[1] & { readonly part: KeyOrValue };

/** The definition from which both the key variant and the value variant of a transform are made. */
interface PartDefinition<Declared extends Settings> extends Pick<PluginDefinition<Declared>, 'name' | 'config' | 'check'> {
  /** The Java class's name, without its package. */
  readonly className: string;
  doc(part: KeyOrValue): string;
  create(config: ConfigOf<Declared>, context: Context): DataTransform;
}

export const REPLACE_NULL = {
  'replace.null.with.default': { type: 'boolean', default: false, doc: 'Whether a field that is null gets the default of its schema.' },
} as const;

export function notEmpty(value: string | readonly string[]): string | undefined {
  return value.length === 0 ? 'This key must not be empty.' : undefined;
}

/** Defines both variants. For example, `cast` and `Cast` give `cast-key` with `Cast$Key`, and `cast-value` with `Cast$Value`. */
export function defineForParts<const Declared extends Settings>(definition: PartDefinition<Declared>): TransformDefinition[] {
  const { className, ...shared } = definition;
  return (['key', 'value'] as const).map((part) =>
    defineTransform<Declared>({
      ...shared,
      name: `${definition.name}-${part}`,
      classes: [`${KAFKA_PACKAGE}.${className}$${part === 'key' ? 'Key' : 'Value'}`],
      doc: definition.doc(part),
      create(config, context) {
        const change = definition.create(config, { ...context, part });
        return (record) => {
          const given =
            part === 'key' ? { schema: record.keySchema, value: record.key } : { schema: record.valueSchema, value: record.value };
          const { schema, value, headers = record.headers }: ReturnType<DataTransform> = change(given, record);
          return part === 'key'
            ? { ...record, keySchema: schema, key: value, headers }
            : { ...record, valueSchema: schema, value, headers };
        };
      },
    }),
  );
}
