/**
 * A snapshot has a persistent query's plan, its stores after some records, and what it writes for the next ones. Later releases must go
 * on from it with the same results. `node test/sql/stored/snapshots.ts` prints snapshots of today's plans. Save them as a new file when
 * a plan gains a kind of step, and never change an old file.
 */
import { MemoryTopics } from '../../../src/sql/cases/memory-topics.ts';
import { Catalog, type CatalogEntry } from '../../../src/sql/catalog/catalog.ts';
import { type Plan, sourcesOf } from '../../../src/sql/ksql/plan/steps.ts';
import { buildTopology } from '../../../src/sql/ksql/topology/build.ts';
import { type CatalogStatement, prepareChange } from '../../../src/sql/statements/change.ts';
import { Session } from '../../../src/sql/statements/session.ts';
import { parseScript } from '../../../src/sql/syntax/parser.ts';
import { MemoryRun, type WrittenRecord } from '../../../src/streams/memory-run.ts';
import { withPrefix } from '../../../src/streams/state/disk.ts';
import { caseOptions } from '../host.ts';

type Input = readonly [topic: string, key: string, value: string | null, timestamp: number];
type Stores = Record<string, readonly (readonly [key: string, value: string])[]>;

export interface Snapshot {
  readonly statement: string;
  readonly plan: Plan;
  readonly stores: Stores;
  readonly inputs: readonly Input[];
  readonly outputs: readonly string[];
}

/** Returns what the plan writes for the inputs, and its stores afterwards. */
export async function resume({ plan, stores, inputs }: Omit<Snapshot, 'statement' | 'outputs'>) {
  const topics = new MemoryTopics(false);
  const { definition } = await buildTopology(plan, { ...caseOptions, application: 'stored', registry: topics.registry });
  const outputs: string[] = [];
  const written = ({ key, value, timestamp }: WrittenRecord) =>
    outputs.push(`${key?.toBase64() ?? null} ${value && new TextDecoder().decode(value)} ${timestamp}`);
  const run = new MemoryRun(definition, { partitionsOf: () => 1, nowMs: 0, hasClock: false, cacheBytes: 0, written });
  for (const [name, entries] of Object.entries(stores)) for (const [key, value] of entries) run.local(name, 0).apply(key, value);
  run.restart();
  for (const [topic, key, value, timestamp] of inputs) run.process(topics.append(topic, { key, value, timestamp, partition: 0 }));
  const after: Stores = {};
  for (const { name = '', layout } of definition.topology.nodes)
    if (layout !== undefined) after[name] = await run.local(name, 0).range(withPrefix(''), Number.POSITIVE_INFINITY);
  return { outputs, stores: after };
}

const COLUMNS = 'n INT, d DECIMAL(6, 2), x DOUBLE, s STRING';
const SOURCES = [
  'STREAM a (k INT KEY',
  'STREAM b (k INT KEY',
  'STREAM slow (k INT KEY',
  'TABLE t (k INT PRIMARY KEY',
  'TABLE u (k INT PRIMARY KEY',
]
  .map((head) => `CREATE ${head}, ${COLUMNS}) WITH (KAFKA_TOPIC = '${head.split(' ')[1]}', FORMAT = 'JSON');`)
  .concat("CREATE STREAM p (k INT KEY, b BYTES) WITH (KAFKA_TOPIC = 'p', KEY_FORMAT = 'JSON', VALUE_FORMAT = 'PROTOBUF_NOSR');")
  .join('');
/** What the newest file holds. Each snapshot names its statement. */
const STATEMENTS = [
  'CREATE TABLE o AS SELECT n, COUNT(*), SUM(n), SUM(d), AVG(x), STDDEV_SAMP(d) FROM t GROUP BY n;',
  'CREATE STREAM o AS SELECT a.k, a.s, t.s AS ts FROM a LEFT JOIN t ON a.k = t.k;',
  'CREATE STREAM o AS SELECT a.k, a.s, b.s AS bs FROM a LEFT JOIN b WITHIN 50 MILLISECONDS ON a.k = b.k;',
  `CREATE TABLE o WITH (KEY_FORMAT = 'KAFKA') AS SELECT NULLIF(n, 1) AS g, COUNT(*) FROM a WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY 1;`,
  `CREATE MATERIALIZED VIEW o WITH (ON_ERROR = 'SKIP') AS SELECT s, 10 / (sum(n) - 1) AS ratio FROM t GROUP BY s;`,
];
const DAY_MS = 86_400_000;

function inputsFrom(first: number): Input[] {
  const inputs = Array.from({ length: 24 }, (_, at): Input => {
    const number = first + at;
    const created = `2026-01-01T0${number % 3}:00:00.00001+0${number % 3}:00`;
    const value = { created, n: (number % 7) % 3, d: ((number * 37) % 100) / 4, x: number / 8, s: `s${number % 5}` };
    return ['abtu'[number % 4] as string, String((number * 7) % 3), number % 11 === 10 ? null : JSON.stringify(value), number * 5];
  });
  // The other topics get a record for each one of `a`. Those of `slow` lie 16 days apart, and those of `p` are empty messages.
  return inputs.flatMap((input): Input[] => {
    const [topic, key, value, time] = input;
    return topic === 'a'
      ? [input, ['raw', key, value, time], ['slow', key, value, (time / 20) * 16 * DAY_MS], ['p', key, '', time]]
      : [input];
  });
}

/** Returns the catalog's entries after the script, as they are stored. The topic `raw` has no declaration. */
export async function entriesAfter(script: string, before: Iterable<[string, CatalogEntry]> = []): Promise<Map<string, CatalogEntry>> {
  const sample = async () => [
    { key: null, value: new TextEncoder().encode('{"n": 1, "d": 2, "x": 0.5, "s": "s", "created": "2026-01-01T00:00:00Z"}') },
  ];
  const topics = Object.assign(new MemoryTopics(false), { names: async () => ['raw'], sample });
  for (const name of ['raw', 'a']) await topics.create({ name, partitions: 1, replicas: 1, configs: {} });
  const entries = new Map(before);
  const session = new Session();
  const owner = { principal: 'User:ANONYMOUS', host: '' };
  for (const each of parseScript(entries.size === 0 ? SOURCES + script : script)) {
    if (session.apply(each)) continue;
    const context = { ...caseOptions, catalog: new Catalog(entries), topics, settings: session.settings, owner };
    for (const [key, entry] of (await prepareChange(each as CatalogStatement, context)).edits)
      entries.set(key, JSON.parse(JSON.stringify(entry)));
  }
  return entries;
}

export function planIn(entries: Iterable<[string, CatalogEntry]>): Plan {
  return [...new Catalog(entries).queries.values()][0]!.plan;
}

async function snapshotOf(statement: string): Promise<Snapshot> {
  const plan = planIn(await entriesAfter(statement));
  const isRead = ([topic]: Input) => sourcesOf(plan.root).some((source) => source.topic === topic);
  const { stores } = await resume({ plan, stores: {}, inputs: inputsFrom(0).filter(isRead) });
  const inputs = inputsFrom(24).filter(isRead);
  return { statement, plan, stores, inputs, outputs: (await resume({ plan, stores, inputs })).outputs };
}

if (import.meta.main) for (const text of STATEMENTS) console.log(JSON.stringify(await snapshotOf(text.replace(/\s+/g, ' '))));
