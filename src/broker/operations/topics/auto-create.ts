/** Creates topics on first use (auto.create.topics.enable). */

import { Cost } from '../../../base/budget.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { until } from '../../time/image-wait.ts';
import { type Call, timeoutOf, withCallTimeout } from '../call.ts';
import type { ControllerContext } from '../decisions.ts';
import { failureOf } from '../failures.ts';
import { visibleTopic } from './topic-names.ts';
import { createTopic, hasLeaders, type NamedTopic, topicNamed } from './topics.ts';

/** How long a client waits for its topic. After that it asks again on its own, as all Kafka clients do. */
const CREATE_WAIT_MS = 1_000;

/**
 * Returns the named topics, in order. A missing topic is first created with the broker defaults, if auto.create.topics.enable is set and
 * the name is not reserved. Concurrent requests for a name share one creation, which continues after the callers have left.
 *
 * Resolves within about a second. Errors per topic: LEADER_NOT_AVAILABLE (still being created, so ask again), UNKNOWN_TOPIC_OR_PARTITION
 * (it will not be created), TOPIC_AUTHORIZATION_FAILED (the caller may not describe or create it), INVALID_TOPIC_EXCEPTION, and
 * INVALID_REPLICATION_FACTOR if too few brokers are live for the default number of replicas.
 */
export function autoCreateTopics(context: ControllerContext, call: Call, names: readonly string[]): Promise<readonly NamedTopic[]> {
  return Promise.all(names.map((name) => getOrCreate(context, call, name)));
}

async function getOrCreate(context: ControllerContext, call: Call, name: string): Promise<NamedTopic> {
  const { broker } = context;
  const known = visibleTopic(broker, call.caller, name);
  if (known.error?.code !== 'UNKNOWN_TOPIC_OR_PARTITION' || !broker.config.autoCreateTopics || isInternal(name)) return known;
  try {
    broker.authorizer.check(call.caller, 'create-topic', name);
    call.budget?.overdraw(Cost.decision + broker.config.numPartitions * Cost.item);
    const timeoutMs = Math.min(CREATE_WAIT_MS, timeoutOf(broker, call));
    await withCallTimeout(broker, { signal: call.signal, timeoutMs }, `creating topic ${name}`, ({ signal }) =>
      awaitCreation(context, call, name, signal),
    );
  } catch (thrown) {
    const error = failureOf(broker, thrown);
    if (!error.retriable) return { name, topic: undefined, error };
  }
  const made = topicNamed(broker, name);
  if (made.topic !== undefined) return made;
  return { name, topic: undefined, error: new FlotillaError('LEADER_NOT_AVAILABLE', `Topic ${name} is being created. Try again.`) };
}

/** Waits until this broker knows the topic and its leaders, also if another broker has created it first. */
async function awaitCreation(context: ControllerContext, call: Call, name: string, signal: AbortSignal): Promise<void> {
  try {
    await sharedCreation(context, call, name);
  } catch (error) {
    if (!(error instanceof FlotillaError && error.code === 'TOPIC_ALREADY_EXISTS')) throw error;
    const isReady = (image: MetadataImage) => {
      const topicId = image.topicIds.get(name);
      return topicId !== undefined && hasLeaders(image, topicId);
    };
    await until(context.broker.metadata, isReady, signal);
  }
}

/** Starts creating the topic, or returns the creation in progress. Concurrent callers share it, so it uses no caller's signal. */
function sharedCreation(context: ControllerContext, { caller }: Call, name: string): Promise<unknown> {
  const { autoCreated, log } = context.broker;
  const inProgress = autoCreated.get(name);
  if (inProgress !== undefined) return inProgress;
  const call: Call = { caller, signal: undefined, timeoutMs: 0, forwarded: false };
  const topic = { name, partitions: 0, replicas: 0, configs: new Map<string, string>(), validateOnly: false, refuseColliding: true };
  const made = createTopic(context, call, topic)
    .then(() => log.info('topic.auto-created', { topic: name, clientId: caller.clientId, host: caller.host }))
    .finally(() => autoCreated.delete(name));
  // Avoid an unhandled rejection, because all waiting callers may have left.
  made.catch(() => undefined);
  autoCreated.set(name, made);
  return made;
}
