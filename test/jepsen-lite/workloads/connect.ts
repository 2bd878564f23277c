/**
 * The connect workload. Rows are appended to files, sources write each file to a topic, and sinks write all topics to files. Meanwhile
 * workers are killed, paused and cut off, and connectors are changed. Each row must be in its topic exactly once and in order, and in each
 * sink's file at least once.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { must } from '../../../src/base/assert.ts';
import { messageOf } from '../../../src/base/errors.ts';
import { type Client, type ConsumerRecord, connect } from '../../../src/client/index.ts';
import { freePorts } from '../../processes.ts';
import { missingProof, WORKER_FAULTS, type WorkerFault } from '../checker/connectors.ts';
import type { Cluster } from '../cluster.ts';
import { anyMode } from '../faults/network.ts';
import { type Config, Operator, SETTING_HEADER, SETTLE_WITHIN_MS } from './connect-operator.ts';
import { ConnectWorker, SESSION_MS } from './connect-worker.ts';
import { leaderOf } from './leader.ts';
import { Recorder } from './recorder.ts';
import { RECOVER_WITHIN_MS, recovers } from './recovery.ts';
import type { Findings, Workload, WorkloadContext } from './workload.ts';

/** Each source has a file and a topic of its name, with one partition. In the history, its index is the partition and the producer. */
const SOURCES = ['source-0', 'source-1', 'source-2'] as const;
const SINKS = ['sink-0', 'sink-1'] as const;
/** Faults hit the worker that runs this source. Nobody changes it, so only a takeover can move it, and no restart can revive it. */
const WATCHED = SOURCES[0];
const WORKERS = 3;
const APPEND_EVERY_MS = 20;
const FAULT_EVERY_MS = [2_000, 5_000] as const;
/** A fault of a worker lasts longer than its session, and until the takeover. Faults of brokers may delay that. */
const FAULT_MS = { least: SESSION_MS + 1_000, most: 40_000 };
/** If the watched source has not stored a row for this long, a fault hits any worker, and counts as no takeover. */
const AIM_MS = 5_000;
const ASK_EVERY_MS = 300;
/** Consumer numbers in the history. */
const FOLLOWS = 1;
const READS_BACK = 2;

export class ConnectWorkload implements Workload {
  readonly topic = WATCHED;
  readonly group = '__flotilla_workers';
  readonly hasTransactions = true;
  readonly #client: Client;
  readonly #setting: WorkloadContext;
  readonly #cluster: Cluster;
  readonly #recorder: Recorder;
  readonly #files: string;
  readonly #workers: readonly ConnectWorker[];
  readonly #operator: Operator;
  readonly #failures: string[] = [];
  readonly #takeovers: WorkerFault[] = [];
  readonly #stopChanges = new AbortController();
  readonly #stopFollowing = new AbortController();
  /** The rows in each source's file. */
  #rows = 0;
  /** By source: the newest row in its topic, and the setting in that row's header. */
  readonly #newest = SOURCES.map(() => ({ row: -1, setting: -1 }));
  #appending: NodeJS.Timeout | undefined;
  #changing: Promise<unknown> = Promise.resolve();
  #following: Promise<unknown> = Promise.resolve();

  private constructor(client: Client, setting: WorkloadContext, firstPort: number) {
    const cluster = must(setting.cluster, 'the cluster of the connect workload');
    const files = join(cluster.directory, 'files');
    mkdirSync(files);
    this.#client = client;
    this.#setting = setting;
    this.#cluster = cluster;
    this.#files = files;
    this.#recorder = new Recorder(setting.history);
    const onFailure = (text: string) => this.#failures.push(text);
    const workerAt = (at: number) => new ConnectWorker({ cluster, number: at + 1, port: firstPort + at, files, onFailure });
    this.#workers = Array.from({ length: WORKERS }, (_, at) => workerAt(at));
    this.#operator = new Operator(this.#workers, configs(), this.#recorder, setting.random.fork());
  }

  static async start(setting: WorkloadContext): Promise<ConnectWorkload> {
    const client = await connect({ bootstrap: setting.bootstrap, ...setting.login });
    for (const name of SOURCES) await client.admin.createTopic({ name, partitions: 1, replicas: 3 });
    const workload = new ConnectWorkload(client, setting, await freePorts(WORKERS));
    await workload.#begin();
    return workload;
  }

  leader(): Promise<number> {
    return leaderOf(this.#client, this.topic);
  }

  async finish(): Promise<Findings> {
    const recorder = this.#recorder;
    const failures = this.#failures;
    this.#stopChanges.abort();
    await this.#changing;
    // The run may have been too short for a takeover of each kind, or the brokers may have been down for too long.
    for (const name of WORKER_FAULTS) if (!this.#takeovers.includes(name)) await this.#inflict(name, FAULT_MS.most);
    failures.push(...(await this.#operator.settle()));
    clearInterval(this.#appending);
    await this.#drain();
    await Promise.all(this.#workers.map((worker) => worker.kill()));
    failures.push(...this.#workers.flatMap((worker) => worker.failedTasks()));
    this.#stopFollowing.abort();
    await this.#following;
    recorder.record({ type: 'read-back', consumer: READS_BACK, is: 'begun', at: recorder.now() });
    const signal = AbortSignal.timeout(RECOVER_WITHIN_MS);
    await this.#read(READS_BACK, { until: 'end', signal });
    if (signal.aborted) failures.push('the topics could not be read to their ends');
    else recorder.record({ type: 'read-back', consumer: READS_BACK, is: 'done', at: recorder.now() });
    await this.#client.close();
    const repeats = SINKS.map((sink) => {
      const rows = this.#linesOf(sink);
      recorder.record({ type: 'delivered', sink, rows });
      return `${sink} wrote ${rows.length} lines, ${rows.length - new Set(rows).size} of them again`;
    });
    const faults = [...this.#setting.gaps.counts.keys()];
    failures.push(...missingProof({ faults, takeovers: this.#takeovers, changes: this.#operator.acknowledged }));
    const judged = recorder.judge();
    const done = [repeats.join('; '), `takeovers: ${this.#takeovers.join(', ')}`, `changes of connectors: ${this.#operator.tally}`];
    return { ...judged, summary: [...judged.summary, ...done], failures };
  }

  async #begin(): Promise<void> {
    for (const worker of this.#workers) worker.start();
    this.#append();
    const late = await this.#operator.create();
    if (late.length > 0) {
      await Promise.all(this.#workers.map((worker) => worker.kill()));
      this.#cluster.keep = true;
      throw new Error(`the connectors did not start: see ${this.#cluster.directory}`, { cause: [...this.#failures, ...late] });
    }
    this.#appending = setInterval(() => this.#append(), APPEND_EVERY_MS);
    this.#following = this.#read(FOLLOWS, { signal: this.#stopFollowing.signal });
    const changed = [...SOURCES, ...SINKS].filter((name) => name !== WATCHED);
    const changes = changed.map((name) => this.#operator.keepChanging(name, this.#stopChanges.signal));
    this.#changing = Promise.all([this.#keepInflicting(), ...changes]);
  }

  /** Appends one row to each source's file. */
  #append(): void {
    for (const [partition, source] of SOURCES.entries()) {
      const sent = {
        type: 'send',
        partition,
        value: `${partition}.${this.#rows}`,
        producer: partition,
        begun: this.#recorder.now(),
      } as const;
      appendFileSync(join(this.#files, source), `${sent.value}\n`);
      this.#recorder.record({ ...sent, outcome: 'ok', offset: -1, ended: this.#recorder.now() });
    }
    this.#rows++;
  }

  async #read(consumer: number, options: { readonly until?: 'end'; readonly signal: AbortSignal }): Promise<void> {
    try {
      await using reader = this.#client.consumer({ topics: [...SOURCES], from: 'beginning', isolation: 'read_committed', ...options });
      for await (const record of reader) this.#take(consumer, record);
    } catch (error) {
      if (!options.signal.aborted) this.#failures.push(`reading the topics: ${messageOf(error)}`);
    }
  }

  #take(consumer: number, { topic, offset, value: bytes, headers }: ConsumerRecord): void {
    const partition = (SOURCES as readonly string[]).indexOf(topic);
    const value = textOf(bytes);
    this.#recorder.record({ type: 'poll', consumer, partition, records: [{ offset, value }], at: this.#recorder.now() });
    if (!value.startsWith(`${partition}.`)) this.#failures.push(`${topic} holds '${value}', which is no row of its file`);
    if (consumer !== FOLLOWS) return;
    const setting = textOf(headers.find(({ key }) => key === SETTING_HEADER)?.value);
    this.#newest[partition] = { row: Number(value.split('.')[1]), setting: Number(setting || -1) };
    // The other sources have gaps whenever they are paused.
    if (topic === WATCHED) this.#setting.gaps.acknowledged(partition);
  }

  /** Appends the last rows, and waits for them. Their headers show that the sources' tasks run with the acknowledged settings. */
  async #drain(): Promise<void> {
    const begun = this.#recorder.now();
    this.#append();
    const missing = async () => {
      await setTimeout(ASK_EVERY_MS);
      const topics = SOURCES.filter((_, at) => this.#newest[at]?.row !== this.#rows - 1);
      return [...topics, ...SINKS.filter((sink) => new Set(this.#linesOf(sink)).size < SOURCES.length * this.#rows)];
    };
    this.#failures.push(...(await recovers('rows that have not arrived', missing, SETTLE_WITHIN_MS)));
    for (const [at, connector] of SOURCES.entries()) {
      const { row, setting } = must(this.#newest[at], "a source's newest row");
      if (row === this.#rows - 1) this.#recorder.record({ type: 'connector-read', connector, setting, begun, ended: this.#recorder.now() });
    }
  }

  #linesOf(sink: string): string[] {
    const file = join(this.#files, sink);
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  }

  async #keepInflicting(): Promise<void> {
    const { random } = this.#setting;
    const { signal } = this.#stopChanges;
    for (let turn = random.below(WORKER_FAULTS.length); ; turn++) {
      await setTimeout(random.between(...FAULT_EVERY_MS), undefined, { signal }).catch(() => {});
      if (signal.aborted) return;
      await this.#inflict(WORKER_FAULTS[turn % WORKER_FAULTS.length] as WorkerFault, AIM_MS);
    }
  }

  /** Resolves when the fault is healed. `aimMs` limits the search for the worker that runs the watched source. */
  async #inflict(name: WorkerFault, aimMs: number): Promise<void> {
    const { gaps, history, random, say } = this.#setting;
    const holder = await this.#writerAmong(this.#workers, aimMs);
    const victim = holder ?? random.pick(this.#workers);
    const begun = this.#recorder.now();
    const end = gaps.begin(name);
    say?.(`${name}: ${victim.name}`);
    const heal = await this.#break(name, victim);
    const others = this.#workers.filter((worker) => worker !== victim);
    const [successor] = await Promise.all([holder && this.#writerAmong(others, FAULT_MS.most), setTimeout(FAULT_MS.least)]);
    heal();
    end();
    if (successor !== undefined) this.#takeovers.push(name);
    const details = `${victim.name}; ${successor === undefined ? 'no takeover was seen' : `${successor.name} took over ${WATCHED}`}`;
    history?.write({ type: 'fault', name, details, begun, ended: this.#recorder.now() });
    say?.(`${name} is over: ${details}`);
  }

  /** Returns the function that heals the fault. */
  async #break(name: WorkerFault, worker: ConnectWorker): Promise<() => void> {
    if (name === 'isolate-worker') return worker.isolate(anyMode(this.#setting));
    if (name === 'pause-worker') {
      worker.signal('SIGSTOP');
      return () => worker.signal('SIGCONT');
    }
    await worker.kill();
    return () => worker.start();
  }

  /** Waits until the watched source stores a row that was appended after this call, and one of these workers runs it. Returns that one. */
  async #writerAmong(workers: readonly ConnectWorker[], withinMs: number): Promise<ConnectWorker | undefined> {
    const row = this.#rows;
    for (let turn = 0, deadline = performance.now() + withinMs; performance.now() < deadline; turn++) {
      await setTimeout(ASK_EVERY_MS);
      if ((this.#newest[0]?.row ?? -1) < row) continue;
      const holder = await this.#operator.holderOf(WATCHED, workers[turn % workers.length] as ConnectWorker);
      if (holder !== undefined && workers.includes(holder)) return holder;
    }
    return undefined;
  }
}

function configs(): Map<string, Config> {
  const common = (file: string) => ({ file, 'value.converter': 'StringConverter' });
  return new Map<string, Config>([
    ...SOURCES.map((name) => [name, { 'connector.class': 'FileStreamSource', topic: name, ...common(name) }] as const),
    ...SINKS.map((name) => [name, { 'connector.class': 'FileStreamSink', topics: SOURCES.join(), ...common(name) }] as const),
  ]);
}

function textOf(bytes: Uint8Array | null | undefined): string {
  return Buffer.from(bytes ?? []).toString();
}
