/**
 * The metadata workload. Several clients create, change, read and delete the same few topics. The calls for each name must be linearizable,
 * and at the end all brokers must show the result.
 */

import { setTimeout } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { messageOf } from '../../../src/base/errors.ts';
import { type Client, connect, type ErrorCode, FlotillaError } from '../../../src/client/index.ts';
import { Admin, MetadataRequestSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { clientConnect } from '../../../src/rpc/single-stream/channel.ts';
import { AUTHORIZATION_HEADER } from '../../../src/rpc/types.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { TopicCall } from '../history.ts';
import type { ClientLogin } from '../security.ts';
import { leaderOf } from './leader.ts';
import { Recorder } from './recorder.ts';
import { recovers } from './recovery.ts';
import type { Findings, Workload, WorkloadContext } from './workload.ts';

const CLIENTS = 3;
/** Names that are in use at a time. */
const NAMES = 2;
/** After this many calls a name is replaced by a new one, which keeps the linearizability search feasible. */
const CALLS_A_NAME = 30;
const PAUSE_MS = 50;
const CALL_MS = 10_000;
/** For this long after a fault, broken connections may cause a call to be executed twice. */
const AFTERMATH_MS = 10_000;
const MOST_PARTITIONS = 6;
/** Any topic setting that accepts every number will do. */
const SETTING = 'retention.ms';

type Plan = Pick<TopicCall, 'call' | 'setting' | 'partitions'>;
type Answer = Pick<TopicCall, 'outcome' | 'setting'>;

/** Errors that reveal the state of the topic. */
const OUTCOMES: { readonly [code in ErrorCode]?: TopicCall['outcome'] } = {
  TOPIC_ALREADY_EXISTS: 'exists',
  UNKNOWN_TOPIC_OR_PARTITION: 'missing',
  INVALID_PARTITIONS: 'has-more',
  REQUEST_TIMED_OUT: 'info',
};

export class MetadataWorkload implements Workload {
  readonly topic = 'jepsen-metadata';
  /** Creates the topic that nemeses target, and does the final checks. */
  readonly #observer: Client;
  readonly #clients: readonly Client[];
  readonly #setting: WorkloadContext;
  readonly #recorder: Recorder;
  readonly #failures: string[] = [];
  readonly #stop = new AbortController();
  readonly #names: string[] = [];
  readonly #calls = new Map<string, number>();
  readonly #counts = new Map<string, number>();
  #work: Promise<void>[] = [];
  #written = 0;
  #answered = 0;

  private constructor(observer: Client, clients: readonly Client[], setting: WorkloadContext) {
    this.#observer = observer;
    this.#clients = clients;
    this.#setting = setting;
    this.#recorder = new Recorder(setting.history);
  }

  static async start(setting: WorkloadContext): Promise<MetadataWorkload> {
    const open = () => connect({ bootstrap: setting.bootstrap, ...setting.login });
    const observer = await open();
    const clients = await Promise.all(Array.from({ length: CLIENTS }, open));
    const workload = new MetadataWorkload(observer, clients, setting);
    // This topic never changes. It gives nemeses a target.
    await observer.admin.createTopic({ name: workload.topic, partitions: 1, replicas: 3 });
    workload.#work = clients.map((client) => workload.#operate(client, setting.random.fork()));
    return workload;
  }

  leader(): Promise<number> {
    return leaderOf(this.#observer, this.topic);
  }

  async finish(): Promise<Findings> {
    this.#stop.abort();
    await Promise.all(this.#work);
    for (const name of this.#calls.keys()) await this.#call(this.#observer, name, { call: 'read' });
    this.#failures.push(...(await recovers('brokers that do not agree', () => this.#disagreements())));
    await Promise.all([this.#observer, ...this.#clients].map((client) => client.close()));
    const { anomalies } = this.#recorder.judge();
    const counts = [...this.#counts].sort().map(([what, count]) => `${what} ${count}`);
    return {
      acknowledged: this.#answered,
      summary: [`${this.#answered} calls answered, for ${this.#calls.size} topics: ${counts.join(', ')}`],
      anomalies,
      failures: this.#failures,
    };
  }

  async #operate(client: Client, random: SeededRandom): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await this.#call(client, this.#nameFor(random), this.#plan(random));
      await setTimeout(random.between(0, PAUSE_MS));
    }
  }

  #nameFor(random: SeededRandom): string {
    const at = random.below(NAMES);
    const name = this.#names[at];
    if (name !== undefined && (this.#calls.get(name) ?? 0) < CALLS_A_NAME) return name;
    const next = `metadata-${this.#calls.size + 1}`;
    this.#names[at] = next;
    this.#calls.set(next, 0);
    return next;
  }

  #plan(random: SeededRandom): Plan {
    const call = random.pick(['create', 'create', 'delete', 'set', 'set', 'grow', 'read', 'read', 'read'] as const);
    const partitions = 1 + random.below(call === 'create' ? 2 : MOST_PARTITIONS);
    if (call === 'create') return { call, partitions, setting: this.#newSetting() };
    if (call === 'set') return { call, setting: this.#newSetting() };
    return call === 'grow' ? { call, partitions } : { call };
  }

  #newSetting(): number {
    return 1_000_000 + this.#written++;
  }

  async #call(client: Client, topic: string, plan: Plan): Promise<void> {
    this.#calls.set(topic, (this.#calls.get(topic) ?? 0) + 1);
    const begun = performance.now();
    const answer = await this.#answer(client, topic, plan);
    if (answer === undefined) return;
    const repeated = plan.call !== 'read' && this.#setting.gaps.isDisturbed(begun - AFTERMATH_MS, performance.now());
    if (answer.outcome !== 'info') {
      this.#answered++;
      this.#setting.gaps.acknowledged(0);
    }
    const what = `${plan.call} ${answer.outcome}`;
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1);
    const span = { begun: this.#recorder.timeOf(begun), ended: this.#recorder.now() };
    this.#recorder.record({ type: 'topic-call', topic, ...plan, ...answer, repeated, ...span });
  }

  /** Returns undefined if the call was certainly not executed, for a reason that reveals nothing about the topic. */
  async #answer({ admin }: Client, name: string, { call, partitions, setting }: Plan): Promise<Answer | undefined> {
    const options = { timeoutMs: CALL_MS };
    const configs = { [SETTING]: String(setting) };
    try {
      if (call === 'create') await admin.createTopic({ name, partitions, replicas: 1, configs }, options);
      else if (call === 'delete') await admin.deleteTopic(name, options);
      else if (call === 'set') await admin.alterTopicConfigs(name, { set: configs }, options);
      else if (call === 'grow') await admin.createPartitions(name, partitions ?? 1, options);
      // The controller validates an empty change against the newest state, so this is a linearizable read.
      else return { outcome: 'ok', setting: Number((await admin.alterTopicConfigs(name, { validateOnly: true }, options))[SETTING]) };
      return { outcome: 'ok' };
    } catch (error) {
      const outcome = error instanceof FlotillaError ? OUTCOMES[error.code] : undefined;
      if (outcome !== undefined) return { outcome };
      // With brokers down there may be too few to hold the replicas.
      if (!(error instanceof FlotillaError && error.code === 'INVALID_REPLICATION_FACTOR')) {
        this.#failures.push(`${call} of ${name}: ${messageOf(error)}`);
      }
      return undefined;
    }
  }

  /** Each broker follows the metadata independently, and may lag briefly. */
  async #disagreements(): Promise<string[]> {
    const { brokers } = await this.#observer.admin.describeCluster();
    const live = brokers.filter(({ alive }) => alive);
    const shown = await Promise.all(live.map(({ address }) => topicsOf(address, this.#setting.login)));
    const [first = []] = shown;
    return shown.flatMap((topics, at) =>
      topics.join() === first.join() ? [] : [`brokers ${live[0]?.brokerId} and ${live[at]?.brokerId}`],
    );
  }
}

/** Lists the topics that this particular broker knows. A client would ask any broker. */
async function topicsOf(address: string, login: ClientLogin | undefined): Promise<string[]> {
  const channel = clientConnect(login?.tls)(address);
  const headers = login && { [AUTHORIZATION_HEADER]: `Basic ${btoa(`${login.sasl.username}:${login.sasl.password}`)}` };
  try {
    const { topics } = await channel.unary(Admin.method.metadata, create(MetadataRequestSchema), { timeoutMs: CALL_MS, headers });
    return topics
      .map(({ name, topicId, partitions, configs }) => {
        const setting = configs.find(({ key }) => key === SETTING)?.value;
        return `${name} ${topicId.toHex()} ${partitions.length} ${setting}`;
      })
      .sort();
  } finally {
    channel.close();
  }
}
