import { expect, it } from 'vitest';
import { leaderLoad, MAX_WEIGHTS } from '../../../src/broker/membership/leader-load.ts';
import { BUSIEST_PARTITIONS, loadedTopics, MAX_LOADED_TOPICS } from '../../../src/broker/operations/health/led-load.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';

const hotKeys = { of: () => [] };

/** A partition with one replica, led by this broker. It receives `produced` bytes and records per second. */
function led(topicId: string, partition: number, produced: number, isLeader = true): Partition {
  const rates = { producedBytes: produced, producedRecords: produced, fetchedBytes: 0, fetchedRecords: 0, requests: 0 };
  const replica = { configuration: { voters: [1] } };
  return { topicId, partition, isLeader, replica, load: { rates: () => rates } } as unknown as Partition;
}

it('topics are listed by produced bytes, highest first, each with its busiest partitions', () => {
  const few = [led('a', 0, 50), led('a', 1, 20)];
  const many = [3, 9, 5, 8, 7].map((produced, partition) => led('b', partition, produced * 10));
  const [first, second, ...others] = loadedTopics([...few, ...many, led('idle', 0, 0), led('elsewhere', 0, 900, false)], hotKeys);
  expect(first).toMatchObject({ topicId: 'b', producedBytes: 320, producedRecords: 320 });
  expect(first?.busiest.map(({ partition, load }) => [partition, load.leaderWeight])).toEqual([
    [1, 90],
    [3, 80],
    [4, 70],
  ]);
  expect(first?.busiest).toHaveLength(BUSIEST_PARTITIONS);
  expect([second?.topicId, others]).toEqual(['a', []]);
});

it('if there are too many topics, the least loaded ones are left out', () => {
  const topics = Array.from({ length: MAX_LOADED_TOPICS + 1 }, (_, at) => led(`topic ${at}`, 0, at + 1));
  const told = loadedTopics(topics, hotKeys);
  expect([told.length, told.at(-1)?.topicId]).toEqual([MAX_LOADED_TOPICS, 'topic 1']);
});

it('the controller gets the total weight of led partitions, and individual weights only for the heaviest', () => {
  const partitions = Array.from({ length: MAX_WEIGHTS + 2 }, (_, at) => led('a', at, at));
  const { weight, partitions: count, heaviest } = leaderLoad([...partitions, led('a', 9_999, 9_999, false)]);
  expect([weight, count]).toEqual([(201 * 202) / 2, 202]);
  expect([heaviest.length, heaviest[0], heaviest.at(-1)]).toEqual([
    MAX_WEIGHTS,
    { topicId: 'a', partition: 201, weight: 201 },
    { topicId: 'a', partition: 2, weight: 2 },
  ]);
  expect(leaderLoad([led('a', 0, 0)])).toEqual({ weight: 0, partitions: 1, heaviest: [] });
});
