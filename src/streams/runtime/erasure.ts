/**
 * Makes the erasure of a key reach the application's own copies of it. A tombstone deletes a row from the state, but the old value stays in
 * the files of changelogs, repartition topics and local stores. So they get the `max.compaction.lag.ms` of the topics that are read.
 */
import { abortable } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { durationUnits, numberOf } from '../../base/quantity.ts';
import type { TopicInfo } from '../../client/index.ts';
import type { Context } from './context.ts';

const MAX_LAG = 'max.compaction.lag.ms';
const CHECK_INTERVAL_MS = 5_000;
/** How long a deadline still holds after it was raised or removed, so that an erasure that has begun can finish. */
const HOLD_MS = 3_600_000;
const RETRY_MS = 60_000;

/** The deadline by which an instance's state must be rid of a deleted value. It follows the topics' settings. */
export class Erasure {
  /** The lowest `max.compaction.lag.ms` of the topics that are read, or infinity if none has one. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** When a topic was last seen to have that deadline, by the monotonic clock. */
  #seenAtMs = 0;

  /** Keeps the deadline current, and passes it on to the application's topics, until the signal fires. */
  async follow(context: Context, signal: AbortSignal): Promise<void> {
    const { environment } = context;
    const report = (error: unknown) => reportFailure(context, error, signal);
    await pause(environment, CHECK_INTERVAL_MS, signal);
    await requireVisibleSettings(context, signal).catch(report);
    while (!signal.aborted) {
      const isRefused = await this.#check(context, signal).catch(report);
      await pause(environment, isRefused ? RETRY_MS : CHECK_INTERVAL_MS, signal);
    }
  }

  /** Rewrites the local files whenever the deadline requires it, until the signal fires. */
  async purge({ environment, state }: Context, signal: AbortSignal): Promise<void> {
    for (;;) {
      await pause(environment, CHECK_INTERVAL_MS, signal);
      if (signal.aborted) return;
      await abortable(state.purge(this.deadlineMs), signal).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
    }
  }

  async #check(context: Context, signal: AbortSignal): Promise<void> {
    const { client, environment } = context;
    const inputs = inputsOf(context);
    const copies = copiesOf(context);
    const topics = await client.admin.listTopics({ names: [...inputs, ...copies], signal });
    const lowestMs = Math.min(...topics.filter(({ name }) => inputs.includes(name)).map(maxLagOf));
    const earlierMs = this.deadlineMs;
    if (lowestMs <= earlierMs || environment.monotonicMs() >= this.#seenAtMs + HOLD_MS) {
      this.deadlineMs = lowestMs;
      this.#seenAtMs = environment.monotonicMs();
    }
    const change = Number.isFinite(this.deadlineMs) ? { set: { [MAX_LAG]: String(this.deadlineMs) } } : { remove: [MAX_LAG] };
    for (const topic of topics) {
      const lagMs = maxLagOf(topic);
      // A lower value than the deadline that was passed on is an operator's own, and stays.
      const follows = lagMs > this.deadlineMs || (lagMs === earlierMs && lagMs !== this.deadlineMs);
      const isErasable = copies.includes(topic.name) && (topic.name !== context.resultTopic || isCompacted(topic));
      if (follows && isErasable) await client.admin.alterTopicConfigs(topic.name, change, { signal });
    }
  }
}

/** Logs an error that will not pass by itself, and returns whether it is one. */
function reportFailure({ log, application }: Context, error: unknown, signal: AbortSignal): boolean {
  if (signal.aborted || (error instanceof FlotillaError && error.retriable)) return false;
  const advice = "An erased key may stay for a week. Grant describe-configs on the inputs, and alter-configs on the application's topics.";
  log.warn('streams.erasure-delayed', { application, error, advice });
  return true;
}

/** Returns the user's topics that the application reads. */
function inputsOf({ plan: { topology }, resultTopic }: Context): string[] {
  const read = [...topology.nodes.flatMap(({ source }) => source?.topic ?? []), ...topology.globals.map(({ topic }) => topic)];
  return [...new Set(read)].filter((topic) => !topology.repartitions.has(topic) && topic !== resultTopic);
}

/** Returns the topics in which the application keeps what it has computed. */
function copiesOf({ plan, resultTopic }: Context): string[] {
  const changelogs = plan.subtopologies.flatMap(({ stores }) => stores.map(({ changelog }) => changelog));
  return [...changelogs, ...plan.repartitions, ...(resultTopic === undefined ? [] : [resultTopic])];
}

/** Throws if the application has such topics, and may not see the settings of an input. A listing would just leave them out. */
async function requireVisibleSettings(context: Context, signal: AbortSignal): Promise<void> {
  if (copiesOf(context).length === 0) return;
  for (const topic of inputsOf(context)) await context.client.admin.describeConfigs({ topic }, { signal });
}

function maxLagOf({ configs }: TopicInfo): number {
  const lagMs = numberOf(configs[MAX_LAG]?.trim() ?? '', durationUnits);
  return lagMs < Number.MAX_SAFE_INTEGER ? lagMs : Number.POSITIVE_INFINITY;
}

function isCompacted({ configs }: TopicInfo): boolean {
  return configs['cleanup.policy']?.includes('compact') === true;
}
