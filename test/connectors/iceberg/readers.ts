/**
 * DuckDB, PyIceberg and Spark as readers of Iceberg tables. Each is one process that starts on first use, because Spark's start costs 30 s
 * of CPU. It takes a request on a line of JSON, and answers with a line that has `rows` or `error`. A value that JSON cannot hold exactly
 * is a pair of a tag and its content.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { JAVA, jarsOf } from '../../interop/java/jvm.ts';
import { pythonEnvironment } from '../../interop/python/packages.ts';
import { TemporaryDirectory } from '../../processes.ts';

/**
 * | Iceberg's type | value |
 * |---|---|
 * | boolean, int, float, double, string | itself |
 * | long | a bigint |
 * | decimal, uuid | text, such as `1.50` |
 * | date, time | `2024-02-29`, `23:59:59.000001` |
 * | timestamp, timestamptz | `2024-02-29T23:59:59.000001`, and the same with `Z` |
 * | binary, fixed | a Buffer |
 * | list, map, struct | an array, a Map, an object |
 */
export type Row = Record<string, unknown>;

export interface Reader {
  readonly name: string;
  /**
   * Returns a table's rows, in no particular order.
   * @param table such as `shop.orders`.
   * @param filter a condition in SQL. PyIceberg takes only comparisons of a column with literals, joined by `and`, `or` and `not`.
   */
  scan(table: string, filter?: string): Promise<Row[]>;
}

export interface SqlReader extends Reader {
  /** Runs one statement. The catalog is called `lake`. */
  query(sql: string): Promise<Row[]>;
}

export interface Readers {
  readonly duckdb: SqlReader;
  readonly pyiceberg: Reader;
  readonly spark: SqlReader;
  readonly all: readonly Reader[];
}

type Properties = Readonly<Record<string, string>>;
/** Returns the command, and the environment's variables that it needs. */
type Launch = (directory: string) => Promise<[readonly string[], Properties]>;

/** @param properties those of an `IcebergServer`. */
export function openReaders(opened: AsyncDisposableStack, { properties }: { readonly properties: Properties }): Readers {
  const duckdb = withSql(opened.use(new ReaderProcess('DuckDB', python('duckdb', properties))), '"');
  const spark = withSql(opened.use(new ReaderProcess('Spark', java(properties))), '`');
  const scanner = opened.use(new ReaderProcess('PyIceberg', python('pyiceberg', properties)));
  const pyiceberg: Reader = { name: scanner.name, scan: (table, filter) => scanner.ask({ table, filter }) };
  return { duckdb, pyiceberg, spark, all: [duckdb, pyiceberg, spark] };
}

function withSql(reader: ReaderProcess, quote: string): SqlReader {
  const query = (sql: string) => reader.ask({ sql });
  const quoted = (table: string) => table.replace(/[^.]+/g, (name) => quote + name + quote);
  return { name: reader.name, query, scan: (table, filter = 'true') => query(`select * from lake.${quoted(table)} where ${filter}`) };
}

function python(name: string, properties: Properties): Launch {
  return async () => [
    ['python3', join(import.meta.dirname, 'readers.py'), name, JSON.stringify(properties)],
    await pythonEnvironment(join(import.meta.dirname, 'requirements.txt')),
  ];
}

const SPARK_SETTINGS = [
  'master=local',
  'ui.enabled=false',
  'driver.host=127.0.0.1',
  'sql.shuffle.partitions=1',
  'sql.datetime.java8API.enabled=true',
  // Generated code takes longer to compile than these small tables take to read.
  'sql.codegen.wholeStage=false',
  'sql.defaultCatalog=lake',
  'sql.extensions=org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions',
  'sql.catalog.lake=org.apache.iceberg.spark.SparkCatalog',
  'sql.catalog.lake.cache-enabled=false',
];
const OPENED_PACKAGES = ['java.lang', 'java.lang.invoke', 'java.nio', 'java.util', 'sun.nio.ch', 'sun.util.calendar'];

function java(properties: Properties): Launch {
  return async (directory) => {
    const jars = await jarsOf(join(import.meta.dirname, 'pom.xml'), '-P', 'spark');
    // The JVM takes names from this file alone, so it asks no name server.
    writeFileSync(join(directory, 'hosts'), `127.0.0.1 localhost ${hostname()}\n`);
    const catalog = Object.entries(properties).map(([key, value]) => `sql.catalog.lake.${key}=${value}`);
    const options = [
      ...['-Xmx1g', '-Dfile.encoding=UTF-8', '-Duser.timezone=UTC', '-Djdk.net.hosts.file=hosts', `-Djava.io.tmpdir=${directory}`],
      // Spark fills the default code cache, and the JVM's own warnings would go to stdout, among the answers.
      ...['-XX:ReservedCodeCacheSize=160m', '-XX:+DisplayVMOutputToStderr', '-Xlog:disable', '-Xlog:all=warning:stderr'],
      // Arrow needs Netty's unsafe buffers, which Netty uses on Java 25 only if they are allowed.
      '--sun-misc-unsafe-memory-access=allow',
      ...OPENED_PACKAGES.map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`),
      ...[...SPARK_SETTINGS, ...catalog].map((setting) => `-Dspark.${setting}`),
    ];
    return [[...JAVA, ...options, '-cp', join(jars, '*'), join(import.meta.dirname, 'Spark.java')], { SPARK_LOCAL_IP: '127.0.0.1' }];
  };
}

interface Started {
  readonly child: ChildProcessWithoutNullStreams;
  readonly answers: AsyncIterator<string, undefined>;
  readonly closed: Promise<unknown>;
}

/** Answers requests one at a time. It ends when its input does, and so with this process at the latest. */
class ReaderProcess implements AsyncDisposable {
  readonly name: string;
  readonly #launch: Launch;
  readonly #directory = new TemporaryDirectory();
  #started: Promise<Started> | undefined;
  #previous: Promise<unknown> = Promise.resolve();
  #log = '';

  constructor(name: string, launch: Launch) {
    this.name = name;
    this.#launch = launch;
  }

  ask(request: object): Promise<Row[]> {
    const rows = this.#previous.then(() => this.#exchange(JSON.stringify(request)));
    this.#previous = rows.catch(() => {});
    return rows;
  }

  async #exchange(request: string): Promise<Row[]> {
    this.#started ??= this.#start();
    const { child, answers, closed } = await this.#started;
    child.stdin.write(`${request}\n`);
    const { value: line } = await answers.next();
    if (line === undefined) {
      await closed;
      throw new Error(`${this.name} has ended:\n${this.#log}`);
    }
    const { rows, error } = JSON.parse(line);
    if (error !== undefined) throw new Error(`${this.name} failed on ${request}: ${error}`);
    return rows.map(untagged);
  }

  async #start(): Promise<Started> {
    const [[program = '', ...args], variables] = await this.#launch(this.#directory.path);
    // AWS's clients would look for credentials at a cloud's metadata server.
    const child = spawn(program, args, {
      cwd: this.#directory.path,
      env: { ...process.env, AWS_EC2_METADATA_DISABLED: 'true', ...variables },
    });
    const note = (text: unknown) => {
      this.#log = `${this.#log}${text}`.slice(-4_000);
    };
    child.on('error', note).stderr.on('data', note);
    child.stdin.on('error', note);
    const closed = new Promise((resolve) => child.once('close', resolve));
    return { child, answers: createInterface(child.stdout)[Symbol.asyncIterator](), closed };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const started = await this.#started?.catch(() => undefined);
    started?.child.kill('SIGKILL');
    await started?.closed;
    this.#directory[Symbol.dispose]();
  }
}

const MAX_DATE_MICROS = 8.64e18;

/** Returns a timestamp as the readers do. `micros` counts from 1970. */
export function timestampText(micros: bigint): string {
  const fraction = ((micros % 1_000_000n) + 1_000_000n) % 1_000_000n;
  return `${new Date(Number((micros - fraction) / 1_000n)).toISOString().slice(0, -4)}${String(fraction).padStart(6, '0')}`;
}

/** Returns the reader of a count of days or microseconds. It keeps a count that JavaScript has no date for, such as that of `infinity`. */
function ofCount(unitMicros: bigint, spell: (text: string) => unknown): (count: string) => unknown {
  return (count) =>
    Math.abs(Number(count) * Number(unitMicros)) > MAX_DATE_MICROS ? count : spell(timestampText(BigInt(count) * unitMicros));
}

const FROM_TEXT: Readonly<Record<string, (text: string) => unknown>> = {
  long: BigInt,
  double: Number,
  bytes: (hex) => Buffer.from(hex, 'hex'),
  date: ofCount(86_400_000_000n, (text) => text.split('T')[0]),
  time: ofCount(1n, (text) => text.split('T')[1]),
  timestamp: ofCount(1n, (text) => text),
  timestamptz: ofCount(1n, (text) => `${text}Z`),
};

function untagged(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, untagged(field)]));
  const [tag, content] = value;
  if (tag === 'list') return content.map(untagged);
  if (tag === 'map') return new Map(content.map((entry: unknown[]) => entry.map(untagged)));
  return FROM_TEXT[tag]!(content);
}
