import { FlotillaError } from '../../base/errors.ts';
import { callback, duration, oneOf, type Reads, readOptions, refused, text, whole } from '../options/values.ts';
import type { Observer } from '../telemetry/observer.ts';
import { RecordTypeError } from '../topics/topic.ts';

/** When a record that failed is tried again. Its key waits with it, and nothing else does. */
export interface RetryOptions {
  /** Tries in all. Default 5; 1: no second one; Infinity: until it succeeds. */
  readonly attempts?: number | undefined;
  /** Milliseconds before the second try, doubled before each further one. Default 100. */
  readonly backoffMs?: number | undefined;
  /** The longest wait. Default 30,000. */
  readonly maxBackoffMs?: number | undefined;
  /** Whether another try may help. Default: always. Not asked of a record that doesn't fit its topic's type: it never does. */
  readonly when?: ((error: unknown) => boolean) | undefined;
}

export interface RunOptions {
  /** Records that are handled at a time. Default 16. */
  readonly concurrency?: number | undefined;
  /**
   * What is handled one after the other: records of the same `key` (default; those without a key in no order), or of the same `partition`; `none`: nothing.
   * Whatever the order, the group's offset never passes a record that is not done.
   */
  readonly order?: 'key' | 'partition' | 'none' | undefined;
  readonly retry?: RetryOptions | undefined;
  /** A topic for records that fail for good, with why and where from in their headers. It has to exist. */
  readonly deadLetter?: string | undefined;
  /** Without `deadLetter`: `stop` (default) ends the run with a {@link RecordFailedError}; `skip` passes over the record, and the log says so. */
  readonly onFailure?: 'stop' | 'skip' | undefined;
}

export interface HandlerContext {
  /** 1 for the first time in this process. */
  readonly attempt: number;
  /** Fires when the record's partition is another's, or the subscription closes without waiting any longer. */
  readonly signal: AbortSignal;
}

/** A record failed for good, and the policy is to stop. `cause` is what the handler threw. The record is not acknowledged: it comes again. */
export class RecordFailedError extends FlotillaError {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly attempts: number;
  constructor(record: { readonly topic: string; readonly partition: number; readonly offset: number }, attempts: number, cause: unknown) {
    const { topic, partition, offset } = record;
    const times = attempts === 1 ? 'once' : `${attempts} times`;
    const reason = cause instanceof Error ? cause.message : String(cause);
    super('HANDLER_FAILED', `${topic}-${partition} at offset ${offset} failed ${times}: ${reason}`, { cause });
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.attempts = attempts;
  }
}

export interface Policy {
  readonly concurrency: number;
  readonly order: 'key' | 'partition' | 'none';
  readonly deadLetter: string | undefined;
  readonly onFailure: 'stop' | 'skip';
  /** Milliseconds until the next try; undefined: there is none. @param attempts that there were */
  readonly again: (error: unknown, attempts: number) => number | undefined;
}

const retryReads: Reads<RetryOptions> = {
  attempts: (value, name) => {
    if (typeof value === 'number' && value >= 1) return value;
    throw refused(name, 'a number from 1 on (1: no second try)', value);
  },
  backoffMs: duration,
  maxBackoffMs: duration,
  when: callback,
};

export function runReads(observer: Pick<Observer, 'warnOnce'>): Reads<RunOptions> {
  return {
    concurrency: whole(1),
    order: oneOf('key', 'partition', 'none'),
    retry: (value, name) => readOptions(observer, 'retry', value, retryReads, { within: `${name}.` }),
    deadLetter: text,
    onFailure: oneOf('stop', 'skip'),
  };
}

/** @throws FlotillaError INVALID_REQUEST */
export function policyOf(observer: Pick<Observer, 'warnOnce'>, options: unknown): Policy {
  const { concurrency = 16, order = 'key', retry = {}, deadLetter, onFailure } = readOptions(observer, 'run', options, runReads(observer));
  const { attempts = 5, backoffMs = 100, maxBackoffMs = 30_000, when = () => true } = retry;
  if (deadLetter !== undefined && onFailure !== undefined)
    throw new FlotillaError('INVALID_REQUEST', 'deadLetter and onFailure exclude each other: leave out one of the two');
  return {
    concurrency,
    order,
    deadLetter,
    onFailure: onFailure ?? 'stop',
    again: (error, tried) =>
      tried < attempts && !(error instanceof RecordTypeError) && when(error)
        ? Math.min(maxBackoffMs, backoffMs * 2 ** Math.min(tried - 1, 30))
        : undefined,
  };
}
