/** Collects the connectors' state by reading the workers' internal topics, so it works even when no worker is running. */

import { FlotillaError } from '../../base/errors.ts';
import { many } from '../../base/format-value.ts';
import { isTopicName } from '../../base/group-name.ts';
import { WORKERS_GROUP } from '../../base/internal-topics.ts';
import type { Client } from '../../client/index.ts';
import { type LossTally, MISSING_TOPICS } from '../../contracts/connect-losses.ts';
import type { StoredStaleSummary } from '../../contracts/connect-stale.ts';
import { STALE_WARNING, type StaleSummary, staleRemedy } from '../../contracts/connect-stale.ts';
import { CONFIGS_TOPIC, type DesiredJobs, type Run, runOf, STATUS_TOPIC, stateWithout } from '../../contracts/connect-state.ts';
import { OFFSETS_TOPIC, parseSweepEntry, type SweepEntry } from '../../contracts/connect-sweeps.ts';
import type { Component, ComponentFinding } from '../../contracts/flows.ts';
import { ownerIn } from '../../contracts/stored-owner.ts';
import type { Access } from '../compacted-log.ts';
import { LatestValues } from '../latest-values.ts';
import { type Caller, callerKey, Rights } from '../rights.ts';
import type { Collector } from './collector.ts';
import { type CountedLoss, type Job, jobFindings, lossFindings, NO_WORKER } from './connector-findings.ts';
import { type OwnerState, ownerFindings, ownerStates } from './owners.ts';
import { sum } from './readers.ts';
import { type OpenSweep, openSweeps, sweepFindings } from './sweep-findings.ts';
import { UnassignedWaits } from './unassigned.ts';

/** The fields of a connector's definition that findings need. The rest is dropped, because it may hold secrets. */
interface Connector extends DesiredJobs {
  readonly type: 'source' | 'sink';
  readonly plugin: string;
  readonly created?: number;
  readonly owner: Caller;
  readonly group?: string | undefined;
  /**
   * The topics that a sink's `topics` setting names. Empty for a source, for a sink that uses a pattern, and if the setting contains a
   * config provider's placeholder.
   */
  readonly topics: readonly string[];
  /**
   * True if a sink starts at the beginning of a partition in which it has no committed offset. False if it does not, or if that is unknown
   * because the setting is a config provider's placeholder.
   */
  readonly startsAtBeginning: boolean;
  readonly deadLetterTopics: readonly string[];
}

/** A record of the status topic, with the parts of its key. src/connect/cluster/status-log.ts has the format. */
type StatusEntry = { readonly name: string } & (
  | { readonly sort: 'connector' | 'task'; readonly rest: readonly [number?]; readonly value: Job & { readonly run: Run } }
  | { readonly sort: 'stale'; readonly rest: readonly []; readonly value: StoredStaleSummary }
  | { readonly sort: 'topic'; readonly rest: readonly [string] }
  | { readonly sort: 'losses'; readonly rest: readonly [CountedLoss['kind'], CountedLoss['unit']]; readonly value: LossTally }
);

export class ConnectorCollector implements Collector {
  readonly #access: Access;
  readonly #connectors: LatestValues<Connector>;
  readonly #entries: LatestValues<StatusEntry>;
  readonly #sweeps: LatestValues<SweepEntry>;
  readonly #unassigned = new UnassignedWaits();

  constructor(access: Access) {
    this.#access = access;
    this.#connectors = new LatestValues(access.client, (json) =>
      isKnown(json) ? connectorOf(json as Parameters<typeof connectorOf>[0]) : undefined,
    );
    this.#entries = new LatestValues(access.client, (json, key) => (isKnown(json) ? entryOf(json, key) : undefined));
    this.#sweeps = new LatestValues(access.client, parseSweepEntry);
  }

  async collect(signal: AbortSignal): Promise<Component[]> {
    const { client, environment } = this.#access;
    const topics = await client.admin.listTopics({ names: [CONFIGS_TOPIC, STATUS_TOPIC, OFFSETS_TOPIC], internal: true, signal });
    const topicOf = (wanted: string) => topics.find(({ name }) => name === wanted);
    const connectors = await this.#connectors.read(topicOf(CONFIGS_TOPIC), signal);
    if (connectors.size === 0) return [];
    const [entries, isServed, owners] = await Promise.all([
      this.#entries.read(topicOf(STATUS_TOPIC), signal),
      hasWorker(client, signal),
      ownerStates(this.#access, [...connectors.values()], signal),
    ]);
    const byName = Map.groupBy(entries.values(), ({ name }) => name);
    const hasSink = [...connectors.values()].some(({ type }) => type === 'sink');
    const sweeps = hasSink ? openSweeps(await this.#sweeps.read(topicOf(OFFSETS_TOPIC), signal)) : [];
    const components = new Map<string, Component>();
    for (const [name, each] of [...connectors].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const key = JSON.stringify([name, each.created, each.revision, each.restarts]);
      const component = componentOf(name, each, byName.get(name) ?? [], isServed, owners.get(callerKey(each.owner)));
      const isOwn = ({ connector, plugin, created }: OpenSweep) => connector === name && plugin === each.plugin && created === each.created;
      components.set(key, { ...component, findings: [...component.findings, ...sweepFindings(name, sweeps.filter(isOwn))] });
    }
    return this.#unassigned.judge(components, environment.monotonicMs());
  }

  async groupsFromBeginning(topic: string, signal: AbortSignal): Promise<string[]> {
    const [configs] = await this.#access.client.admin.listTopics({ names: [CONFIGS_TOPIC], signal });
    const groups: string[] = [];
    for (const { group, topics, startsAtBeginning, owner } of (await this.#connectors.read(configs, signal)).values()) {
      if (group === undefined || !startsAtBeginning || !topics.includes(topic)) continue;
      // Counts the sink only if its owner may read both the topic and the group, because a configuration can name another team's topic or
      // group.
      const rights = new Rights(this.#access, owner);
      if ((await rights.allows('read', 'topic', topic, signal)) && (await rights.allows('read', 'group', group, signal)))
        groups.push(group);
    }
    return groups;
  }
}

function isKnown(json: unknown): boolean {
  return (json as { readonly version?: unknown }).version === 1;
}

function connectorOf(definition: Connector & { readonly config: Readonly<Record<string, string>> }): Connector {
  const { type, state, revision, generation, restarts, created = 0, group, config } = definition;
  const owner = ownerIn<Caller>(definition);
  const named = (key: string) => {
    const names = type === 'sink' ? (config[key] ?? '').split(',').map((each) => each.trim()) : [];
    return names.every(isTopicName) ? names : [];
  };
  const topics = named('topics');
  const deadLetterTopics = named('errors.deadletterqueue.topic.name');
  const tasks = definition.tasks?.map(() => true) ?? null;
  const startsAtBeginning = /^\s*(?:earliest\s*)?$/i.test(config['consumer.override.auto.offset.reset'] ?? '');
  const plugin = config['connector.class'] ?? '';
  return { type, plugin, state, revision, generation, restarts, tasks, created, owner, group, topics, startsAtBeginning, deadLetterTopics };
}

function entryOf(value: unknown, key: string): StatusEntry {
  const [sort, name, ...rest] = JSON.parse(key);
  return { sort, name, rest, value } as StatusEntry;
}

async function hasWorker({ admin }: Client, signal: AbortSignal): Promise<boolean> {
  try {
    return (await admin.groups.describe(WORKERS_GROUP, { signal })).members.length > 0;
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return false;
    throw error;
  }
}

function componentOf(
  name: string,
  connector: Connector,
  entries: readonly StatusEntry[],
  isServed: boolean,
  owner: OwnerState | undefined,
): Component {
  const { type, state, group, created, topics } = connector;
  const tallies = entries.flatMap((each) =>
    each.sort === 'losses' && each.value.created === created ? { ...each.value, kind: each.rest[0], unit: each.rest[1] } : [],
  );
  // Uses the stored statuses only while some worker is alive, because a worker that dies leaves its last statuses behind.
  const jobs = state === 'RUNNING' && isServed ? jobsOf(connector, entries, tallies) : [];
  const used = entries.flatMap((each) => (each.sort === 'topic' ? each.rest[0] : [])).sort();
  const [stale] = entries.flatMap((each) => (each.sort === 'stale' && each.value.created === created ? each.value : []));
  const hasFailed = jobs.some((job) => job.state === 'FAILED');
  const running = jobs.filter((job) => job.id !== undefined && job.state === 'RUNNING');
  // The lag is known only if all tasks are reading. A waiting or stalled task reports an outdated value.
  const knowsLag =
    running.length === connector.tasks?.length && running.every((job) => job.lag !== undefined && !job.waiting && !job.stalled);
  return {
    type: 'connector',
    name,
    direction: type,
    state: state === 'PAUSED' ? 'paused' : hasFailed ? 'failed' : jobs.length > 0 ? 'running' : 'stopped',
    reads: type === 'source' ? [] : topics.length > 0 ? topics : used,
    writes: type === 'source' ? used : connector.deadLetterTopics,
    groups: group === undefined ? undefined : [group],
    recordsPerSecond: sum(running, (job) => job.recordsPerSecond ?? 0),
    lag: knowsLag && type === 'sink' ? sum(running, (job) => job.lag ?? 0) : undefined,
    findings: [
      ...(state === 'RUNNING' && !isServed ? [NO_WORKER] : []),
      ...ownerFindings('connector', name, connector.owner, jobs.some((job) => job.isOwnerRemoved) ? 'removed' : owner),
      ...jobFindings(name, jobs),
      ...staleFindings(name, stale),
      ...lossFindings(tallies),
    ],
  };
}

/** Returns the statuses of a connector and its tasks, without the warnings that another finding already reports. */
function jobsOf(target: DesiredJobs, entries: readonly StatusEntry[], tallies: readonly LossTally[]): Job[] {
  const told = new Set([MISSING_TOPICS, STALE_WARNING, ...tallies.flatMap(({ warnings }) => warnings)]);
  const statuses = new Map(
    entries.flatMap((each) => (each.sort === 'connector' || each.sort === 'task' ? [[each.rest[0], each.value] as const] : [])),
  );
  return [undefined, ...(target.tasks ?? []).keys()].map((id) => {
    const status = statuses.get(id);
    const state = stateWithout(runOf(target, id), status?.run);
    const job: Job = state === undefined && status !== undefined ? status : { state: state ?? 'UNASSIGNED' };
    return {
      ...job,
      ...(id !== undefined && { id }),
      warnings: job.warnings?.filter((_, at) => !told.has(job.warningIds?.[at] ?? '')),
      missingWarning: job.warnings?.find((_, at) => job.warningIds?.[at] === MISSING_TOPICS),
    };
  });
}

/** The health finding about a source's stale tables. */
function staleFindings(connector: string, summary: StaleSummary | undefined): ComponentFinding[] {
  const first = summary?.tables[0];
  if (summary === undefined || first === undefined) return [];
  const others = summary.count > 1 ? ` and ${many(summary.count - 1, 'more table')}` : '';
  const cause = `The copies of ${first.table}${others} may differ from the source. ${first.reason}`;
  const progress = { stale: '', queued: ' Its resync has been requested.', failed: ' Its resync has failed.' }[first.state];
  const finding: ComponentFinding = {
    kind: 'connector-stale-tables',
    severity: 'degraded',
    count: summary.count,
    summary: `has ${many(summary.count, 'stale table')}`,
    cause: cause + progress,
    detail: first.failure && `${cause}${progress} ${first.failure}`,
    atMs: first.since_ms,
    remedy: staleRemedy(connector, summary),
  };
  return [finding];
}
