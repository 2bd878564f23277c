/** Keeps the mapping of a table's or a view's index in step with its columns, so that the server guesses no type from a first value. */
import { plainJson, type Schema, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { type NewValue, requireKnownTypes } from '../common/schemaless.ts';
import { isObject } from '../common/structs.ts';
import { isCaptured, isViewRecord } from '../common/table-records.ts';
import type { BulkAction, IndexTarget } from './action.ts';
import { mappingOf } from './document.ts';
import { demand, MAX_REMEMBERED } from './indices.ts';
import type { Server } from './server.ts';
import type { Config } from './settings.ts';

/** What the task knows about one index. */
interface KnownFields {
  /** The fields that the mapping has, or that the server may map by itself. */
  readonly names: Set<string>;
  /** The last schema whose fields are all mapped. */
  schema?: Schema;
}

type Mappings = Record<string, { mappings?: { properties?: object } } | null>;

export class CopyMappings {
  readonly #context: SinkContext<Config>;
  readonly #server: Server;
  readonly #known = new Map<string, KnownFields>();

  constructor(context: SinkContext<Config>, server: Server) {
    this.#context = context;
    this.#server = server;
  }

  /** Maps the new fields of the actions, whose indices must exist. @throws ConnectorError if the type of one is unknown */
  async prepare(actions: readonly BulkAction[]): Promise<void> {
    const untyped: (NewValue & { readonly known: KnownFields })[] = [];
    for (const { target, record, verb } of actions) {
      const { valueSchema: schema, value } = record;
      if (verb === 'delete' || !isObject(value) || !isFollowed(target, record)) continue;
      const known = this.#known.get(target.index) ?? (await this.#load(target.index));
      if (schema === undefined) {
        const added = Object.keys(value).filter((name) => value[name] !== null && !known.names.has(name));
        for (const name of added) untyped.push({ record, name, value: value[name] ?? null, known });
      } else if (schema !== known.schema) await this.#add(target, schema, known);
    }
    await requireKnownTypes(this.#context, untyped);
    for (const { known, name } of untyped) known.names.add(name);
  }

  /** Call it when an index has been deleted. */
  forget(index: string): void {
    this.#known.delete(index);
  }

  async #load(index: string): Promise<KnownFields> {
    const { status, json } = await this.#server.request('GET', `/${encodeURIComponent(index)}/_mapping`);
    const indices = status === 200 ? Object.values((json ?? {}) as Mappings) : [];
    const known = { names: new Set(indices.flatMap((each) => Object.keys(each?.mappings?.properties ?? {}))) };
    if (this.#known.size >= MAX_REMEMBERED) this.#known.clear();
    this.#known.set(index, known);
    return known;
  }

  async #add({ index, form }: IndexTarget, schema: Schema, known: KnownFields): Promise<void> {
    const fields = (schema.fields ?? []).filter(({ name }) => !known.names.has(name));
    if (fields.length > 0) {
      const mapping = mappingOf({ ...schema, fields }, form);
      const answer = await this.#server.request('PUT', `/${encodeURIComponent(index)}/_mapping`, plainJson(undefined, mapping));
      demand(answer, `The mapping of ${index} cannot get the new fields`, 'Add them yourself, or set schema.ignore=true.');
    }
    for (const { name } of fields) known.names.add(name);
    known.schema = schema;
  }
}

/** Whether the sink maps a record's new fields by their schema, or must check that those without one are no decimals. */
function isFollowed({ form }: IndexTarget, record: SinkRecord): boolean {
  if (record.valueSchema !== undefined) return form.isCopy && form.isMapped;
  return form.isCopy ? !isViewRecord(record) : isCaptured(record);
}
