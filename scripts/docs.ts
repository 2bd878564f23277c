/** `node scripts/docs.ts`: writes the generated parts of the documentation and the dashboard. Tests fail if one is stale. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { actions } from '../src/broker/access/authorization/actions.ts';
import { groupSettingKeys } from '../src/broker/config/group-settings.ts';
import { inKafka, kafkaSettings } from '../src/broker/config/kafka.ts';
import { brokerKeys } from '../src/broker/config/keys.ts';
import { linkKeys } from '../src/broker/config/links.ts';
import { noEffectTopicKeys } from '../src/broker/config/no-effect-topic-keys.ts';
import { topicKeys, topicOnlyKeys } from '../src/broker/config/topic-keys.ts';
import type { ConfigKey } from '../src/broker/config/value.ts';
import type { FindingKind } from '../src/contracts/finding-kinds.ts';
import { flawKinds, healthKinds } from '../src/contracts/health-kinds.ts';
import { linkKinds } from '../src/contracts/link-health.ts';
import { storeKinds } from '../src/contracts/store-kinds.ts';
import { metrics } from '../src/features/catalog.ts';
import { processMetrics } from '../src/http/metrics.ts';
import { apis } from '../src/kafka/apis.ts';
import { ignoredKeys, type SourceKeyDefinition, sourceKeys } from '../src/kafka/client/keys.ts';
import { table as differenceTable } from '../test/interop/compare/differences.ts';
import { differences as methodDifferences } from '../test/interop/java/methods/differences.ts';
import { cliReference } from './cli-reference.ts';
import { connectorReference, pluginReference, workerReference } from './connect-reference.ts';
import { dashboard } from './dashboard.ts';
import { errorReference } from './error-reference.ts';
import { folderTable, layerTable } from './folders.ts';
import { logEventReference } from './log-event-reference.ts';
import { table } from './markdown.ts';
import { root } from './repository.ts';
import { functionReference, reservedWords, settingReference } from './sql-reference.ts';

const INT32_MAX = 2_147_483_647;

/** A part of a page between `<!-- generated: NAME -->` and `<!-- end of NAME -->`. */
export interface Part {
  readonly page: string;
  readonly name: string;
  readonly text: string;
}

export function parts(): readonly Part[] {
  return [
    { page: 'docs/internals/ARCHITECTURE.md', name: 'folders', text: folderTable() },
    { page: 'docs/internals/ARCHITECTURE.md', name: 'layers', text: layerTable() },
    { page: 'docs/reference/broker-keys.md', name: 'broker configuration', text: brokerTable() },
    { page: 'docs/reference/topic-keys.md', name: 'topic configuration', text: topicTable() },
    { page: 'docs/reference/group-keys.md', name: 'group configuration', text: groupTable() },
    { page: 'docs/reference/link-keys.md', name: 'link keys', text: linkTable(linkKeys) },
    { page: 'docs/reference/link-keys.md', name: 'connection keys', text: linkTable(sourceKeys) },
    { page: 'docs/reference/link-keys.md', name: 'keys without effect', text: idleLinkTable() },
    { page: 'docs/reference/connector-keys.md', name: 'connector keys', text: connectorReference() },
    { page: 'docs/reference/plugin-keys.md', name: 'plugin keys', text: pluginReference() },
    { page: 'docs/reference/worker-keys.md', name: 'worker keys', text: workerReference() },
    { page: 'docs/reference/sql-functions.md', name: 'SQL functions', text: functionReference() },
    { page: 'docs/reference/sql-statements.md', name: 'SQL settings', text: settingReference() },
    { page: 'docs/reference/sql-statements.md', name: 'reserved words', text: reservedWords() },
    { page: 'docs/reference/cli.md', name: 'commands', text: cliReference() },
    { page: 'docs/reference/errors.md', name: 'errors', text: errorReference() },
    ...logEventReference().map(({ section, text }) => ({ page: 'docs/reference/log-events.md', name: `events of ${section}`, text })),
    { page: 'docs/reference/kafka-apis.md', name: "Kafka's APIs", text: apiTable() },
    { page: 'docs/reference/kafka-apis.md', name: 'topic settings without effect', text: idleTopicTable() },
    { page: 'docs/reference/kafka-apis.md', name: 'differences in answers', text: differenceTable() },
    { page: 'docs/reference/kafka-apis.md', name: "differences in Java's methods", text: methodTable() },
    { page: 'docs/reference/kafka-settings.md', name: "Kafka's other settings", text: kafkaTable() },
    { page: 'docs/reference/health.md', name: 'kinds', text: findingTable({ ...healthKinds, ...flawKinds }) },
    { page: 'docs/reference/health.md', name: 'kinds of the store', text: findingTable(storeKinds) },
    { page: 'docs/reference/link-operations.md', name: 'kinds', text: findingTable(linkKinds) },
    { page: 'docs/reference/metrics.md', name: 'metrics', text: metricsTable() },
    { page: 'docs/reference/actions.md', name: 'actions', text: actionTable() },
    { page: 'docs/testing-your-code.md', name: 'loyalty.ts', text: source('examples/testing/loyalty.ts') },
    { page: 'docs/testing-your-code.md', name: 'loyalty.test.ts', text: source('examples/testing/loyalty.test.ts') },
    { page: 'docs/connect/writing-connectors.md', name: 'spool.ts', text: source('examples/connectors/spool.ts') },
    { page: 'docs/connect/testing-connectors.md', name: 'spool.sim.test.ts', text: source('examples/connectors/spool.sim.test.ts') },
    { page: 'docs/streams/shipping.md', name: 'shipping.ts', text: source('examples/streams/shipping.ts') },
    { page: 'docs/streams/fraud.md', name: 'fraud.ts', text: source('examples/streams/fraud.ts') },
    { page: 'docs/streams/testing.md', name: 'fraud.test.ts', text: source('examples/streams/fraud.test.ts') },
  ];
}

function methodTable(): string {
  return table(
    ['methods', 'what differs', 'why'],
    methodDifferences.map(({ methods, what, why }) => [methods, what, why]),
  );
}

/** Returns the page with the part's text between its markers. */
export function withPart(page: string, { name, text }: Part): string {
  const begin = `<!-- generated: ${name} -->\n`;
  const end = `<!-- end of ${name} -->`;
  const from = page.indexOf(begin);
  const to = page.indexOf(end);
  if (from < 0 || to < from) throw new Error(`The page has no place for '${name}'. Add ${begin.trim()} and ${end}.`);
  return `${page.slice(0, from + begin.length)}\n${text}\n${page.slice(to)}`;
}

/** Quotes a source file, without the comment at its top. */
function source(path: string): string {
  return `\`\`\`ts\n${readFileSync(join(root, path), 'utf8').replace(/^\/\*\*[\s\S]*?\*\/\n/, '')}\`\`\`\n`;
}

function byKey<Row extends { readonly key: string }>(rows: readonly Row[]): Row[] {
  return [...rows].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function brokerTable(): string {
  return table(
    ['key', 'default', 'allowed', 'changes', 'meaning', 'in Kafka'],
    byKey(brokerKeys).map((row) => [
      `\`${row.key}\``,
      defaultOf(row),
      allowedOf(row),
      row.dynamic ? 'live' : 'file',
      row.doc,
      inKafka[row.key] ?? '',
    ]),
  );
}

function kafkaTable(): string {
  return table(
    ['Kafka setting', 'in Flotilla'],
    kafkaSettings.map(({ names, explanation, refusedUnless, replacedBy }) => {
      const values = (refusedUnless ?? []).map((value) => `\`${value}\``).join(', ');
      const otherwise = replacedBy === undefined ? '' : `, or \`${replacedBy}\` is set`;
      const refused = values === '' ? '**Refused:** ' : `**Refused unless it is ${values}${otherwise}:** `;
      return [names.map((name) => `\`${name}\``).join(', '), `${refusedUnless === undefined ? '' : refused}${explanation}`];
    }),
  );
}

function topicTable(): string {
  const rows: readonly ConfigKey[] = brokerKeys;
  return table(
    ['topic key', 'default comes from', 'allowed', 'meaning', 'in Kafka'],
    byKey([...topicKeys, ...topicOnlyKeys]).map((topic) => {
      if (!('broker' in topic)) return [`\`${topic.key}\``, '', allowedOf(topic), topic.doc, ''];
      const broker = rows.find(({ key }) => key === topic.broker);
      if (broker === undefined) throw new Error(`${topic.key} falls back to ${topic.broker}, which is not a broker key.`);
      return [`\`${topic.key}\``, `\`${topic.broker}\``, allowedOf({ ...broker, ...topic }), broker.doc, inKafka[topic.broker] ?? ''];
    }),
  );
}

function groupTable(): string {
  return table(
    ['group key', 'default', 'allowed', 'meaning', 'why it has no effect'],
    groupSettingKeys.map((row) => [`\`${row.key}\``, `\`${row.broker ?? row.default}\``, allowedOf(row), row.doc, row.noEffect ?? '']),
  );
}

function linkTable(rows: readonly SourceKeyDefinition[]): string {
  const allowed = (row: SourceKeyDefinition) => `${row.isSecret ? 'secret' : allowedOf(row)}${row.readsFiles ? ' †' : ''}`;
  return table(
    ['key', 'default', 'allowed', 'meaning'],
    rows.map((row) => [`\`${row.key}\``, defaultOf(row), allowed(row), row.doc]),
  );
}

function idleLinkTable(): string {
  return table(
    ['meant for', 'keys'],
    ignoredKeys.map(({ of, keys }) => [of, keys.map((key) => `\`${key}\``).join(', ')]),
  );
}

function apiTable(): string {
  const inOrder = [...apis.values()].sort((a, b) => a.key - b.key);
  return table(
    ['API', 'key', 'versions'],
    inOrder.map(({ name, key, versions: [first, last] }) => [name, String(key), first === last ? String(first) : `${first} to ${last}`]),
  );
}

function actionTable(): string {
  return table(
    ['action', 'right', "Kafka's APIs", 'gRPC and HTTP', 'note'],
    Object.entries(actions).map(([action, row]) => {
      const { operation, resourceType, orOnCluster, orOnAnyTopic, kafka = [], grpc = [], http = [], note = '' } = row;
      const other = orOnCluster === undefined ? orOnAnyTopic && `\`${orOnAnyTopic}\` any topic` : `\`${orOnCluster}\` cluster`;
      const right = `\`${operation}\` ${resourceType}${other === undefined ? '' : `, or ${other}`}`;
      return [`\`${action}\`${row.isChange ? ' †' : ''}`, right, kafka.join(', '), [...grpc, ...http].join(', '), note];
    }),
  );
}

function idleTopicTable(): string {
  return table(
    ['topic key', 'default', 'allowed', 'meaning in Kafka', 'why it has no effect'],
    noEffectTopicKeys.map((row) => [`\`${row.key}\``, defaultOf(row), allowedOf(row), row.doc, row.noEffect]),
  );
}

function findingTable(kinds: Readonly<Record<string, FindingKind>>): string {
  const rows = ['unavailable', 'degraded', 'notice'].flatMap((severity) =>
    Object.entries(kinds)
      .filter(([, row]) => row.severity === severity)
      .map(([kind, { meaning }], at) => [at === 0 ? `\`${severity}\`` : '', `\`${kind}\``, meaning]),
  );
  return table(['severity', 'kind', 'meaning'], rows);
}

function metricsTable(): string {
  const own = metrics.map(({ name, type, labels, help }) => [`\`${name}\``, type, labels.map((label) => `\`${label}\``).join(', '), help]);
  const ofProcess = Object.entries(processMetrics).map(([name, help]) => [`\`${name}\``, help]);
  return [
    table(['metric', 'type', 'labels', 'meaning'], own),
    'These process metrics come from [prom-client](https://github.com/siimon/prom-client):\n',
    table(['metric', 'meaning'], ofProcess),
  ].join('\n');
}

function defaultOf({ key, default: text, followsMemory }: ConfigKey): string {
  if (key === 'flotilla.broker.replicas.max') return '[by memory](../operations.md#memory)';
  if (followsMemory === true) return `\`${text}\`, or [less](../operations.md#memory)`;
  if (text === undefined || text === '') return 'none';
  return text === String(Number.MAX_SAFE_INTEGER) ? 'no limit' : `\`${text}\``;
}

function allowedOf({ type, min, max, values }: ConfigKey): string {
  if (values !== undefined)
    return `${type === 'list' ? `${min === undefined ? 'any' : 'one or more'} of ` : ''}${values.map((value) => `\`${value}\``).join(', ')}`;
  if (type === 'boolean') return '`true`, `false`';
  if (type === 'list') return 'comma-separated list';
  if (type === 'string') return 'text';
  const number = (value: number) => quantity(type, value);
  if (min === undefined) return type;
  return max === undefined || max === INT32_MAX || max === Number.MAX_SAFE_INTEGER
    ? `at least ${number(min)}`
    : `${number(min)} to ${number(max)}`;
}

function quantity(type: ConfigKey['type'], value: number): string {
  if (type === 'bytes') return value >= 2 ** 20 ? `${Math.round(value / 2 ** 20)} MiB` : `${value} B`;
  if (type === 'duration') return value >= 1000 ? `${value / 1000} s` : `${value} ms`;
  return value.toLocaleString('en');
}

if (import.meta.main) {
  writeFileSync(join(root, 'deploy/observability/grafana-dashboard.json'), dashboard());
  for (const part of parts()) {
    const path = join(root, part.page);
    writeFileSync(path, withPart(readFileSync(path, 'utf8'), part));
    console.log(`${part.page}: ${part.name}`);
  }
}
