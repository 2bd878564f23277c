/** Administers schedules. */
import { concurrently } from '../../base/concurrently.ts';
import { FlotillaError } from '../../base/errors.ts';
import { principalOf } from '../../base/principal-text.ts';
import { withTimeout } from '../../base/timeout.ts';
import { MISSED_TICKS, type MissedTicks } from '../../contracts/schedules.ts';
import { type DescribedSchedule, Schedules } from '../../gen/flotilla/v1/schedule_pb.ts';
import type { RecordHeader } from '../../record/types.ts';
import { type CallOptions, callReads, shareDeadline } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callLeader } from '../cluster/leader-call.ts';
import { integer, nonEmptyText, type OptionReaders, oneOf, topicOrName } from '../options/values.ts';
import { type Data, type HeadersToSend, type RecordToSend, toEncodedRecord } from '../topics/records.ts';
import { SchemaIds } from '../topics/schema-ids.ts';
import { encodeRecord, type SendableTopic, type TypedRecord } from '../topics/topic.ts';
import { abortable } from '../wait.ts';
import { readCall, readStrictly } from './input.ts';
import { checkComplete, findScheduledTopics, type ScheduledTopic } from './scheduled-topics.ts';

/** When a schedule ticks. Give either `cron` or `everyMs`. */
export interface ScheduleTiming {
  /** Five fields, such as `30 2 * * MON-FRI`, six with the seconds first, or a name such as `@daily`. */
  readonly cron?: string | undefined;
  /**
   * The interval, from 1,000 ms to 366 days. The schedule fires at multiples of it on the time zone's clock, counted from 1970. For
   * example, an interval of one hour fires at each full hour.
   */
  readonly everyMs?: number | undefined;
  /** An IANA name, such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  /** Which ticks are sent late after an outage. Default: `latest`. */
  readonly missed?: MissedTicks | undefined;
}

/** A schedule's timing and its record, which may have up to 64 KiB. */
export interface ScheduleSpec extends ScheduleTiming {
  /** The record's key, which chooses the partition as with a producer. Without a key, the schedule's name chooses it. */
  readonly key?: Data | undefined;
  readonly value: Data;
  /** The record's headers. No name may begin with `flotilla-`. */
  readonly headers?: HeadersToSend | null | undefined;
}

/** A schedule of a typed topic. */
export type TypedScheduleSpec<Key, Value> = ScheduleTiming & Pick<TypedRecord<Key, Value>, 'key' | 'value' | 'headers'>;

/** A stored schedule and its progress. Times are in milliseconds since the epoch. */
export interface ScheduleInfo extends ScheduleTiming {
  readonly topic: string;
  readonly name: string;
  readonly timeZone: string;
  readonly missed: MissedTicks;
  /** The principal whose permissions the schedule uses to send. */
  readonly owner: string;
  readonly isPaused: boolean;
  /** The time at which the schedule next fires: its first tick that is neither sent nor skipped. Undefined while the schedule is paused. */
  readonly nextTickAt: number | undefined;
  /** The time of the last tick for which a record was sent. Undefined if none was. */
  readonly lastTickAt: number | undefined;
  readonly sent: number;
  /**
   * The number of ticks that were missed and not sent later. If a cron expression misses more than 10,000 in one outage, their number is
   * estimated.
   */
  readonly skipped: number;
  /** Why the schedule is not sending, and what to do about it. Undefined if there is no problem. */
  readonly problem: string | undefined;
}

export interface ScheduleDescription extends ScheduleInfo {
  /** The record that each tick sends. Undefined if the caller may not read the topic. */
  readonly record:
    | { readonly key: Uint8Array | null; readonly value: Uint8Array | null; readonly headers: readonly RecordHeader[] }
    | undefined;
}

export interface ListSchedulesOptions extends CallOptions {
  /** The topic whose schedules to list. Default: all topics. */
  readonly topic?: string | { readonly name: string } | undefined;
}

export interface ScheduleOwnerOptions extends CallOptions {
  /** The new owner, as a user's name or a principal. Default: the caller. */
  readonly owner?: string | undefined;
}

const LISTED_AT_ONCE = 16;
const RECORD_PARTS = ['key', 'value', 'headers'] as const;

const specReads: OptionReaders<ScheduleTiming & { key?: unknown; value?: unknown; headers?: unknown }> = {
  cron: nonEmptyText,
  everyMs: integer(1, Number.MAX_SAFE_INTEGER),
  timeZone: nonEmptyText,
  missed: oneOf(...MISSED_TICKS),
  key: (given) => given,
  value: (given) => given,
  headers: (given) => given,
};

/**
 * Manages schedules. A schedule belongs to its topic, and is deleted with it. The calls can throw FlotillaError UNKNOWN_TOPIC_OR_PARTITION,
 * TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION, or RESOURCE_NOT_FOUND if there is no such schedule.
 */
export class ScheduleAdmin {
  readonly #cluster: Cluster;

  /** @internal use `client.admin.schedules` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Creates or replaces a schedule, and makes the caller its owner. The brokers then append its record once for each tick. An application
   * can call this at each start: with the same timing, no tick moves, and a paused schedule stays paused.
   *
   * ```ts
   * await client.admin.schedules.set('jobs', 'nightly-report', { cron: '30 2 * * *', timeZone: 'Europe/Berlin', value: 'report' });
   * ```
   * @throws FlotillaError INVALID_REQUEST, INVALID_RECORD, MESSAGE_TOO_LARGE, INVALID_TOPIC_EXCEPTION, POLICY_VIOLATION (the topic has too
   *   many schedules)
   */
  set(topic: string, name: string, spec: ScheduleSpec, options?: CallOptions): Promise<ScheduleInfo>;
  set<Key, Value>(
    topic: SendableTopic<Key, Value>,
    name: string,
    spec: NoInfer<TypedScheduleSpec<Key, Value>>,
    options?: CallOptions,
  ): Promise<ScheduleInfo>;
  async set(topic: string | SendableTopic, name: string, spec: ScheduleTiming, options?: CallOptions): Promise<ScheduleInfo> {
    return this.#store('set', topic, name, spec, options);
  }

  /**
   * Like {@link set}, but never replaces a schedule.
   * @throws FlotillaError DUPLICATE_RESOURCE if the topic has a schedule of this name, and the errors of {@link set}
   */
  create(topic: string, name: string, spec: ScheduleSpec, options?: CallOptions): Promise<ScheduleInfo>;
  create<Key, Value>(
    topic: SendableTopic<Key, Value>,
    name: string,
    spec: NoInfer<TypedScheduleSpec<Key, Value>>,
    options?: CallOptions,
  ): Promise<ScheduleInfo>;
  async create(topic: string | SendableTopic, name: string, spec: ScheduleTiming, options?: CallOptions): Promise<ScheduleInfo> {
    return this.#store('create', topic, name, spec, options);
  }

  /**
   * Changes the given fields of a schedule, and keeps the others and its owner. `headers` replaces all headers, and a `key` of null removes
   * the key.
   * @throws FlotillaError the errors of {@link set}
   */
  async edit(topic: string, name: string, changes: Partial<ScheduleSpec>, options?: CallOptions): Promise<ScheduleInfo> {
    return this.#store('edit', nonEmptyText(topic, 'topic'), name, changes, options);
  }

  async describe(topic: string | { readonly name: string }, name: string, options?: CallOptions): Promise<ScheduleDescription> {
    const named = readNames(topic, name);
    const { schedules } = await callLeader(this.#cluster, Schedules.method.listSchedules, named, this.#read('describe', options));
    const { record } = schedules[0] ?? {};
    const headers = record?.headers.map(({ key, value = null }) => ({ key, value })) ?? [];
    return { ...infoOf(named.topic, schedules[0]), record: record && { key: record.key ?? null, value: record.value ?? null, headers } };
  }

  /**
   * Lists the caller's own schedules and those of the topics that it may read or alter, by topic and name.
   * @throws FlotillaError BROKER_NOT_AVAILABLE or REQUEST_TIMED_OUT if the list would be incomplete
   */
  async list(options?: ListSchedulesOptions): Promise<ScheduleInfo[]> {
    const reads = { ...callReads, topic: topicOrName };
    const { topic, ...call } = readCall<CallOptions & { topic?: string }>(this.#cluster.observer, 'schedules.list', options, reads);
    const left = shareDeadline(this.#cluster, call);
    if (topic !== undefined) return this.#listTopic(topic, left);
    const { topics, silent } = await findScheduledTopics(this.#cluster, left());
    await checkComplete(this.#cluster, silent, left());
    const lists = new Map<string, ScheduleInfo[]>(topics.map((each) => [each.topic, []]));
    await concurrently([...lists.keys()], LISTED_AT_ONCE, async (each) => {
      lists.set(each, await this.#listTopic(each, left).catch(noneIfDeleted));
    });
    return [...lists.values()].flat();
  }

  /** Counts the schedules of each topic that has some, as far as the brokers that answer know them. */
  async topics(options?: CallOptions): Promise<ScheduledTopic[]> {
    return (await findScheduledTopics(this.#cluster, this.#read('topics', options))).topics;
  }

  /** Pauses a schedule. It has no ticks while it is paused, so none count as missed. */
  async pause(topic: string | { readonly name: string }, name: string, options?: CallOptions): Promise<ScheduleInfo> {
    return this.#change({ ...readNames(topic, name), change: 'pause' }, this.#read('pause', options));
  }

  /** Resumes a paused schedule, starting with the first tick after now. */
  async resume(topic: string | { readonly name: string }, name: string, options?: CallOptions): Promise<ScheduleInfo> {
    return this.#change({ ...readNames(topic, name), change: 'resume' }, this.#read('resume', options));
  }

  /** Gives the schedule a new owner. That needs the right to alter the topic, and to alter the cluster if the owner is somebody else. */
  async setOwner(topic: string | { readonly name: string }, name: string, options?: ScheduleOwnerOptions): Promise<ScheduleInfo> {
    const reads = { ...callReads, owner: nonEmptyText };
    const { owner, ...call } = readCall<ScheduleOwnerOptions>(this.#cluster.observer, 'schedules.setOwner', options, reads);
    return this.#change({ ...readNames(topic, name), change: 'owner', owner: owner === undefined ? '' : principalOf(owner) }, call);
  }

  /** Deletes a schedule. The records that it has sent stay in the topic. */
  async delete(topic: string | { readonly name: string }, name: string, options?: CallOptions): Promise<void> {
    const request = { ...readNames(topic, name), change: 'delete' };
    const call = this.#read('delete', options);
    await callLeader(this.#cluster, Schedules.method.changeSchedule, request, { ...call, doneCode: 'RESOURCE_NOT_FOUND' });
  }

  #read(method: string, options: unknown): CallOptions {
    return readCall(this.#cluster.observer, `schedules.${method}`, options, callReads);
  }

  async #store(
    verb: 'set' | 'create' | 'edit',
    topic: string | SendableTopic,
    name: string,
    spec: ScheduleTiming,
    options: unknown,
  ): Promise<ScheduleInfo> {
    const named = readNames(topic, name);
    const { cron = '', everyMs = 0, timeZone = '', missed = '' } = readStrictly('schedule', spec, specReads);
    const left = shareDeadline(this.#cluster, this.#read(verb, options));
    const given = Object(spec) as RecordToSend;
    const fields = { key: given.key, value: given.value, headers: given.headers };
    const recordParts = RECORD_PARTS.filter((part) => given[part] !== undefined);
    const whole = verb === 'edit' ? { ...fields, value: fields.value ?? null } : fields;
    const plain = typeof topic === 'string' ? whole : await this.#encodeTyped(topic, fields, left());
    const { key, value, headers } = toEncodedRecord(plain, this.#cluster.environment);
    const record = {
      key: key ?? undefined,
      value: value ?? undefined,
      headers: headers.map((header) => ({ key: header.key, value: header.value ?? undefined })),
    };
    const request = { ...named, cron, everyMs, timeZone, missed, record };
    const { schedule } = await (verb === 'edit'
      ? callLeader(this.#cluster, Schedules.method.editSchedule, { ...request, recordParts }, left())
      : callLeader(this.#cluster, Schedules.method[`${verb}Schedule`], request, left()));
    return infoOf(named.topic, schedule);
  }

  async #change(fields: { topic: string; name: string; change: string; owner?: string }, call: CallOptions): Promise<ScheduleInfo> {
    return infoOf(fields.topic, (await callLeader(this.#cluster, Schedules.method.changeSchedule, fields, call)).schedule);
  }

  async #listTopic(topic: string, left: () => CallOptions): Promise<ScheduleInfo[]> {
    const all: ScheduleInfo[] = [];
    for (;;) {
      const after = all.at(-1)?.name ?? '';
      const { schedules, hasMore } = await callLeader(this.#cluster, Schedules.method.listSchedules, { topic, after }, left());
      all.push(...schedules.map((schedule) => infoOf(topic, schedule)));
      if (!hasMore) return all;
    }
  }

  async #encodeTyped(topic: SendableTopic, fields: TypedRecord, { signal, timeoutMs = 0 }: CallOptions): Promise<RecordToSend> {
    const record = encodeRecord(topic, fields);
    const ids = SchemaIds.of(this.#cluster);
    if (ids.stamp(topic, record)) return record;
    // Look up the topic first, so that a misspelled topic name does not create a subject in the schema registry.
    await this.#cluster.metadata.topic(topic.name, signal);
    const late = () => new FlotillaError('REQUEST_TIMED_OUT', `The registry has not returned the schema id for ${topic.name}. Try again.`);
    await withTimeout(this.#cluster.environment, timeoutMs, undefined, late, abortable(ids.fetch(topic, record), signal));
    ids.stamp(topic, record);
    return record;
  }
}

function noneIfDeleted(error: unknown): never[] {
  if (error instanceof FlotillaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') return [];
  throw error;
}

function readNames(topic: unknown, name: unknown): { topic: string; name: string } {
  return { topic: topicOrName(topic, 'topic'), name: nonEmptyText(name, 'name') };
}

function infoOf(topic: string, schedule: DescribedSchedule | undefined): ScheduleInfo {
  if (schedule === undefined) throw new FlotillaError('UNKNOWN_SERVER_ERROR', 'The broker answered with neither a schedule nor an error.');
  const { name, cron, everyMs, timeZone, missed, owner, isPaused, nextTickMs, lastTickMs, sent, skipped, problem } = schedule;
  return {
    topic,
    name,
    cron: cron || undefined,
    everyMs: everyMs || undefined,
    timeZone,
    missed: missed as MissedTicks,
    owner,
    isPaused,
    nextTickAt: nextTickMs,
    lastTickAt: lastTickMs,
    sent,
    skipped,
    problem,
  };
}
