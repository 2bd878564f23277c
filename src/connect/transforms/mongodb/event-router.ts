/** Debezium's MongoEventRouter: the outbox router, after the event's document has become a row. */
import { byIdentity } from '../../../base/cache.ts';
import { defineTransform } from '../../api/plugin.ts';
import type { Schema } from '../../api/record.ts';
import type { ConfigOf, Settings } from '../../api/settings.ts';
import { envelopeOf } from '../change-event.ts';
import { eventRouter } from '../outbox/event-router.ts';
import { OUTBOX, type OutboxConfig, outboxProblems } from '../outbox/settings.ts';
import { own } from '../structs.ts';
import { canonicalText, parseDocument, scalarOf } from './extended-json.ts';
import { DocumentStructs } from './structs.ts';

const ownKey = (key: string) => key.replace(/^table\./, 'collection.');

/**
 * The outbox router's configuration keys, renamed from `table.` to `collection.`. The `table.` names remain as aliases, because the
 * router's error messages use them.
 */
const CONFIG: Settings = Object.fromEntries(
  Object.entries<Settings[string]>({ ...OUTBOX, 'table.field.event.id': { ...OUTBOX['table.field.event.id'], default: '_id' } }).map(
    ([key, setting]) => {
      const names = [key, ...(setting.aliases ?? [])];
      const aliases = [...new Set([...names.map(ownKey), ...names])].slice(1);
      return [ownKey(key), { ...setting, aliases, doc: setting.doc.replaceAll('`table.', '`collection.').replaceAll('column', 'field') }];
    },
  ),
);

function routerConfig(config: ConfigOf<Settings>): OutboxConfig {
  return Object.fromEntries(Object.keys(OUTBOX).map((key) => [key, config[ownKey(key)]])) as OutboxConfig;
}

export const mongoEventRouter = defineTransform({
  name: 'mongodb-outbox-event-router',
  makesEvents: true,
  classes: ['io.debezium.connector.mongodb.transforms.outbox.MongoEventRouter'],
  doc: 'Turns each new document of an outbox collection into the event that it holds, in the topic of its kind.',
  config: CONFIG,
  check: (config) => outboxProblems(routerConfig(config)).map((problem) => ({ ...problem, key: ownKey(problem.key) })),
  create(given, context) {
    const config = routerConfig(given);
    const { 'table.field.event.payload': payloadName, 'table.field.event.timestamp': timeName } = config;
    // The inner router must not expand JSON text. As in Debezium, only a payload that is a document is expanded, by the code below.
    const route = eventRouter.create({ ...config, 'table.expand.json.payload': false } as never, context);
    const structs = new DocumentStructs({ ...config, 'array.encoding': 'array' });
    const envelopeFor = byIdentity(
      (after: Schema): Schema => ({ type: 'struct', name: '.Envelope', fields: [{ name: 'after', schema: after }] }),
    );
    return (record) => {
      const envelope = envelopeOf(record);
      if (envelope === undefined || !/^[cr]$/.test(String(own(envelope, 'op')))) return route(record);
      const document = parseDocument(own(envelope, 'after'), 'after');
      const payload = document.get(payloadName) ?? null;
      const time = document.get(timeName) ?? null;
      if (payload instanceof Map && scalarOf(payload) === undefined && !config['table.expand.json.payload'])
        document.set(payloadName, canonicalText(payload));
      // A plain int64 in the timestamp field is treated as milliseconds.
      if (scalarOf(time)?.schema.type === 'int64' && scalarOf(time)?.schema.name === undefined)
        document.set(timeName, new Map([['$date', time]]));
      const { schema, value } = structs.of(document, 'io.debezium.data.Json');
      return route({ ...record, valueSchema: envelopeFor(schema), value: { ...envelope, after: value } });
    };
  },
});
