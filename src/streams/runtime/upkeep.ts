/** What a member does now and then besides its tasks. */
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { userTopicsOf } from '../topology/plan.ts';
import { isTransient, type Member } from './member.ts';

/** After a crash, the changelogs of at most this time are read again. */
const SAVE_MS = 5_000;
const SAVES_PER_ROUND = 6;

/** Saves the local stores, trims the repartition topics and watches the topics. Rejects with a retriable error if the plan is outdated. */
export async function keepUp(member: Member, signal: AbortSignal): Promise<void> {
  const { environment, state } = member.context;
  const trimmed = new Map<string, number>();
  for (let saves = 1; ; saves++) {
    await pause(environment, SAVE_MS, signal);
    if (signal.aborted) return;
    await state.save();
    if (saves % SAVES_PER_ROUND !== 0) continue;
    await state.deleteUnused();
    await trim(member, trimmed, signal);
    const changed = await changedTopic(member, signal);
    if (changed !== undefined) throw new FlotillaError('UNKNOWN_TOPIC_ID', `The topic ${changed} has grown, or was deleted.`);
  }
}

async function trim({ context, roles }: Member, trimmed: Map<string, number>, signal: AbortSignal): Promise<void> {
  const { client, plan, log, application } = context;
  const done = [...roles]
    .flatMap(
      ({ id, running }) =>
        running?.loop.inputs.map(({ topic, committed = 0 }) => ({ topic, partition: id.partition, before: committed })) ?? [],
    )
    .filter(({ topic, partition, before }) => plan.repartitions.includes(topic) && before > (trimmed.get(`${topic}/${partition}`) ?? 0));
  if (done.length === 0) return;
  try {
    await client.admin.deleteRecords(done, { signal, timeoutMs: SAVE_MS });
    for (const { topic, partition, before } of done) trimmed.set(`${topic}/${partition}`, before);
  } catch (error) {
    if (!signal.aborted) log.warn('streams.trim-failed', { application, error });
  }
}

async function changedTopic({ context }: Member, signal: AbortSignal): Promise<string | undefined> {
  const { client, plan, topicOf } = context;
  try {
    const topics = new Map((await client.admin.listTopics({ signal, timeoutMs: SAVE_MS })).map((topic) => [topic.name, topic]));
    const read = new Set([...plan.partitions.keys(), ...plan.topology.globals.map(({ topic }) => topic)]);
    return [...read, ...userTopicsOf(plan.topology)].find((name) => {
      const [was, now] = [topicOf(name), topics.get(name)];
      return now?.topicId !== was.topicId || (read.has(name) && now.partitions.length > was.partitions.length);
    });
  } catch (error) {
    if (isTransient(error)) return undefined;
    throw error;
  }
}
