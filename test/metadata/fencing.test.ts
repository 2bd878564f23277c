import { expect, test } from 'vitest';
import { applyRecords } from '../../src/metadata/apply.ts';
import { GB, Model, times } from '../controller/balancer/model.ts';

test('brokers that are fenced in one entry give the same image as if each had its own', () => {
  const model = new Model(times(7, () => ({ capacity: GB })));
  for (const replicas of [1, 3, 5]) model.create(`topic-${replicas}`, replicas, Array(20).fill(0));
  model.lose(6);
  const records = [5, 2, 6, 3].map((brokerId) => ({ type: 'fenceBroker', brokerId }));
  const together = applyRecords(model.image, 100, records).image;
  const oneByOne = records.reduce((image, record) => applyRecords(image, 100, [record]).image, model.image);
  expect([...together.topics.values()]).toEqual([...oneByOne.topics.values()]);
  expect(together.brokers).toEqual(oneByOne.brokers);
  expect([...together.topics.values()].some(({ partitions }) => partitions.some(({ lagging }) => lagging?.length > 1))).toBe(true);
});
