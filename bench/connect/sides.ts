/** The two sides of the comparison: their brokers, and how their workers start. */

import { writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { workerMallocSettings } from '../../src/platform/process/heap.ts';
import { jarsOf, KAFKA_VERSION, kafkaJars } from '../../test/interop/java/jvm.ts';
import { CONNECT_DISTRIBUTED, connectSettings } from '../../test/interop/java/real-connect.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { ClientProcess } from '../peers/client-process.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { LARGE_BATCHES, startKafka } from '../peers/kafka.ts';

export interface Side {
  readonly name: 'Flotilla' | 'Kafka';
  readonly bootstrap: string;
  readonly brokerPids: readonly number[];
  /** The connectors' files. */
  readonly files: TemporaryDirectory;
  /** Observer.java, connected to the brokers. */
  readonly observer: ClientProcess;
  /** Keys that only this side's sources need. */
  readonly sourceTuning: Readonly<Record<string, string>>;
  /** Keys that only this side's connectors for change capture need. */
  readonly captureTuning: Readonly<Record<string, string>>;
  /** Returns the command of a worker that listens at `url`. */
  workerCommand(url: string): readonly string[];
}

export interface FlotillaOptions {
  /** The clone or the package that the workers run. */
  readonly code: string;
  /** The checkout that the brokers run. Default: this one. */
  readonly brokers?: string;
  readonly nodeOptions: readonly string[];
  /** Worker keys, as `key=value`. */
  readonly settings: readonly string[];
  /** The codec of the sources. */
  readonly compression: string;
}

/** The options of Kafka's `connect-distributed.sh`. */
const JVM_OPTIONS = [
  ...['-Xms256M', '-Xmx2G', '-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:InitiatingHeapOccupancyPercent=35'],
  ...['-XX:+ExplicitGCInvokesConcurrent', '-XX:MaxInlineLevel=15', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'],
];

const KAFKA_TUNING = [
  ...['key', 'value'].map((part) => `${part}.converter=org.apache.kafka.connect.json.JsonConverter`),
  ...[...LARGE_BATCHES, 'compression.type=lz4'].map((setting) => `producer.${setting}`),
  ...['consumer.max.poll.records=5000', 'offset.flush.interval.ms=5000'],
  // By default, a dead worker's tasks wait five minutes for its return, and its sinks keep their partitions for 45 s.
  'scheduled.rebalance.max.delay.ms=0',
  ...['', 'consumer.'].flatMap((client) => [`${client}session.timeout.ms=6000`, `${client}heartbeat.interval.ms=1000`]),
];

/** By default, Debezium sleeps for 500 ms whenever it has nothing to do. */
export const DEBEZIUM_TUNING = { 'poll.interval.ms': '5', 'max.batch.size': '8192', 'max.queue.size': '32768' };

/** Returns Node's options for CPU profiles in a folder, if one is given. */
export function profilingInto(folder: string | undefined): string[] {
  return folder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(folder)}`];
}

async function openShared(bootstrap: string, opened: AsyncDisposableStack): Promise<Pick<Side, 'bootstrap' | 'files' | 'observer'>> {
  const java = ['java', '-Xmx512m', '-XX:+UseSerialGC', '-cp', join(await kafkaJars(KAFKA_VERSION, 'client'), '*')];
  const observer = new ClientProcess([...java, join(import.meta.dirname, 'Observer.java'), bootstrap]);
  return { bootstrap, observer: opened.use(observer), files: opened.use(new TemporaryDirectory()) };
}

/** Starts three brokers, which stop when `opened` is disposed. */
export async function openFlotillaSide(
  { code, brokers, nodeOptions, settings, compression }: FlotillaOptions,
  opened: AsyncDisposableStack,
): Promise<Side> {
  const cluster = opened.use(await startFlotilla(brokers === undefined ? {} : { root: resolve(brokers) }));
  const shared = await openShared(cluster.bootstrap, opened);
  return {
    ...shared,
    name: 'Flotilla',
    brokerPids: [1, 2, 3].map((broker) => cluster.pid(broker)),
    sourceTuning: { 'producer.override.compression.type': compression },
    captureTuning: {},
    workerCommand: (url) => [
      // The worker's image, its systemd unit and `flotilla dev` set these.
      ...['env', ...Object.entries(workerMallocSettings).map(([name, value]) => `${name}=${value}`)],
      ...[process.execPath, ...nodeOptions, resolve(code, 'bin/flotilla.js'), 'worker', '--bootstrap', cluster.bootstrap],
      ...[`listeners=${url}`, `flotilla.connect.file.roots=${shared.files.path}`, ...settings].map((setting) => `--set=${setting}`),
    ],
  };
}

/** Starts three brokers, which stop when `opened` is disposed. `settings` override the workers' keys. */
export async function openKafkaSide(settings: readonly string[], opened: AsyncDisposableStack): Promise<Side> {
  const debezium = await jarsOf(join(import.meta.dirname, '../../test/connectors/postgresql/pom.xml'));
  // Debezium's folder has Connect's jars too, so Kafka's come first.
  const classPath = [await kafkaJars(KAFKA_VERSION, 'tools'), debezium].map((jars) => join(jars, '*')).join(delimiter);
  const kafka = opened.use(await startKafka());
  const shared = await openShared(kafka.bootstrap, opened);
  return {
    ...shared,
    name: 'Kafka',
    brokerPids: kafka.pids,
    sourceTuning: {},
    captureTuning: DEBEZIUM_TUNING,
    workerCommand: kafkaWorkerCommand(shared, classPath, settings),
  };
}

/** Returns Kafka's workers on the brokers of another side. `plugins` are folders of jars, which come after Kafka's. */
export async function withKafkaWorkers(side: Side, plugins: readonly string[] = [], settings: readonly string[] = []): Promise<Side> {
  const classPath = [await kafkaJars(KAFKA_VERSION, 'tools'), ...plugins].map((jars) => join(jars, '*')).join(delimiter);
  return { ...side, name: 'Kafka', workerCommand: kafkaWorkerCommand(side, classPath, settings) };
}

function kafkaWorkerCommand({ bootstrap, files }: Pick<Side, 'bootstrap' | 'files'>, classPath: string, settings: readonly string[]) {
  return (url: string) => {
    const file = files.join(`worker-${new URL(url).port}.properties`);
    writeFileSync(file, [...connectSettings(bootstrap, url, 3), ...KAFKA_TUNING, ...settings].join('\n'));
    return ['java', ...JVM_OPTIONS, '-cp', classPath, CONNECT_DISTRIBUTED, file];
  };
}
