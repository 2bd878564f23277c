/** The connectors, from the workers' topics. It needs the right to read those, but no worker. */

import { concurrently } from '../../base/concurrently.ts';
import { MISSING_TOPICS, type Tally } from '../../base/connect-losses.ts';
import { CONFIGS_TOPIC, type Run, runOf, STATUS_TOPIC, stateWithout, type Target } from '../../base/connect-state.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Component } from '../../base/flows.ts';
import { isTopicName } from '../../base/group-name.ts';
import { WORKERS_GROUP } from '../../base/internal-topics.ts';
import { ownerIn } from '../../base/stored-owner.ts';
import type { Client } from '../../client/index.ts';
import { readStable } from '../committed-records.ts';
import type { Access } from '../compacted-log.ts';
import { type Caller, callerKey, Rights } from '../rights.ts';
import type { Collector } from './collector.ts';
import { type Counted, type Job, jobFindings, lossFindings, NO_WORKER, type OwnerState, ownerFindings } from './connector-findings.ts';

const OWNERS_AT_ONCE = 32;
const utf8 = new TextDecoder();

/** What is kept of a definition. The rest has secrets. */
interface Connector extends Target {
  readonly type: 'source' | 'sink';
  readonly created?: number;
  readonly owner: Caller;
  readonly group?: string | undefined;
  /** Empty unless the configuration spells out a sink's topics. */
  readonly topics: readonly string[];
  readonly deadLetterTopics: readonly string[];
}

/** A record of the status topic, with the parts of its key. src/connect/cluster/status-log.ts has the format. */
type Entry = { readonly name: string } & (
  | { readonly sort: 'connector' | 'task'; readonly rest: readonly [number?]; readonly value: Job & { readonly run: Run } }
  | { readonly sort: 'topic'; readonly rest: readonly [string] }
  | { readonly sort: 'losses'; readonly rest: readonly [Counted['kind'], Counted['unit']]; readonly value: Tally }
);

export class ConnectorCollector implements Collector {
  readonly #access: Access;
  readonly #connectors = new Latest(CONFIGS_TOPIC, connectorOf);
  readonly #entries = new Latest(STATUS_TOPIC, entryOf);
  /** By `callerKey`. Each remembers its answer for a few seconds. */
  #rights = new Map<string, Rights>();

  constructor(access: Access) {
    this.#access = access;
  }

  async collect(signal: AbortSignal): Promise<Component[]> {
    const { client } = this.#access;
    const connectors = await this.#connectors.read(client, signal);
    if (connectors.size === 0) return [];
    const [entries, isServed, owners] = await Promise.all([
      this.#entries.read(client, signal),
      hasWorker(client, signal),
      this.#ownersOf([...connectors.values()], signal),
    ]);
    const byName = Map.groupBy(entries.values(), ({ name }) => name);
    return [...connectors]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, each]) => componentOf(name, each, byName.get(name) ?? [], isServed, owners.get(callerKey(each.owner))));
  }

  async #ownersOf(connectors: readonly Connector[], signal: AbortSignal): Promise<Map<string, OwnerState>> {
    const owners = new Map(connectors.map(({ owner }) => [callerKey(owner), owner]));
    this.#rights = new Map(Array.from(owners, ([key, owner]) => [key, this.#rights.get(key) ?? new Rights(this.#access, owner)]));
    const states = new Map<string, OwnerState>();
    await concurrently([...this.#rights], OWNERS_AT_ONCE, async ([key, rights]) => void states.set(key, await rights.ownerState(signal)));
    return states;
  }
}

/** The latest value of each key in one of the workers' topics. A later call reads only the records that are new. */
class Latest<Kept> {
  readonly #topic: string;
  readonly #keep: (value: never, key: string) => Kept;
  readonly #entries = new Map<string, Kept>();
  #topicId: string | undefined;
  #position = 0;

  constructor(topic: string, keep: (value: never, key: string) => Kept) {
    this.#topic = topic;
    this.#keep = keep;
  }

  async read(client: Client, signal: AbortSignal): Promise<ReadonlyMap<string, Kept>> {
    const [topic] = await client.admin.listTopics({ names: [this.#topic], internal: true, signal });
    if (topic?.topicId !== this.#topicId) {
      [this.#topicId, this.#position] = [topic?.topicId, 0];
      this.#entries.clear();
    }
    if (topic === undefined) return this.#entries;
    // Most records are old statuses, so only the last of each key is parsed.
    const newest = new Map<string, Uint8Array | null>();
    const reading = { topic: this.#topic, partition: 0, from: this.#position, signal };
    const position = await readStable(client, reading, ({ key, value }) => newest.set(utf8.decode(key ?? undefined), value));
    // A call that its caller has given up may end after a later one.
    if (position <= this.#position) return this.#entries;
    this.#position = position;
    for (const [key, value] of newest) this.#apply(key, value);
    return this.#entries;
  }

  #apply(key: string, value: Uint8Array | null): void {
    try {
      const whole = value === null ? undefined : JSON.parse(utf8.decode(value));
      if (whole === undefined) this.#entries.delete(key);
      else if (whole?.version === 1) this.#entries.set(key, this.#keep(whole as never, key));
    } catch {
      // The workers skip such a record too, and log it.
    }
  }
}

function connectorOf(definition: Connector & { readonly config: Readonly<Record<string, string>> }): Connector {
  const { type, state, revision, generation, restarts, created = 0, group, config } = definition;
  const owner = ownerIn<Caller>(definition);
  const named = (key: string) => {
    const names = type === 'sink' ? (config[key] ?? '').split(',').map((each) => each.trim()) : [];
    return names.every(isTopicName) ? names : [];
  };
  const [topics, deadLetterTopics] = [named('topics'), named('errors.deadletterqueue.topic.name')];
  const tasks = definition.tasks?.map(() => true) ?? null;
  return { type, state, revision, generation, restarts, tasks, created, owner, group, topics, deadLetterTopics };
}

function entryOf(value: unknown, key: string): Entry {
  const [sort, name, ...rest] = JSON.parse(key);
  return { sort, name, rest, value } as Entry;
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
  entries: readonly Entry[],
  isServed: boolean,
  owner: OwnerState | undefined,
): Component {
  const { type, state, group, created, topics } = connector;
  const tallies = entries.flatMap((each) =>
    each.sort === 'losses' && each.value.created === created ? { ...each.value, kind: each.rest[0], unit: each.rest[1] } : [],
  );
  // A worker that dies leaves its last statuses behind, so they count only while one is alive.
  const jobs = state === 'RUNNING' && isServed ? jobsOf(connector, entries, tallies) : [];
  const used = entries.flatMap((each) => (each.sort === 'topic' ? each.rest[0] : [])).sort();
  const hasFailed = jobs.some((job) => job.state === 'FAILED');
  const running = jobs.filter((job) => job.id !== undefined && job.state === 'RUNNING');
  // A task that does not read knows only its last lag.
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
    recordsPerSecond: running.reduce((sum, job) => sum + (job.recordsPerSecond ?? 0), 0),
    lag: knowsLag && type === 'sink' ? running.reduce((sum, job) => sum + (job.lag ?? 0), 0) : undefined,
    findings: [
      ...(state === 'RUNNING' && !isServed ? [NO_WORKER] : []),
      ...ownerFindings(name, connector.owner.principal, jobs.some((job) => job.isOwnerRemoved) ? 'removed' : owner, state === 'RUNNING'),
      ...jobFindings(name, jobs),
      ...lossFindings(tallies),
    ],
  };
}

/** It takes out the warnings that another finding tells of. */
function jobsOf(target: Target, entries: readonly Entry[], tallies: readonly Tally[]): Job[] {
  const told = new Set([MISSING_TOPICS, ...tallies.flatMap(({ warnings }) => warnings)]);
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
