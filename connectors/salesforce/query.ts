/** Polls an object for new, changed and deleted records, in the order of their last change and their id. */
import {
  type ConfigOf,
  ConnectorError,
  type Context,
  defineSource,
  ignored,
  JsonNumber,
  LOGICAL,
  type Schema,
  type Settings,
  type SourceBatch,
  type SourceContext,
  type Value,
} from 'flotilla/connect';
import { Org } from './org.ts';
import { loginProblems, nameProblem, SHARED, TESTED, topicOf } from './settings.ts';

const SETTINGS = {
  'salesforce.object': { type: 'string', check: nameProblem, doc: 'The object, such as `Account` or `Order__c`.' },
  ...SHARED,
  'salesforce.fields': {
    type: 'list',
    default: [],
    importance: 'medium',
    doc: 'The fields to read, besides the id and the time. Default: all.',
  },
  'salesforce.since': {
    type: 'string',
    default: '1970-01-01',
    check: (text) =>
      /^\d{4}-\d\d-\d\d(?:T.*(?:Z|[+-]\d\d:\d\d))?$/.test(text) && Date.parse(text) >= 0 ? undefined : 'Write it as 2026-01-31.',
    doc: 'Where to start, as a day or a time in ISO 8601.',
  },
  'salesforce.delay.ms': {
    type: 'int',
    default: 120_000,
    min: 0,
    doc: 'How old a change must be to be read. A record has its time before its transaction commits, so a longer transaction is missed.',
  },
  'salesforce.version': {
    type: 'string',
    default: 'latest',
    check: (text) => (/^(?:latest|\d\d\.0)$/.test(text) ? undefined : 'Write it as 62.0.'),
    doc: "The API's version. `latest` is 62.0.",
  },
  'poll.interval.ms': {
    type: 'int',
    default: 60_000,
    min: 1,
    importance: 'medium',
    doc: 'Milliseconds between two polls, of two calls each.',
  },
  'salesforce.push.topic.': ignored('The object is polled.'),
  'salesforce.initial.start': ignored('See `salesforce.since`.'),
  'batch.': ignored('Salesforce chooses the size of a page.'),
} as const satisfies Settings;

type Config = ConfigOf<typeof SETTINGS>;
/** The offset of `{ object }`: the last record that was read. */
type Place = { readonly time: string; readonly id: string };
type Row = Readonly<Record<string, Value>>;

interface Page {
  readonly records: readonly Row[];
  readonly nextRecordsUrl?: string;
}

interface Reader {
  readonly schema: Schema;
  read(json: never): Value;
}

const TEXT: Reader = { schema: { type: 'string' }, read: (json: Value) => (json instanceof JsonNumber ? json.text : String(json)) };
const DOUBLE: Reader = { schema: { type: 'double' }, read: (json: Value) => Number(TEXT.read(json as never)) };
const READERS: Readonly<Record<string, Reader>> = {
  ...{ double: DOUBLE, currency: DOUBLE, percent: DOUBLE, int: { ...DOUBLE, schema: { type: 'int32' } } },
  boolean: { schema: { type: 'boolean' }, read: (json: boolean) => json },
  long: { schema: { type: 'int64' }, read: (json: number | JsonNumber) => (json instanceof JsonNumber ? BigInt(json.text) : json) },
  date: { schema: { type: 'int32', name: LOGICAL.date, version: 1 }, read: (text: string) => Date.parse(text) / 86_400_000 },
  time: { schema: { type: 'int32', name: LOGICAL.time, version: 1 }, read: (text: string) => Date.parse(`1970-01-01T${text}`) },
  datetime: { schema: { type: 'int64', name: LOGICAL.timestamp, version: 1 }, read: (text: string) => Date.parse(text) },
};
/** The parts of an address are fields too. A query with a file has one record for each page. */
const LEFT_OUT = /^(?:address|location|base64|complexvalue)$/;
/** The first that the object has. */
const TIMES = ['SystemModstamp', 'LastModifiedDate', 'CreatedDate'];
const ID = /^[A-Za-z\d]{15,18}$/;

export const salesforceQuerySource = defineSource({
  name: 'salesforce-query-source',
  classes: [
    'io.confluent.connect.salesforce.SalesforceBulkApiSourceConnector',
    'io.confluent.salesforce.SalesforcePushTopicSourceConnector',
  ],
  doc: `Polls an object of Salesforce for new, changed and deleted records. ${TESTED}`,
  config: SETTINGS,
  check: loginProblems,
  validate: (context) => describe(context, new Org(context)).then(() => []),
  canPreview: () => true,
  checkOffset: ({ object }, { time, id }) =>
    typeof object === 'string' && Date.parse(String(time)) >= 0 && (id === '' || ID.test(String(id)))
      ? undefined
      : 'The partition needs the `object`, and the offset a `time` in ISO 8601 and an `id`, which may be empty.',
  read: poll,
});

async function* poll(context: SourceContext<Config>): AsyncGenerator<SourceBatch> {
  const { config, retry, sleep } = context;
  const org = new Org(context);
  const partition = { object: config['salesforce.object'] };
  let place = (context.offset(partition) as Place | undefined) ?? { time: config['salesforce.since'], id: '' };
  for (; ; await sleep(config['poll.interval.ms'])) {
    const { name, fields, time, schema, nowMs } = await retry(() => describe(context, org));
    const [from, to] = [Date.parse(place.time), nowMs - config['salesforce.delay.ms']].map(
      (ms) => `${new Date(ms).toISOString().slice(0, 19)}Z`,
    );
    const after = `${time} >= ${from}${ID.test(place.id) ? ` AND (${time} > ${from} OR Id > '${place.id}')` : ''}`;
    const query = `SELECT ${fields.map((each) => each.name)} FROM ${name} WHERE ${after} AND ${time} < ${to} ORDER BY ${time}, Id`;
    const topic = topicOf(config, name);
    // After an outage the task starts again from its offset, because the next page may have expired.
    for (let path: string | undefined = `${apiOf(config)}/queryAll?q=${encodeURIComponent(query)}`; path !== undefined; ) {
      const page: Page = (await org.get<Page>(path, 'salesforce.object')).json;
      const structOf = (row: Row) =>
        Object.fromEntries(fields.map(({ name, read }) => [name, (row[name] ?? null) === null ? null : read(row[name] as never)]));
      const last = page.records.at(-1);
      if (last !== undefined) place = { time: new Date(String(last[time])).toISOString(), id: String(last['Id']) };
      const records = page.records.map((row) => ({
        topic,
        keySchema: TEXT.schema,
        key: row['Id'],
        valueSchema: schema,
        value: structOf(row),
      }));
      yield { records, partition, offset: last && place };
      path = page.nextRecordsUrl?.startsWith('/') ? page.nextRecordsUrl : undefined;
    }
  }
}

function apiOf({ 'salesforce.version': version }: Config): string {
  return `/services/data/v${version === 'latest' ? '62.0' : version}`;
}

async function describe({ config }: Context<Config>, org: Org) {
  const path = `${apiOf(config)}/sobjects/${config['salesforce.object']}/describe`;
  const { json, nowMs } = await org.get<{ name: string; fields: { name: string; type: string }[] }>(path, 'salesforce.object');
  const readable = json.fields.filter(({ name, type }) => !LEFT_OUT.test(type) && nameProblem(name) === undefined);
  const find = (name: string) => readable.find((field) => field.name.toLowerCase() === name.toLowerCase());
  const time = TIMES.find(find);
  const missing = config['salesforce.fields'].find((name) => !find(name)) ?? (time === undefined ? TIMES[0] : undefined);
  if (missing !== undefined || time === undefined)
    throw new ConnectorError(`${org.place} shows this user no field ${missing} in ${json.name}.`, {
      key: time ? 'salesforce.fields' : 'salesforce.object',
    });
  const chosen = new Set([...config['salesforce.fields'], 'Id', 'IsDeleted', time].map(find));
  const fields = readable
    .filter((field) => config['salesforce.fields'].length === 0 || chosen.has(field))
    .map(({ name, type }) => ({ name, ...(READERS[type] ?? TEXT) }));
  const schema: Schema = {
    ...{ type: 'struct', name: `io.confluent.salesforce.${json.name}` },
    fields: fields.map(({ name, schema }) => ({ name, schema: { ...schema, optional: name !== 'Id' } })),
  };
  return { name: json.name, fields, time, schema, nowMs };
}
