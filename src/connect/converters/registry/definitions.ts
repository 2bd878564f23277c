/** Confluent's converters, whose records name a schema in a registry. */
import { type Converter, type ConverterContext, type ConverterDefinition, defineConverter } from '../../api/plugin.ts';
import { AVRO_KEYS, JSON_SCHEMA_KEYS, PROTOBUF_KEYS, type RegistryConfig } from './keys.ts';
import type { Mapping } from './mapping.ts';

async function open(mapping: Mapping, config: RegistryConfig, context: ConverterContext): Promise<Converter> {
  return new (await import('./converter.ts')).RegistryConverter(mapping, config, context);
}

export const registryConverters: readonly ConverterDefinition[] = [
  defineConverter({
    name: 'avro',
    classes: ['io.confluent.connect.avro.AvroConverter'],
    doc: 'Avro, with its schemas in a registry.',
    config: AVRO_KEYS,
    create: async (config, context) => open((await import('../avro/mapping.ts')).avroMapping(config), config, context),
  }),
  defineConverter({
    name: 'protobuf',
    classes: ['io.confluent.connect.protobuf.ProtobufConverter'],
    doc: 'Protobuf, with its schemas in a registry.',
    config: PROTOBUF_KEYS,
    check: (config) =>
      config['optional.for.nullables'] && config['wrapper.for.nullables']
        ? [{ key: 'wrapper.for.nullables', message: 'Set either this or `optional.for.nullables`.' }]
        : [],
    create: async (config, context) => open((await import('../protobuf/mapping.ts')).protobufMapping(config), config, context),
  }),
  defineConverter({
    name: 'json-schema',
    classes: ['io.confluent.connect.json.JsonSchemaConverter'],
    doc: 'JSON, with its JSON Schemas in a registry.',
    config: JSON_SCHEMA_KEYS,
    create: async (config, context) => open((await import('../json-schema/mapping.ts')).jsonSchemaMapping(config), config, context),
  }),
];
