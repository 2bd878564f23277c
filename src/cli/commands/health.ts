/**
 * `flotilla cluster health [--watch] [--wait [--timeout S]]`: shows the cluster's problems on one screen. Exit codes:
 * - 0: healthy.
 * - 1: degraded. Everything is served, but some protection is missing, or a component has failed or lost records.
 * - 2: unavailable. Something is not served, or no broker answers.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { HealthReport, ReportedFinding } from '../../admin/flows/report.ts';
import { FlotillaError, messageOf, sentenceOf } from '../../base/errors.ts';
import { printable } from '../../base/format-value.ts';
import { type Admin, type Client, type HealthStatus, UnreachableBrokerError } from '../../client/index.ts';
import { LINK_FINDING_KINDS } from '../../contracts/link-health.ts';
import { STORE_FINDING_KINDS } from '../../contracts/store-kinds.ts';
import type { OldStoreUse, StoreHealth } from '../../contracts/tiers.ts';
import { machineColumn } from '../cluster/brokers.ts';
import { itemLines, severityMark } from '../cluster/findings.ts';
import { withComponents } from '../connectors/health.ts';
import { coloursOf } from '../output/colours.ts';
import { byteSize, count, shortDuration } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

export interface HealthOptions {
  readonly watch?: boolean;
  readonly wait?: boolean;
  /** How long to wait, in seconds. */
  readonly timeout?: number;
}

export const healthExit: Readonly<Record<HealthStatus, number>> = { healthy: 0, degraded: 1, unavailable: 2 };

/** The interval between polls. */
const POLL_INTERVAL_MS = 1_000;
const DEFAULT_WAIT_SECONDS = 300;
/** The most findings of one kind that are shown. */
const MAX_ITEMS = 10;
const CLEAR = '\x1b[H\x1b[2J';

/** The result when no broker could be reached. */
interface Unreachable {
  readonly status: 'unavailable';
  readonly reason: string;
  readonly remedy: string;
}

/** The result of one health check: the cluster's report, or why no broker could be reached. */
type PollResult = HealthReport | Unreachable;

export async function clusterHealth(session: Session, options: HealthOptions): Promise<void> {
  const looks = options.watch === true ? watch(session) : options.wait === true ? waitFor(session, options) : once(session);
  let status: HealthStatus = 'unavailable';
  for await (const result of looks) {
    ({ status } = result);
    if (options.watch === true && session.streams.stdout.isTTY === true && !session.json) session.streams.stdout.write(CLEAR);
    if (session.json) await session.out.json(result);
    else await session.out.line(healthScreen(result, session.colour));
  }
  session.exitCode = healthExit[status];
}

async function* once(session: Session): AsyncGenerator<PollResult> {
  await using cluster = new HealthPoller(session);
  yield await cluster.pollWithComponents();
}

async function* watch(session: Session): AsyncGenerator<PollResult> {
  await using cluster = new HealthPoller(session);
  while (!session.signal.aborted) {
    yield await cluster.pollWithComponents();
    await waitForNextPoll(session);
  }
}

/** Yields only the last result: healthy, or the status when the timeout expired. */
async function* waitFor(session: Session, { timeout = DEFAULT_WAIT_SECONDS }: HealthOptions): AsyncGenerator<PollResult> {
  await using cluster = new HealthPoller(session);
  const deadline = performance.now() + timeout * 1000;
  let result = await cluster.poll();
  let lastPrinted = '';
  while (result.status !== 'healthy' && performance.now() < deadline && !session.signal.aborted) {
    const what = headline(result);
    if (what !== lastPrinted) session.note(`waiting: ${what}`);
    lastPrinted = what;
    await waitForNextPoll(session);
    result = await cluster.poll();
  }
  yield result;
}

async function waitForNextPoll({ signal }: Session): Promise<void> {
  await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {});
}

/** Fetches the cluster's health repeatedly. It connects on first use, and if that fails, tries again on the next call. */
export class HealthPoller implements AsyncDisposable {
  readonly #session: Session;
  #client: ReturnType<Session['connect']> | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Fetches the health for commands that wait for it. Throws only errors that a retry cannot fix. */
  async poll(): Promise<PollResult> {
    const result = await this.#fetch();
    return 'reason' in result ? result : withOutsideAsNotices(result);
  }

  async #fetch(): Promise<PollResult> {
    try {
      return await (await this.admin()).clusterHealth(this.#session.call);
    } catch (error) {
      if (error instanceof UnreachableBrokerError) return { status: 'unavailable', reason: error.what, remedy: error.remedy };
      if (!(error instanceof FlotillaError && error.retriable)) throw error;
      return {
        status: 'unavailable',
        reason: messageOf(error),
        remedy: 'Check that the cluster is running and that --bootstrap is correct.',
      };
    }
  }

  /**
   * Fetches the health, including the findings about components such as connectors. Commands that wait for a healthy cluster use {@link
   * poll} instead, so that a failed component cannot block a restart.
   */
  async pollWithComponents(): Promise<PollResult> {
    const result = await this.#fetch().catch(adviseTeam);
    return result.status === 'unavailable' ? result : withComponents(result, await this.#connected(), this.#session);
  }

  async admin(): Promise<Admin> {
    return (await this.#connected()).admin;
  }

  #connected(): Promise<Client> {
    this.#client ??= this.#session.connect().catch((error: unknown) => {
      this.#client = undefined;
      throw error;
    });
    return this.#client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const client = await this.#client?.catch(() => undefined);
    await client?.close();
  }
}

/** Downgrades findings about the store, links and full listeners to notices, so that they do not block a restart that may fix them. */
function withOutsideAsNotices(health: HealthReport): HealthReport {
  const outsideKinds: readonly string[] = [...STORE_FINDING_KINDS, ...LINK_FINDING_KINDS, 'listener-full'];
  const isOutside = (finding: ReportedFinding) => outsideKinds.includes(finding.kind);
  if (!health.findings.some(isOutside)) return health;
  const others = health.findings.filter((finding) => !isOutside(finding));
  const notices = health.findings.filter(isOutside).map((finding) => ({ ...finding, severity: 'notice' as const }));
  const status = others.every(({ severity }) => severity === 'notice') ? 'healthy' : health.status;
  return { ...health, status, findings: [...others, ...notices] };
}

function adviseTeam(error: unknown): never {
  if (!(error instanceof FlotillaError && error.code === 'CLUSTER_AUTHORIZATION_FAILED')) throw error;
  throw new FlotillaError(error.code, `${error.message} \`flotilla finding list\` shows your own components without it.`, { cause: error });
}

/** Returns one line with the status and the worst findings. */
export function headline(result: PollResult): string {
  if ('reason' in result) return `${result.status}: ${result.reason}`;
  const reasons = result.findings.filter(({ severity }) => severity !== 'notice').map(({ message }) => message);
  return reasons.length === 0 ? result.status : `${result.status}: ${reasons.slice(0, 3).map(sentenceOf).join(' ')}`;
}

export function healthScreen(result: PollResult, colour: boolean): string {
  const { green, yellow, red, bold } = coloursOf(colour);
  const paint = { healthy: green, degraded: yellow, unavailable: red }[result.status];
  if ('reason' in result) return `${paint(bold(result.status))}: ${result.reason}\n  -> ${result.remedy}`;
  const { status, findings, brokers } = result;
  const lines = [`${paint(bold(status))}  ${summary(result)}`];
  if (result.store !== undefined) lines.push(...storeLines(result.store));
  for (const finding of findings) lines.push('', ...findingLines(finding, colour));
  const machines = machineColumn(brokers);
  const rows = brokers.map(({ brokerId, machine, state, release, features, leaders, replicas, disk, controller }) => [
    `${brokerId}${controller ? '*' : ''}`,
    ...machines.cell(machine),
    { painted: state === 'ready' ? state : state === 'down' ? red(state) : yellow(state) },
    release ?? '-',
    features === undefined ? '-' : `${features.min} to ${features.max}`,
    leaders,
    replicas,
    disk === undefined ? '-' : `${byteSize(disk.freeBytes)} of ${byteSize(disk.totalBytes)}`,
  ]);
  lines.push('', table(['BROKER', ...machines.heading, 'STATE', 'RELEASE', 'READS LEVELS', 'LEADS', 'REPLICAS', 'FREE'], rows, colour));
  return lines.join('\n');
}

function summary({ clusterId, controllerId, featureLevel, partitions, topics, brokers }: HealthReport): string {
  const leads = controllerId === undefined ? 'the metadata quorum has no leader' : `broker ${controllerId} is the controller`;
  const size = `${count(brokers.length, 'broker')}, ${count(topics, 'topic')}, ${count(partitions.total, 'partition')}`;
  return `cluster ${clusterId}: ${size}; ${leads}; feature level ${featureLevel ?? 'not known'}`;
}

function storeLines(store: StoreHealth): string[] {
  const { url, localBytes, remoteBytes, pendingBytes, behindMs, backupIntervalMs, backupAgeMs, backupVerifiedAgeMs } = store;
  const sizes = `${byteSize(localBytes)} on all disks, ${byteSize(remoteBytes)} in ${url ?? 'the store'}`;
  const behind = behindMs === 0 ? '' : `, ${shortDuration(behindMs)} behind`;
  const verified = backupVerifiedAgeMs === undefined ? 'not verified' : `verified ${shortDuration(backupVerifiedAgeMs)} ago`;
  const age = backupAgeMs === undefined ? 'none is known' : `${shortDuration(backupAgeMs)} old, ${verified}`;
  return [
    `tiers: ${sizes}; ${byteSize(pendingBytes)} to upload${behind}`,
    `backup: ${backupIntervalMs === 0 ? 'off' : `${age}; the interval is ${shortDuration(backupIntervalMs)}`}`,
    ...(store.oldStores ?? []).map((use) => `restore: ${oldStoreText(use)}`),
  ];
}

function oldStoreText({ url, state, bytes }: OldStoreUse): string {
  if (state === 'unused') return `${url} is no longer needed, and can be deleted`;
  if (state === 'copying') return `copying from ${url}; about ${byteSize(bytes)} left`;
  if (state === 'in-place') return `about ${byteSize(bytes)} are read in place from ${url}`;
  return `keep ${url} until a backup is verified without it`;
}

function findingLines({ severity, message, remedy, count: all, named, items }: ReportedFinding, colour: boolean): string[] {
  const mark = severityMark(severity, colour);
  const lines = [`${mark}  ${printable(message)}`];
  if (items !== undefined) {
    const shown = items.slice(0, MAX_ITEMS).flatMap(itemLines);
    if (all === 0) return [`${mark}  ${shown.join('\n')}`];
    if (items.length > MAX_ITEMS) shown.push(`\`flotilla finding list\` shows ${items.length - MAX_ITEMS} more.`);
    return [...lines, ...shown.map((line) => `  ${line}`)];
  }
  // Skip broker ids, which the message already names.
  const more = named.filter((name) => !/^\d+$/.test(name));
  if (more.length > 0) lines.push(`  ${printable(more.join(', '))}${all > more.length ? `, and ${all - more.length} more` : ''}`);
  return [...lines, `  -> ${printable(remedy)}`];
}
