import { FlotillaError } from '../../base/errors.ts';
import type { FetcherOptions, FetchOptions } from '../consumer/fetcher.ts';
import { fetchReads, readTopic } from '../consumer/options.ts';
import { type Place, readPlace, type Where } from '../options/place.ts';
import {
  A_TOPIC,
  abortSignal,
  bytes,
  callback,
  oneOf,
  type Read,
  type Reads,
  readOptions,
  refused,
  text,
  whole,
} from '../options/values.ts';
import type { Observer } from '../telemetry/observer.ts';
import type { Topic } from '../topics/topic.ts';
import type { Assignor } from './assignor.ts';
import type { MembershipOptions } from './membership.ts';
import { COMMIT_MS, type RebalanceEvent } from './ownership.ts';

export interface SubscribeOptions extends Omit<FetchOptions, 'onOutOfRange'> {
  /** The group's name: its members share the partitions, and the offsets. */
  readonly group: string;
  /** Where the group begins in a partition in which it has committed nothing, or whose records from there on are gone. Default: 'beginning'. */
  readonly from?: Place | undefined;
  /** Topics by pattern, besides those named: the whole name has to match. RE2's syntax. A RegExp matches as it does in JavaScript, anywhere in the name. */
  readonly pattern?: string | RegExp | undefined;
  /** `auto` (default): a record is done when the next one is asked for. `manual`: when `record.ack()` says so. */
  readonly ack?: 'auto' | 'manual' | undefined;
  /** Milliseconds between commits. Default 1,000. */
  readonly commitIntervalMs?: number | undefined;
  /** Told when partitions come and go. */
  readonly onRebalance?: ((event: RebalanceEvent) => void | Promise<void>) | undefined;
  /** Milliseconds for finishing the work in hand on partitions that go to another member. Default 30,000. */
  readonly graceMs?: number | undefined;
  /**
   * `uniform` (default): as even as can be. `range`: the same partition numbers of all topics to the same member, for topics that are joined. Or a function of your own;
   * the group uses what most of its members want.
   */
  readonly assignor?: 'uniform' | 'range' | Assignor | undefined;
  /** For an assignor of your own: what it is to know of this member. */
  readonly userData?: Uint8Array | undefined;
  /**
   * Makes this a static member (Kafka's group.instance.id): a process that comes back with it within the session timeout has its partitions still,
   * and nobody else moves. So a restart should take less than that. */
  readonly instanceId?: string | undefined;
  /** Milliseconds without a word from this process until its partitions go to others. Default: the broker's `group.consumer.session.timeout.ms`. */
  readonly sessionTimeoutMs?: number | undefined;
  /** What people see of this member in `flotilla group describe`. */
  readonly clientId?: string | undefined;
  /** Ends the iteration with ABORTED, commits, and leaves the group. */
  readonly signal?: AbortSignal | undefined;
}

export interface SubscribeSettings {
  readonly group: string;
  readonly topics: readonly (string | Topic)[];
  readonly from: Where;
  readonly ack: 'auto' | 'manual';
  readonly commitIntervalMs: number;
  readonly graceMs: number;
  readonly onRebalance: (event: RebalanceEvent) => void | Promise<void>;
  readonly fetch: FetcherOptions;
  readonly member: MembershipOptions;
  readonly signal: AbortSignal | undefined;
}

/** @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID */
export function checkSubscribe(observer: Pick<Observer, 'warnOnce'>, subscribed: unknown, options: unknown): SubscribeSettings {
  const read = readOptions<SubscribeOptions, 'group'>(observer, 'subscribe', options, subscribeReads, { required: ['group'] });
  const { group, from = 'beginning', ack = 'auto', graceMs = 30_000, commitIntervalMs = 1_000, onRebalance = () => {} } = read;
  const { topics, patterns } = readSubscribed(subscribed);
  if (read.pattern !== undefined) patterns.push(read.pattern as string);
  const pattern = patterns.filter((each) => each !== '').join('|');
  if (topics.length === 0 && pattern === '') throw new FlotillaError('INVALID_REQUEST', 'a subscription needs a topic, or a pattern');
  for (const [name, value] of Object.entries({ graceMs, commitIntervalMs })) {
    if (value <= LIKE_SECONDS) observer.warnOnce(`${name} is ${value} milliseconds: if seconds are meant, give ${value * 1_000}`);
  }
  return {
    ...{ group, topics, from: from as Where, ack, commitIntervalMs, graceMs, onRebalance, signal: read.signal },
    fetch: {
      isolation: read.isolation,
      rack: read.rack,
      creditBytes: read.creditBytes,
      checkCrcs: read.checkCrcs,
      onOutOfRange: from === 'end' ? 'end' : 'beginning',
      awaitTopics: true,
    },
    member: {
      topics: [...new Set(topics.map((topic) => (typeof topic === 'string' ? topic : topic.name)))],
      pattern,
      assignor: read.assignor,
      userData: read.userData ?? new Uint8Array(),
      instanceId: read.instanceId ?? '',
      clientId: read.clientId ?? '',
      rack: read.rack ?? '',
      // The last commit takes its time, too.
      rebalanceTimeoutMs: graceMs + 2 * COMMIT_MS,
      sessionTimeoutMs: read.sessionTimeoutMs ?? 0,
    },
  };
}

const SUBSCRIBED = `${A_TOPIC}, a RegExp for several, or what defineTopic made`;

/** Topics, by name or with types, and patterns of names in RE2's syntax. */
export function readSubscribed(
  subscribed: unknown,
  called = 'topics',
): { readonly topics: readonly (string | Topic)[]; readonly patterns: string[] } {
  const list: readonly unknown[] = Array.isArray(subscribed) ? subscribed : [subscribed];
  const name = (at: number) => (Array.isArray(subscribed) ? `${called}[${at}]` : called);
  return {
    topics: list.flatMap((each, at) => (each instanceof RegExp ? [] : readTopic(each, name(at), SUBSCRIBED))),
    patterns: list.flatMap((each) => (each instanceof RegExp ? patternOf(each) : [])),
  };
}

/** What matches the whole of those names in which the RegExp finds something. */
function patternOf({ source, ignoreCase }: RegExp): string {
  return `(?${ignoreCase ? 'i' : ''}:.*(?:${source}).*)`;
}

export const readGroup: Read<string> = (value, name) => {
  if (typeof value === 'string' && value !== '') return value;
  throw refused(name, 'the name of a consumer group', value, 'INVALID_GROUP_ID');
};

const assignor: Read<'uniform' | 'range' | Assignor> = (value, name) => {
  return typeof value === 'function' ? (value as Assignor) : oneOf('uniform', 'range')(value, name);
};

/** The most that a timer takes, with room for what is added. */
const MAX_MS = 2 ** 30;
const milliseconds = whole(1, MAX_MS, ' of milliseconds');
/** Nobody wants so few milliseconds, but many write seconds like this. */
const LIKE_SECONDS = 60;

const { onOutOfRange: _, ...fetch } = fetchReads;

export const subscribeReads: Reads<SubscribeOptions> = {
  group: readGroup,
  from: readPlace,
  pattern: (value, name) => (value instanceof RegExp ? patternOf(value) : text(value, name)),
  ack: oneOf('auto', 'manual'),
  commitIntervalMs: milliseconds,
  onRebalance: callback,
  graceMs: milliseconds,
  assignor,
  userData: bytes,
  instanceId: text,
  sessionTimeoutMs: milliseconds,
  clientId: text,
  signal: abortSignal,
  ...fetch,
};
