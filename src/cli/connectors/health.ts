/**
 * Adds the connectors' problems to a cluster's health. Whoever may read the workers' topics gets them from there, which needs no worker.
 * Whoever may only describe all connectors asks a worker. Anybody else learns nothing.
 */
import { silentLogger } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { many, printable } from '../../base/format-value.ts';
import type { AccessCheck, Client, ClusterHealth, HealthFinding, Severity } from '../../client/index.ts';
import { CompactedLog } from '../../connect/cluster/compacted-log.ts';
import type { Definition } from '../../connect/cluster/definition.ts';
import { CONFIGS_TOPIC, STATUS_TOPIC, WORKERS_GROUP } from '../../connect/cluster/names.ts';
import type { Status } from '../../connect/cluster/status-log.ts';
import { viewOf } from '../../connect/cluster/view.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import type { Session } from '../session.ts';
import { type ConnectorStatus, type JobStatus, jobsOf, restartCommand, type ShownState, stateOf } from './status.ts';

const LOOK_MS = 10_000;
const MAX_NAMED = 10;
const MAX_REASON = 200;
const SEVERITIES: readonly Severity[] = ['unavailable', 'degraded', 'notice'];

export async function withConnectors(health: ClusterHealth, client: Client, session: Session): Promise<ClusterHealth> {
  const found = await connectorFindings(client, session, AbortSignal.any([session.signal, AbortSignal.timeout(LOOK_MS)]));
  const findings = [...health.findings, ...found].sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  const isWorse = health.status === 'healthy' && found.some(({ severity }) => severity === 'degraded');
  return { ...health, status: isWorse ? 'degraded' : health.status, findings };
}

async function connectorFindings(client: Client, session: Session, signal: AbortSignal): Promise<HealthFinding[]> {
  let isUsed = false;
  try {
    const source = await sourceFor(client, session, signal);
    if (source !== 'topics') return source === 'worker' ? await fromWorker(session, signal) : [];
    await client.admin.describeTopic(CONFIGS_TOPIC, { signal });
    isUsed = true;
    return await fromTopics(client, signal);
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    if (!isUsed || session.signal.aborted) return [];
    const message = `The state of the connectors cannot be read: ${sentenceOf(error)}`;
    return [finding('connectors-unknown', 'notice', [], message, 'Try `flotilla connect status`.')];
  }
}

/** It asks for the rights first, because a refused call would count as a denial in the audit log and the metrics. */
async function sourceFor({ admin }: Client, session: Session, signal: AbortSignal): Promise<'topics' | 'worker' | undefined> {
  const { sasl, tls } = (await session.target()).access;
  if (sasl === undefined && tls?.cert === undefined) return 'topics';
  const { principal } = await admin.whoAmI({ signal });
  const may = async (question: Omit<AccessCheck, 'principal'>) => (await admin.acls.check({ ...question, principal }, { signal })).allowed;
  if (await may({ operation: 'read', resourceType: 'topic', resourceName: CONFIGS_TOPIC })) return 'topics';
  return (await may({ operation: 'describe', resourceType: 'connector', resourceName: '*' })) ? 'worker' : undefined;
}

async function fromTopics(client: Client, signal: AbortSignal): Promise<HealthFinding[]> {
  const access = { client, environment: nodeEnvironment, log: silentLogger };
  const definitions = new CompactedLog<Definition>(access, CONFIGS_TOPIC);
  await definitions.sync(signal);
  const wanted = [...definitions.entries].filter(([, { state }]) => state === 'RUNNING').sort(([a], [b]) => (a < b ? -1 : 1));
  if (wanted.length === 0) return [];
  // A worker that dies leaves its last statuses behind, so they count only while one is alive.
  if (!(await hasWorker(client, signal))) {
    const names = wanted.map(([name]) => printable(name));
    const message = `${many(names.length, 'connector')} cannot run, because no worker is alive.`;
    return [finding('no-worker', 'degraded', names, message, 'Start one with `flotilla worker`.')];
  }
  const statuses = new CompactedLog<Status>(access, STATUS_TOPIC);
  await statuses.sync(signal);
  return findingsOf(wanted.map(([name, definition]) => viewOf(name, definition, statuses.entries, '')));
}

async function hasWorker({ admin }: Client, signal: AbortSignal): Promise<boolean> {
  try {
    return (await admin.groups.describe(WORKERS_GROUP, { signal })).members.length > 0;
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return false;
    throw error;
  }
}

/** A failure gives no finding, because this caller cannot tell whether the cluster has connectors at all. */
async function fromWorker(session: Session, signal: AbortSignal): Promise<HealthFinding[]> {
  const { ConnectApi } = await import('./api.ts');
  const statuses = ConnectApi.of(session, {}, { signal, isPassive: true }).then((api) => api.statuses());
  return findingsOf(await statuses.catch(() => []));
}

function findingsOf(statuses: readonly ConnectorStatus[]): HealthFinding[] {
  const about = (state: ShownState, reasonOf: (job: JobStatus) => string | undefined) =>
    statuses.flatMap((status) => {
      const [first, ...others] = jobsOf(status).filter((job) => stateOf(job) === state);
      if (first === undefined) return [];
      const where = `${first.id === undefined ? 'the connector' : `task ${first.id}`}${others.length > 0 ? ` and ${others.length} more` : ''}`;
      const reason = reasonOf(first)?.split('\n', 1)[0]?.slice(0, MAX_REASON).toWellFormed();
      return { name: status.name, text: printable(`${status.name} (${where}${reason ? `: ${reason}` : ''})`) };
    });
  const some = (kind: string, severity: Severity, all: readonly { text: string }[], [one, several]: [string, string], remedy: string) => {
    const message = `${many(all.length, 'connector')} ${all.length === 1 ? one : several}.`;
    const texts = all.map(({ text }) => text);
    return all.length === 0 ? [] : [finding(kind, severity, texts, message, remedy)];
  };
  const failed = about('failed', ({ trace }) => trace);
  const waiting = about('waiting', (job) => job.waiting);
  const unassigned = about('unassigned', () => undefined);
  const restart = restartCommand(failed.length === 1 ? (failed[0]?.name ?? '') : 'NAME');
  const remedies = {
    failed: `\`flotilla connect status\` shows the whole trace. Fix the cause, then run \`${restart}\`.`,
    waiting: 'The tasks keep trying, and continue once the other system is back.',
    unassigned: "A worker takes it within seconds. If this persists, see the workers' logs.",
  };
  return [
    ...some('connector-failed', 'degraded', failed, ['has failed', 'have failed'], remedies.failed),
    ...some('connector-waiting', 'notice', waiting, ['waits out an outage', 'wait out an outage'], remedies.waiting),
    ...some('connector-unassigned', 'notice', unassigned, ['has no worker yet', 'have no worker yet'], remedies.unassigned),
  ];
}

function finding(kind: string, severity: Severity, names: readonly string[], message: string, remedy: string): HealthFinding {
  return { kind, severity, message, remedy, mend: remedy, count: names.length, named: names.slice(0, MAX_NAMED) };
}
