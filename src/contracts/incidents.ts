/**
 * What has gone wrong in streams applications, in a compacted topic that the first record creates. Each application has its own, and all
 * SQL queries share one. Values are JSON with `version: 1` and the field that the key names. Add fields, and never change one.
 *
 *   APPLICATION/losses/TASK        the task's totals, written in the transaction of the work that they count
 *   APPLICATION/wait/TASK          written again while it lasts, and deleted afterwards
 *   APPLICATION/failure            why an instance stopped, until one runs well again
 *   APPLICATION/seenField/FIELD    SQL: a record has had a field that none had when the query was planned
 *   APPLICATION/omittedField/N     SQL: a record has had a field that the query's `*` lacks
 *   APPLICATION/hasTruncatedTime   SQL: the query has dropped a time's digits beyond milliseconds
 *   APPLICATION/rebuild            SQL: the query was planned by rules that can give wrong results
 *   APPLICATION/commitIntervalMs   only if it is so long that the application would look stalled
 */

import { isTopicName } from '../base/group-name.ts';
import type { Position } from './flows.ts';

/**
 * The kinds of records that a streams task did not process. `lost` records were deleted before the task read them. `keyless` ones are
 * records of a table that have no key.
 */
export const LOSS_KINDS = ['skipped', 'dead', 'late', 'lost', 'keyless'] as const;
/** Why a streams task did not process a record. {@link LOSS_KINDS} lists the reasons. */
export type LossKind = (typeof LOSS_KINDS)[number];

/** Something that went wrong in a streams application: when, why, and at which record. */
export interface Incident {
  readonly atMs: number;
  /** The cause, without any data from a record. */
  readonly cause: string;
  /** The cause in full, which may quote a record. */
  readonly detail?: string | undefined;
  readonly place?: Position | undefined;
}

/** The number of records that were lost in one way, with the details of the most recent incident. */
export interface Loss extends Incident {
  readonly count: number;
}

/** A task's counts of the records that it did not process, by reason. */
export type Losses = { readonly [Kind in LossKind]?: Loss | undefined };

/** Reports that a task is deliberately leaving records unprocessed for now. */
export interface TaskWait extends Incident {
  /** True if the task has also done nothing else for a long time. */
  readonly isStuck: boolean;
}

/** A field of a topic's records, such as `customer.city`. */
export interface FieldNote {
  readonly topic: string;
  readonly path: string;
}

/** Names the fields in a sentence, such as `the field coupon of orders`. */
export function fieldListText(notes: readonly FieldNote[]): string {
  const texts = new Set(notes.map(({ topic, path }) => `${path} of ${topic}`));
  return `the ${texts.size === 1 ? 'field' : 'fields'} ${[...texts].join(', ')}`;
}

/** Why a SQL query should be rebuilt, and how. Only `script` may contain a literal of the query. */
export interface RebuildAdvice {
  readonly cause: string;
  readonly steps: string;
  /** All statements in one line, unless they do not fit into one. */
  readonly script: string | undefined;
}

/** The value of one record in the incidents topic. */
export interface IncidentEntry {
  readonly losses?: Losses | undefined;
  /** Written together with `losses`: the topics to which the application writes its dead letters. */
  readonly deadLetterTopics?: readonly string[] | undefined;
  readonly wait?: TaskWait | undefined;
  readonly failure?: Incident | undefined;
  readonly commitIntervalMs?: number | undefined;
  readonly seenField?: FieldNote | undefined;
  readonly omittedField?: FieldNote | undefined;
  readonly hasTruncatedTime?: true | undefined;
  readonly rebuild?: RebuildAdvice | undefined;
  /** Written together with `omittedField`, `hasTruncatedTime` and `rebuild`: the query's revision. */
  readonly revision?: number | undefined;
}

export const MAX_INCIDENT_CHARS = 1_000;
/** How often a waiting task rewrites its `TaskWait` entry in the incidents topic. */
export const WAIT_REPORT_MS = 5_000;

export function incidentKey(application: string, field: keyof IncidentEntry, task?: string): string {
  return `${application}/${field}${task === undefined ? '' : `/${task}`}`;
}

export function incidentText(entry: IncidentEntry): string {
  return JSON.stringify({ version: 1, ...entry });
}

/** Groups the values of keys that begin with `APPLICATION/`. */
export function byApplication<Entry>(entries: ReadonlyMap<string, Entry>): Map<string, Entry[]> {
  const groups = new Map<string, Entry[]>();
  for (const [key, entry] of entries) {
    const application = key.slice(0, key.indexOf('/'));
    if (!groups.has(application)) groups.set(application, []);
    groups.get(application)?.push(entry);
  }
  return groups;
}

/** Adds the counts of each kind up, and keeps its newest incident. */
export function sumOfLosses(all: readonly (Losses | undefined)[]): Losses {
  const sums: Partial<Record<LossKind, Loss>> = {};
  for (const kind of LOSS_KINDS) {
    for (const loss of all.flatMap((losses) => losses?.[kind] ?? [])) {
      const sum = sums[kind];
      sums[kind] = sum === undefined ? loss : { ...(loss.atMs >= sum.atMs ? loss : sum), count: sum.count + loss.count };
    }
  }
  return sums;
}

/** Parses an entry of the incidents topic. It drops fields of the wrong shape, because an application can write anything there. */
export function parseIncidentEntry(json: unknown): IncidentEntry | undefined {
  const { version, losses, deadLetterTopics, wait, failure, commitIntervalMs, seenField, omittedField, hasTruncatedTime, revision } =
    Object(json);
  if (version !== 1) return undefined;
  const waiting = parseIncident(wait);
  return {
    losses: Object.fromEntries(LOSS_KINDS.map((kind) => [kind, parseLoss(losses?.[kind])])),
    deadLetterTopics: Array.isArray(deadLetterTopics) ? deadLetterTopics.slice(0, 2).filter(isText).filter(isTopicName) : undefined,
    wait: waiting && { ...waiting, isStuck: wait.isStuck === true },
    failure: parseIncident(failure),
    commitIntervalMs: isCount(commitIntervalMs) ? commitIntervalMs : undefined,
    seenField: parseFieldNote(seenField),
    omittedField: parseFieldNote(omittedField),
    hasTruncatedTime: hasTruncatedTime === true || undefined,
    rebuild: parseRebuildAdvice(Object(json).rebuild),
    revision: isCount(revision) ? revision : undefined,
  };
}

/** The largest count or time that is accepted in an entry. It is the highest time that a Date can hold. */
const MAX_COUNT = 8.64e15;
const isCount = (value: unknown): value is number => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= MAX_COUNT;
const isText = (value: unknown): value is string => typeof value === 'string' && value.length <= MAX_INCIDENT_CHARS;

function parseFieldNote(json: unknown): FieldNote | undefined {
  const { topic, path } = Object(json);
  return isText(topic) && isText(path) ? { topic, path } : undefined;
}

function parseRebuildAdvice(json: unknown): RebuildAdvice | undefined {
  const { cause, steps, script } = Object(json);
  return isText(cause) && isText(steps) ? { cause, steps, script: isText(script) ? script : undefined } : undefined;
}

function parseLoss(json: unknown): Loss | undefined {
  const incident = parseIncident(json);
  const { count } = Object(json);
  return incident !== undefined && isCount(count) ? { ...incident, count } : undefined;
}

function parseIncident(json: unknown): Incident | undefined {
  const { atMs, cause, detail, place } = Object(json);
  if (!isCount(atMs) || !isText(cause)) return undefined;
  const { topic, partition, offset } = Object(place);
  const isPlace = isText(topic) && isCount(partition) && isCount(offset);
  return { atMs, cause, detail: isText(detail) ? detail : undefined, place: isPlace ? { topic, partition, offset } : undefined };
}
