/** The operations that clients can perform on schedules, with their permission checks. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import type { Caller } from '../../../broker/access/caller.ts';
import type { OffsetsTopic } from '../../../broker/coordinators/groups/offsets-topic.ts';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { MISSED_TICKS } from '../../../contracts/schedules.ts';
import type { ScheduleSettings, ScheduleTiming, TickRecord } from '../../../queue/schedules/changes.ts';
import type { Schedule } from '../../../queue/schedules/table.ts';
import { createStamp, type Owner } from '../../../security/owner.ts';
import { ANONYMOUS } from '../../../security/principal.ts';
import { readTiming } from '../calendar.ts';
import { type Edit, editSchedule } from '../edits.ts';
import type { ScheduleHost } from '../host.ts';
import type { Scheduler } from '../scheduler.ts';
import { checkInput, checkRecord, ownerProblem } from './checks.ts';

const PAGE = 1_000;

interface ScheduleName {
  readonly topic: string;
  readonly name: string;
}

type TimingRequest = ScheduleName & ScheduleTiming & { readonly missed: string };

/** Sets, changes and lists schedules, after checking the caller's permissions. proto/flotilla/v1/schedule.proto describes the requests. */
export class ScheduleOperations {
  readonly #broker: BrokerContext;
  readonly #host: ScheduleHost;
  readonly #offsetsTopic: OffsetsTopic;

  constructor(broker: BrokerContext, host: ScheduleHost, offsetsTopic: OffsetsTopic) {
    this.#broker = broker;
    this.#host = host;
    this.#offsetsTopic = offsetsTopic;
  }

  async set(request: TimingRequest, record: TickRecord, call: Call, when: 'always' | 'only if new' = 'always') {
    const { topic, name } = request;
    const { caller } = call;
    this.#broker.authorizer.require(caller, 'change-schedule', topic);
    checkInput(topic, name, record);
    const missed = readMissed(request.missed || 'latest');
    return this.#atLeader(topic, call, async (scheduler, signal) => {
      const timing = readTiming(request, scheduler.context.clock.believedMs());
      const wanted = { name, timing, missed, record, owner: this.#ownerFor(caller, ''), isPaused: false };
      await checkRecord(this.#broker, scheduler.home, wanted);
      // Makes sure that the offsets topic exists. The cluster runs its health checks only if it does, and those checks report failing
      // schedules.
      await this.#offsetsTopic.ready();
      const edit: Edit = (before) => {
        if (before === undefined) return wanted;
        if (when === 'only if new')
          throw new FlotillaError(
            'DUPLICATE_RESOURCE',
            `Topic ${topic} already has a schedule ${quoted(name)}. Edit it, or choose another name.`,
          );
        this.#checkMayChange(caller, topic, before);
        // Keeps the stored owner if the caller is the same principal and that owner may still write. An application's instances differ in
        // host and login details, and each would otherwise cause a write when it sets the same schedule.
        const isKept = before.owner.principal === caller.principal && ownerProblem(this.#broker, topic, before) === undefined;
        return { ...wanted, owner: isKept ? before.owner : wanted.owner, isPaused: before.isPaused };
      };
      await editSchedule(scheduler, name, edit, signal);
      return describeSchedule(scheduler, scheduler.table.byName.get(name) ?? notFound(request));
    });
  }

  /** Changes what the request names, and keeps the rest. `recordParts` names the parts of `record` that count. */
  async edit(request: TimingRequest & { readonly recordParts: readonly string[] }, record: TickRecord, call: Call) {
    const { topic, name, cron, everyMs, recordParts } = request;
    const { caller } = call;
    this.#broker.authorizer.require(caller, 'change-schedule', topic);
    return this.#atLeader(topic, call, async (scheduler, signal) => {
      const edit = (before: ScheduleSettings = notFound(request)): ScheduleSettings => {
        this.#checkMayChange(caller, topic, before);
        const ticks = cron === '' && everyMs === 0 ? before.timing : { cron, everyMs };
        const timeZone = request.timeZone || before.timing.timeZone;
        const timing = readTiming({ ...ticks, timeZone }, scheduler.context.clock.believedMs());
        const partOf = <Part extends keyof TickRecord>(part: Part) => (recordParts.includes(part) ? record : before.record)[part];
        const edited = { key: partOf('key'), value: partOf('value'), headers: partOf('headers') };
        checkInput(topic, name, edited);
        return { ...before, timing, missed: readMissed(request.missed || before.missed), record: edited };
      };
      await checkRecord(this.#broker, scheduler.home, edit(scheduler.table.byName.get(name)?.settings));
      await editSchedule(scheduler, name, edit, signal);
      return describeSchedule(scheduler, scheduler.table.byName.get(name) ?? notFound(request));
    });
  }

  async change(request: ScheduleName & { readonly change: string; readonly owner: string }, call: Call) {
    const { topic, name, change } = request;
    const { caller } = call;
    const { authorizer } = this.#broker;
    const isAdministrator = change === 'owner' || (authorizer.isEnforced && authorizer.allows(caller, 'administer-schedules', topic));
    authorizer.require(caller, isAdministrator ? 'administer-schedules' : 'change-schedule', topic);
    if (!['pause', 'resume', 'delete', 'owner'].includes(change))
      throw new FlotillaError('INVALID_REQUEST', `A schedule has no change ${quoted(change)}. Give pause, resume, delete or owner.`);
    const owner = change === 'owner' ? this.#ownerFor(caller, request.owner) : undefined;
    const edit: Edit = (before = notFound(request)) => {
      this.#checkMayChange(caller, topic, before);
      if (owner === undefined) return change === 'delete' ? undefined : { ...before, isPaused: change === 'pause' };
      const after = { ...before, owner };
      if (ownerProblem(this.#broker, topic, after) === undefined) return after;
      throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `${owner.principal} may not write to ${topic}. Grant that first.`);
    };
    return this.#atLeader(topic, call, async (scheduler, signal) => {
      await editSchedule(scheduler, name, edit, signal);
      return change === 'delete' ? undefined : describeSchedule(scheduler, scheduler.table.byName.get(name) ?? notFound(request));
    });
  }

  async list(request: ScheduleName & { readonly after: string }, call: Call) {
    const { topic, name, after } = request;
    const { caller } = call;
    const { authorizer } = this.#broker;
    authorizer.require(caller, 'list-schedules', topic);
    return this.#atHome(topic, call, async (home) => {
      const scheduler = home.isMirror ? undefined : await this.#host.of(home);
      const byName = home.state.queues?.schedules?.byName ?? new Map<string, Schedule>();
      const mayRead = authorizer.allows(caller, 'fetch', topic);
      const seesAll = mayRead || authorizer.allows(caller, 'administer-schedules', topic);
      const names = name === '' ? [...byName.keys()].filter((each) => each > after).sort() : [name];
      const all = names.flatMap((each) => byName.get(each) ?? []);
      const visible = all.filter(({ settings }) => seesAll || settings.owner.principal === caller.principal);
      if (name !== '' && visible.length === 0) notFound(request);
      return {
        schedules: visible.slice(0, PAGE).map((schedule) => describeSchedule(scheduler, schedule)),
        record: name !== '' && mayRead ? visible[0]?.settings.record : undefined,
        hasMore: visible.length > PAGE,
      };
    });
  }

  async topics({ caller }: Call) {
    const { partitions, authorizer } = this.#broker;
    const homes = [...partitions.all()].filter(({ state }) => state.queues?.schedules !== undefined);
    const visible = homes.filter(({ topic }) => authorizer.allows(caller, 'list-schedules', topic));
    const summaries = visible.map(async (home) => {
      const { topic, topicId, leaderEpoch, state, isMirror } = home;
      const { byName } = state.queues?.schedules ?? {};
      // A mirror (a read-only copy of another cluster's topic) reports no skipped ticks, because the source cluster already reports them.
      const skips = isMirror ? undefined : state.queues?.schedules?.skips;
      const scheduler = state.isCurrent ? await this.#host.of(home).catch(() => undefined) : undefined;
      const all = [...(byName?.values() ?? [])];
      const nowMs = this.#host.context.clock.believedMs();
      const failing = all.filter((schedule) => scheduler?.problemOf(schedule, nowMs) !== undefined);
      const mayRead = authorizer.allows(caller, 'fetch', topic);
      const first = mayRead ? failing[0] : undefined;
      return {
        topic,
        topicId,
        isLeader: isMirror ? state.isCurrent : scheduler !== undefined,
        leaderEpoch,
        schedules: all.length,
        paused: all.filter(({ settings }) => settings.isPaused || isMirror).length,
        failing: failing.length,
        failingName: first?.settings.name,
        problem: first && scheduler?.problemOf(first, nowMs),
        skipped: skips?.count ?? 0,
        skippedName: (mayRead && skips?.name) || undefined,
        skippedAtMs: skips?.atMs || undefined,
      };
    });
    return Promise.all(summaries);
  }

  #atLeader<T>(topic: string, call: Call, work: (scheduler: Scheduler, signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#atHome(topic, call, async (home, signal) => work(await this.#host.of(home), signal));
  }

  /**
   * Runs `work` on the topic's partition 0, which stores its schedules. A majority must first confirm that this broker leads the partition,
   * because a deposed leader could otherwise answer with stale data.
   */
  #atHome<T>(topic: string, call: Call, work: (home: Partition, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { partitions, environment } = this.#broker;
    const home = partitions.find(partitions.topicIdOf(topic), 0);
    return withCallTimeout(this.#broker, call, `a call about the schedules of ${topic}`, async ({ signal, timeoutMs }) => {
      home.checkReader(0, true);
      home.checkReady();
      await home.state.untilApplied(await home.replica.readIndex(signal), environment.monotonicMs() + timeoutMs);
      return work(home, signal);
    });
  }

  /**
   * Checks that the caller owns the schedule or administers the topic's schedules. Anyone may take over a schedule with an anonymous owner,
   * which dates from before the cluster had logins.
   */
  #checkMayChange(caller: Caller, topic: string, { name, owner }: ScheduleSettings): void {
    if (owner.principal === caller.principal || owner.principal === ANONYMOUS) return;
    const { authorizer } = this.#broker;
    if (authorizer.allows(caller, 'administer-schedules', topic)) return;
    const why = authorizer.refusal(caller, 'administer-schedules', topic)?.message;
    throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `The schedule ${quoted(name)} has another owner. ${why}`);
  }

  #ownerFor(caller: Caller, principal: string): Owner {
    const { metadata, authorizer } = this.#broker;
    const { security } = metadata.image;
    const { host } = caller;
    if (principal === '' || principal === caller.principal)
      return { principal: caller.principal, host, stamp: createStamp(security, caller) };
    authorizer.require(caller, 'give-schedule');
    if (!/^User:(?!\*$)\P{Cc}{1,1000}$/u.test(principal))
      throw new FlotillaError('INVALID_REQUEST', `An owner is one user, such as User:billing, and not ${quoted(principal)}.`);
    return { principal, host, stamp: createStamp(security, { principal, claim: 'newest' }) };
  }
}

function readMissed(given: string): ScheduleSettings['missed'] {
  const missed = MISSED_TICKS.find((word) => word === given);
  if (missed === undefined) throw new FlotillaError('INVALID_REQUEST', `missed must be one of ${MISSED_TICKS.join(', ')}.`);
  return missed;
}

function notFound({ topic, name }: ScheduleName): never {
  throw new FlotillaError('RESOURCE_NOT_FOUND', `Topic ${topic} has no schedule ${quoted(name)}. flotilla schedule list shows the names.`);
}

/**
 * Builds the description of a schedule for a response. `scheduler` is undefined if the topic is a read-only mirror of another cluster's
 * topic, and the schedule is then shown as paused.
 */
function describeSchedule(scheduler: Scheduler | undefined, schedule: Schedule) {
  const { settings, lastTickMs, sent, skipped } = schedule;
  const { name, timing, missed, owner } = settings;
  const nextTickMs = scheduler?.nextTickOf(schedule);
  return {
    ...timing,
    name,
    missed,
    owner: owner.principal,
    isPaused: settings.isPaused || scheduler === undefined,
    nextTickMs: Number.isFinite(nextTickMs) ? nextTickMs : undefined,
    lastTickMs: lastTickMs || undefined,
    sent,
    skipped,
    problem: scheduler?.problemOf(schedule, scheduler.context.clock.believedMs()),
  };
}
