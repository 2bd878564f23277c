/** Notices when an instance's division of its topology into tasks no longer fits the cluster. */
import { pause } from '../../base/pause.ts';
import { userTopicsOf } from '../topology/plan.ts';
import { invalid } from '../topology/quantities.ts';
import { StalePlanError } from '../topology/stale-plan.ts';
import { isTransient, type Member } from './member.ts';

/**
 * How often the topics are checked for changes. It is short because, until a new partition is noticed, event time advances without waiting
 * for that partition's records.
 */
const CHECK_INTERVAL_MS = 1_000;
const CALL_MS = 5_000;
/** How long a topic must be missing to count as deleted. A broker may not know a new topic yet, or it may be about to be created again. */
const DELETED_MS = 15_000;
/**
 * How long an instance with an outdated topology waits before it fails, while no instance of the newer topology is in the group. The only
 * such instance may just be restarting.
 */
const MAX_UNATTENDED_MS = 60_000;

/**
 * Checks the topics and the manifest periodically, until the signal fires.
 * @throws {@link StalePlanError}; FlotillaError STREAMS_INVALID_TOPOLOGY
 */
export async function watchPlan(member: Member, signal: AbortSignal): Promise<void> {
  const { environment, application } = member.context;
  let deletedSinceMs: number | undefined;
  for (await pause(environment, CHECK_INTERVAL_MS, signal); !signal.aborted; await pause(environment, CHECK_INTERVAL_MS, signal)) {
    const { standsAside, unattendedSinceMs = Number.POSITIVE_INFINITY } = member;
    const unattendedMs = environment.monotonicMs() - unattendedSinceMs;
    if (standsAside && unattendedMs >= MAX_UNATTENDED_MS)
      throw invalid(
        `A newer topology of ${application} was deployed, but none of its instances runs. Start one, or start this one again to roll back.`,
      );
    try {
      const deleted = standsAside ? undefined : await checkTopics(member, signal);
      deletedSinceMs = deleted === undefined ? undefined : (deletedSinceMs ?? environment.monotonicMs());
      if (deletedSinceMs !== undefined && environment.monotonicMs() >= deletedSinceMs + DELETED_MS)
        throw new StalePlanError(`The topic ${deleted} was deleted.`);
      await member.manifest.check(signal);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }
}

/** Returns the name of a topic that is missing, if any. @throws {@link StalePlanError} if a topic has grown or was created again */
async function checkTopics({ context }: Member, signal: AbortSignal): Promise<string | undefined> {
  const { client, plan, topicOf } = context;
  const { topology } = plan;
  const sinks = topology.nodes.flatMap(({ sink, ordered }) => (ordered === undefined ? [] : (sink ?? [])));
  const counted = new Set([...plan.partitions.keys(), ...topology.globals.map(({ topic }) => topic), ...sinks]);
  const names = [...new Set([...counted, ...userTopicsOf(topology)])];
  const topics = new Map((await client.admin.listTopics({ names, signal, timeoutMs: CALL_MS })).map((topic) => [topic.name, topic]));
  for (const { name, topicId, partitions } of topics.values()) {
    const was = topicOf(name);
    if (topicId !== was.topicId) throw StalePlanError.recreated(name);
    if (counted.has(name) && partitions.length > was.partitions.length) throw new StalePlanError(`The topic ${name} has grown.`);
  }
  return names.find((name) => !topics.has(name));
}
