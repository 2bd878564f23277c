/** The code that runs inside a plugin thread, and answers the main thread's calls. plugin-thread.ts is the other side. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { parentPort, workerData } from 'node:worker_threads';
import { abortable } from '../../base/abort.ts';
import { must } from '../../base/assert.ts';
import type { Logger } from '../../base/environment.ts';
import type { Client } from '../../client/index.ts';
import type { Permit } from '../../connect/grants/use.ts';
import type { RawConfig } from '../../connect/index.ts';
import { createInspector, infoOf } from '../../connect/task/inspector.ts';
import type { Job, Supervisor } from '../../connect/task/job.ts';
import { runJob, traceOf } from '../../connect/task/run-job.ts';
import type { VerifyProgress } from '../../contracts/connect-verify.ts';
import { BufferWatch } from '../../platform/process/buffer-watch.ts';
import { keepRecordsYoung } from '../../platform/process/heap.ts';
import { type ImportModule, PluginLoader } from '../plugins/loader.ts';
import { Channel, shownError } from './channel.ts';
import { BEAT_MS, type ThreadCalls, type ThreadSettings, type WorkerCalls } from './protocol.ts';
import { ConnectorScope } from './scope.ts';
import { SeenSecrets } from './seen-secrets.ts';
import { capture } from './thread-log.ts';

/**
 * How many bytes of records a task may buffer in a thread that has extra memory. A transaction or a flush has a fixed cost, so the larger
 * batches make a busy task up to a third faster.
 */
const LARGE_BACKLOG_BYTES = 8 << 20;

/** Answers the main thread's calls until it terminates this thread. */
export function serve(importModule: ImportModule): void {
  new Server(workerData as ThreadSettings, importModule).start();
}

/** Serves the main thread's calls, sends the heartbeats, and keeps one {@link ConnectorScope} for each connector with a running job. */
class Server {
  readonly #settings: ThreadSettings;
  readonly #worker: Channel<ThreadCalls, WorkerCalls>;
  readonly #plugins: PluginLoader;
  /** All secrets that this thread has seen. They are hidden in uncaught errors and printed lines, which belong to no job. */
  readonly #secrets = new SeenSecrets();
  /** The scope for all work that is not a job, such as the inspector's. */
  readonly #own: ConnectorScope;
  readonly #connectors = new Map<string, { readonly scope: ConnectorScope; jobs: number }>();

  constructor(settings: ThreadSettings, importModule: ImportModule) {
    this.#settings = settings;
    this.#plugins = new PluginLoader(settings.places, {
      modules: () => this.#worker.call('modules', undefined),
      needLibrary: (connector) => this.#worker.call('needLibrary', connector),
      importModule,
    });
    // Redacts secrets from the errors that go to the main thread, except those of the calls that have already redacted their own.
    // Hiding other connectors' secrets in those errors would let a user confirm a guess.
    const shown = (text: string, call: string) => (['preview', 'locateTable', 'run'].includes(call) ? text : this.#secrets.redact(text));
    this.#worker = new Channel(must(parentPort ?? undefined, 'the port to the main thread'), this.#calls(), shown);
    this.#own = new ConnectorScope(settings, this.#worker, this.#secrets);
  }

  start(): void {
    const { exit } = process;
    const crash = (error: unknown) => {
      this.#worker.notify('crashed', traceOf(error, this.#secrets.redact));
      exit(1);
    };
    const buffers = new BufferWatch();
    const beat = () => {
      const { external_memory: bufferBytes, used_heap_size: heapBytes } = getHeapStatistics();
      this.#worker.notify('beat', bufferBytes);
      buffers.look(bufferBytes, heapBytes);
      this.#own.log.refill();
      for (const { scope } of this.#connectors.values()) scope.log.refill();
    };
    process.on('uncaughtException', crash).on('unhandledRejection', crash);
    capture(process.stdout, this.#secrets.redact, (text) => this.#printer().info('plugin.printed', { text }));
    capture(process.stderr, this.#secrets.redact, (text) => this.#printer().warn('plugin.printed', { text }));
    setInterval(beat, BEAT_MS);
    beat();
  }

  #calls(): ThreadCalls {
    const inspector = (client?: Client) => createInspector({ ...this.#own.platformWith(this.#plugins), ...(client && { client }) });
    const learn = (config: RawConfig, permit: Permit) => this.#own.learn(config, this.#plugins, permit);
    return {
      run: ({ id, job }, signal) => this.#run(id, job, signal),
      validate: async ({ id, config, mayConnect }, signal) =>
        inspector().validate(await learn(config, this.#permit(id)), { mayConnect, permit: this.#permit(id) }, signal),
      uses: async (config, signal) => inspector().uses(await learn(config, async () => {}), signal),
      plugins: (_, signal) => inspector().plugins(signal),
      describe: (name, signal) => inspector().describe(name, signal),
      checkSignal: async ({ id, config, sent }, signal) =>
        inspector().checkSignal(await learn(config, this.#permit(id)), sent, this.#permit(id), signal),
      checkOffsets: async ({ id, config, offsets }, signal) =>
        inspector().checkOffsets(await learn(config, this.#permit(id)), offsets, this.#permit(id), signal),
      preview: async ({ id, request }, signal) => {
        const [client] = await abortable(Promise.all([this.#own.connect(), learn(request.config, this.#permit(id))]), signal);
        return inspector(client).preview(request, this.#permit(id), signal);
      },
      locateTable: async ({ id, request }, signal) => {
        const [client] = await abortable(Promise.all([this.#own.connect(), learn(request.source.config, this.#permit(id))]), signal);
        return inspector(client).locateTable(request, this.#permit(id), signal);
      },
      verify: async ({ sourceId, sinkId, request }, signal) => {
        const sourcePermit = this.#permit(sourceId);
        const sinkPermit = this.#permit(sinkId);
        await learn(request.source.config, sourcePermit);
        await learn(request.sink.config, sinkPermit);
        const onProgress = (progress: VerifyProgress) => this.#worker.notify('verifyProgress', progress);
        return inspector(await abortable(this.#own.connect(), signal)).verify(request, { sourcePermit, sinkPermit, onProgress }, signal);
      },
      // Waits one turn of the event loop, so that an unhandled rejection from loading the module fails this scan.
      scan: async (module) => nextTurn((await this.#plugins.load(module)).map(infoOf)),
    };
  }

  /** Returns the logger for printed lines: the connector's if the thread has only one, because the source of a line is unknown. */
  #printer(): Logger {
    const [first, second] = this.#connectors.values();
    return (first !== undefined && second === undefined ? first.scope : this.#own).log.logger;
  }

  /**
   * Runs a job (a connector or one of its tasks). The jobs of a connector share a {@link ConnectorScope}, which is closed with the last of
   * them.
   */
  async #run(id: number, job: Job, signal: AbortSignal): Promise<void> {
    const { connector } = job;
    const held = this.#connectors.get(connector) ?? {
      scope: new ConnectorScope(this.#settings, this.#worker, new SeenSecrets(this.#secrets), connector),
      jobs: 0,
    };
    this.#connectors.set(connector, held);
    held.jobs++;
    try {
      await this.#runIn(held.scope, id, job, signal);
    } catch (error) {
      throw shownError(error, held.scope.secrets.redact);
    } finally {
      if (--held.jobs === 0) {
        this.#connectors.delete(connector);
        held.scope.close();
      }
    }
  }

  async #runIn(scope: ConnectorScope, id: number, job: Job, signal: AbortSignal): Promise<void> {
    const supervisor: Supervisor = {
      report: (report) => this.#worker.notify('report', { id, report }),
      keepStale: (summary) => this.#worker.call('keepStale', { id, summary }),
      otherSources: (topic) => this.#worker.call('otherSources', { id, topic }),
      isCurrent: () => this.#worker.call('isCurrent', id),
      countLosses: (updates) => this.#worker.call('countLosses', { id, updates }),
      signals: (after) => this.#worker.call('signals', { id, after }),
      plan: (tasks) => this.#worker.call('plan', { id, tasks }),
      permit: this.#permit(id),
    };
    const plugins = this.#plugins.guardedBy(() => this.#worker.call('claimThread', id));
    const [client] = await abortable(Promise.all([scope.connect(), scope.learn(job.config, plugins, supervisor.permit)]), signal);
    const { sessionTimeoutMs, isLarge } = this.#settings;
    const backlogBytes = isLarge ? LARGE_BACKLOG_BYTES : undefined;
    const platform = { ...scope.platformWith(plugins), client, sessionTimeoutMs, backlogBytes, onSinkTask: keepRecordsYoung };
    await runJob(platform, job, supervisor, signal);
  }

  #permit(id: number): Permit {
    return (uses) => this.#worker.call('permit', { id, uses });
  }
}
