/** What happens to records that fail or come late. */
import { InvariantError } from '../../base/assert.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { formatValue } from '../../base/format-value.ts';
import { isTopicName } from '../../base/group-name.ts';
import type { Data } from '../../client/index.ts';
import { textOf } from '../state/binary.ts';
import { ReplayError } from '../state/value-guard.ts';
import { structuredValues } from '../state/values.ts';
import type { Item } from '../topology/item.ts';
import type { SourceRecord } from '../topology/node.ts';
import { invalid } from '../topology/quantities.ts';

/** `fail` stops the instance. `skip` continues without the record. `deadLetter` also writes the record to that topic, which must exist. */
export type Policy = 'fail' | 'skip' | { readonly deadLetter: string };

/** What an application does with records that fail (`onError`) or come late (`onLate`). */
export interface Policies {
  readonly onError: Policy;
  readonly onLate: Policy;
  /**
   * The steps whose grace or history the user has not chosen, by name. Nobody has agreed to lose their late records, so such a record
   * fails with the step's error, and `onError` applies.
   */
  readonly lateErrors?: ReadonlyMap<string, Error> | undefined;
  /**
   * Called for each failed record that does not stop the task, and for each record of a table that has no key. It is called even if the
   * transaction is later aborted.
   */
  readonly onFailure?: ((failure: Failure) => void) | undefined;
  /** Returns the error with which the policy `fail` stops the task, or undefined to skip the record. Default: a {@link StepFailedError}. */
  readonly stopErrorOf?: ((place: FailurePlace, cause: unknown) => Error | undefined) | undefined;
}

/** The option whose policy applies to a record: `onError` if it failed, or `onLate` if it came late. */
export type PolicyName = 'onError' | 'onLate';

/** Where a record failed. */
export interface FailurePlace {
  /** The step's name, or its method if it has none. */
  readonly step: string;
  /** The task's topic and partition. */
  readonly topic: string;
  readonly partition: number;
  /** Undefined if the record came out of a store, as a final window or an async result does. */
  readonly offset: number | undefined;
  /** The key that the record had at the step, as a short text for people. Undefined if it had none. */
  readonly key?: string | undefined;
}

const MAX_KEY_CHARS = 200;

export function keyTextOf(key: unknown): string | undefined {
  const data = dataOf(key);
  if (data === null) return undefined;
  return typeof data === 'string' ? data.slice(0, MAX_KEY_CHARS) : textOf(data.subarray(0, MAX_KEY_CHARS));
}

export function failureTextOf({ step, topic, partition, offset, key }: FailurePlace, cause: unknown): string {
  const record = `${topic}-${partition}${offset === undefined ? '' : ` at offset ${offset}`}`;
  return `The step '${step}' failed on a record of ${record}: ${sentenceOf(cause)}${key === undefined ? '' : ` Its key is '${key}'.`}`;
}

/** A record has stopped a SQL query. `code` is QUERY_FAILED. */
export class QueryFailedError extends FlotillaError {
  readonly place: FailurePlace;

  constructor(message: string, place: FailurePlace, cause: unknown) {
    super('QUERY_FAILED', message, { cause });
    this.place = place;
  }
}

/**
 * A failure that the error policy may not skip. It stops a SQL query, as it does in ksqlDB, unless the query has a dead-letter topic that
 * keeps the record.
 */
export class UnskippableError extends Error {
  constructor(what: string, cause: unknown) {
    super(`${what}: ${sentenceOf(cause)}`, { cause });
  }

  at(place: FailurePlace): FlotillaError {
    const advice = 'A query with a DEAD_LETTER_TOPIC continues without such a row.';
    return new QueryFailedError(`${failureTextOf(place, this)} ${advice}`, place, this.cause);
  }
}

/** A record failed or was late, and the policy for that is `fail`. `code` is INVALID_RECORD, and `cause` is what was thrown. */
export class StepFailedError extends FlotillaError implements FailurePlace {
  readonly step: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number | undefined;
  readonly key: string | undefined;

  constructor(place: FailurePlace, option: PolicyName, cause: unknown) {
    const { step, topic, partition, offset, key } = place;
    const advice = `To continue, set ${option} to 'skip' or { deadLetter: TOPIC }.`;
    super('INVALID_RECORD', `${failureTextOf(place, cause)} ${advice}`, { cause });
    this.step = step;
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.key = key;
  }
}

/** Records were deleted before a task read them, and the policy `onError` is `fail`. `code` is OFFSET_OUT_OF_RANGE. */
export class InputLostError extends FlotillaError {
  constructor(
    application: string,
    lost: { readonly topic: string; readonly partition: number; readonly from: number; readonly to: number },
  ) {
    const { topic, partition, from, to } = lost;
    const advice = `To continue without them, run flotilla group reset ${application} --topic ${topic}/${partition} --to ${to}.`;
    super('OFFSET_OUT_OF_RANGE', `The offsets ${from} to ${to - 1} of ${topic}-${partition} were deleted before they were read. ${advice}`);
  }
}

/** The local disk has failed. `code` is STORAGE_ERROR. */
export class StateDiskError extends FlotillaError {
  constructor(directory: string, cause: unknown) {
    const advice = 'Free some space or delete the directory, and start again. The state is restored from the cluster.';
    super('STORAGE_ERROR', `The local state in ${directory} cannot be used: ${sentenceOf(cause)} ${advice}`, { cause });
  }
}

/** Whether the error is not the record's fault, so that no policy may skip it. */
export function stopsTask(error: unknown): boolean {
  if (error instanceof ReplayError || error instanceof InputLostError) return true;
  if (error instanceof StepFailedError || error instanceof StateDiskError || error instanceof InvariantError) return true;
  return error instanceof FlotillaError && (error.code === 'STREAMS_INVALID_TOPOLOGY' || error.code === 'QUERY_FAILED');
}

/** Adds the record's position to a QUERY_FAILED error that has none yet. Returns other errors unchanged. */
export function withPlace(error: unknown, place: FailurePlace): unknown {
  const lacksPlace = error instanceof FlotillaError && error.code === 'QUERY_FAILED' && !(error instanceof QueryFailedError);
  return lacksPlace ? new QueryFailedError(error.message, place, error.cause) : error;
}

export function checkPolicy(given: unknown, option: string): Policy {
  const { deadLetter } = Object(given) as { readonly deadLetter?: unknown };
  const topic: unknown = Object(deadLetter).name ?? deadLetter;
  if (given === 'fail' || given === 'skip') return given;
  if (typeof topic === 'string' && isTopicName(topic)) return { deadLetter: topic };
  throw invalid(`${option} must be 'fail', 'skip' or { deadLetter: TOPIC }, not ${formatValue(given)}.`);
}

export function deadLetterTopicsOf({ onError, onLate }: Policies): string[] {
  return [onError, onLate].flatMap((policy) => (typeof policy === 'object' ? policy.deadLetter : []));
}

/** A record that failed: where it failed, the record itself, and the error. */
export interface Failure extends FailurePlace {
  readonly application: string;
  /**
   * The input record that was being processed. If there is none, as for a result that came out of a store, the key and value as the step
   * had them.
   */
  readonly record: SourceRecord | Item;
  readonly error: unknown;
}

export function dataOf(value: unknown): Data {
  if (value === null || typeof value === 'string' || value instanceof Uint8Array) return value;
  try {
    return structuredValues.encode(value);
  } catch {
    return formatValue(value);
  }
}
