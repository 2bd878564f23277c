/** Queues that expire at a link's source, and the queues of mirrors, which have no workers. */
import { expect, test } from 'vitest';
import { portableChanges } from '../../../src/features/links/mirrors/queues/portable.ts';
import { changeCodec } from '../../../src/queue/changes.ts';
import { encodeRecords } from '../../../src/rsm/codec.ts';
import { CONFIGS, jobsOf, QUEUE, Side, startClusters } from './scene.ts';

const settings = { 'offsets.retention.minutes': 1, 'offsets.retention.check.interval.ms': 2_000 };
const PAST_RETENTION_MS = 75_000;

const groupsOf = async (side: Side) => (await side.settle(side.admin.queues.list())).map(({ group }) => group);

/** The source's group has finished one job. */
async function linked(options: Parameters<typeof startClusters>[0]) {
  const clusters = await startClusters(options);
  const east = new Side(clusters.east);
  const west = new Side(clusters.west);
  await east.createTopic(1);
  await east.send(jobsOf('done', 1));
  await east.drain();
  await clusters.link('east', CONFIGS);
  await clusters.time.run(10_000);
  expect(await groupsOf(west)).toEqual([QUEUE.group]);
  return { clusters, east, west, [Symbol.asyncDispose]: () => clusters[Symbol.asyncDispose]() };
}

test('a queue that has expired at the source continues after the promotion', async () => {
  await using scene = await linked({ east: { settings } });
  const { clusters, east, west } = scene;
  await clusters.time.run(PAST_RETENTION_MS);
  expect(await groupsOf(west)).toEqual([]);
  await east.send(jobsOf('new', 1));
  await west.promote('east');
  expect(await west.drain()).toEqual(['new0']);
});

test("a mirror's queue expires only a whole retention time after the promotion", async () => {
  await using scene = await linked({ west: { settings } });
  const { clusters, west } = scene;
  await clusters.time.run(PAST_RETENTION_MS);
  await west.promote('east');
  await clusters.time.run(45_000);
  expect(await groupsOf(west)).toEqual([QUEUE.group]);
  await clusters.time.run(30_000);
  expect(await groupsOf(west)).toEqual([]);
});

test('an expiry among the copied changes is hidden from a mirror that may not see the group', () => {
  const expired = { type: 'expired', groupId: 'g', offset: 5, partitionCount: 1 } as const;
  const copied = (isShown: boolean) =>
    portableChanges(encodeRecords(changeCodec, [expired]), { showsGroup: () => isShown, ownerOf: (owner) => owner });
  expect(copied(true)).toEqual([expired]);
  expect(copied(false)).toEqual([]);
});
