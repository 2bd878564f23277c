/** A broker whose event loop spends a long time in one iteration tells its peers that it is only busy. */
import { afterEach, expect, test } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { CALM_MS } from '../../../src/raft/liveness/heartbeats.ts';
import { MAX_KEPT_ALIVE_MS } from '../../../src/raft/loop/ticker.ts';
import { brokers, Cluster } from './cluster.ts';

let cluster: Cluster;
afterEach(() => cluster.assertHealthy());

/** No timer and no frame reaches the broker, but it does `step` all the time. */
async function oneIteration(broker: BrokerId, forMs: number, step: () => void): Promise<void> {
  cluster.pauses.get(broker)?.pause();
  for (let ms = 0; ms < forMs; ms += 50) {
    for (let steps = 0; steps < 20; steps++) step();
    await cluster.environment.run(50);
  }
  cluster.pauses.get(broker)?.resume();
}

const terms = () => brokers.map((broker) => cluster.replica(broker).core.term);

test.each([
  ['quiesced', 300],
  ['awake', 0],
])('a group that is %s keeps a leader that works for 2.5 s without a tick', async (_, quiesceAfterMs) => {
  cluster = await Cluster.start([0], { quiesceAfterMs });
  const leader = await cluster.elected();
  await cluster.environment.run(1_000);
  const before = terms();
  await oneIteration(leader, 2_500, () => cluster.propose(leader, 'x'));
  await cluster.environment.run(1_000);
  expect([cluster.leader(), terms()]).toEqual([leader, before]);
});

test('a broker that works for good without a tick loses its leaderships', async () => {
  cluster = await Cluster.start([0]);
  const leader = await cluster.elected();
  await cluster.environment.run(1_000);
  await oneIteration(leader, MAX_KEPT_ALIVE_MS + 1_000, () => cluster.node(leader).host.keepAlive());
  expect(brokers).toContain(cluster.leader());
  expect(cluster.leader()).not.toBe(leader);
});

test('a broker and its peers count each other as busy after its long iteration, until it has been on time for a while', async () => {
  cluster = await Cluster.start([0]);
  await cluster.environment.run(CALM_MS + 1_000);
  const [late, other, third] = brokers as [BrokerId, BrokerId, BrokerId];
  const busyFor = (broker: BrokerId) => brokers.filter((each) => cluster.node(broker).host.isBusy(each));
  await oneIteration(late, 1_000, () => cluster.node(late).host.keepAlive());
  await cluster.environment.run(500);
  expect([busyFor(late), busyFor(other)]).toEqual([brokers, [late]]);
  cluster.kill(third);
  await cluster.environment.run(100);
  expect(busyFor(late)).toEqual([late, other]);
  await cluster.environment.run(CALM_MS);
  expect([busyFor(late), busyFor(other)]).toEqual([[], []]);
});
