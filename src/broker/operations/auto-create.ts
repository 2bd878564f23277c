/** Topics that are made because somebody uses them first: auto.create.topics.enable. */

import { FlotillaError } from '../../base/errors.ts';
import { isReserved } from '../../base/internal-topics.ts';
import { type Call, inTime, timeoutOf } from './call.ts';
import type { ControllerContext } from './decisions.ts';
import { failureOf } from './failures.ts';
import { visibleTopic } from './topic-names.ts';
import { createTopic, type NamedTopic, topicNamed } from './topics.ts';

/** How long a client waits for its topic. Then it asks again by itself, as all of Kafka's do. */
const PATIENCE_MS = 1_000;

/**
 * The topics of these names, in their order. Those that there are not are made first, with the brokers' defaults, where auto.create.topics.enable says so and the
 * name is none of the system's own. However many ask for a name at the same time, this broker has it made once, and goes on when they have left.
 *
 * Resolves within about a second. Errors of a topic: LEADER_NOT_AVAILABLE (it is being made: ask again), UNKNOWN_TOPIC_OR_PARTITION (it is not to be made),
 * TOPIC_AUTHORIZATION_FAILED (the caller may not describe it, or not create it), INVALID_TOPIC_EXCEPTION, and INVALID_REPLICATION_FACTOR where fewer brokers are live than default.replication.factor.
 */
export function autoCreateTopics(context: ControllerContext, call: Call, names: readonly string[]): Promise<readonly NamedTopic[]> {
  return Promise.all(names.map((name) => knownOrMade(context, call, name)));
}

async function knownOrMade(context: ControllerContext, call: Call, name: string): Promise<NamedTopic> {
  const { broker } = context;
  const known = visibleTopic(broker, call.caller, name);
  if (known.error?.code !== 'UNKNOWN_TOPIC_OR_PARTITION' || !broker.config.autoCreateTopics || isReserved(name)) return known;
  try {
    broker.rights.check(call.caller, 'create-topic', name);
    const timeoutMs = Math.min(PATIENCE_MS, timeoutOf(broker, call));
    await inTime(broker, { signal: call.signal, timeoutMs }, `making topic ${name}`, () => making(context, call, name));
  } catch (thrown) {
    const error = failureOf(broker, thrown);
    if (!error.retriable && error.code !== 'TOPIC_ALREADY_EXISTS') return { name, topic: undefined, error };
  }
  const made = topicNamed(broker, name);
  if (made.topic !== undefined) return made;
  return { name, topic: undefined, error: new FlotillaError('LEADER_NOT_AVAILABLE', `Topic ${name} is being made. Try again.`) };
}

/** One for all who ask meanwhile: so it has no caller's signal. */
function making(context: ControllerContext, { caller }: Call, name: string): Promise<unknown> {
  const { autoCreated, log } = context.broker;
  const underWay = autoCreated.get(name);
  if (underWay !== undefined) return underWay;
  const call: Call = { caller, signal: undefined, timeoutMs: 0, forwarded: false };
  const topic = { name, partitions: 0, replicas: 0, configs: new Map<string, string>(), validateOnly: false, refuseColliding: true };
  const made = createTopic(context, call, topic)
    .then(() => log.info('topic.auto-created', { topic: name, clientId: caller.clientId, host: caller.host }))
    .finally(() => autoCreated.delete(name));
  // Those who wait may all have left.
  made.catch(() => undefined);
  autoCreated.set(name, made);
  return made;
}
