/** A producer that reaches the new cluster without a restart never has a record acknowledged and dropped. */
import { expect, test } from 'vitest';
import { Appends } from '../../src/broker/operations/produce/append.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { call } from '../broker/operations/one-of-three.ts';
import type { SimWorld } from '../broker/sim-world.ts';
import { LINK, QUICK, ROUND_MS, startClusters } from './follow-world.ts';
import { LINK as MOCK_LINK, MockWorld } from './mock-world.ts';
import { valuesOf } from './rehearsal-world.ts';

const TOPIC = 'orders';
const OUT_OF_ORDER = 'OUT_OF_ORDER_SEQUENCE_NUMBER';

const newId = (world: SimWorld) => world.ask(1, ({ producerIds }) => producerIds.next(call));

interface Sender {
  readonly producerId: number;
  readonly epoch?: number;
  readonly transactionalId?: string;
}

/** Sends one record as a Kafka client does, with its one retry. Resolves with the offset, or with the code of the error. */
async function produce(
  world: SimWorld,
  sender: Sender,
  sequence: number,
  value: string,
  time = 1_700_000_000_000,
): Promise<number | string> {
  const { producerId, epoch = 0, transactionalId = '' } = sender;
  const attempt = () =>
    world.ask(1, ({ broker }) => {
      const builder = new BatchBuilder({ crc32c, isTransactional: transactionalId !== '' });
      builder.append(null, Buffer.from(value), [], time);
      builder.setProducer(producerId, epoch, sequence);
      const appends = new Appends(broker, call.caller);
      const request = { topic: { name: TOPIC }, partition: 0, acks: 'quorum', leaderEpoch: 0, timeoutMs: 0 } as const;
      return appends
        .append({ ...request, records: builder.build(), transactionalId, addsPartition: true, mayContinue: true })
        .then(
          ({ baseOffset }) => baseOffset,
          ({ code }) => code,
        )
        .finally(() => appends.close());
    });
  const outcome = await attempt();
  return outcome === 'NOT_ENOUGH_REPLICAS' ? attempt() : outcome;
}

async function initTransactions(world: SimWorld, transactionalId: string): Promise<Sender> {
  await world.settle(world.client.producer({ transactionalId }).initTransactions());
  const identity = await world.ask(1, ({ transactions }) => transactions.initProducer({ transactionalId, timeoutMs: 60_000 }, call));
  return { ...identity, transactionalId };
}

test.each(['promote', 'failover'] as const)('after a %s and on the way back, it continues beside new producers', async (how) => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await east.createTopic(TOPIC, { 'retention.ms': '-1' });
  const old = { producerId: await newId(east) };
  expect(await newId(west), 'both brokers hold a block of the same ids').toBe(old.producerId);
  const second = { producerId: await newId(east) };
  await produce(east, second, 0, 'second-0');
  await clusters.link(LINK, QUICK);
  await time.run(ROUND_MS);
  await clusters.settle(west.client.admin.links[how](LINK));
  const atWest = { producerId: await newId(west) };
  for (const sequence of [0, 1]) await produce(west, atWest, sequence, `west-${sequence}`);
  expect(await produce(west, second, 1, 'second-1')).toBe(3);

  await clusters.link('back', QUICK, west, east);
  await clusters.settle(east.client.admin.links.reverse('back'));
  await clusters.settle(east.client.admin.links.promote('back'));
  const atEast = { producerId: await newId(east) };
  for (const sequence of [0, 1, 2]) await produce(east, atEast, sequence, `east-${sequence}`);
  expect([await produce(east, atWest, 2, 'west-2'), await produce(east, second, 2, 'second-2')]).toEqual([7, 8]);
  expect(await valuesOf(east, TOPIC)).toHaveLength(9);
});

test("from Kafka, with the id of one of this cluster's producers, it gets errors, and a retry is still recognised", async () => {
  await using world = await MockWorld.start();
  const { sim, source } = world;
  const shared = { producerId: await newId(sim) };
  source.write(['old-0'], { id: shared.producerId });
  await world.link();
  await world.settle(world.links.promote(MOCK_LINK));
  await world.settle(world.links.delete(MOCK_LINK));
  for (let sequence = 0; sequence < 8; sequence++) await produce(sim, shared, sequence, `own-${sequence}`);
  for (const isRestarted of [false, true]) {
    if (isRestarted) {
      await sim.restartAll();
      await world.run(5_000);
    }
    expect(await produce(sim, shared, 1, 'old-1'), 'older than the remembered batches').toBe(OUT_OF_ORDER);
    expect(await produce(sim, shared, 7, 'old-7'), 'another value').toBe(OUT_OF_ORDER);
    expect(await produce(sim, shared, 7, 'own-7', 1_700_000_000_001), 'another time').toBe(OUT_OF_ORDER);
    expect(await produce(sim, shared, 7, 'own-7'), 'a retry').toBe(8);
  }
  expect(await produce(sim, { ...shared, epoch: 1 }, 0, 'old-1'), "as Java's producer continues after that error").toBe(9);
  expect(await newId(sim), 'also without the link').toBeGreaterThan(2 ** 32);
});

test.each([
  ['a restarted instance', false],
  ['a producer that has had its producer id here', true],
])('a transactional one gets an error beside %s', async (_, isOlderThanLink) => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await east.createTopic(TOPIC, { 'retention.ms': '-1' });
  const old = await initTransactions(east, 'pay');
  const earlier = isOlderThanLink ? await initTransactions(west, 'other') : undefined;
  await produce(east, old, 0, 'old-0');
  await clusters.link(LINK, QUICK);
  await time.run(ROUND_MS);
  await clusters.settle(west.client.admin.links.failover(LINK));
  const own = earlier ?? (await initTransactions(west, 'pay'));
  expect([own.producerId === old.producerId, own.epoch]).toEqual([isOlderThanLink, old.epoch]);
  for (const sequence of [0, 1]) expect(await produce(west, own, sequence, `own-${sequence}`)).toBe(2 + sequence);
  expect(await produce(west, old, 1, 'old-1')).toBe(isOlderThanLink ? OUT_OF_ORDER : 'PRODUCER_FENCED');
});
