import { afterEach, expect, test } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { decodeFrame } from '../../../src/raft/frames/codec.ts';
import { brokers, Cluster } from './cluster.ts';

let cluster: Cluster;
afterEach(() => cluster.assertHealthy());

const LATE_MS = 5;

/** Records the types of all later messages between brokers. */
function overhear(): string[] {
  const heard: string[] = [];
  cluster.network.observe = (_from, _to, lane, frame) => {
    if (lane !== 'raft') return;
    for (const { message } of decodeFrame(concat([frame]))) heard.push(message.type);
  };
  return heard;
}

async function started(): Promise<(typeof brokers)[number]> {
  cluster = await Cluster.start();
  const leader = await cluster.elected();
  await cluster.environment.run(2 * LATE_MS);
  return leader;
}

test('sequential records cost one append and one response per follower, and no extra message for the commit', async () => {
  const leader = await started();
  const heard = overhear();
  for (let record = 1; record <= 10; record++) {
    const { index } = cluster.propose(leader, `record ${record}`);
    await cluster.environment.until(() => cluster.owner(leader).appliedIndex >= index, 'the record commits');
    await cluster.environment.run(LATE_MS - 2);
  }
  expect(heard.filter((type) => type === 'append')).toHaveLength(20);
  expect(heard).toHaveLength(40);
});

test.each([1, 2, 3])('followers soon learn of the last of %i commits, even if no entry follows it', async (records) => {
  const leader = await started();
  for (let round = 0; round < 3; round++) {
    let index = 0;
    for (let record = 0; record < records; record++) {
      index = cluster.propose(leader, 'one more').index;
      await cluster.environment.until(() => cluster.owner(leader).appliedIndex >= index, 'the record commits');
    }
    await cluster.environment.run(3 * LATE_MS);
    for (const broker of brokers) expect(cluster.owner(broker).appliedIndex).toBe(index);
  }
});
