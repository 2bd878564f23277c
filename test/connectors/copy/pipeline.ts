/** Change capture from one PostgreSQL, with a sink to another and a sink to S3, and the faults that they meet. */
import { randomUUID } from 'node:crypto';
import { type GivenConfig, TestConnect } from 'flotilla/connect/testing';
import { jdbcSink } from '../../../connectors/jdbc/index.ts';
import { postgresqlChanges } from '../../../connectors/postgresql/index.ts';
import { s3Sink } from '../../../connectors/s3/index.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { SETUP } from '../postgresql/all-types.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { filesBelow, type Place } from '../s3/server.ts';
import { differences, linesOf, replayed, rowsOf } from './compare.ts';
import { randomTables, type Table } from './tables.ts';
import { INEXACT_TYPES, Values } from './types.ts';

export const CONNECTORS = ['changes', 'tables', 'files'] as const;
type Name = (typeof CONNECTORS)[number];
type Overrides = Partial<Record<Name, GivenConfig>>;

const SLOT = 'copy';
const PARTITIONS = 3;
const SNAPSHOT_ROWS = 15;
/** A row in this table shows how far the connectors have come. */
const MARKS = 'CREATE TABLE marks (id int PRIMARY KEY);';

interface Parts {
  readonly opened: AsyncDisposableStack;
  readonly s3: Place;
  readonly target: PostgresqlServer;
  readonly connect: TestConnect;
  readonly overrides: Overrides;
}

export class Pipeline {
  readonly random: SeededRandom;
  readonly #parts: Parts;
  readonly #values: Values;
  readonly #tables: readonly Table[];
  /** The keys that decide the form of records. No edit changes them. */
  readonly #form: GivenConfig;
  readonly #converter: string;
  readonly #directory = randomUUID();
  #primary: PostgresqlServer;
  #marks = 0;

  private constructor(seed: number, primary: PostgresqlServer, parts: Parts) {
    this.random = new SeededRandom(seed);
    const textTypes = INEXACT_TYPES.filter(() => this.random.chance(0.5));
    this.#parts = parts;
    this.#primary = primary;
    this.#values = new Values(textTypes);
    this.#tables = randomTables(this.random, this.#values);
    this.#converter = seed % 2 === 0 ? 'AvroConverter' : 'JsonConverter';
    this.#form = {
      'text.types': textTypes.join(),
      'hstore.handling.mode': this.random.pick(['json', 'map']),
    };
  }

  static async start(opened: AsyncDisposableStack, s3: Place, seed: number, overrides: Overrides = {}): Promise<Pipeline> {
    const primary = opened.use(await PostgresqlServer.start({}, 18));
    const target = opened.use(await PostgresqlServer.start({}, 18));
    const connect = opened.use(await TestConnect.start({ plugins: [postgresqlChanges, jdbcSink, s3Sink], workers: 2 }));
    const pipeline = new Pipeline(seed, primary, { opened, s3, target, connect, overrides });
    const tables = pipeline.#tables;
    for (const server of [primary, target]) await server.query(SETUP + MARKS + tables.map((table) => table.create()).join(''));
    await primary.query(`ALTER TABLE ${pipeline.random.pick(tables).name} REPLICA IDENTITY FULL`);
    await primary.query(tables.flatMap((table) => Array.from({ length: SNAPSHOT_ROWS }, () => table.insert())).join(''));
    const { admin } = await connect.cluster.client();
    for (const name of pipeline.#topics) await admin.createTopic({ name, partitions: PARTITIONS });
    for (const name of CONNECTORS) await pipeline.configure(name);
    return pipeline;
  }

  /** Creates a connector, or edits it. */
  async configure(name: Name): Promise<void> {
    const { connect, overrides } = this.#parts;
    const own = name === 'changes' ? this.#sourceConfig() : name === 'tables' ? this.#jdbcConfig() : this.#s3Config();
    await connect.create(name, {
      'key.converter': this.#converter,
      'value.converter': this.#converter,
      'errors.retry.delay.max.ms': 300 + this.random.below(200),
      ...(name !== 'changes' && { topics: this.#topics.join(), 'tasks.max': 1 + this.random.below(3) }),
      ...own,
      ...overrides[name],
    });
  }

  /** Runs some transactions, and rolls a few of them back. */
  async write(): Promise<void> {
    const { random } = this;
    const transaction = () => {
      const changes = Array.from({ length: 1 + random.below(8) }, () => random.pick(this.#tables).change());
      return `BEGIN; ${changes.join('')} ${random.chance(0.1) ? 'ROLLBACK' : 'COMMIT'};`;
    };
    await this.#primary.query(Array.from({ length: 8 }, transaction).join(''));
  }

  /** Waits until changes reach the copy. Those of other partitions may still be under way. */
  async untilFlowing(): Promise<void> {
    const mark = ++this.#marks;
    await this.#primary.query(`INSERT INTO marks VALUES (${mark})`);
    await this.#until(async () => (await this.#parts.target.query(`SELECT FROM marks WHERE id = ${mark}`)).length > 0);
  }

  killWorker(id: number): Promise<void> {
    return this.#parts.connect.crash(id);
  }

  async crashTarget(): Promise<void> {
    await this.#parts.target.stop('immediate');
    await this.write();
    await this.#parts.target.restart();
  }

  /** A standby that lags never gets the last commits, so they must not be in the copies either. */
  async failOver(lags: boolean): Promise<void> {
    const standby = this.#parts.opened.use(await this.#primary.startStandby());
    await standby.untilSynced(SLOT);
    await this.write();
    if (lags) await standby.lag();
    await this.write();
    await standby.takeOver();
    this.#primary = standby.server;
  }

  /** Waits until both sinks have committed all changes, and compares what they have stored with the source's tables. */
  async differences(): Promise<{ readonly tables: string[]; readonly files: string[] }> {
    const { target, s3 } = this.#parts;
    await this.untilFlowing();
    const records = (await Promise.all(this.#topics.map((topic) => this.#recordsOf(topic)))).flat();
    for (const name of ['tables', 'files'] as const) await this.#untilCommitted(name, records);
    const lines = linesOf(await filesBelow(s3, this.#directory));
    const stored = new Set(lines.map(({ metadata }) => `${metadata.topic}-${metadata.partition}@${metadata.offset}`));
    const lost = records.map(({ place, offset }) => `${place}@${offset}`).filter((record) => !stored.has(record));
    const found = { tables: [] as string[], files: lost.map((record) => `no file has ${record}`) };
    for (const table of this.#tables) {
      const original = await rowsOf(this.#primary, table);
      found.tables.push(...differences(table, original, await rowsOf(target, table)));
      found.files.push(...differences(table, original, await replayed(target, table, lines, this.#values)));
    }
    return found;
  }

  get #topics(): string[] {
    return ['marks', ...this.#tables.map(({ name }) => name)].map((name) => `db.public.${name}`);
  }

  async #recordsOf(topic: string) {
    const records = await this.#parts.connect.cluster.records(topic, { within: '2m' });
    return records.map(({ partition, offset }) => ({ place: `${topic}-${partition}`, offset }));
  }

  #untilCommitted(name: Name, records: readonly { place: string; offset: number }[]): Promise<void> {
    return this.#until(async () => {
      const offsets = await this.#parts.connect.offsets(name);
      const next = new Map(offsets.map(({ partition, offset }) => [`${partition['kafka_topic']}-${partition['kafka_partition']}`, offset]));
      return records.every(({ place, offset }) => offset < Number(next.get(place)?.['kafka_offset']));
    });
  }

  /** A failed task ends the wait at once, with its trace. */
  async #until(isDone: () => Promise<boolean>): Promise<void> {
    const { connect } = this.#parts;
    let trace: string | undefined;
    await connect.cluster.until(async () => {
      const views = await Promise.all(CONNECTORS.map((name) => connect.status(name)));
      const jobs = views.flatMap(({ connector, tasks }) => [connector, ...tasks]);
      trace = jobs.find(({ state }) => state === 'FAILED')?.trace;
      if (trace === undefined && !(await isDone())) throw new Error(`The connectors are not done: ${JSON.stringify(jobs)}`);
    }, '3m');
    if (trace !== undefined) throw new Error(trace);
  }

  #sourceConfig(): GivenConfig {
    const { host, port, user, password } = this.#primary;
    return {
      'connector.class': postgresqlChanges.name,
      'database.hostname': host,
      'database.port': port,
      'database.user': user,
      'database.password': password,
      'database.dbname': 'postgres',
      'topic.prefix': 'db',
      'slot.name': SLOT,
      'slot.failover': true,
      'status.update.interval.ms': 100,
      'tombstones.on.delete': this.random.chance(0.5),
      'extended.headers.enabled': this.random.chance(0.5),
      ...this.#form,
    };
  }

  #jdbcConfig(): GivenConfig {
    const { host, port, user, password } = this.#parts.target;
    return {
      'connector.class': jdbcSink.name,
      'connection.url': `jdbc:postgresql://${host}:${port}/postgres`,
      'connection.user': user,
      'connection.password': password,
      'insert.mode': 'upsert',
      'pk.mode': 'record_key',
      'delete.enabled': true,
      transforms: 'row,table',
      'transforms.row.type': 'io.debezium.transforms.ExtractNewRecordState',
      'transforms.table.type': 'org.apache.kafka.connect.transforms.RegexRouter',
      'transforms.table.regex': 'db\\.(.*)',
      'transforms.table.replacement': '$1',
      'batch.size': this.random.pick([3, 40, 3_000]),
      'db.timezone': this.random.pick(['UTC', 'Europe/Berlin', '-03:30']),
    };
  }

  #s3Config(): GivenConfig {
    const { random } = this;
    return {
      'connector.class': s3Sink.name,
      ...this.#parts.s3.config,
      'topics.dir': this.#directory,
      'store.envelope': true,
      'flush.size': random.pick([7, 20, 1_000]),
      'rotate.schedule.interval.ms': random.pick([5_000, 10_000]),
      's3.compression.type': random.pick(['none', 'gzip']),
      'partitioner.class': random.pick(['DefaultPartitioner', 'DailyPartitioner', 'HourlyPartitioner']),
      'timestamp.extractor': random.pick(['Record', 'Wallclock']),
      timezone: random.pick(['UTC', 'Asia/Tokyo']),
    };
  }
}
