/**
 * The names and record formats of SQL's internal topics, so that health checks and links can read them without loading the SQL engine.
 * These names are part of the stored format.
 */
import type { Position } from './flows.ts';

/** The prefix of all topics and groups that SQL keeps for itself. */
export const SQL_PREFIX = '__flotilla_sql_';
/** The topic with SQL's catalog. `sql/catalog/catalog.ts` describes its records. */
export const CATALOG_TOPIC = '__flotilla_sql_catalog';
/** Says on which workers persistent queries have failed. A key is `APPLICATION/WORKER`, and its value is a {@link QueryFailure}. */
export const FAILURES_TOPIC = '__flotilla_sql_failures';
/** The topic with the incidents of all persistent queries. `incidents.ts` describes its records. */
export const INCIDENTS_TOPIC = '__flotilla_sql_incidents';
/** The prefix of the persistent queries' application names, and thus of their topics, groups and folders. */
export const APPLICATION_PREFIX = '__flotilla_sql_query_';
/** The default names of the processing log, as in ksqlDB. */
export const PROCESSING_LOG_TOPIC = 'default_ksql_processing_log';
export const PROCESSING_LOG_STREAM = 'KSQL_PROCESSING_LOG';

export interface QueryError {
  readonly worker: string;
  readonly atMs: number;
  /** The full error message, which may quote a record. */
  readonly message: string;
  /** The cause, without any data from a record. Older releases write neither this nor `place`. */
  readonly cause?: string | undefined;
  readonly place?: Position | undefined;
}

/** A record of {@link FAILURES_TOPIC}: the recent errors of one persistent query on one worker. */
export interface QueryFailure {
  readonly version: 1;
  readonly application: string;
  readonly revision: number;
  /** False once the query runs well again, or has stopped on this worker. */
  readonly isFailing: boolean;
  /** The recent errors, newest first. There is at least one. */
  readonly errors: readonly QueryError[];
}

/** A failure this old is ignored, because its worker must have died. Every release retries a failing query at least every 30 s. */
const STALE_MS = 90_000;

/** Returns the last error of each worker on which this revision of a query is failing now, the newest first. */
export function currentErrors(failures: readonly QueryFailure[], revision: number, nowMs: number): QueryError[] {
  return failures
    .flatMap((failure) => (failure.isFailing && failure.revision === revision ? (failure.errors[0] ?? []) : []))
    .filter(({ atMs }) => nowMs - atMs < STALE_MS)
    .sort((a, b) => b.atMs - a.atMs);
}

export function safeCauseOf({ cause = 'It has stopped with an error.' }: QueryError): string {
  return cause;
}

/** Returns the application to which a topic, a group, a folder or a key belongs, if any. */
export function applicationIn(name: string): { readonly application: string; readonly number: number } | undefined {
  const [own, number] = (name.startsWith(APPLICATION_PREFIX) && /^(\d+)_[0-9a-z]+/.exec(name.slice(APPLICATION_PREFIX.length))) || [];
  return own === undefined ? undefined : { application: APPLICATION_PREFIX + own, number: Number(number) };
}

/**
 * A step of a stored plan (see `src/sql/ksql/plan/steps.ts`), reduced to the fields that are needed to find the topics that the query
 * reads.
 */
export interface StoredStep {
  readonly source?: { readonly topic: string; readonly guess?: { readonly unseen: readonly string[] } };
  readonly input?: StoredStep;
  readonly left?: StoredStep;
  readonly right?: StoredStep;
}

/** The stored plan of a persistent query, reduced to the fields that name topics. */
export interface StoredPlan {
  readonly root: StoredStep;
  readonly sink?: { readonly topic: string } | undefined;
  readonly deadLetterTopic?: string | undefined;
}

/** Returns the sources that a step reads, directly or through other steps. */
export function storedSourcesOf(step: StoredStep | undefined): NonNullable<StoredStep['source']>[] {
  if (step === undefined) return [];
  return step.source === undefined ? [step.input, step.left, step.right].flatMap(storedSourcesOf) : [step.source];
}

/** Returns the users' topics that a persistent query reads and writes. */
export function topicsOfPlan({ root, sink, deadLetterTopic }: StoredPlan): { readonly reads: string[]; readonly writes: string[] } {
  const reads = [...new Set(storedSourcesOf(root).map(({ topic }) => topic))];
  return { reads, writes: [sink?.topic ?? [], deadLetterTopic ?? []].flat() };
}

/** The header with which a materialized view marks each record of its topic. See `sql/catalog/view-records.ts`. */
export const VIEW_HEADER = 'flotilla.view';

/**
 * The header of a view's record in JSON that has the types of its columns, as an object of {@link ColumnType}. It is there only if JSON
 * does not show them, as it does not for a date or for bytes.
 */
export const COLUMNS_HEADER = 'flotilla.columns';

/**
 * A scalar type, an array's type with the type of its items, or a struct's type. The scalars are `boolean`, `int32`, `int64`, `double`,
 * `string`, `bytes`, `date`, `time`, `timestamp`, `local-timestamp`, `iso-timestamp`, `iso-local-timestamp`, `uuid`, `json`, `numeric` and
 * `decimal(PRECISION,SCALE)`.
 */
export type ColumnType = string | readonly [ColumnType] | { readonly [field: string]: ColumnType };
