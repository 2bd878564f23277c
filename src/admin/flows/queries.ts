import { many } from '../../base/format-value.ts';
import { WORKERS_GROUP } from '../../base/internal-topics.ts';
import type { TopicInfo } from '../../client/index.ts';
import type { Component, ComponentFinding } from '../../contracts/flows.ts';
import { byApplication, type FieldNote, type IncidentEntry, parseIncidentEntry } from '../../contracts/incidents.ts';
import {
  CATALOG_TOPIC,
  currentErrors,
  FAILURES_TOPIC,
  INCIDENTS_TOPIC,
  type QueryError,
  type QueryFailure,
  safeCauseOf,
  storedSourcesOf,
  topicsOfPlan,
} from '../../contracts/sql-state.ts';
import { ownerIn } from '../../contracts/stored-owner.ts';
import { streamsNames } from '../../contracts/streams-state.ts';
import type { Access } from '../compacted-log.ts';
import { LatestValues } from '../latest-values.ts';
import { type Caller, callerKey } from '../rights.ts';
import type { Collector } from './collector.ts';
import { type Advice, lossFindings, STALLED_AFTER_MS, waitFindings, withDeadLetterTopics } from './incidents.ts';
import { type OwnerState, ownerFindings, ownerStates } from './owners.ts';
import { fieldFindings } from './query-fields.ts';
import { findTrimmed, rebuildAdviceIn, rulesFindings } from './query-rules.ts';

/** A stored SQL query, reduced to what the health findings need. `unseen` lists the fields that it names but that no sampled record had. */
interface Query extends Pick<Component, 'reads' | 'writes'> {
  readonly id: string;
  readonly application: string;
  readonly revision: number;
  readonly owner: Caller;
  readonly isPaused: boolean;
  readonly uncopiedTopic: string | undefined;
  readonly deadLetterTopics: readonly string[];
  readonly unseen: readonly FieldNote[];
}

/** What the cluster currently reports about one query. */
interface QueryStatus {
  readonly errors: readonly QueryError[];
  readonly incidents: readonly IncidentEntry[];
  readonly missingTopics: readonly string[];
  readonly trimmedTopics: ReadonlySet<string> | undefined;
  readonly ownerState: OwnerState | undefined;
  readonly hasWorker: boolean;
  readonly nowMs: number;
}

const ADVICE: Advice = {
  skipped: {
    kind: 'query-skipped',
    remedy: 'Such rows are missing, or have NULL where an expression failed. Fix the producer or the query. DEAD_LETTER_TOPIC keeps them.',
  },
  dead: { kind: 'query-dead-letters', remedy: 'Read its DEAD_LETTER_TOPIC, fix the records, and send them again.' },
  late: { kind: 'query-late', remedy: "Check the producer's clock and delay, or create the query with a longer GRACE PERIOD." },
  lost: { kind: 'query-overtaken', remedy: "Raise the topic's retention, and send the records again if their source has them." },
  keyless: { kind: 'query-keyless', remedy: 'Let the producer set keys, or declare the topic as a stream.' },
  wait: {
    kind: 'query-waiting',
    remedy: "EXPLAIN with the query's id shows what each task waits for. Look there for a backlog, old timestamps or an open transaction.",
  },
};

export class QueryCollector implements Collector {
  readonly #access: Access;
  readonly #queries: LatestValues<Query>;
  readonly #failures: LatestValues<QueryFailure>;
  readonly #incidents: LatestValues<IncidentEntry>;

  constructor(access: Access) {
    const { client } = access;
    this.#access = access;
    this.#queries = new LatestValues(client, parseQuery);
    this.#failures = new LatestValues(client, (json) => (Object(json).version === 1 ? (json as QueryFailure) : undefined));
    this.#incidents = new LatestValues(client, parseIncidentEntry);
  }

  async collect(signal: AbortSignal): Promise<Component[]> {
    const { client, environment } = this.#access;
    const own = await client.admin.listTopics({ names: [CATALOG_TOPIC, FAILURES_TOPIC, INCIDENTS_TOPIC], signal });
    const topicOf = (name: string) => own.find((topic) => topic.name === name);
    const queries = [...(await this.#queries.read(unlessMirror(topicOf(CATALOG_TOPIC)), signal)).values()];
    if (queries.length === 0) return [];
    const [failures, incidents, topics, groups, owners] = await Promise.all([
      this.#failures.read(topicOf(FAILURES_TOPIC), signal).then(byApplication),
      this.#incidents.read(topicOf(INCIDENTS_TOPIC), signal).then(byApplication),
      client.admin.listTopics({ names: [...new Set(queries.flatMap(({ reads, writes }) => [...reads, ...writes]))], signal }),
      client.admin.groups.list({ signal, recent: true }),
      ownerStates(this.#access, queries, signal),
    ]);
    const outdated = queries.filter((query) => rebuildAdviceIn(incidents.get(query.application) ?? [], query) !== undefined);
    const inputs = topics.filter(({ name }) => outdated.some(({ reads }) => reads.includes(name)));
    // A partition without a leader must not hide the other findings.
    const trimmedTopics = await findTrimmed(client, inputs, signal).catch(() => undefined);
    const existing = new Set(topics.map(({ name }) => name));
    const live = new Set(groups.flatMap(({ group, members }) => (members > 0 ? group : [])));
    const nowMs = environment.wallMs();
    return queries.map((query) => {
      const { application, revision, reads, writes, owner } = query;
      return componentOf(query, {
        errors: currentErrors(failures.get(application) ?? [], revision, nowMs),
        incidents: incidents.get(application) ?? [],
        missingTopics: [...reads, ...writes].filter((topic) => !existing.has(topic)),
        trimmedTopics,
        ownerState: owners.get(callerKey(owner)),
        hasWorker: live.has(WORKERS_GROUP) || live.has(streamsNames.instances(application)),
        nowMs,
      });
    });
  }

  /**
   * Returns the groups of all queries that read the topic. A query that starts at the end has those offsets committed before it is stored,
   * so a missing offset always means the beginning.
   */
  async groupsFromBeginning(topic: string, signal: AbortSignal): Promise<string[]> {
    const [catalog] = await this.#access.client.admin.listTopics({ names: [CATALOG_TOPIC], signal });
    const queries = [...(await this.#queries.read(unlessMirror(catalog), signal)).values()];
    return queries.filter(({ reads }) => reads.includes(topic)).map(({ application }) => application);
  }
}

/** Hides a catalog that is a mirror. Its queries run at the link's source, whose health reports on them. */
function unlessMirror(catalog: TopicInfo | undefined): TopicInfo | undefined {
  return catalog?.mirror === undefined ? catalog : undefined;
}

function parseQuery(json: unknown): Query | undefined {
  const { version, query } = Object(json);
  if (version !== 1 || query === undefined) return undefined;
  const { id, application, revision, isPaused, uncopiedTopic, plan } = query;
  const owner = ownerIn<Caller>(query);
  const deadLetterTopics = [plan.deadLetterTopic ?? []].flat();
  const sources = storedSourcesOf(plan.root);
  const unseen = sources.flatMap(({ topic, guess }) => guess?.unseen.map((path) => ({ topic, path })) ?? []);
  return { id, application, revision, owner, isPaused, uncopiedTopic, unseen, ...topicsOfPlan(plan), deadLetterTopics };
}

function componentOf(query: Query, facts: QueryStatus): Component {
  const { id, application, reads, writes, isPaused } = query;
  const { incidents, ownerState, hasWorker, nowMs } = facts;
  const failure = isPaused || ownerState === 'removed' ? undefined : failureOf(id, facts);
  const hasFailed = failure !== undefined || ownerState === 'removed';
  const state = isPaused ? 'paused' : hasFailed ? 'failed' : hasWorker ? 'running' : 'stopped';
  const findings = [
    ownerFindings('query', query.id, query.owner, ownerState),
    failure ?? [],
    isPaused ? uncopiedFindings(query) : [],
    state === 'stopped' ? NO_WORKER : [],
    state === 'running' ? waitFindings(incidents, ADVICE, nowMs) : [],
    lossFindings(incidents, withDeadLetterTopics(ADVICE, query.deadLetterTopics), application),
    fieldFindings(query, incidents),
    rulesFindings(query, incidents, facts.trimmedTopics),
  ].flat();
  const groups = [application, streamsNames.instances(application)];
  return { type: 'query', name: id, state, reads, writes, groups, stalledAfterMs: STALLED_AFTER_MS, findings };
}

function uncopiedFindings({ id, uncopiedTopic }: Query): ComponentFinding[] {
  if (uncopiedTopic === undefined) return [];
  const cause = `The topic ${uncopiedTopic} was not promoted together with the query, so the query's state and offsets may not fit it.`;
  const remedy = `To continue although results may be missing or repeated, provide the topic and run RESUME ${id}. Otherwise create the query again.`;
  return [{ kind: 'query-failed', severity: 'degraded', count: 1, summary: 'was paused after a switch of clusters', cause, remedy }];
}

const NO_WORKER: ComponentFinding = {
  kind: 'query-no-worker',
  severity: 'degraded',
  count: 1,
  summary: 'has no worker',
  cause: 'No worker is alive.',
  remedy: 'Start one with `flotilla worker`.',
};

const FAILURE_REMEDY = 'It continues by itself once the cause is gone. If that is in its statement, use CREATE OR REPLACE or TERMINATE.';

function recordRemedyOf(id: string): string {
  const resume = `RESUME \`${id.replaceAll('`', '``')}\` WITH (DEAD_LETTER_TOPIC = 'failed')`;
  return `Correct the query with CREATE OR REPLACE. Or set such records aside, and continue, with ${resume}.`;
}

function failureOf(id: string, { errors, missingTopics }: QueryStatus): ComponentFinding | undefined {
  const failed = { kind: 'query-failed', severity: 'degraded' } as const;
  if (missingTopics.length > 0) {
    return {
      ...failed,
      count: missingTopics.length,
      summary: `lacks ${many(missingTopics.length, 'topic')}`,
      cause: `The topic ${missingTopics[0]} does not exist.`,
      remedy: 'Create the topic again, or TERMINATE the query.',
    };
  }
  const [last] = errors;
  if (last === undefined) return undefined;
  return {
    ...failed,
    count: errors.length,
    summary: `has failed on ${many(errors.length, 'worker')}`,
    cause: safeCauseOf(last),
    detail: last.message,
    place: last.place,
    atMs: last.atMs,
    remedy: last.place === undefined ? FAILURE_REMEDY : recordRemedyOf(id),
  };
}
