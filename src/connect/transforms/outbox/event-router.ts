/** Debezium's outbox router: each new row of an outbox table becomes the event that it holds. */
import { byIdentity, cached } from '../../../base/cache.ts';
import { put } from '../../../values/types.ts';
import { compileRenaming } from '../../api/pattern.ts';
import { defineTransform, type TransformContext } from '../../api/plugin.ts';
import type { ConnectRecord, Data, Header, Schema, Struct } from '../../api/record.ts';
import { invalidRecord } from '../../api/safe-cause.ts';
import { envelopeOf, rowOf } from '../change-event.ts';
import { keySchemaOf, type MutableStruct, own } from '../structs.ts';
import { Expander } from './expand.ts';
import { OutboxRow } from './row.ts';
import { OUTBOX, type OutboxConfig, outboxProblems, PLACEMENTS, type Placement, parsePlacements } from './settings.ts';

const MAX_ROUTES = 1_000;

export const eventRouter = defineTransform({
  name: 'outbox-event-router',
  makesEvents: true,
  classes: ['io.debezium.transforms.outbox.EventRouter'],
  doc: 'Turns each new row of an outbox table into the event that it holds, in the topic of its kind.',
  config: OUTBOX,
  check: outboxProblems,
  create(config, context) {
    const router = new EventRouter(config, context);
    return (record) => router.apply(record);
  },
});

class EventRouter {
  readonly #config: OutboxConfig;
  readonly #context: TransformContext;
  readonly #placements: readonly Placement[];
  readonly #expander: Expander;
  readonly #topicOf: (route: string) => string;
  /**
   * Caches the schemas of output envelopes (structs of the payload and extra columns). The keys are the row's schema, then the payload's
   * schema, then the schema version and the value of the `route.by.field` column.
   */
  readonly #envelopes = byIdentity((_: Schema) => byIdentity((_: Schema) => new Map<string, Schema>()));
  #hasWarned = false;

  constructor(config: OutboxConfig, context: TransformContext) {
    this.#config = config;
    this.#context = context;
    this.#placements = parsePlacements(config);
    this.#expander = new Expander(config);
    this.#topicOf = cached(MAX_ROUTES, compileRenaming(config['route.topic.regex'], config['route.topic.replacement']));
  }

  apply(record: ConnectRecord): ConnectRecord | null {
    if (record.value === null) return null;
    const change = envelopeOf(record);
    if (change === undefined) return record;
    const op = own(change, 'op');
    if (op === 'u') this.#refuseUpdate(record.topic);
    // Only inserts become events. Deletes and truncations are how applications clean up the outbox table.
    return op === 'u' || op === 'd' || op === 't' ? null : this.#eventOf(record, change);
  }

  #refuseUpdate(topic: string): void {
    const behavior = this.#config['table.op.invalid.behavior'];
    if (behavior === 'fatal')
      throw invalidRecord`A row of the outbox table was updated. Only insert and delete rows, or change table.op.invalid.behavior.`;
    this.#context.reportLoss({
      kind: behavior === 'warn' ? 'ignored' : 'skipped',
      place: `the changes for ${topic}`,
      cause: 'A row of the outbox table was updated, and only an insert makes an event.',
      remedy: 'Insert a new row for each event. If the updates are meant, set skipped.operations=u,t in the source.',
    });
  }

  #eventOf(record: ConnectRecord, change: Struct): ConnectRecord {
    const config = this.#config;
    const row = new OutboxRow(rowOf(record, change, 'after', false));
    const column = (key: `table.field.event.${'id' | 'key' | 'payload'}`) => row.column(config[key], key);
    const route = row.text(config['route.by.field'], 'route.by.field');
    const key = column('table.field.event.key');
    const headers: Header[] = [...record.headers, { key: 'id', ...column('table.field.event.id') }];
    const fields: Header[] = [];
    // A sink's record keeps the partition that it was read from. For a source's record, the producer chooses.
    let partition = record.offset === undefined ? undefined : record.partition;
    for (const { column: name, place, name: newName } of this.#placements) {
      if (!row.has(name) && this.#allowsMissing) continue;
      if (place === 'partition') partition = row.integer(name, PLACEMENTS) ?? partition;
      else (place === 'header' ? headers : fields).push({ key: newName, ...row.column(name, PLACEMENTS) });
    }
    const topic = this.#topicOf(route);
    const { schema, value } = this.#valueOf(column('table.field.event.payload'), fields, row, route);
    const timestamp = this.#timestampOf(row, change);
    return {
      ...record,
      topic,
      partition,
      timestamp,
      keySchema: key.schema && keySchemaOf(key.schema),
      key: key.value,
      valueSchema: schema,
      value,
      headers,
    };
  }

  get #allowsMissing(): boolean {
    return this.#config['table.field.additional.missing'] === 'ignore' || !this.#config['table.fields.additional.error.on.missing'];
  }

  #timestampOf(row: OutboxRow, change: Struct): number | undefined {
    const key = 'table.field.event.timestamp';
    const read = own(change, 'ts_ms');
    const given = this.#config[key] === '' ? undefined : row.timestampMs(this.#config[key], key);
    return given ?? (typeof read === 'number' ? read : undefined);
  }

  #valueOf(given: Data, fields: readonly Header[], row: OutboxRow, route: string): Data {
    const isEmpty = given.value === null || (typeof given.value === 'string' && given.value.trim() === '');
    if (isEmpty && this.#config['route.tombstone.on.empty.payload']) return { value: null };
    const payload = this.#config['table.expand.json.payload'] && !isEmpty ? this.#expanded(given, this.#topicOf(route)) : given;
    if (!this.#placements.some(({ place }) => place === 'envelope')) return payload;
    const value: MutableStruct = { payload: payload.value };
    for (const field of fields) put(value, field.key, field.value);
    if (row.schema === undefined || payload.schema === undefined) return { value };
    const key = 'table.field.event.schema.version';
    const version = this.#config[key] === '' ? undefined : row.integer(this.#config[key], key);
    const schemas = this.#envelopes(row.schema)(payload.schema);
    const id = `${version} ${route}`;
    if (!schemas.has(id)) {
      if (schemas.size >= MAX_ROUTES) schemas.clear();
      const all = [{ key: 'payload', ...payload }, ...fields].map((field) => ({ name: field.key, schema: field.schema as Schema }));
      schemas.set(id, { type: 'struct', name: envelopeName(row.schema, route), version, fields: all });
    }
    return { schema: schemas.get(id), value };
  }

  #expanded(payload: Data, topic: string): Data {
    const expanded = typeof payload.value === 'string' ? this.#expander.expand(payload.value) : undefined;
    if (expanded === undefined) {
      const what = `A payload for the topic ${topic} is not the text of a JSON object or array, so it was sent as it is.`;
      const advice = 'Correct the application, or turn table.expand.json.payload off.';
      if (!this.#hasWarned) this.#context.warn('outbox-not-expanded', `${what} ${advice}`);
      this.#hasWarned = true;
      return payload;
    }
    if (expanded.leftOut > 0)
      this.#context.reportLoss({
        kind: 'ignored',
        unit: 'value',
        count: expanded.leftOut,
        place: `a payload for the topic ${topic}`,
        cause: "The outbox router leaves out a payload's fields that are null or an empty array.",
        remedy: 'To keep them, remove table.json.payload.null.behavior and table.json.payload.empty.array.behavior.',
      });
    return expanded;
  }
}

/**
 * Names an envelope's schema by inserting `route` before the last part of the row's schema name. For example, `Order` turns
 * `shop.public.outbox.Value` into `shop.public.outbox.Order.Value`.
 */
function envelopeName({ name }: Schema, route: string): string {
  if (name === undefined) return route;
  const last = name.lastIndexOf('.') + 1;
  return `${name.slice(0, last)}${route}.${name.slice(last)}`;
}
