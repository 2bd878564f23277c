/**
 * Hands the notices of resyncs to a sink that has a `sweep`. Only task 0 does that, on behalf of all tasks: it waits until the sink's group
 * has committed all records up to the notice's end, calls the sink, and stores that it has finished.
 */
import { abortError } from '../../base/abort.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { StoredNotice, SweepObstacle, SweepState } from '../../contracts/connect-sweeps.ts';
import type { SinkDefinition } from '../api/connector.ts';
import { ConnectorError, isOutage } from '../api/errors.ts';
import type { SinkRecord } from '../api/record.ts';
import { RESYNC_HEADER } from '../api/resync.ts';
import { SweepLog } from '../cluster/sweep-log.ts';
import { type Attempt, createJobContext } from './attempt.ts';
import { fetchRanges, isExpired, type OffsetRange, ResyncReader, readRange } from './resync-reader.ts';

/** Calls the sink's `sweep`. */
type Sweep = (resync: ResyncReader) => Promise<void>;

const POLL_MS = 1_000;
/** How long after a failed sweep the next one begins, if the sink's writes continue meanwhile. */
const RETRY_MS = 60_000;
/** How long after the last record of a source's sweep its notice may be missing. */
const NOTICE_MS = 600_000;

/** The sweeps of one task of a sink, during one attempt. */
export class SinkSweeps {
  readonly #attempt: Attempt;
  readonly #group: string;
  readonly #log: SweepLog;
  readonly #identity: Pick<SweepState, 'version' | 'plugin' | 'created'>;
  /** By topic, the notice that is not to be tried again before this time. */
  readonly #postponed = new Map<string, { readonly id: string; readonly untilMs: number }>();
  /** By topic, the last record of a source's sweep that this task has seen, until a notice covers it. */
  readonly #unannounced = new Map<string, { readonly origin: SinkRecord['origin']; readonly atMs: number }>();
  #following: Promise<void> = Promise.resolve();

  constructor(attempt: Attempt, group: string) {
    const { connector, config, created = 0 } = attempt.job;
    this.#attempt = attempt;
    this.#group = group;
    this.#log = new SweepLog(attempt, connector);
    this.#identity = { version: 1, plugin: config['connector.class'] ?? '', created };
  }

  /**
   * Stores which topics the sink sweeps, for health. Each task calls it before it reads them, because it also reopens a finished sweep if
   * the group's offsets have been moved back: the sink is then about to write the stale rows again.
   */
  async register(topics: readonly string[]): Promise<void> {
    const { job, stopping } = this.#attempt;
    const isFirst = job.task?.number === 0;
    await this.#log.sync(stopping);
    const states = this.#log.states();
    const changes = new Map<string, SweepState | undefined>();
    for (const topic of topics) {
      const state = states.get(topic);
      states.delete(topic);
      if (state?.plugin !== this.#identity.plugin || state.created !== this.#identity.created) {
        if (isFirst) changes.set(topic, await this.#firstState(topic));
      } else if (await this.#isRewound(topic, state)) changes.set(topic, this.#identity);
    }
    if (isFirst) for (const topic of states.keys()) changes.set(topic, undefined);
    await this.#log.store(changes, stopping);
  }

  /** Call it with each record that has the header of a source's sweep. */
  noteSweepRecord({ origin }: SinkRecord): void {
    this.#unannounced.set(origin.topic, { origin, atMs: this.#attempt.environment.monotonicMs() });
  }

  /** Calls `sweep` for each notice of these topics that is due, one at a time, until `done` fires. */
  follow(topics: readonly string[], sweep: Sweep, done: AbortSignal): Promise<never> {
    // A sweep that began before the sink's topics changed may still be running.
    const following = this.#following.then(() => this.#follow(topics, sweep, done));
    this.#following = following.catch(() => {});
    return following;
  }

  async #follow(topics: readonly string[], sweep: Sweep, done: AbortSignal): Promise<never> {
    const { environment, job } = this.#attempt;
    const isFirst = job.task?.number === 0;
    for (;;) {
      if (isFirst || this.#unannounced.size > 0) await this.#log.poll(done).catch(unlessOutage);
      this.#warnOfUnannounced();
      for (const [topic, state] of isFirst ? this.#log.states() : []) {
        const notice = this.#log.noticeOf(topic);
        const isOpen = notice !== undefined && notice.id !== state.finished?.id && topics.includes(topic);
        if (isOpen && !done.aborted) await this.#advance(notice, state, sweep);
      }
      await pause(environment, POLL_MS, done, abortError);
    }
  }

  /** A sink that is new to a topic owes nothing to a resync whose records are gone, because it has never had that resync's stale rows. */
  async #firstState(topic: string): Promise<SweepState> {
    const notice = this.#log.noticeOf(topic);
    const ranges = notice && (await fetchRanges(this.#attempt, notice));
    if (notice === undefined || (ranges !== undefined && !isExpired(notice, ranges))) return this.#identity;
    return this.#finished(notice);
  }

  async #isRewound(topic: string, { finished }: SweepState): Promise<boolean> {
    const notice = this.#log.noticeOf(topic);
    if (notice === undefined || finished === undefined) return false;
    const ranges = await fetchRanges(this.#attempt, { topic, topicId: finished.topicId });
    // Only the records before the mark can be stale. If the notice is a later one, the earlier sweeps' records are needed again.
    const until = notice.id === finished.id ? notice.from : finished.to;
    return ranges !== undefined && !(await this.#hasStored(topic, until, ranges));
  }

  async #advance(notice: StoredNotice, state: SweepState, sweep: Sweep): Promise<void> {
    const { environment, supervisor, resolved, log, signal } = this.#attempt;
    const { id, topic } = notice;
    const postponed = this.#postponed.get(topic);
    if (postponed?.id === id && environment.monotonicMs() < postponed.untilMs) return;
    const ranges = await fetchRanges(this.#attempt, notice);
    // The topic has been deleted since, so the notice is about records that no longer exist.
    if (ranges === undefined) return this.#store(topic, this.#finished(notice));
    if (isExpired(notice, ranges) || (await this.#isTruncated(notice))) return this.#block(notice, state, 'expired');
    if (!(await this.#hasStored(topic, notice.to, ranges)) || !(await supervisor.isCurrent())) return;
    const sweptTo = state.finished?.topicId === notice.topicId ? state.finished.to : [];
    const reader = new ResyncReader(this.#attempt, notice, ranges, sweptTo);
    try {
      await sweep(reader);
    } catch (error) {
      const goesOn = error instanceof ConnectorError && (resolved.plugin as SinkDefinition).sweepsWhileWriting;
      if (signal.aborted || (reader.obstacle === undefined && (isOutage(error) || !goesOn))) throw error;
      this.#warn(topic, `The stale rows of the topic ${topic} have not been removed. ${sentenceOf(error)}`);
      this.#postponed.set(topic, { id, untilMs: environment.monotonicMs() + RETRY_MS });
      return reader.obstacle === undefined ? undefined : this.#block(notice, state, reader.obstacle);
    }
    if (reader.obstacle !== undefined) return this.#block(notice, state, reader.obstacle);
    await this.#store(topic, this.#finished(notice));
    this.#warn(topic, undefined);
    log.info('connect.swept', { topic, resync: id });
  }

  /** Stores why the sink cannot follow a notice. The next attempt tries again, because its configuration may have been corrected. */
  async #block({ id, topic }: StoredNotice, state: SweepState, obstacle: SweepObstacle): Promise<void> {
    if (state.blocked?.id !== id || state.blocked.obstacle !== obstacle) await this.#store(topic, { ...state, blocked: { id, obstacle } });
    this.#postponed.set(topic, { id, untilMs: Number.POSITIVE_INFINITY });
  }

  /** Whether a partition ends before the notice does, as after a restore. */
  async #isTruncated({ topic, to }: StoredNotice): Promise<boolean> {
    const { client, signal } = this.#attempt;
    const places = to.map((_, partition) => ({ topic, partition, at: 'end' as const }));
    const ends = await client.admin.listOffsets(places, { signal, isolation: 'read_uncommitted' });
    return to.some((offset, partition) => offset > (ends[partition] ?? 0));
  }

  /** Whether the group has committed every record before these offsets. Its offsets may stop short of a transaction's marker. */
  async #hasStored(topic: string, until: readonly number[], ranges: readonly OffsetRange[]): Promise<boolean> {
    const committed = await fetchCommitted(this.#attempt, this.#group, topic);
    const startsAtEnd = this.#attempt.resolved.sink?.['consumer.override.auto.offset.reset'] === 'latest';
    for (const { partition, start, end } of ranges) {
      const wanted = until[partition] ?? 0;
      const position = Math.max(start, committed.get(partition) ?? (startsAtEnd ? end : start));
      if (position >= wanted) continue;
      if (end < wanted) return false;
      for await (const _ of readRange(this.#attempt, topic, { partition, start: position, end: wanted })) return false;
    }
    return true;
  }

  /** Warns of sweep records that no notice follows. The sink leaves those records to its own sweep, which then never comes. */
  #warnOfUnannounced(): void {
    const { warn } = createJobContext(this.#attempt);
    for (const [topic, { origin, atMs }] of this.#unannounced) {
      if ((this.#log.noticeOf(topic)?.to[origin.partition] ?? 0) > origin.offset) {
        this.#unannounced.delete(topic);
        warn(`unannounced ${topic}`, undefined);
      } else if (this.#attempt.environment.monotonicMs() - atMs >= NOTICE_MS)
        warn(
          `unannounced ${topic}`,
          `The topic ${topic} has deletes of a resync that has not ended in this cluster, so the sink has not applied them. If the ` +
            `topic is a copy of another, drop the header ${RESYNC_HEADER} with the transform DropHeaders, and reset the sink's offsets.`,
        );
    }
  }

  #finished({ id, topicId, to }: StoredNotice): SweepState {
    return { ...this.#identity, finished: { id, topicId, to } };
  }

  #store(topic: string, state: SweepState): Promise<void> {
    return this.#log.store(new Map([[topic, state]]), this.#attempt.signal);
  }

  #warn(topic: string, message: string | undefined): void {
    createJobContext(this.#attempt).warn(`sweep ${topic}`, message);
  }
}

/** Returns a group's offsets in a topic, by partition. */
export async function fetchCommitted({ client, signal }: Attempt, group: string, topic: string): Promise<Map<number, number>> {
  try {
    const { offsets } = await client.admin.groups.describe(group, { signal });
    return new Map(offsets.filter((each) => each.topic === topic).map(({ partition, offset }) => [partition, offset]));
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return new Map();
    throw error;
  }
}

/** Ignores an outage of a check that is repeated soon, because records may still be flowing. */
function unlessOutage(error: unknown): void {
  if (!isOutage(error)) throw error;
}
