/** A thread that runs plugins, seen from the inside. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { parentPort, workerData } from 'node:worker_threads';
import { abortable } from '../../base/abort.ts';
import { must } from '../../base/assert.ts';
import type { Client, SaslOptions } from '../../client/index.ts';
import { resolveConfig } from '../../connect/config/resolve.ts';
import { type Redact, redactor, secretsOf } from '../../connect/config/secrets.ts';
import type { Permit } from '../../connect/grants/use.ts';
import { type AwsKey, type AwsKeyRequest, ConnectorError, isOutage, OutageError, type RawConfig } from '../../connect/index.ts';
import { type InspectorPlatform, infoOf, inspectorOf } from '../../connect/task/inspector.ts';
import type { Job, Supervisor } from '../../connect/task/job.ts';
import { runJob, traceOf } from '../../connect/task/run-job.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import { connectWhenUp } from '../cluster.ts';
import { type ImportModule, PluginLoader } from '../plugins/loader.ts';
import { nodeSystem } from '../system/system.ts';
import { Channel } from './channel.ts';
import { BEAT_MS, type ThreadCalls, type ThreadSettings, type WorkerCalls } from './protocol.ts';
import { ThreadLog } from './thread-log.ts';

/** An inspector sees new secrets for as long as it is asked. */
const MAX_SECRETS = 1_000;

/** Answers the main thread's calls until it terminates this thread. */
export function serve(importModule: ImportModule): void {
  new Server(workerData as ThreadSettings, importModule).start();
}

class Server {
  readonly #settings: ThreadSettings;
  readonly #worker: Channel<ThreadCalls, WorkerCalls>;
  readonly #log: ThreadLog;
  readonly #platform: InspectorPlatform;
  /** An uncaught error or a printed line belongs to no job, so it is cleaned of all the secrets that this thread has seen. */
  readonly #secrets = new Set<string>();
  #hide: Redact = (text) => text;
  readonly #redact: Redact = (text) => this.#hide(text);
  #client: Promise<Client> | undefined;

  constructor(settings: ThreadSettings, importModule: ImportModule) {
    this.#settings = settings;
    this.#log = new ThreadLog(settings.logLevel, this.#redact, (line) => this.#worker.notify('log', line));
    const plugins = new PluginLoader(settings.places, {
      modules: () => this.#worker.call('modules', undefined),
      needLibrary: (connector) => this.#worker.call('needLibrary', connector),
      importModule,
    });
    this.#platform = {
      plugins,
      defaults: settings.defaults,
      environment: nodeEnvironment,
      log: this.#log.logger,
      system: nodeSystem(settings.limits, (request) => this.#awsKey(request)),
      provide: (provider, argument) => this.#secret(this.#worker.call('provide', { provider, argument })),
    };
    const inspector = inspectorOf(this.#platform);
    const calls: ThreadCalls = {
      run: ({ id, job }, signal) => this.#run(id, job, signal),
      validate: async ({ id, config, mayConnect }, signal) =>
        inspector.validate(await this.#learn(config, this.#permit(id)), { mayConnect, permit: this.#permit(id) }, signal),
      uses: async (config, signal) => inspector.uses(await this.#learn(config, async () => {}), signal),
      plugins: (_, signal) => inspector.plugins(signal),
      describe: (name, signal) => inspector.describe(name, signal),
      checkOffsets: async ({ id, config, offsets }, signal) =>
        inspector.checkOffsets(await this.#learn(config, this.#permit(id)), offsets, this.#permit(id), signal),
      preview: async ({ id, request }, signal) => {
        const [client] = await abortable(Promise.all([this.#connect(), this.#learn(request.config, this.#permit(id))]), signal);
        return inspectorOf({ ...this.#platform, client }).preview(request, this.#permit(id), signal);
      },
      // The next turn shows a rejection that the module left unhandled.
      scan: async (module) => nextTurn((await plugins.load(module)).map(infoOf)),
    };
    // A preview's error has lost its own secrets, and quotes the caller. To hide other teams' secrets there would confirm a guess.
    const shown = (text: string, call: string) => (call === 'preview' ? text : this.#redact(text));
    this.#worker = new Channel(must(parentPort ?? undefined, 'the port to the main thread'), calls, shown);
  }

  start(): void {
    const { exit } = process;
    const crash = (error: unknown) => {
      this.#worker.notify('crashed', traceOf(error, this.#redact));
      exit(1);
    };
    const beat = () => {
      this.#worker.notify('beat', getHeapStatistics().external_memory);
      this.#log.refill();
    };
    process.on('uncaughtException', crash).on('unhandledRejection', crash);
    this.#log.capture(process.stdout, 'info');
    this.#log.capture(process.stderr, 'warn');
    setInterval(beat, BEAT_MS);
    beat();
  }

  async #run(id: number, job: Job, signal: AbortSignal): Promise<void> {
    const supervisor: Supervisor = {
      report: (report) => this.#worker.notify('report', { id, report }),
      isCurrent: () => this.#worker.call('isCurrent', id),
      countLosses: (updates) => this.#worker.call('countLosses', { id, updates }),
      plan: (tasks) => this.#worker.call('plan', { id, tasks }),
      permit: this.#permit(id),
    };
    const [client] = await abortable(Promise.all([this.#connect(), this.#learn(job.config, supervisor.permit)]), signal);
    await runJob({ ...this.#platform, client, sessionTimeoutMs: this.#settings.sessionTimeoutMs }, job, supervisor, signal);
  }

  #permit(id: number): Permit {
    return (uses) => this.#worker.call('permit', { id, uses });
  }

  /** The jobs share one client. It ends with the thread. */
  #connect(): Promise<Client> {
    const access = { ...this.#settings.cluster, sasl: this.#login() };
    this.#client ??= connectWhenUp(access, this.#log.logger, new AbortController().signal).catch((error: unknown) => {
      this.#client = undefined;
      throw error;
    });
    return this.#client;
  }

  #login(): SaslOptions | undefined {
    if (this.#settings.login === undefined) return undefined;
    const { username, allowPlaintext } = this.#settings.login;
    const secret = () => this.#worker.call('secret', undefined);
    return username === undefined ? { token: secret, allowPlaintext } : { username, password: secret, allowPlaintext };
  }

  /** Remembers the secrets of a configuration: first those that look like one, and then those that its plugins declare. */
  async #learn(config: RawConfig, permit: Permit): Promise<RawConfig> {
    const whole = [config, this.#settings.defaults];
    this.#remember(whole.flatMap((each) => secretsOf(each, new Set())));
    const { secretKeys } = await resolveConfig(config, this.#platform, (use) => permit([use]));
    this.#remember(whole.flatMap((each) => secretsOf(each, secretKeys)));
    return config;
  }

  async #secret(provided: Promise<string>): Promise<string> {
    const value = await provided;
    this.#remember([value]);
    return value;
  }

  /** An error loses its class on the way from the main thread. */
  async #awsKey(request: AwsKeyRequest): Promise<AwsKey> {
    const key = await this.#worker.call('awsKey', request).catch((error: Error) => {
      throw isOutage(error) ? new OutageError(error.message) : new ConnectorError(error.message);
    });
    if (!this.#secrets.has(key.secretAccessKey)) this.#remember([key.secretAccessKey].concat(key.sessionToken ?? []));
    return key;
  }

  #remember(secrets: readonly string[]): void {
    for (const secret of secrets) this.#secrets.delete(secret);
    for (const oldest of this.#secrets) if (this.#secrets.size > MAX_SECRETS) this.#secrets.delete(oldest);
    for (const secret of secrets) this.#secrets.add(secret);
    this.#hide = redactor([...this.#secrets]);
  }
}
