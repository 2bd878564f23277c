/** Writes the HTTP API's responses to one topic, and the records that failed to another, as the reporter of Confluent's connector does. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the connector's own templates
import { STATUS_CODES } from 'node:http';
import {
  type ConfigOf,
  ignored,
  plainJson,
  type Report,
  type ReportTopic,
  type Schema,
  type Settings,
  type SinkContext,
  type SinkRecord,
  type Value,
} from 'flotilla/connect';
import { valueText } from '../common/value-text.ts';
import { RefusalError } from './api.ts';

const group = 'Reports';
const KINDS = ['result', 'error'] as const;
/** Which topic a report goes to: the one for the API's responses (`result`), or the one for failed records (`error`). */
type ReportKind = (typeof KINDS)[number];

const topicName = (doc: string) =>
  ({ type: 'string', default: '', group, doc: `${doc} \`\${connector}\` stands for the connector's name. Default: none.` }) as const;
const PARTITIONS = { type: 'int', default: 1, min: 1, group, doc: 'The partitions of that topic, if it is new.' } as const;
const REPLICAS = { type: 'int', default: -1, min: -1, group, doc: "Its replicas. -1 stands for the cluster's default." } as const;
const FORMAT = { type: 'enum', values: ['json', 'string'], default: 'json', group, doc: '`json` puts a text in quotes.' } as const;
const SCHEMAS = { type: 'boolean', default: false, group, doc: 'Whether `json` wraps it in `schema` and `payload`, as a text.' } as const;
const TEXT = { type: 'string', optional: true };

export const REPORTER = {
  'reporter.result.topic.name': topicName("The topic that gets the API's answer for each record."),
  'reporter.result.topic.partitions': PARTITIONS,
  'reporter.result.topic.replication.factor': REPLICAS,
  'reporter.result.topic.key.format': FORMAT,
  'reporter.result.topic.value.format': FORMAT,
  'reporter.error.topic.name': topicName('The topic that gets a report of each bad record.'),
  'reporter.error.topic.partitions': PARTITIONS,
  'reporter.error.topic.replication.factor': REPLICAS,
  'reporter.error.topic.key.format': FORMAT,
  'reporter.error.topic.value.format': FORMAT,
  'report.errors.as': {
    type: 'enum',
    values: ['error_string', 'http_response'],
    default: 'error_string',
    group,
    doc: "The value of such a report: a sentence, or the body of the API's answer.",
  },
  'reporter.result.topic.key.format.schemas.enable': SCHEMAS,
  'reporter.result.topic.value.format.schemas.enable': SCHEMAS,
  'reporter.error.topic.key.format.schemas.enable': SCHEMAS,
  'reporter.error.topic.value.format.schemas.enable': SCHEMAS,
  'reporter.': ignored("Reports go to the worker's cluster, with the rights of the connector's owner."),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link REPORTER} declares. */
type Config = ConfigOf<typeof REPORTER>;

export function reportTopics(config: Config, connector: string): ReportTopic[] {
  return KINDS.map((kind) => reportTopic(config, connector, kind)).filter(({ name }) => name !== '');
}

function reportTopic(config: Config, connector: string, kind: ReportKind): ReportTopic {
  const key = `reporter.${kind}.topic.name` as const;
  return {
    key,
    name: config[key].replaceAll('${connector}', () => connector),
    partitions: config[`reporter.${kind}.topic.partitions`],
    replicas: config[`reporter.${kind}.topic.replication.factor`],
  };
}

/** Writes the API's answer to the result topic, if there is one. Each record of the request gets a report with the whole answer. */
export async function reportResult(context: SinkContext<Config>, records: readonly SinkRecord[], answer: () => string): Promise<void> {
  if (context.config['reporter.result.topic.name'] !== '') await writeReports(context, 'result', records, answer(), {});
}

/** Writes a report of a bad record to the error topic, if there is one. `request` is missing if the record could not be sent. */
export async function reportError(
  context: SinkContext<Config>,
  record: SinkRecord,
  error: Error,
  request?: { readonly url: string; readonly body?: Uint8Array },
): Promise<void> {
  const { config } = context;
  if (config['reporter.error.topic.name'] === '') return;
  const refusal = error instanceof RefusalError ? error : undefined;
  const headers = {
    error_message: error.message,
    exception: null,
    response_content: refusal?.answer ?? null,
    status_code: refusal ? String(refusal.status) : null,
    payload: request?.body ? Buffer.from(request.body).toString() : null,
    reason_phrase: (refusal && STATUS_CODES[refusal.status]) ?? null,
    url: request?.url ?? null,
  };
  const value = config['report.errors.as'] === 'http_response' && refusal ? refusal.answer : error.message;
  await writeReports(context, 'error', [record], value, headers);
}

function writeReports(
  context: SinkContext<Config>,
  kind: ReportKind,
  records: readonly SinkRecord[],
  text: string,
  headers: Report['headers'],
) {
  const { config } = context;
  const write = (part: 'key' | 'value', schema: Schema | undefined, data: Value) => {
    const format = `reporter.${kind}.topic.${part}.format` as const;
    if (config[format] === 'string') return valueText(schema, data);
    return config[`${format}.schemas.enable`]
      ? JSON.stringify({ schema: TEXT, payload: valueText(schema, data) })
      : plainJson(schema, data);
  };
  const value = write('value', undefined, text);
  const reports = records.map((record) => ({
    record,
    key: record.key === null ? null : write('key', record.keySchema, record.key),
    value,
    headers,
  }));
  // Retries only the report, so that an outage of the cluster does not repeat the HTTP request.
  return context.retry(() => context.report(reportTopic(config, context.name, kind).name, reports));
}
