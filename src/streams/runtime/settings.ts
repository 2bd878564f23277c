/** The options of an application and of an instance, and their defaults. */
import { formatValue } from '../../base/format-value.ts';
import { checkName, checkOptions } from '../dsl/graph.ts';
import { DEFAULT_QUIET_AFTER_MS } from '../merge/merge.ts';
import { checkPolicy, type Policies, type Policy } from '../task/policy.ts';
import { countOf, type Duration, invalid, millisecondsOf, sizeOf } from '../topology/quantities.ts';

/** What decides an application's results. All its instances should agree on these. */
export interface StreamsOptions {
  /** What to do with a record that cannot be decoded or encoded, or on which one of your functions throws. Default: `fail`. */
  readonly onError?: Policy | undefined;
  /** What to do with a record whose windows have all closed. Default: `skip`. Late records are always counted. */
  readonly onLate?: Policy | undefined;
  /**
   * When a task has had nothing to read for this long, its stream time moves on with the clock, so that its windows close. Records that
   * come afterwards may then be late. Default: only records move stream time.
   */
  readonly idleAfter?: Duration | undefined;
  /**
   * How long a record waits for another partition that has nothing to read. After that, event time may advance without that partition, and
   * its later records count as late unless they are within the grace period. With `'never'`, windows and joins of streams wait for every
   * partition, and the clock reports no record as unmatched. Default: 1 s.
   */
  readonly quietAfter?: Duration | 'never' | undefined;
  /**
   * How far a record's time may be ahead of the clock. A record beyond that fails at the steps that use time, and goes to `onError`.
   * Default: 1 hour.
   */
  readonly maxTimeAhead?: Duration | 'unlimited' | undefined;
  /** The names of steps that were removed, and whose state may be lost. Without it, the edited application refuses to start. */
  readonly drop?: readonly string[] | undefined;
}

export interface StartOptions {
  /**
   * Where the local copy of the state is kept. Instances may share it. If it is lost, the state is restored from the cluster. With false,
   * all state is kept in memory, outside of the budget, which suits tests. Default: `flotilla-state` in the working directory.
   */
  readonly directory?: string | false | undefined;
  /** The budget for caches and buffers, whatever the size of the state: bytes, or a text such as `'1GiB'`. Default: 128 MiB. */
  readonly memory?: number | string | undefined;
  /** How many other instances keep a current copy of each task's state. Default: 1. */
  readonly standbys?: number | undefined;
  /** The shortest time between two commits of a task. Results become visible at a commit. Default: 100 ms. */
  readonly commitInterval?: Duration | undefined;
  /** When an instance has been silent for this long, its tasks move. None of your functions may block that long. Default: 3 s. */
  readonly sessionTimeout?: Duration | undefined;
  /** The address at which other instances reach this one's `handler`. Without it, they cannot query its state. */
  readonly url?: string | undefined;
  /** Ends the start with ABORTED. It has no effect afterwards. */
  readonly signal?: AbortSignal | undefined;
}

/** The parsed {@link StreamsOptions}, with their defaults. */
export interface ApplicationSettings {
  readonly policies: Policies;
  readonly idleAfterMs: number | undefined;
  /** The option `quietAfter`, with infinity for `never`. */
  readonly quietAfterMs: number;
  /** The option `maxTimeAhead`. Undefined if it was not set, and infinity for `unlimited`. */
  readonly maxTimeAheadMs: number | undefined;
  readonly drop: readonly string[];
}

/** The parsed {@link StartOptions}, with their defaults. */
export interface InstanceSettings {
  readonly directory: string | false;
  readonly memory: MemoryShares;
  readonly standbys: number;
  readonly commitIntervalMs: number;
  readonly sessionTimeoutMs: number;
  readonly url: string | undefined;
}

/** How the memory budget is divided, in bytes. A tenth is left over for garbage that has not been collected yet. */
export interface MemoryShares {
  /** For the decoded values that the stores cache. */
  readonly cache: number;
  /** Committed changes that are not on the disk yet. */
  readonly unsaved: number;
  readonly disk: number;
  /** The outputs and changes of the next commits. Those of the commits in flight take as much again. */
  readonly pending: number;
  /** For records that were fetched, but not processed yet. */
  readonly fetched: number;
  /** For records that are buffered until their turn in event-time order. What they use is subtracted from the cache's share. */
  readonly waiting: number;
}

const MIN_MEMORY_BYTES = 8 << 20;

export function applicationSettings(options: StreamsOptions | undefined): ApplicationSettings {
  const known = ['onError', 'onLate', 'idleAfter', 'quietAfter', 'maxTimeAhead', 'drop'];
  const read = checkOptions(options, known, 'defineStreams');
  const { onError = 'fail', onLate = 'skip', idleAfter, quietAfter = DEFAULT_QUIET_AFTER_MS, maxTimeAhead, drop = [] } = read;
  const limitOf = (given: Duration, name: string, none: string) =>
    given === none ? Number.POSITIVE_INFINITY : millisecondsOf(given, `${name}, unless it is '${none}',`);
  if (!Array.isArray(drop)) throw invalid(`drop must be a list of names, not ${formatValue(drop)}.`);
  return {
    policies: { onError: checkPolicy(onError, 'onError'), onLate: checkPolicy(onLate, 'onLate') },
    idleAfterMs: idleAfter === undefined ? undefined : millisecondsOf(idleAfter, 'idleAfter', 1),
    quietAfterMs: limitOf(quietAfter, 'quietAfter', 'never'),
    maxTimeAheadMs: maxTimeAhead === undefined ? undefined : limitOf(maxTimeAhead, 'maxTimeAhead', 'unlimited'),
    drop: drop.map((name) => checkName(name, 'A name in drop')),
  };
}

export function instanceSettings(options: StartOptions | undefined): InstanceSettings {
  const known = ['directory', 'memory', 'standbys', 'commitInterval', 'sessionTimeout', 'url', 'signal'];
  const read = checkOptions(options, known, 'start');
  const { directory = 'flotilla-state', memory = '128MiB', standbys = 1, commitInterval = 100, sessionTimeout = '3s', url } = read;
  if (directory !== false && (typeof directory !== 'string' || directory === ''))
    throw invalid(`directory must be a path or false, not ${formatValue(directory)}.`);
  if (url !== undefined && !(URL.canParse(url) && /^https?:/.test(url)))
    throw invalid(`url must be like 'http://10.0.0.5:3000/streams', not ${formatValue(url)}.`);
  const bytes = sizeOf(memory, 'memory', MIN_MEMORY_BYTES);
  return {
    directory,
    url,
    standbys: countOf(standbys, 'standbys', 0),
    memory: {
      cache: bytes * 0.3,
      unsaved: bytes * 0.15,
      disk: bytes * 0.15,
      pending: bytes * 0.1,
      fetched: bytes * 0.1,
      waiting: bytes * 0.2,
    },
    commitIntervalMs: millisecondsOf(commitInterval, 'commitInterval'),
    sessionTimeoutMs: millisecondsOf(sessionTimeout, 'sessionTimeout', 1),
  };
}
