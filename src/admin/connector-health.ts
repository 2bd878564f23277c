/** The connectors' part of a cluster's health. It comes from the workers' topics, so it needs no worker. */
import { CONFIGS_TOPIC, type Run, runOf, STATUS_TOPIC, stateWithout, statusKey, type Target } from '../base/connect-state.ts';
import { type ConnectorStatus, type JobStatus, jobsOf, restartCommand, type ShownState, stateOf } from '../base/connect-status.ts';
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { many, printable } from '../base/format-value.ts';
import { WORKERS_GROUP } from '../base/internal-topics.ts';
import type { Client, ClusterHealth, HealthFinding, Severity } from '../client/index.ts';
import { readStable } from './committed-records.ts';

/** How long a report should wait for the connectors' findings. */
export const LOOK_MS = 10_000;
const MAX_NAMED = 10;
const MAX_REASON = 200;
const SEVERITIES: readonly Severity[] = ['unavailable', 'degraded', 'notice'];

type Reported = Pick<JobStatus, 'state' | 'trace' | 'waiting' | 'warnings'> & { readonly run: Run };
type Jobs = Omit<ConnectorStatus, 'type'>;

export function withFindings(health: ClusterHealth, found: readonly HealthFinding[]): ClusterHealth {
  const findings = [...health.findings, ...found].sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  const isWorse = health.status === 'healthy' && found.some(({ severity }) => severity === 'degraded');
  return { ...health, status: isWorse ? 'degraded' : health.status, findings };
}

/** The client needs the right to read the workers' topics. A later call reads only the records that are new. */
export class ConnectorHealth {
  readonly #client: Client;
  // The rest of a definition has secrets, so it is not kept.
  readonly #targets = new Entries<Target>(CONFIGS_TOPIC, ({ state, revision, generation, tasks, restarts }) => {
    return { state, revision, generation, restarts, tasks: tasks?.map(() => true) ?? null };
  });
  readonly #statuses = new Entries<Reported>(STATUS_TOPIC, ({ run, state, trace, waiting, warnings }) => ({
    run,
    state,
    trace,
    waiting,
    warnings,
  }));

  constructor(client: Client) {
    this.#client = client;
  }

  /** A failure is a finding too, if the cluster is known to use Connect. */
  async findings(signal: AbortSignal): Promise<HealthFinding[]> {
    let isUsed = false;
    try {
      await this.#client.admin.describeTopic(CONFIGS_TOPIC, { signal });
      isUsed = true;
      return await this.#read(signal);
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      const message = `The state of the connectors cannot be read: ${sentenceOf(error)}`;
      return isUsed ? [finding('connectors-unknown', 'notice', [], message, 'Try `flotilla connect status`.')] : [];
    }
  }

  async #read(signal: AbortSignal): Promise<HealthFinding[]> {
    const targets = await this.#targets.read(this.#client, signal);
    const wanted = [...targets].filter(([, { state }]) => state === 'RUNNING').sort(([a], [b]) => (a < b ? -1 : 1));
    if (wanted.length === 0) return [];
    // A worker that dies leaves its last statuses behind, so they count only while one is alive.
    if (!(await hasWorker(this.#client, signal))) {
      const names = wanted.map(([name]) => printable(name));
      const message = `${many(names.length, 'connector')} cannot run, because no worker is alive.`;
      return [finding('no-worker', 'degraded', names, message, 'Start one with `flotilla worker`.')];
    }
    const statuses = await this.#statuses.read(this.#client, signal);
    return findingsOf(wanted.map(([name, target]) => jobsIn(name, target, statuses)));
  }
}

/** The latest value of each key in one of the workers' topics. */
class Entries<Entry> {
  readonly #topic: string;
  readonly #kept: (whole: Entry) => Entry;
  readonly #entries = new Map<string, Entry>();
  #position = 0;

  constructor(topic: string, kept: (whole: Entry) => Entry) {
    this.#topic = topic;
    this.#kept = kept;
  }

  async read(client: Client, signal: AbortSignal): Promise<ReadonlyMap<string, Entry>> {
    const position = await readStable(client, { topic: this.#topic, partition: 0, from: this.#position, signal }, (record) => {
      // Calls may overlap, and the first one to bring a record applies it.
      if (record.offset >= this.#position) this.#apply(record.key, record.value);
      this.#position = Math.max(this.#position, record.offset + 1);
    });
    this.#position = Math.max(this.#position, position);
    return this.#entries;
  }

  #apply(key: Uint8Array | null, value: Uint8Array | null): void {
    const name = new TextDecoder().decode(key ?? undefined);
    try {
      const whole = value === null ? undefined : JSON.parse(new TextDecoder().decode(value));
      if (whole === undefined) this.#entries.delete(name);
      else if (whole?.version === 1) this.#entries.set(name, this.#kept(whole));
    } catch {
      // The workers skip such a record too, and log it.
    }
  }
}

function jobsIn(name: string, target: Target, statuses: ReadonlyMap<string, Reported>): Jobs {
  const jobOf = (task: number | undefined): JobStatus => {
    const status = statuses.get(statusKey(name, task));
    const state = stateWithout(runOf(target, task), status?.run);
    return state === undefined && status !== undefined ? status : { state: state ?? 'UNASSIGNED' };
  };
  return { name, connector: jobOf(undefined), tasks: (target.tasks ?? []).map((_, id) => ({ ...jobOf(id), id })) };
}

async function hasWorker({ admin }: Client, signal: AbortSignal): Promise<boolean> {
  try {
    return (await admin.groups.describe(WORKERS_GROUP, { signal })).members.length > 0;
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return false;
    throw error;
  }
}

export function findingsOf(statuses: readonly Jobs[]): HealthFinding[] {
  const inState = (state: ShownState) => (job: JobStatus) => stateOf(job) === state;
  const about = (isAffected: (job: JobStatus) => boolean, reasonOf: (job: JobStatus) => string | undefined) =>
    statuses.flatMap((status) => {
      const [first, ...others] = jobsOf(status).filter(isAffected);
      if (first === undefined) return [];
      const where = `${first.id === undefined ? 'the connector' : `task ${first.id}`}${others.length > 0 ? ` and ${others.length} more` : ''}`;
      const line = reasonOf(first)?.split('\n', 1)[0] ?? '';
      const reason = line.length > MAX_REASON ? `${line.slice(0, MAX_REASON - 1).toWellFormed()}…` : line;
      return { name: status.name, text: printable(`${status.name} (${where}${reason ? `: ${reason}` : ''})`) };
    });
  const some = (kind: string, severity: Severity, all: readonly { text: string }[], [one, several]: [string, string], remedy: string) => {
    const message = `${many(all.length, 'connector')} ${all.length === 1 ? one : several}.`;
    const texts = all.map(({ text }) => text);
    return all.length === 0 ? [] : [finding(kind, severity, texts, message, remedy)];
  };
  const failed = about(inState('failed'), ({ trace }) => trace);
  const waiting = about(inState('waiting'), (job) => job.waiting);
  const unassigned = about(inState('unassigned'), () => undefined);
  const warned = about(
    ({ warnings }) => warnings !== undefined,
    ({ warnings }) => warnings?.[0],
  );
  const restart = restartCommand(failed.length === 1 ? (failed[0]?.name ?? '') : 'NAME');
  const remedies = {
    failed: `\`flotilla connect status\` shows the whole trace. Fix the cause, then run \`${restart}\`.`,
    waiting: 'The tasks keep trying, and continue once the other system is back.',
    warned: '`flotilla connect status` shows each warning in full.',
    unassigned: "A worker takes it within seconds. If this persists, see the workers' logs.",
  };
  return [
    ...some('connector-failed', 'degraded', failed, ['has failed', 'have failed'], remedies.failed),
    ...some('connector-waiting', 'notice', waiting, ['waits out an outage', 'wait out an outage'], remedies.waiting),
    ...some('connector-warning', 'notice', warned, ['has a warning', 'have warnings'], remedies.warned),
    ...some('connector-unassigned', 'notice', unassigned, ['has no worker yet', 'have no worker yet'], remedies.unassigned),
  ];
}

function finding(kind: string, severity: Severity, names: readonly string[], message: string, remedy: string): HealthFinding {
  return { kind, severity, message, remedy, mend: remedy, count: names.length, named: names.slice(0, MAX_NAMED) };
}
