/** The call that proposes the configuration of an Iceberg sink for a topic. Kafka Connect has no such call. */
import { type DetectedFormat, detectFormat, type RecordFormat } from '../../admin/record-formats.ts';
import { Rights } from '../../admin/rights.ts';
import { sampleRecords } from '../../admin/scans.ts';
import { HIDDEN } from '../../base/secret.ts';
import { ICEBERG_KEYS, type IcebergProposal } from '../../contracts/iceberg-proposal.ts';
import type { RecordPart } from '../../schema/framing.ts';
import type { RawConfig } from '../api/settings.ts';
import type { ConnectorView } from '../cluster/view.ts';
import { MAX_NAME_LENGTH } from '../config/common.ts';
import { configIn, objectAt } from './bodies.ts';
import { only, topicIn } from './preview.ts';
import { ok, type Reply, type RequestContext } from './route.ts';

/** The keys, notes and warnings that one choice, such as of a converter or a table, adds to the proposed Iceberg sink configuration. */
type PartialProposal = Partial<IcebergProposal>;

const NAMESPACE = 'flotilla';
const APPLIES_CHANGES = 'iceberg.tables.apply-change-events';
const ID_COLUMNS = 'iceberg.tables.default-id-columns';
const BYTES = { title: 'bytes', converter: 'org.apache.kafka.connect.converters.ByteArrayConverter' };
const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter';
const FORMATS: Readonly<Record<RecordFormat, { readonly title: string; readonly converter: string }>> = {
  AVRO: { title: 'Avro', converter: 'io.confluent.connect.avro.AvroConverter' },
  PROTOBUF: { title: 'Protobuf', converter: 'io.confluent.connect.protobuf.ProtobufConverter' },
  JSON: { title: 'JSON with a JSON Schema', converter: 'io.confluent.connect.json.JsonSchemaConverter' },
  'json-envelope': { title: "JSON in Connect's envelope", converter: JSON_CONVERTER },
  'json-object': { title: 'JSON', converter: JSON_CONVERTER },
  text: { title: 'text', converter: 'org.apache.kafka.connect.storage.StringConverter' },
  bytes: BYTES,
  'unknown-schema': BYTES,
};

export async function proposeIceberg(context: RequestContext): Promise<Reply> {
  const { client, connectors, call } = context;
  const { signal } = call;
  const body = only(context.body(), 'The body', ['topic', 'config']);
  const topic = topicIn(body, '');
  const given = configIn(objectAt(body.get('config') ?? new Map(), 'config'));
  const rights = new Rights(context, call.caller);
  await rights.require('read', 'topic', topic, signal);
  const { partitions, configs } = await client.admin.describeTopic(topic, { signal });
  const sample = await sampleRecords(client, topic, partitions.length, signal);
  const key = await detectFormat(rights.registry(signal), topic, 'key', sample);
  const value = await detectFormat(rights.registry(signal), topic, 'value', sample);
  const name = given['name']?.trim() || `iceberg-${topic}`.slice(0, MAX_NAME_LENGTH);
  const sinks = (await connectors.list(call)).filter(({ config }) => ICEBERG_KEYS.catalog in config);
  const choices: PartialProposal[] = [
    { config: { name, 'connector.class': 'org.apache.iceberg.connect.IcebergSinkConnector', topics: topic } },
    sample.length === 0 || key !== undefined ? chooseConverter('key', key, given) : { config: { 'key.converter': BYTES.converter } },
    chooseConverter('value', value, given),
    chooseTable(
      topic,
      given,
      sinks.filter((sink) => sink.name !== name),
    ),
    value?.isChangeEvent ? chooseForChanges(given, key !== undefined) : chooseUpserts(given, configs['cleanup.policy']),
    chooseCatalog(given, sinks),
  ];
  const entries = choices.flatMap(({ config = {} }) => Object.entries(config));
  return ok({
    config: Object.fromEntries(entries.filter(([each]) => !Object.hasOwn(given, each))),
    notes: choices.flatMap(({ notes = [] }) => notes),
    warnings: choices.flatMap(({ warnings = [] }) => warnings),
  } satisfies IcebergProposal);
}

function chooseConverter(part: RecordPart, found: DetectedFormat | undefined, given: RawConfig): PartialProposal {
  const key = `${part}.converter`;
  if (key in given) return {};
  if (found === undefined)
    return { warnings: [`No record shows the format of the ${part}s, so the worker's converter reads them. Set ${key} if that is wrong.`] };
  const { format, misfits } = found;
  const { title, converter } = FORMATS[format];
  const warnings: string[] = [];
  if (format === 'unknown-schema')
    warnings.push(`The ${part}s may name schemas of another registry. If so, set ${key} and ${key}.schema.registry.url.`);
  else if (misfits > 0)
    warnings.push(
      `${misfits} of the newest ${part}s ${misfits === 1 ? 'is' : 'are'} not ${title}, which may fail the task. ` +
        'To set such records aside, set errors.tolerance=all and errors.deadletterqueue.topic.name.',
    );
  return { config: { [key]: converter }, notes: [`The ${part}s are ${title}.`], warnings };
}

/** Derives the table's name from the topic's: in lower case, as most engines fold names, and without dots, which would nest namespaces. */
function chooseTable(topic: string, given: RawConfig, others: readonly ConnectorView[]): PartialProposal {
  const table = given[ICEBERG_KEYS.table] ?? `${NAMESPACE}.${topic.toLowerCase().replaceAll(/\W/g, '_')}`;
  const writers = others.filter(({ config }) => config[ICEBERG_KEYS.table] === table);
  return {
    config: { [ICEBERG_KEYS.table]: table },
    notes: [`The table is ${table}. The connector creates it if it is missing, and adds columns as the records do.`],
    warnings: writers.map(
      ({ name }) => `The connector ${name} already writes to a table ${table}. Choose another, unless they should share it.`,
    ),
  };
}

function chooseUpserts(given: RawConfig, policy: string | undefined): PartialProposal {
  if (ICEBERG_KEYS.upsert in given) return {};
  if (!policy?.includes('compact')) return { notes: ['Each record becomes a row.'] };
  return { config: { [ICEBERG_KEYS.upsert]: 'true' }, notes: ['The topic is compacted, so the table has one row for each key.'] };
}

/** Chooses the settings for a topic of Debezium's change events. The sink applies those by default, so it needs no transform. */
function chooseForChanges(given: RawConfig, hasKeys: boolean): PartialProposal {
  if (APPLIES_CHANGES in given) return {};
  if (given[ICEBERG_KEYS.upsert] === 'false')
    return { config: { [APPLIES_CHANGES]: 'false' }, notes: ["Each of Debezium's changes becomes a row, with its before, after and op."] };
  const warnings: string[] = [];
  if (!hasKeys && !(ID_COLUMNS in given))
    warnings.push(`The changes have no keys, so updates and deletes cannot find their rows. Set ${ID_COLUMNS}.`);
  return { notes: ["The records are Debezium's changes, so the table follows their source."], warnings };
}

/** Copies the catalog's settings from the existing Iceberg sinks, if they all use one catalog. `sinks` has only what the caller may see. */
function chooseCatalog(given: RawConfig, sinks: readonly ConnectorView[]): PartialProposal {
  const places = [ICEBERG_KEYS.catalog, ICEBERG_KEYS.warehouse];
  const isUsable = ({ config }: ConnectorView) =>
    places.every((key) => !config[key]?.includes(HIDDEN) && (given[key] ?? config[key]) === config[key]);
  const usable = sinks.filter(isUsable);
  const catalogs = new Set(usable.map(({ config }) => places.flatMap((key) => config[key] ?? []).join(' with the warehouse ')));
  if (catalogs.size > 1) return { warnings: [`Other connectors use several catalogs: ${[...catalogs].join(', ')}. Choose one.`] };
  const [model] = usable;
  if (model === undefined) return { config: { 'iceberg.catalog.type': 'rest' } };
  const entries = Object.entries(model.config).filter(([key]) => /^iceberg\.catalog(?:\.|$)/.test(key) && !(key in given));
  const secrets = entries.filter(([, value]) => value.includes(HIDDEN)).map(([key]) => key);
  return {
    config: Object.fromEntries(entries.filter(([key]) => !secrets.includes(key))),
    notes: [`The catalog's settings are those of the connector ${model.name}.`],
    warnings: secrets.length === 0 ? [] : [`The secrets of ${model.name} are not copied. Give ${secrets.join(' and ')}.`],
  };
}
