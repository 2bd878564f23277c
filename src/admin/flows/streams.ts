/**
 * Collects the findings about streams applications. Applications write these topics themselves, so everything read here is validated and
 * bounded.
 */
import { commandLine, quotedCommand } from '../../base/command-line.ts';
import { concurrently } from '../../base/concurrently.ts';
import { many } from '../../base/format-value.ts';
import { isTopicName } from '../../base/group-name.ts';
import { isWorkersOwn } from '../../base/internal-topics.ts';
import type { GroupOffset, TopicInfo } from '../../client/index.ts';
import type { Component, ComponentFinding, Position } from '../../contracts/flows.ts';
import { type Incident, type IncidentEntry, parseIncidentEntry } from '../../contracts/incidents.ts';
import { type InstanceReport, MANIFEST_KEY, type Manifest, streamsNames } from '../../contracts/streams-state.ts';
import type { Access } from '../compacted-log.ts';
import { LatestValues } from '../latest-values.ts';
import { offsetsAt } from '../offsets-at.ts';
import { applicationsIn, fetchInstances, unless } from '../streams.ts';
import type { Collector } from './collector.ts';
import { type Advice, lossFindings, STALLED_AFTER_MS, waitFindings, withDeadLetterTopics } from './incidents.ts';

/** The user's topics that a streams application reads and writes, as its manifest lists them. */
interface Topology extends Pick<Component, 'reads' | 'writes'> {
  /** The topics for which the application commits offsets. */
  readonly inputs: readonly string[];
}

/** The cached contents of one application's internal topics. */
interface ApplicationLogs {
  readonly topology: LatestValues<Topology>;
  readonly incidents: LatestValues<IncidentEntry>;
  /**
   * For each instance, the number of bad, late or lost records that it has reported in its status but could not store in the incidents
   * topic.
   */
  readonly unstored: LatestValues<number>;
}

/** The topics and live groups of the cluster, fetched once for each collection. */
interface ClusterSnapshot {
  readonly topics: ReadonlyMap<string, TopicInfo>;
  /** The groups that have members. */
  readonly live: ReadonlySet<string>;
  readonly signal: AbortSignal;
}

const AT_ONCE = 16;
const LIMITS = { keys: 2_000, bytes: 4 << 20 };
const MAX_TOPICS = 200;
/**
 * An application may be without an instance for this long while it restarts, before it counts as stopped. A failure stays in the findings
 * for at least this long, even if the application runs again.
 */
const RESTART_MS = 10_000;
const ADVICE: Advice = {
  skipped: {
    kind: 'streams-skipped',
    remedy: 'Fix the producer or the step. To keep such records, set onError to { deadLetter: TOPIC }.',
  },
  dead: { kind: 'streams-dead-letters', remedy: 'Read its dead letters, fix the records, and send them again.' },
  late: { kind: 'streams-late', remedy: "Check the producer's clock and delay, or raise the grace. onLate can keep such records." },
  lost: { kind: 'streams-overtaken', remedy: "Raise the topic's retention, and send the records again if their source has them." },
  keyless: { kind: 'streams-keyless', remedy: 'Let the producer set keys, or read the topic as a stream.' },
  wait: {
    kind: 'streams-waiting',
    remedy: '`flotilla streams describe` shows what each task waits for. Look there for a backlog, old timestamps or an open transaction.',
  },
};

export class StreamsCollector implements Collector {
  readonly #access: Access;
  #logs = new Map<string, ApplicationLogs>();

  constructor(access: Access) {
    this.#access = access;
  }

  async collect(signal: AbortSignal): Promise<Component[]> {
    const { client } = this.#access;
    const topics = await client.admin.listTopics({ signal });
    const names = applicationsIn(topics).filter((name) => name !== '' && !isWorkersOwn(name));
    const newLogs = () => ({
      topology: new LatestValues(client, parseTopology, LIMITS),
      incidents: new LatestValues(client, parseIncidentEntry, LIMITS),
      unstored: new LatestValues(client, parseUnstored, LIMITS),
    });
    this.#logs = new Map(names.map((name) => [name, this.#logs.get(name) ?? newLogs()]));
    if (names.length === 0) return [];
    const groups = await client.admin.groups.list({ signal, recent: true });
    const live = new Set(groups.flatMap(({ group, members }) => (members > 0 ? group : [])));
    const cluster = { topics: new Map(topics.map((topic) => [topic.name, topic])), live, signal };
    const found = new Map<string, Component | undefined>();
    await concurrently([...this.#logs], AT_ONCE, async ([name, logs]) => {
      // Skips an application if a group of the same name has members. A real application's group has none. Otherwise anybody could create a
      // topology topic to pass off a running consumer's group as an application's.
      if (!live.has(name)) found.set(name, await this.#look(name, logs, cluster).catch(unless('UNKNOWN_TOPIC_OR_PARTITION', undefined)));
    });
    return names.flatMap((name) => found.get(name) ?? []);
  }

  async #look(name: string, logs: ApplicationLogs, cluster: ClusterSnapshot): Promise<Component | undefined> {
    const { topics, live, signal } = cluster;
    const topology = (await logs.topology.read(topics.get(streamsNames.topology(name)), signal)).get(MANIFEST_KEY);
    if (topology === undefined) return undefined;
    const incidentsTopic = topics.get(streamsNames.incidents(name));
    const entries = [...(await logs.incidents.read(incidentsTopic, signal)).values()];
    const nowMs = this.#access.environment.wallMs();
    const isRunning = live.has(streamsNames.instances(name));
    const [lastFailure] = entries.flatMap(({ failure }) => failure ?? []);
    const offsets = isRunning ? [] : await this.#offsetsOf(name, signal);
    const isCurrent = (failure: Incident) => (isRunning ? nowMs - failure.atMs < RESTART_MS : !hasProgressedSince(failure, offsets));
    const failure = lastFailure !== undefined && isCurrent(lastFailure) ? lastFailure : undefined;
    const isDown = !isRunning && failure === undefined && offsets.every(({ committedAt }) => nowMs - committedAt >= RESTART_MS);
    const reported = new Set(entries.flatMap((entry) => entry.deadLetterTopics ?? []));
    const writes = [...new Set([...topology.writes, ...reported])].slice(0, MAX_TOPICS);
    // Names only dead letter topics that are in `writes`, because only those are later hidden from callers who may not describe them.
    const deadLetterTopics = writes.filter((topic) => reported.has(topic));
    const findings = [
      failure === undefined ? [] : failedFinding(failure),
      isDown ? stoppedFindings(name, await this.#unread(topology, offsets, cluster)) : [],
      isRunning ? waitFindings(entries, ADVICE, nowMs) : [],
      isRunning ? await this.#unstoredFindings(name, logs, cluster) : [],
      lossFindings(entries, withDeadLetterTopics(ADVICE, deadLetterTopics), incidentsTopic?.topicId ?? ''),
    ].flat();
    return {
      type: 'streams',
      name,
      state: isRunning ? 'running' : failure === undefined ? 'stopped' : 'failed',
      reads: topology.reads,
      writes,
      groups: [name, streamsNames.instances(name)],
      stalledAfterMs: Math.max(STALLED_AFTER_MS, ...entries.map(({ commitIntervalMs = 0 }) => 3 * commitIntervalMs)),
      findings,
    };
  }

  async #unstoredFindings(name: string, { unstored }: ApplicationLogs, { topics, signal }: ClusterSnapshot): Promise<ComponentFinding[]> {
    const counts = await unstored.read(topics.get(streamsNames.status(name)), signal);
    const members = [...counts.values()].some(Boolean) ? await fetchInstances(this.#access.client, name, signal) : [];
    for (const [id, count] of counts) if (count === 0 || !members.some(({ clientId }) => clientId === id)) unstored.values.delete(id);
    const count = [...counts.values()].reduce((sum, each) => sum + each, 0);
    return count === 0 ? [] : [unstoredFinding(name, count, [...counts.keys()].sort()[0] ?? '')];
  }

  async #offsetsOf(name: string, signal: AbortSignal): Promise<readonly GroupOffset[]> {
    return this.#access.client.admin.groups.describe(name, { signal }).then(({ offsets }) => offsets, unless('GROUP_ID_NOT_FOUND', []));
  }

  /**
   * Returns the input partitions that have unread records. Only topics in which the application has a committed offset are checked. The
   * offset proves that it may read the topic, whereas its manifest could name any topic.
   */
  async #unread({ inputs }: Topology, offsets: readonly GroupOffset[], { topics, signal }: ClusterSnapshot): Promise<Position[]> {
    const { admin } = this.#access.client;
    const committed = new Map(offsets.map(({ topic, partition, offset }) => [`${topic}/${partition}`, offset]));
    const places = inputs
      .filter((topic) => offsets.some((each) => each.topic === topic))
      .flatMap((topic) => topics.get(topic)?.partitions.map(({ partition }) => ({ topic, partition })) ?? []);
    if (places.length === 0) return [];
    const ends = await offsetsAt(admin, places, 'end', { signal, isolation: 'read_committed' });
    return places
      .map(({ topic, partition }) => ({ topic, partition, offset: committed.get(`${topic}/${partition}`) ?? 0 }))
      .filter(({ offset }, at) => offset < (ends[at] ?? 0));
  }
}

/** Extracts the user's topics from an application's manifest. Throws if the manifest has the wrong shape. */
function parseTopology(json: unknown, key: string): Topology | undefined {
  if (key !== MANIFEST_KEY) return undefined;
  const { steps, pieces, repartitions } = json as Manifest;
  const isUsers = (topic: unknown): topic is string =>
    typeof topic === 'string' && isTopicName(topic) && !Object.hasOwn(repartitions, topic);
  const usersOf = (topics: readonly unknown[]) => [...new Set(topics.filter(isUsers))].slice(0, MAX_TOPICS);
  return {
    reads: usersOf(steps.filter(({ kind }) => kind !== 'to').map(({ topic }) => topic)),
    writes: usersOf(steps.filter(({ kind }) => kind === 'to').map(({ topic }) => topic)),
    inputs: usersOf(pieces.flatMap(({ inputs }) => inputs)),
  };
}

function parseUnstored(json: unknown): number | undefined {
  const { storesIncidents, tasks } = json as InstanceReport;
  const count = storesIncidents ? 0 : tasks.reduce((sum, { failed, late, lost = 0 }) => sum + failed + late + lost, 0);
  return Number.isSafeInteger(count) && count >= 0 ? count : undefined;
}

function unstoredFinding(name: string, count: number, series: string): ComponentFinding {
  const grant = commandLine`flotilla acl add USER create,read,write topic:${streamsNames.incidents(name)}`;
  return {
    kind: 'streams-losses-unstored',
    severity: 'degraded',
    count,
    summary: `has had ${many(count, 'bad, late or lost record')}`,
    cause: 'It cannot use the topic for its incidents, so a restart loses this count.',
    remedy: `Its log has the causes. Give its user the rights with \`${grant}\`.`,
    series,
  };
}

/** True if the application has committed progress since the failure, so that the failure is not the reason why it has no instance now. */
function hasProgressedSince({ atMs, place }: Incident, offsets: readonly GroupOffset[]): boolean {
  if (place === undefined) return offsets.some(({ committedAt }) => committedAt > atMs + RESTART_MS);
  return offsets.some(
    ({ topic, partition, offset, committedAt }) =>
      topic === place.topic && partition === place.partition && offset > place.offset && committedAt > atMs,
  );
}

function failedFinding(failure: Incident): ComponentFinding {
  const remedy = `Fix the cause, and start it again.${failure.place === undefined ? '' : ' onError and onLate can pass over such records.'}`;
  return { ...failure, kind: 'streams-failed', severity: 'degraded', count: 1, summary: 'has failed', remedy };
}

function stoppedFindings(name: string, unread: readonly Position[]): ComponentFinding[] {
  return unread.slice(0, 1).map((place) => ({
    kind: 'streams-stopped',
    severity: 'degraded',
    count: unread.length,
    summary: `has no instance, and records wait in ${many(unread.length, 'partition')}`,
    cause: 'Its instances were stopped, have crashed, or cannot reach the cluster.',
    place,
    remedy: `Start an instance. If nobody needs the application, delete its state with ${quotedCommand`flotilla streams reset ${name}`}.`,
  }));
}
