/** Which abandoned queues expire, and what a worker finds when it returns. */
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import { MAX_EXPIRED_POSITIONS } from '../../../src/features/queues/expiry-rules.ts';
import { name, upTo } from '../limits/scene.ts';
import { type ExpiryScene, expiryScenario, RETENTION_MS } from './scene.ts';

const HOUR_MS = 3_600_000;
const LISTED = ['workers/jobs'];

const brokerOf = async ({ cluster }: ExpiryScene) => (await cluster.world.machine(1).operations!).broker;

describe('a queue without unfinished jobs', () => {
  expiryScenario(
    'expires each time it is abandoned, and its worker continues where it was',
    { brokers: 3, partitions: 3 },
    async (scene) => {
      const { send, visit, listed, pastRetention } = scene;
      for (const offset of upTo(2)) {
        await send(1, [0, 1, 2]);
        expect(await visit()).toEqual([`0:${offset}`, `1:${offset}`, `2:${offset}`]);
        await delay(RETENTION_MS - 5_000);
        expect(await listed()).toEqual(LISTED);
        await pastRetention();
        expect(await listed()).toEqual([]);
      }
    },
  );

  expiryScenario('that starts at the end skips nothing after a restart, also in a new partition', { brokers: 3 }, async (scene) => {
    const { cluster, admin, send, visit, listed, pastRetention } = scene;
    await send(1);
    expect(await visit({ from: 'end' })).toEqual([]);
    await pastRetention();
    expect(await listed()).toEqual([]);
    await admin.createPartitions('jobs', 4);
    await send(1, [0, 1, 2, 3]);
    cluster.kill(1, 2, 3);
    await cluster.restart(1, 2, 3);
    await cluster.settled();
    // Kafka's consumers may be assigned the new partitions before partition 0.
    const { partitions: all } = await admin.describeTopic('jobs');
    const { deliveries, broker } = await cluster.world.machine(all[3]!.leader!).operations!;
    const worker = {
      groupId: name.group,
      start: 'latest',
      caller: { principal: 'User:ANONYMOUS', host: '', clientId: '', listener: '' },
    } as const;
    await cluster.clock.waitedFor(deliveries.queuesOf(worker, [{ topicId: broker.partitions.topicIdOf('jobs'), partition: 3 }]));
    expect(await visit({ from: 'end' })).toEqual(['0:1', '1:0', '2:0', '3:0']);
  });

  expiryScenario('reports the jobs that were deleted while it was expired', {}, async ({ admin, send, visit, findings, pastRetention }) => {
    await visit();
    await pastRetention();
    await send(5);
    await admin.deleteRecords([{ topic: 'jobs', partition: 0, before: 3 }]);
    expect(await findings()).toEqual([]);
    expect(await visit()).toEqual(['0:3', '0:4']);
    expect(await admin.flows.findings()).toMatchObject([{ kind: 'queue-lost', count: 3 }]);
  });

  expiryScenario('is not kept by aborted records and duplicates', {}, async ({ client, visit, listed, pastRetention }) => {
    await client.producer().send('jobs', { value: 'a', jobId: 'a' });
    await visit();
    await client.producer().send('jobs', { value: 'a', jobId: 'a' });
    const aborted = client.producer({ transactionalId: 't' }).transaction(async (transaction) => {
      await transaction.send('jobs', { value: 'b' });
      throw new Error('Aborted.');
    });
    await expect(aborted).rejects.toThrow('Aborted.');
    await pastRetention();
    expect(await listed()).toEqual([]);
    expect(await visit()).toEqual([]);
  });

  expiryScenario("takes its isolation with it, and leaves the operator's settings", {}, async (scene) => {
    const { configure, visit, pastRetention } = scene;
    await visit({ group: 'plain' });
    await configure({ 'share.max.concurrency': '1' });
    await visit();
    await pastRetention();
    const { metadata } = await brokerOf(scene);
    expect([...metadata.image.groupConfigs]).toEqual([[name.group, new Map([['share.max.concurrency', '1']])]]);
    await scene.send(3);
    scene.work(() => 1_000);
    await scene.started(3);
    expect(scene.starts.most).toBe(1);
    await visit();
    expect(metadata.image.groupConfigs.get(name.group)?.get('share.isolation.level')).toBe('read_committed');
  });

  expiryScenario('expires on one topic while its group works on another', {}, async ({ admin, visit, work, listed, pastRetention }) => {
    await admin.createTopic({ name: 'mails', partitions: 1 });
    await visit({ topic: 'mails' });
    work(() => 0);
    await pastRetention();
    expect(await listed()).toEqual(LISTED);
  });

  expiryScenario("frees its group's name, also if its topic was deleted", {}, async ({ admin, visit, pastRetention }) => {
    await admin.createTopic({ name: 'mails', partitions: 1 });
    await visit({ topic: 'mails' });
    await admin.deleteTopic('mails');
    const useAsConsumerGroup = () => admin.groups.resetOffsets(name.group, [{ topic: 'jobs', partition: 0, offset: 0 }]);
    await expect(useAsConsumerGroup()).rejects.toThrow('belongs to a queue');
    await pastRetention();
    await useAsConsumerGroup();
  });

  expiryScenario('begins anew after a deletion or a reset of what it left', {}, async ({ admin, send, visit, pastRetention }) => {
    await send(1);
    await visit();
    await pastRetention();
    await admin.queues.delete(name);
    await expect(admin.queues.delete(name)).rejects.toMatchObject({ code: 'GROUP_ID_NOT_FOUND' });
    expect(await visit()).toEqual(['0:0']);
    await pastRetention();
    await admin.queues.reset(name, 'beginning');
    expect(await visit()).toEqual(['0:0']);
  });

  expiryScenario('stays while workers that are no members ask it', {}, async ({ client, listed, pastRetention }) => {
    for (const _ of upTo(5)) {
      await using queue = client.transientQueue('jobs', { group: name.group });
      await queue.receive({ waitMs: 0 });
      await delay(RETENTION_MS - 10_000);
      expect(await listed()).toEqual(LISTED);
    }
    await pastRetention();
    expect(await listed()).toEqual([]);
  });
});

describe('a queue with unfinished jobs', () => {
  /** Each leaves a job unfinished in partition 1. */
  const leftovers: Record<string, (scene: ExpiryScene) => Promise<unknown>> = {
    waiting: ({ send }) => send(1, [1]),
    delayed: ({ client }) => client.producer().send('jobs', { partition: 1, value: 'job', delay: 200_000 }),
    retrying: ({ send, visit }) => send(1, [1]).then(() => visit({ end: (job) => job.release({ delay: 200_000 }) })),
    dead: ({ send, visit }) => send(1, [1]).then(() => visit({ end: (job) => job.reject() })),
    async locked({ client, send, configure }) {
      await configure({ 'share.record.lock.duration.ms': '200000' });
      await send(1, [1]);
      const queue = client.transientQueue('jobs', { group: name.group });
      await queue.receive();
      await queue.detach();
    },
  };

  for (const [state, leave] of Object.entries(leftovers)) {
    expiryScenario(`stays on all partitions for a ${state} job`, { partitions: 2 }, async (scene) => {
      const { admin, visit, pastRetention } = scene;
      await visit();
      await leave(scene);
      await pastRetention();
      const { partitions } = await admin.queues.describe(name);
      expect(partitions.map(({ startOffset }) => startOffset !== undefined)).toEqual([true, true]);
      await delay(200_000);
      await admin.queues.retryDeadLetters(name, 'all');
      expect(await visit()).toEqual(['1:0']);
    });
  }

  const shortRetention = { brokers: 3, partitions: 3, configs: { 'retention.ms': '10000', 'segment.ms': '1000' } };
  expiryScenario('comes back for the jobs that are sent after its expiry, and keeps them', shortRetention, async (scene) => {
    const { admin, send, visit, listed, findings, pastRetention } = scene;
    await visit();
    await pastRetention();
    expect(await listed()).toEqual([]);
    await send(1, [0, 1, 2]);
    await pastRetention();
    expect(await listed()).toEqual(LISTED);
    expect(await findings()).toContain('queue-no-worker degraded');
    await admin.deleteRecords([{ topic: 'jobs', partition: 0, before: 1 }]);
    await send(1, [0]);
    await pastRetention();
    expect(await visit()).toEqual(['0:1', '1:0', '2:0']);
  });

  for (const hasExpired of [false, true]) {
    expiryScenario(`keeps the jobs of partitions that are added (expired: ${hasExpired})`, shortRetention, async (scene) => {
      const { admin, send, visit, listed, pastRetention } = scene;
      await visit({ from: 'end' });
      if (hasExpired) await pastRetention();
      await admin.createPartitions('jobs', 6);
      await send(1, [3, 4, 5]);
      await pastRetention();
      expect(await listed()).toEqual(LISTED);
      expect(await visit({ from: 'end' })).toEqual(['3:0', '4:0', '5:0']);
    });
  }

  expiryScenario("loses its retries and dead letters at the operator's request, and repeats no finished job", {}, async (scene) => {
    const { send, visit, listed, pastRetention, expireUnfinished } = scene;
    await send(3);
    await visit({ end: (job) => [() => job.release({ delay: HOUR_MS }), () => job.reject(), () => job.ack()][job.offset]!() });
    await send(1);
    await expireUnfinished();
    await pastRetention();
    expect(await listed()).toEqual([]);
    expect(await visit()).toEqual(['0:3']);
    expect(await scene.admin.queues.describe(name)).toMatchObject({ delayed: 0, dead: 0 });
  });

  expiryScenario('leaves health by either remedy of its finding', {}, async ({ admin, send, visit, run, findings, pastRetention }) => {
    for (const group of ['first', 'second']) await visit({ group });
    await send(1);
    await pastRetention();
    const { code, out } = await run('cluster health');
    expect(code).toBe(1);
    const [deleteOne, expireAll] = Array.from(
      out.replaceAll(/\s+/g, ' ').matchAll(/`flotilla ((?:queue|config) [^`]+)`/g),
      (match) => match[1]!,
    );
    expect(await run(deleteOne!.replace('TOPIC GROUP', 'jobs first'))).toMatchObject({ code: 0 });
    await delay(5_000);
    expect(await admin.flows.findings()).toMatchObject([{ kind: 'queue-no-worker', component: { name: 'second' } }]);
    expect(await run(expireAll!)).toMatchObject({ code: 0 });
    await delay(10_000);
    expect(await findings()).toEqual([]);
    expect(await run('cluster health')).toMatchObject({ code: 0 });
  });
});

expiryScenario('a partition bounds its expired positions, and forgets none that prevents a repetition', {}, async (scene) => {
  const { admin, send, listed, pastRetention } = scene;
  const abandon = (prefix: string, count: number) =>
    Promise.all(upTo(count).map((at) => admin.queues.reset({ topic: 'jobs', group: `${prefix}-${at}` }, 'end')));
  const { partitions } = await brokerOf(scene);
  const positions = () => partitions.find(partitions.topicIdOf('jobs'), 0).state.queues!.expired;
  await send(1);
  for (const prefix of ['a', 'b']) {
    await abandon(prefix, MAX_EXPIRED_POSITIONS / 2);
    await pastRetention();
  }
  await abandon('late', 1);
  await pastRetention();
  expect(await listed()).toEqual(['late-0/jobs']);
  await admin.deleteRecords([{ topic: 'jobs', partition: 0, before: 1 }]);
  await pastRetention();
  expect(await listed()).toEqual([]);
  expect(positions().size).toBe(MAX_EXPIRED_POSITIONS);
  expect(positions().get('late-0')).toMatchObject({ offset: 1 });
});
