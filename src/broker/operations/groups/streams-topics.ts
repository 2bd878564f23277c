/** Creates the internal topics of streams groups, with the rights and the quota of the member whose heartbeat found them missing. */
import { Budget } from '../../../base/budget.ts';
import { messageOf } from '../../../base/errors.ts';
import { summaryOf } from '../../../coordinator/group/streams/layout.ts';
import type { InternalTopic } from '../../../coordinator/group/streams/topology.ts';
import type { Caller } from '../../access/caller.ts';
import type { SettingsContext } from '../configs/describe-configs.ts';
import { createTopics } from '../topics/create-topics.ts';

const RETRY_MS = 5_000;
/** How long a failed attempt is remembered. A group that still exists has retried by then. */
const FORGOTTEN_MS = 600_000;

/** An attempt to create the missing internal topics of a streams group. */
interface CreationAttempt {
  /** When the attempt ended, in monotonic milliseconds. Infinity while it runs. */
  readonly endedMs: number;
  /** Why the last finished attempt failed. */
  readonly failure: string | undefined;
}

export class StreamsTopics {
  readonly #context: SettingsContext;
  readonly #stopping: AbortSignal;
  /** Each group's latest attempt to create its internal topics, by group id. An entry is removed when an attempt succeeds. */
  readonly #attempts = new Map<string, CreationAttempt>();

  constructor(context: SettingsContext, stopping: AbortSignal) {
    this.#context = context;
    this.#stopping = stopping;
  }

  /** Starts creating the topics in the background, so that the heartbeat is not delayed. Returns the reason if they cannot be created. */
  create(groupId: string, topics: readonly InternalTopic[], caller: Caller): string | undefined {
    const { authorizer, environment } = this.#context.broker;
    const refused = topics.filter(({ name }) => !authorizer.allows(caller, 'create-topic', name)).map(({ name }) => name);
    const [first] = refused;
    if (first !== undefined) {
      authorizer.refusal(caller, 'create-topic', first);
      return `Unauthorized to CREATE on topics ${summaryOf(refused)}.`;
    }
    const nowMs = environment.monotonicMs();
    for (const [id, { endedMs }] of this.#attempts) if (nowMs - endedMs >= FORGOTTEN_MS) this.#attempts.delete(id);
    const { endedMs = Number.NEGATIVE_INFINITY, failure } = this.#attempts.get(groupId) ?? {};
    if (nowMs - endedMs >= RETRY_MS) {
      this.#attempts.set(groupId, { endedMs: Number.POSITIVE_INFINITY, failure });
      void this.#attempt(groupId, topics, caller, failure);
    }
    return failure === undefined ? undefined : `Creation failed: ${failure}`;
  }

  async #attempt(groupId: string, topics: readonly InternalTopic[], caller: Caller, before: string | undefined): Promise<void> {
    const { environment, log } = this.#context.broker;
    const failure = await this.#failureOf(topics, caller).catch(messageOf);
    if (failure === undefined) this.#attempts.delete(groupId);
    else this.#attempts.set(groupId, { endedMs: environment.monotonicMs(), failure });
    if (failure !== undefined && failure !== before && !this.#stopping.aborted)
      log.warn('group.topic-creation-failed', { group: groupId, reason: failure });
  }

  async #failureOf(topics: readonly InternalTopic[], caller: Caller): Promise<string | undefined> {
    const wanted = topics.map(({ name, partitions, replicas, configs }) => ({
      name,
      partitions,
      replicas: replicas || -1,
      assignments: [],
      configs: Array.from(configs, ([key, value]) => ({ key, value })),
    }));
    const budget = new Budget(this.#context.broker.config.requestBudgetBytes);
    const call = { caller, budget, signal: this.#stopping, timeoutMs: 0, forwarded: false };
    const outcomes = await createTopics(this.#context, call, wanted, { validateOnly: false });
    const failed = outcomes.find(({ error }) => error !== undefined && error.code !== 'TOPIC_ALREADY_EXISTS');
    return failed && `${failed.name} (${failed.error?.message})`;
  }
}
