/** Makes a built-in converter from its keys, with a mock of the cluster's registry. */
import type { Converter, ConverterContext, Data, Schema, Value } from 'flotilla/connect';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { SchemaSpec, SchemaVersion } from '../../../src/client/index.ts';
import { findPlugin, installed } from '../../../src/connect/config/plugins.ts';
import { ConfigReader } from '../../../src/connect/config/reader.ts';

/** It checks nothing, and counts its calls. */
export class MockRegistry {
  readonly versions: SchemaVersion[] = [];
  calls = 0;

  async register(subject: string, { type = 'AVRO', schema, references = [] }: SchemaSpec): Promise<SchemaVersion> {
    const version = this.versions.filter((each) => each.subject === subject).length + 1;
    const text = typeof schema === 'string' ? schema : JSON.stringify(schema);
    this.versions.push({ subject, version, id: this.versions.length + 1, type, schema: text, references });
    return this.#find(() => true);
  }

  async lookUp(subject: string, { schema }: SchemaSpec): Promise<SchemaVersion> {
    return this.#find((each) => each.subject === subject && each.schema === schema);
  }

  async get(subject: string, options?: { readonly version?: number | 'latest' | undefined }): Promise<SchemaVersion> {
    return this.#find((each) => each.subject === subject && each.version === (options?.version ?? each.version));
  }

  async byId(id: number | string): Promise<SchemaVersion> {
    return this.#find((each) => each.id === id);
  }

  #find(matches: (version: SchemaVersion) => boolean): SchemaVersion {
    this.calls++;
    const found = this.versions.findLast(matches);
    if (found === undefined) throw new FlotillaError('SCHEMA_NOT_FOUND', 'The mock has no such schema.');
    return found;
  }
}

export type Keys = Readonly<Record<string, string | number | boolean>>;

export interface Configured {
  readonly converter: Converter;
  write(schema: Schema | undefined, value: Value): Promise<Buffer | null>;
  read(content: Uint8Array | string | null): Promise<Data>;
}

/** Throws the first problem or warning of the keys. Its topic is `t`. */
export async function configured(name: string, keys: Keys = {}, context: Partial<ConverterContext> = {}): Promise<Configured> {
  const plugin = await findPlugin(installed([]), 'converter', name);
  if (plugin === undefined) throw new Error(`There is no converter ${name}.`);
  const reader = new ConfigReader(Object.fromEntries(Object.entries(keys).map(([key, value]) => [key, String(value)])));
  const config = reader.read(plugin.config, 'test');
  reader.finish();
  const problem = reader.problems[0] ?? reader.warnings[0] ?? plugin.check?.(config)[0];
  if (problem !== undefined) throw new Error(`${problem.key}: ${problem.message}`);
  const whole = { part: 'value', registry: new MockRegistry(), signal: new AbortController().signal, ...context };
  const converter = await plugin.create(config, whole as ConverterContext);
  return {
    converter,
    async write(schema, value) {
      const content = await converter.write('t', schema, value);
      return content === null ? null : Buffer.from(content as string);
    },
    read: async (content) => converter.read('t', typeof content === 'string' ? Buffer.from(content) : content),
  };
}

export function struct(fields: Readonly<Record<string, Schema | Schema['type']>>, more: Partial<Schema> = {}): Schema {
  const members = Object.entries(fields).map(([name, each]) => ({ name, schema: typeof each === 'string' ? { type: each } : each }));
  return { type: 'struct', fields: members, ...more };
}
