/** A failover with queues that are older or newer than the records, and what the copying costs. */
import { expect, test } from 'vitest';
import { PART_BYTES } from '../../../src/features/links/mirrors/queues/updates.ts';
import { joinSnapshot } from '../../../src/queue/snapshot.ts';
import { CONFIGS, jobsOf, QUEUE, Side, SYNC_MS, startClusters, valuesOf } from './scene.ts';

const RARELY = { ...CONFIGS, 'consumer.offset.sync.ms': 30_000 };
const HOUR_MS = 3_600_000;
const withIds = (prefix: string, count: number) => jobsOf(prefix, count).map(({ value }) => ({ value, jobId: value }));

test('the records after the last copy of the queues get their holds and their id checks, also where there was no queue', async () => {
  await using clusters = await startClusters();
  const east = new Side(clusters.east);
  const west = new Side(clusters.west);
  for (const topic of ['jobs', 'fresh']) {
    await east.createTopic(1, {}, topic);
    await east.send(jobsOf('old', 3), topic);
  }
  await east.drain();
  await clusters.link('east', RARELY);
  await clusters.time.run(33_000);
  const tail = [...withIds('twice', 1), ...withIds('twice', 2), { value: 'later', jobId: 'later', delay: HOUR_MS }];
  for (const topic of ['jobs', 'fresh']) await east.send(tail, topic);
  await clusters.time.run(1_000);
  expect((await west.replica()).state.queues?.copy?.offset).toBe(3);
  clusters.cut();
  await west.settle(west.admin.links.failover('east'));
  const wallMs = () => clusters.time.wallMs();
  for (const topic of ['jobs', 'fresh']) {
    expect((await west.replica(0, topic)).state.queues?.heldFrom(wallMs())).toBe(3);
    await west.send(withIds('twice', 2), topic);
  }
  await clusters.west.restartAll();
  expect(await west.drain()).toEqual(['twice0', 'twice1']);
  expect(await west.drain({ topic: 'fresh' })).toEqual(['old0', 'old1', 'old2', 'twice0', 'twice1']);
  await clusters.time.run(11_000);
  for (const topic of ['jobs', 'fresh']) {
    const { queues } = (await west.replica(0, topic)).state;
    expect(queues?.tail).toBeUndefined();
    expect(queues?.heldFrom(wallMs() + HOUR_MS)).toBeLessThanOrEqual(6);
    expect(queues?.heldFrom(wallMs() + 2 * HOUR_MS)).toBe(Number.POSITIVE_INFINITY);
    expect(await west.settle(west.admin.queues.cancel(topic, 'later'))).toBe(true);
  }
});

test('queues that are ahead of the records forget the jobs that never came, so those can be sent again', async () => {
  await using clusters = await startClusters();
  const east = new Side(clusters.east);
  const west = new Side(clusters.west);
  await east.createTopic(1);
  const jobs = withIds('job', 40);
  const padded = (job: (typeof jobs)[number]) => ({ ...job, key: job.value.padEnd(20_000, '.') });
  for (const job of jobs) await east.send([padded(job)]);
  await east.work((job, value) => (value.endsWith('3') ? job.release({ delay: 30_000 }) : job.ack()));
  await clusters.link('east', { ...CONFIGS, 'link.max.bytes.per.second': 30_000 });
  await clusters.time.run(6 * SYNC_MS);
  clusters.cut();
  await west.settle(west.admin.links.failover('east'));
  const copied = (await west.replica()).highWatermark;
  expect(copied).toBeGreaterThan(3);
  expect(copied).toBeLessThan(jobs.length);
  await west.send(jobs);
  await clusters.time.run(30_000);
  expect(await west.drain()).toEqual(valuesOf(jobs.filter(({ value }, at) => at >= copied || value.endsWith('3'))));
});

test('a large state comes in parts and survives crashes between them, and then only its changes come', async () => {
  await using clusters = await startClusters();
  const east = new Side(clusters.east);
  const west = new Side(clusters.west);
  await east.createTopic(1);
  await east.createTopic(1, {}, 'events');
  await east.send(jobsOf('job', 200));
  await east.work(undefined, { limit: 10 });
  await clusters.link('east', CONFIGS);
  await clusters.time.run(3 * SYNC_MS);
  const heal = clusters.cut();
  for (let at = 0; at < 30; at++)
    await east.settle(east.admin.schedules.set('jobs', `s${at}`, { cron: '0 0 1 1 *', value: `${at}`.padEnd(60_000, '.') }));
  await east.work(undefined, { limit: 10 });
  await west.settle(west.admin.links.alter('east', { set: { 'consumer.offset.group.filters': '!other' } }));
  heal();
  const before = await west.replica();
  expect(await clusters.time.runUntil(() => before.state.queues?.parts.length === 2, 60_000)).toBe(true);
  const cutAgain = clusters.cut();
  await clusters.west.restartAll();
  const mirror = await west.replica();
  expect(mirror.state.queues).toMatchObject({ schedules: undefined, parts: expect.arrayContaining([expect.any(Uint8Array)]) });
  expect(mirror.state.queues?.groups.get(QUEUE.group)?.startOffset).toBe(10);
  cutAgain();
  expect(await clusters.time.runUntil(() => mirror.state.queues?.schedules?.byName.size === 30, 60_000)).toBe(true);
  expect(joinSnapshot(new Uint8Array(), mirror.state.queues).length).toBeGreaterThan(3 * PART_BYTES);

  const events = await west.replica(0, 'events');
  const { sizeBytes } = mirror.log;
  await east.work(undefined, { limit: 50 });
  await east.send(jobsOf('event', 5), 'events');
  await clusters.time.run(3 * SYNC_MS);
  expect(mirror.state.queues?.groups.get(QUEUE.group)?.startOffset).toBe(70);
  expect(mirror.log.sizeBytes - sizeBytes).toBeLessThan(2_000);
  await clusters.time.run(15_000);
  const idle = [mirror.log.lastIndex, events.log.lastIndex];
  await clusters.time.run(10 * SYNC_MS);
  expect([mirror.log.lastIndex, events.log.lastIndex]).toEqual(idle);
  expect(events.state.queues?.copy).toBeUndefined();
  await west.promote('east');
  expect(await west.drain()).toEqual(valuesOf(jobsOf('job', 200).slice(70)));
});

test('queues follow through a chain of links, past deleted records', async () => {
  await using clusters = await startClusters();
  const east = new Side(clusters.east);
  const north = new Side(await clusters.add('north'));
  await east.createTopic(1);
  await east.send(jobsOf('deleted', 10));
  await east.settle(east.admin.deleteRecords([{ topic: 'jobs', partition: 0, before: 10 }]));
  const jobs = withIds('job', 300);
  await east.send(jobs);
  await clusters.link('east', CONFIGS);
  await clusters.link('west', CONFIGS, clusters.west, north.world);
  for (let round = 0; round < 5; round++) {
    await east.work(undefined, { limit: 20 });
    await clusters.time.run(2 * SYNC_MS);
  }
  await clusters.time.run(2 * SYNC_MS);
  await north.promote('west');
  await north.send(jobs.slice(0, 5));
  expect(await north.drain()).toEqual(valuesOf(jobs.slice(100)));
});
