/** Confluent's HttpSinkConnector. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the connector's own templates
import {
  type ConfigOf,
  ConnectorError,
  DataError,
  defineSink,
  IGNORED_TOMBSTONE,
  JsonNumber,
  type Problem,
  plainJson,
  type Schema,
  type Settings,
  type SinkContext,
  type SinkRecord,
  type Struct,
  type Value,
} from 'flotilla/connect';
import { valueText } from '../common/value-text.ts';
import { ApiClient, RefusalError } from './api.ts';
import { REPORTER, reportError, reportResult, reportTopics } from './reporter.ts';
import { hasStatus, headerProblems, loginProblems, parseHeaders, SHARED, statusesProblem } from './settings.ts';
import { fillUrl, findVariables, templateProblem, VARIABLE } from './template.ts';

const BATCHES = 'Batches';

const SETTINGS = {
  'http.api.url': {
    type: 'string',
    check: templateProblem,
    doc: "The URL. Its path and query may have `${topic}`, `${key}`, and fields of the record's value such as `${order.id}`.",
  },
  'request.method': { type: 'enum', values: ['POST', 'PUT', 'PATCH', 'DELETE'], default: 'POST', importance: 'high', doc: 'The method.' },
  headers: { type: 'password', default: null, importance: 'medium', doc: 'Headers such as `Accept:text/plain|X-Api-Key:abc`.' },
  'sensitive.headers': { type: 'password', default: null, doc: 'More headers. Both keys are hidden in answers and logs.' },
  'header.separator': { type: 'string', default: '|', doc: 'What separates two headers.' },
  'request.body.format': {
    type: 'enum',
    values: ['string', 'json'],
    default: 'string',
    importance: 'medium',
    doc: '`string` sends a string or bytes as they are, and other values as JSON. `json` sends JSON, also for a string.',
  },
  'batch.max.size': { type: 'int', default: 1, min: 1, group: BATCHES, importance: 'medium', doc: 'The most records in a request.' },
  'batch.json.as.array': { type: 'boolean', default: true, group: BATCHES, doc: 'With `json`, sends the records as an array, even one.' },
  'batch.prefix': { type: 'string', default: '', group: BATCHES, doc: 'The text at the start of a body.' },
  'batch.suffix': { type: 'string', default: '', group: BATCHES, doc: 'The text at the end of a body.' },
  'batch.separator': { type: 'string', default: ',', group: BATCHES, doc: 'The text between two records. An empty one is a line feed.' },
  'batch.key.pattern': {
    type: 'string',
    default: '',
    group: BATCHES,
    doc: "A template with the URL's variables. Only records for which it gives the same text share a request.",
  },
  'behavior.on.null.values': {
    type: 'enum',
    values: ['ignore', 'log', 'delete', 'fail'],
    default: 'ignore',
    doc: 'What a tombstone does. `log` skips it as a dead letter, `delete` sends DELETE to its URL, and `fail` counts it as a bad record.',
  },
  'behavior.on.error': {
    type: 'enum',
    values: ['fail', 'log', 'ignore'],
    default: 'fail',
    importance: 'medium',
    doc: 'With `fail`, `errors.tolerance` decides about a record that the API refuses. The others skip it as a dead letter.',
  },
  'bad.record.status.codes': {
    type: 'list',
    default: ['400', '409', '413', '414', '422'],
    check: statusesProblem,
    importance: 'medium',
    doc: 'The statuses by which the API blames a record. Any other refusal fails the task. Outages, redirects, 401 and 403 never count.',
  },
  ...SHARED,
  'regex.patterns': { type: 'unsupported', doc: 'Change the records with a transform.' },
  'regex.': { type: 'ignored', doc: 'See `regex.patterns`.' },
  ...REPORTER,
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
type Config = ConfigOf<typeof SETTINGS>;

/**
 * The records of one request, each with its serialized value as `part`. A tombstone has no `part`, and gets a DELETE request of its own.
 */
interface RequestBatch {
  readonly url: string;
  readonly entries: { readonly record: SinkRecord; readonly part: Uint8Array | undefined }[];
}

export const httpSink = defineSink({
  name: 'http-sink',
  classes: ['io.confluent.connect.http.HttpSinkConnector'],
  doc: "Sends each record's value to an HTTP API, alone or in a batch.",
  config: SETTINGS,
  check(config): Problem[] {
    const isBare = config['request.body.format'] === 'json' && !config['batch.json.as.array'] && config['batch.prefix'] === '';
    const isList = isBare && config['batch.max.size'] > 1 && config['batch.separator'] === ',';
    return [
      ...loginProblems(config),
      ...(['headers', 'sensitive.headers'] as const).flatMap((key) => headerProblems(key, config[key], config['header.separator'])),
      ...(isList
        ? [{ key: 'batch.json.as.array', message: 'Several records need an array, a batch.prefix or another batch.separator.' }]
        : []),
    ];
  },
  // With this size, a write is usually one request, so a crash repeats few requests.
  batchSize: (config) => config['batch.max.size'],
  reportTopics,
  open(context) {
    const { headers, 'sensitive.headers': sensitive, 'header.separator': separator } = context.config;
    return new ApiClient(context, { ...parseHeaders(headers, separator), ...parseHeaders(sensitive, separator) });
  },
  async write(records, context, api) {
    for (const batch of await groupIntoBatches(records, context)) await send(context, api, batch);
  },
});

/**
 * Groups the records into requests by URL and `batch.key.pattern`, and keeps their order within each group. Bad records are reported here.
 */
async function groupIntoBatches(records: readonly SinkRecord[], context: SinkContext<Config>): Promise<RequestBatch[]> {
  const { config } = context;
  const batches: RequestBatch[] = [];
  const open = new Map<string, RequestBatch>();
  for (const record of records) {
    const behavior = record.value === null ? config['behavior.on.null.values'] : undefined;
    if (behavior === 'ignore') {
      context.ignore(record, IGNORED_TOMBSTONE);
      continue;
    }
    try {
      if (behavior === 'fail' || behavior === 'log')
        throw new DataError('The record is a tombstone. Set behavior.on.null.values to ignore or delete.');
      const url = fillUrl(config['http.api.url'], (name, isInPath) => requiredText(record, name, isInPath));
      const key = `${url}\n${config['batch.key.pattern'].replaceAll(VARIABLE, (_, name: string) => variableText(record, name) ?? '')}`;
      const part = behavior === 'delete' ? undefined : serializeValue(config, record);
      const batch: RequestBatch = (part && open.get(key)) || { url, entries: [] };
      if (batch.entries.length === 0) batches.push(batch);
      batch.entries.push({ record, part });
      // A DELETE closes all batches, so that no later record is sent before it.
      if (part === undefined) open.clear();
      else open.set(key, batch);
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      const isSkipped = behavior === 'log' || (behavior !== 'fail' && config['behavior.on.error'] !== 'fail');
      await reportError(context, record, error);
      (isSkipped ? context.skip : context.reject)(record, error);
    }
  }
  return batches;
}

/**
 * Sends a batch. If the API responds with a status that means a bad record, the batch is halved recursively until the bad records are
 * alone. `finalStatus` is that status. The halves do not retry it, because the whole batch has already used up the retries.
 */
async function send(context: SinkContext<Config>, api: ApiClient, { url, entries }: RequestBatch, finalStatus?: number): Promise<void> {
  const { config } = context;
  const parts = entries.flatMap(({ part }) => (part === undefined ? [] : [part]));
  const headers = { 'content-type': config['request.body.format'] === 'json' ? 'application/json' : 'text/plain; charset=utf-8' };
  const request =
    parts.length === 0 ? { url, method: 'DELETE' } : { url, method: config['request.method'], headers, body: buildBody(config, parts) };
  try {
    const answer = await api.call(request, (_, text) => text, finalStatus);
    const records = entries.map(({ record }) => record);
    await reportResult(context, records, answer);
  } catch (error) {
    if (!(error instanceof RefusalError)) throw error;
    if (!blamesRecord(config, request.method, error.status)) {
      const advice = 'Check http.api.url and the API, and restart the task.';
      throw new ConnectorError(`${error.message} ${advice} If ${error.status} means a bad record, add it to bad.record.status.codes.`);
    }
    const [first] = entries;
    if (first !== undefined && entries.length === 1) {
      await reportError(context, first.record, error, request);
      return (config['behavior.on.error'] === 'fail' ? context.reject : context.skip)(first.record, error);
    }
    const half = entries.length >> 1;
    await send(context, api, { url, entries: entries.slice(0, half) }, error.status);
    await send(context, api, { url, entries: entries.slice(half) }, error.status);
  }
}

function blamesRecord(config: Config, method: string, status: number): boolean {
  const hasOwnUrl = findVariables(config['http.api.url']).some((name) => name !== 'topic');
  // A 404 or 410 for a DELETE of a record's own URL counts as a bad record, and not as a wrong `http.api.url`. After a crash any DELETE may
  // be repeated, and then finds nothing.
  const isDeleted = method === 'DELETE' && hasOwnUrl && (status === 404 || status === 410);
  return isDeleted || hasStatus(config['bad.record.status.codes'], status);
}

function serializeValue(config: Config, { valueSchema, value }: SinkRecord): Uint8Array {
  if (config['request.body.format'] === 'json') return Buffer.from(plainJson(valueSchema, value));
  return value instanceof Uint8Array ? value : Buffer.from(valueText(valueSchema, value));
}

function buildBody(config: Config, parts: readonly Uint8Array[]): Uint8Array {
  const isArray = config['request.body.format'] === 'json' && config['batch.json.as.array'];
  // An empty separator means a line feed, because configuration values are trimmed.
  const separator = Buffer.from(isArray ? ',' : config['batch.separator'] || '\n');
  const start = Buffer.from(config['batch.prefix'] + (isArray ? '[' : ''));
  const end = Buffer.from((isArray ? ']' : '') + config['batch.suffix']);
  return Buffer.concat([start, ...parts.flatMap((part, at) => (at === 0 ? [part] : [separator, part])), end]);
}

/**
 * Returns a variable's text for the URL. An empty one is refused in the path, where it would turn `/users/${key}` into the path of all
 * users.
 */
function requiredText(record: SinkRecord, name: string, isInPath: boolean): string {
  const text = variableText(record, name);
  if (text === undefined || (text === '' && isInPath)) throw new DataError(`The record has no value for \${${name}} in http.api.url.`);
  return text;
}

function variableText(record: SinkRecord, name: string): string | undefined {
  if (name === 'topic') return record.topic;
  const [schema, value] = name === 'key' ? [record.keySchema, record.key] : lookUpField(record, name);
  if (value === null) return undefined;
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (typeof value === 'string' || value instanceof JsonNumber) return typeof value === 'string' ? value : value.text;
  const json = plainJson(schema, value);
  return json.startsWith('"') ? JSON.parse(json) : json;
}

function lookUpField(record: SinkRecord, path: string): [Schema | undefined, Value] {
  let schema = record.valueSchema;
  let value = record.value;
  for (const name of path.split('.')) {
    const isStruct = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
    value = (value instanceof Map ? value.get(name) : isStruct ? (value as Struct)[name] : null) ?? null;
    schema = schema?.values ?? schema?.fields?.find((field) => field.name === name)?.schema;
  }
  return [schema, value];
}
