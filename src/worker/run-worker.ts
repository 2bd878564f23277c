/** Runs a worker in this process: listens, waits for the cluster, runs connectors and SQL until it is told to stop, and stops them. */
import { availableParallelism, hostname } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { connect, type SaslOptions } from '../client/index.ts';
import { ConnectRuntime } from '../connect/cluster/runtime.ts';
import { aborted } from '../connect/task/waits.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import type { ProcessLogger } from '../platform/logger.ts';
import { LOOK_MS, QuietHeap, type WorkloadSample } from '../platform/process/quiet-heap.ts';
import { type ClusterAccess, connectWhenUp, whenUp } from './cluster.ts';
import type { WorkerConfig } from './config/config.ts';
import { openMemoryMib } from './config/keys.ts';
import { type ListenerOptions, openListener, type StartedWorker } from './http/listener.ts';
import type { SqlOptions } from './sql/running.ts';
import { SqlService } from './sql/service.ts';
import { type FileLimits, isOpenToConnectors, locate } from './system/files.ts';
import { threadOptions, type WorkerSetup } from './thread-options.ts';
import { ThreadInspector } from './threads/inspector-thread.ts';
import { JobThreads } from './threads/job-threads.ts';
import { LOG_LEVELS } from './threads/protocol.ts';

/**
 * With this many connectors and tasks or more, the main thread counts as busy for tuning the garbage collector. Fewer leave little garbage
 * in it, so V8's flags stay as they are.
 */
const MANY_JOBS = 16;

/** Everything that {@link runWorker} needs. */
export interface WorkerRun extends WorkerSetup {
  readonly log: ProcessLogger;
  /** Called once the worker answers calls. */
  ready(url: string): void;
}

/** How long the open calls, and then the client, may take to close when the worker stops. */
const CLOSE_MS = 2_000;
const MIB = 2 ** 20;

/** Resolves after a clean stop. @throws FlotillaError LISTENER, INVALID_CONFIG, a refused login, or why the worker left its group */
export async function runWorker(run: WorkerRun): Promise<void> {
  const { config, access, log, signal } = run;
  const threads = threadOptions(run);
  const logLevel = sharedLevel(log, threads.settings.logLevel);
  const inspector = new ThreadInspector(threads);
  let started: StartedWorker | undefined;
  const { host, port, scheme } = config.listener;
  const functions = await ownFunctions(config, threads.settings.limits.files);
  const tls = scheme === 'https' ? await (await import('./listener-tls.ts')).openTls(config, access.tls?.ca, log, signal) : undefined;
  const listener = await openListener({
    address: { host, port },
    tls,
    maxOpenQueries: config.keys['flotilla.sql.max.open.queries'],
    names: [advertisedHost(config), ...config.keys['flotilla.connect.host.names']],
    origins: config.keys['access.control.allow.origin'],
    connectAs: (login, calling) => connect({ ...accessAs(access, login), logger: log, signal: calling }),
    started: () => started,
    logLevel,
    log,
  });
  const url = advertisedUrl(config, listener.port);
  log.info('worker.listening', { host, port: listener.port, url });
  try {
    const client = await connectWhenUp(access, log, signal);
    const common = { client, environment: nodeEnvironment, log, url, inspector, signal, replicas: config.replicas };
    const jobs = new JobThreads({ ...threads, threads: config.keys['flotilla.connect.threads'], cores: availableParallelism() });
    const options = { ...common, host: jobs, sessionTimeoutMs: threads.settings.sessionTimeoutMs };
    const grants = {
      locate: (path: string) => locate(threads.settings.limits.files, path),
      defaults: config.defaults,
      openPlaceholders: config.keys['flotilla.connect.open.placeholders'],
    };
    const runtime = await whenUp(log, signal, () => ConnectRuntime.start({ ...options, ...grants, setLogLevel: logLevel.set }));
    const sql = new SqlService({ ...options, ...sqlSettings(config), connectors: runtime.connectors, functions, tls: tls?.calling });
    started = { runtime, inspector, client, sql };
    log.info('worker.ready', { url, pid: process.pid });
    run.ready(url);
    await Promise.race([runtime.ended, aborted(signal)]).finally(watchHeap(runtime, sql));
    started = undefined;
    log.info('worker.stopping');
    await Promise.all([listener.close(CLOSE_MS), runtime.close(), sql.close()]);
    await client.close({ deadlineMs: CLOSE_MS });
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  inspector.close();
  log.info('worker.stopped');
}

/** Loads the operator's SQL functions. That happens at the start, so that a mistake shows at once. @throws FlotillaError INVALID_CONFIG */
async function ownFunctions({ keys }: WorkerConfig, files: FileLimits): Promise<SqlOptions['functions']> {
  if (keys['flotilla.sql.functions'].length === 0) return undefined;
  return (await import('./sql/functions.ts')).loadFunctions(keys['flotilla.sql.functions'], (file) => {
    if (isOpenToConnectors(files, file))
      throw new Error(
        `Connectors may write to ${file}. Put the modules in a folder of their own, or add it to flotilla.connect.forbidden.files.`,
      );
  });
}

function sqlSettings({ keys }: WorkerConfig): Pick<SqlOptions, 'directory' | 'limits' | 'processingLog'> {
  const limits = {
    openQueries: keys['flotilla.sql.max.open.queries'],
    memoryBytes: (keys['flotilla.sql.open.memory.mb'] ?? openMemoryMib(getHeapStatistics().heap_size_limit)) * MIB,
    queryMemoryBytes: keys['flotilla.sql.query.memory.mb'] * MIB,
    persistentMemoryBytes: keys['flotilla.sql.lasting.memory.mb'] * MIB,
  };
  const processingLog = {
    topic: keys['ksql.logging.processing.topic.name'],
    createsTopic: keys['ksql.logging.processing.topic.auto.create'],
    partitions: keys['ksql.logging.processing.topic.partitions'],
    replicas: keys['ksql.logging.processing.topic.replication.factor'],
    stream: keys['ksql.logging.processing.stream.name'],
    hasStream: keys['ksql.logging.processing.stream.auto.create'],
    includesRows: keys['ksql.logging.processing.rows.include'],
  };
  return { directory: keys['flotilla.sql.state.dir'], limits, processingLog };
}

/** Keeps the log level in shared memory, so that the threads do not send lines that the main thread would drop. */
function sharedLevel(log: ProcessLogger, shared: Uint8Array): ListenerOptions['logLevel'] {
  const current = () => LOG_LEVELS[shared[0] ?? 0] ?? 'info';
  let changedMs: number | undefined;
  log.setLevel(current());
  return {
    get: () => ({ level: current(), changedMs }),
    set(level) {
      shared[0] = LOG_LEVELS.indexOf(level);
      log.setLevel(level);
      changedMs = Date.now();
    },
  };
}

/**
 * Returns the options to connect with a caller's login. If the worker logs in by its certificate, that is left out, because it would give
 * any caller the worker's rights.
 */
function accessAs(access: ClusterAccess, login: SaslOptions | undefined): ClusterAccess {
  const { tls, sasl } = access;
  return {
    ...access,
    tls: sasl === undefined ? tls && { ca: tls.ca } : tls,
    sasl: login && { ...login, allowPlaintext: sasl?.allowPlaintext },
  };
}

function advertisedHost({ keys, listener }: WorkerConfig): string {
  return keys['rest.advertised.host.name'] || (/^(?:0\.0\.0\.0|::)$/.test(listener.host) ? hostname() : listener.host);
}

function advertisedUrl(config: WorkerConfig, port: number): string {
  const { keys, listener } = config;
  const host = advertisedHost(config).replace(/^[^[]*:.*$/, '[$&]');
  return `${keys['rest.advertised.listener'] ?? listener.scheme}://${host}:${keys['rest.advertised.port'] ?? port}`;
}

/**
 * Reports the activity of the worker's queries and connectors to a `QuietHeap`, which tunes V8's garbage collector.
 *
 * Samples the worker's activity periodically. Returns a function that stops that.
 */
function watchHeap(runtime: ConnectRuntime, sql: SqlService): () => void {
  const heap = new QuietHeap();
  const timer = setInterval(() => heap.look(workOf(runtime, sql)), LOOK_MS).unref();
  return () => {
    clearInterval(timer);
    heap.release();
  };
}

function workOf(runtime: ConnectRuntime, sql: SqlService): WorkloadSample {
  const queries = sql.running?.engine.metrics.persistent ?? [];
  const { user, system } = process.cpuUsage();
  return {
    hasPipelines: queries.length > 0 || runtime.jobs.size >= MANY_JOBS,
    hasOnlyConnectors: queries.length === 0 && runtime.jobs.size > 0,
    records: queries.reduce((sum, { records }) => sum + records, 0),
    cpuMs: (user + system) / 1_000 - performance.eventLoopUtilization().active,
  };
}
