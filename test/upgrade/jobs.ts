/** Checks that a queue's unfinished jobs survive the upgrade, and that queues work on any mix of releases. */
import assert from 'node:assert/strict';
import type { Client } from '../../src/client/index.ts';

const QUEUE = { topic: 'unfinished-jobs', group: 'survivors' };
const HOUR_MS = 3_600_000;
const ONE = { maxRecords: 1, waitMs: 30_000 };

const textOf = (record: { readonly value: Uint8Array | null } | undefined) => new TextDecoder().decode(record?.value ?? undefined);

/** Leaves a job in each state. Call it with the previous release's SDK and brokers. */
export async function leaveJobs(client: Client) {
  const { topic, group } = QUEUE;
  await client.admin.createTopic({ name: topic, partitions: 1, replicas: 3 });
  await using producer = client.producer();
  const deliverAt = Date.now() + 2 * HOUR_MS;
  await producer.send(topic, { value: 'delayed', deliverAt });
  const queue = client.queue(topic, { group });
  const take = async (value: string | Uint8Array) => {
    await producer.send(topic, { value });
    const [job] = await queue.receive(ONE);
    assert.ok(job);
    return job;
  };
  assert.ok(await (await take('retrying')).release({ delay: HOUR_MS }));
  assert.ok(await (await take('dead')).reject({ reason: 'before the upgrade' }));
  // These fill segments, so that the jobs above are in a snapshot of the previous release.
  for (let done = 0; done < 4; done++) assert.ok(await (await take(crypto.getRandomValues(new Uint8Array(60_000)))).ack());
  await queue.close();
  await producer.send(topic, { value: 'waiting' });
  const state = await stateOf(client);
  assert.deepEqual(state.counts, { waiting: 1, delayed: 2, inWork: 0, dead: 1, lost: 0 });
  return { state, deliverAt };
}

export type LeftJobs = Awaited<ReturnType<typeof leaveJobs>>;

async function stateOf({ admin: { queues } }: Client) {
  const letters = await queues.deadLetters(QUEUE);
  const { waiting, delayed, inWork, dead, lost, nextDueAt } = await queues.describe(QUEUE);
  return {
    counts: { waiting, delayed, inWork, dead, lost },
    nextDueAt,
    letters: letters.map(({ record, cause, deliveries, diedAt }) => [textOf(record), cause, deliveries, diedAt]),
  };
}

/** Makes each of these brokers the leader, because only a leader shows its state. */
export async function checkJobsKept(client: Client, { state }: LeftJobs, brokers: readonly number[]): Promise<void> {
  for (const broker of brokers) {
    await client.admin.transferLeader(QUEUE.topic, 0, broker);
    assert.deepEqual(await stateOf(client), state, `broker ${broker} has another state of the queue`);
  }
}

/** The jobs that are due come, and the others keep their times. Call it once, at the newest level. */
export async function finishJobs(client: Client, { state, deliverAt }: LeftJobs): Promise<void> {
  const { queues } = client.admin;
  await using queue = client.queue(QUEUE.topic, { group: QUEUE.group });
  const [waiting] = await queue.receive(ONE);
  assert.deepEqual([textOf(waiting), await waiting?.ack()], ['waiting', true]);
  assert.equal(await queues.retryDeadLetters(QUEUE, 'all'), 1);
  const [revived] = await queue.receive(ONE);
  assert.deepEqual([textOf(revived), await revived?.reject({ reason: 'after the upgrade' })], ['dead', true]);
  assert.equal((await queues.deadLetters(QUEUE))[0]?.reason, 'after the upgrade');
  const later = (await queues.delayed(QUEUE)).map(({ record, deliveries, dueAt }) => [textOf(record), deliveries, dueAt]);
  assert.deepEqual(later, [
    ['delayed', 0, deliverAt],
    ['retrying', 1, state.nextDueAt],
  ]);
}

/** Uses a job id, a schedule, a limit and the discarding of dead jobs on a new topic. */
export async function useJobFeatures(client: Client, topic: string): Promise<void> {
  const { queues, schedules } = client.admin;
  const group = `${topic}-workers`;
  await client.admin.createTopic({ name: topic, partitions: 1, replicas: 3 });
  await using producer = client.producer();
  for (const value of ['first', 'second']) await producer.send(topic, { value, jobId: 'once' });
  await schedules.set(topic, 'often', { everyMs: 1_000, value: 'tick' });
  await queues.configure(group, { set: { 'share.max.concurrency': '1' } });
  await using queue = client.queue(topic, { group, from: 'beginning' });
  for (const expected of ['first', 'tick']) {
    const [job] = await queue.receive(ONE);
    assert.equal(textOf(job), expected);
    assert.ok(await job.reject());
  }
  await schedules.delete(topic, 'often');
  assert.equal(await queues.discardDeadLetters({ topic, group }, 'all'), 2);
  assert.equal((await queues.describe({ topic, group })).limits?.concurrency, 1);
}
