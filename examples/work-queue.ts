/**
 * A work queue. Each job is handled by one of the workers, even if it is sent twice. A failed job is retried after a back-off. If all
 * attempts fail, it becomes a dead letter. Two workers share the group 'thumbnails', although the topic has one partition.
 *
 *   node examples/work-queue.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and JOBS sets the number of jobs (default 200).
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connect, defineTopic, json, type QueueRecordOf, string } from 'flotilla/client';

interface Job {
  readonly id: number;
  readonly image: string;
}

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', JOBS = '200' } = process.env;
const count = Number(JOBS);
const jobs = defineTopic('thumbnail-queue', { key: string(), value: json<Job>() });
const queue = { topic: jobs.name, group: 'thumbnails' };

await using client = await connect({ bootstrap });
const { queues } = client.admin;
await client.admin.createTopic({ name: jobs.name, partitions: 1, ifNotExists: true });
// Jobs for the same image have the same key, so they run in order. Jobs for different images run concurrently, 20 at most.
await queues.configure(queue.group, {
  set: { 'share.ordering': 'key', 'share.delivery.count.limit': '3', 'share.retry.backoff.ms': '50', 'share.max.concurrency': '20' },
});

// The topic remembers an id for five minutes, so each run of this program has its own.
const upload = crypto.randomUUID();
const jobIdOf = (id: number) => `${upload}/${id}`;
const producer = client.producer();
const send = (id: number, delayMs?: number) =>
  producer.send(jobs, { jobId: jobIdOf(id), key: `image-${id % 50}`, value: { id, image: `image-${id % 50}.png` }, delay: delayMs });

// The last job is due in a second.
await Promise.all(Array.from({ length: count }, (_, id) => send(id, id === count - 1 ? 1_000 : undefined)));
console.log(`${count} jobs sent`);

// Neither of these runs: the first is a duplicate, and the second is cancelled.
await send(0);
await send(count, 3_600_000);
await queues.cancel(jobs.name, jobIdOf(count));
console.log(`a job for later is ${(await queues.job(jobs.name, jobIdOf(count)))?.state}`);

let done = 0;
let attempts = 0;

/** Every tenth job fails on its first attempt, and one job always fails. The SDK prints a warning for each failure. */
async function makeThumbnail({ value: { id, image }, attempt }: QueueRecordOf<typeof jobs>): Promise<void> {
  attempts++;
  await delay(5);
  if (id === 13) throw new Error(`${image} is not an image`);
  if (id % 10 === 0 && attempt === 1) throw new Error('the disk is full');
  done++;
}

const workers = [client.queue(jobs, { group: queue.group }), client.queue(jobs, { group: queue.group })];
const running = Promise.all(workers.map((worker) => worker.run(makeThumbnail, { concurrency: 16 })));

// A real worker runs until its process is stopped. These stop when nothing is left to do.
for (let left = count; left > 0;) {
  await Promise.race([running, delay(200)]);
  if (attempts === 0) continue;
  const { waiting, delayed, inWork } = await queues.describe(queue);
  left = waiting + delayed + inWork;
}
await Promise.all(workers.map((worker) => worker.close()));

const dead = await queues.deadLetters(queue);
console.log(`${done} done, ${dead.length} failed, ${attempts} attempts`);
for (const { record, cause, deliveries, reason } of dead)
  console.log(`dead letter: ${string().decode(record?.key ?? null)}, ${cause} after ${deliveries} deliveries: ${reason}`);
await queues.discardDeadLetters(queue, 'all');
