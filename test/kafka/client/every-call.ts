/** Calls each method of a source that has the topic `orders`, with the records a, b and c and with `retention.ms=123456`. */
import { expect } from 'vitest';
import type { LinkSource } from '../../../src/features/links/mirrors/source.ts';
import { NEVER } from './mock-broker.ts';

/** Resolves with the position of the topic's one partition, and with what only the test knows to be right. */
export async function callEverything(source: LinkSource) {
  const { topics, isFlotilla, brokers } = await source.metadata(NEVER);
  const { topicId, partitions } = topics.get('orders')!;
  const { leader, leaderEpoch } = partitions[0]!;
  expect([topicId, brokers]).toEqual([expect.stringMatching(/^[\da-f]{32}$/), [leader]]);
  const orders = { topic: 'orders', topicId, partition: 0, leaderEpoch };
  const both = [orders, { ...orders, partition: 9 }];
  const unknown = { code: 'UNKNOWN_TOPIC_OR_PARTITION' };

  const bounds = await Promise.all((['start', 'end', 'stable'] as const).map((which) => source.offsets(leader, both, which, NEVER)));
  expect(bounds).toMatchObject([0, 3, 3].map((offset) => [offset, unknown]));
  const ahead = { ...orders, leaderEpoch: leaderEpoch + 1 };
  expect(await source.offsets(leader, [ahead], 'end', NEVER)).toMatchObject([{ code: 'UNKNOWN_LEADER_EPOCH' }]);
  const epochs = both.map((each) => ({ ...each, epoch: leaderEpoch }));
  expect(await source.epochEnds(leader, epochs, NEVER)).toMatchObject([{ epoch: leaderEpoch, endOffset: 3 }, unknown]);

  const [settings, missing] = await source.topicConfigs(['orders', 'missing'], NEVER);
  expect(settings).toContainEqual({ key: 'retention.ms', value: '123456', isOwn: true });
  expect(settings).toContainEqual({ key: 'cleanup.policy', value: 'delete', isOwn: false });
  expect(missing).toMatchObject(unknown);

  const fetcher = source.openFetcher(leader);
  const fetchAt = async (offset: number) => (await fetcher.fetch([{ ...orders, offset }], { maxBytes: 1 << 20, maxWaitMs: 20 }, NEVER))[0]!;
  const all = await fetchAt(0);
  expect(all).toMatchObject({ error: undefined, logStartOffset: 0, highWatermark: 3 });
  expect(Buffer.from(all.records).toString('latin1')).toMatch(/a.+b.+c/s);
  for (const _ of [1, 2]) expect(await fetchAt(3)).toMatchObject({ error: undefined, highWatermark: 3, records: { length: 0 } });
  expect((await fetchAt(99)).error).toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' });
  expect((await fetchAt(0)).records).toEqual(all.records);

  const [acls, users, quotas] = await Promise.all([source.acls(NEVER), source.users(NEVER), source.quotaEntities(NEVER)]);
  return { isFlotilla, acls, users, quotas, leader, orders, fetchAt };
}
