/** The topic and the refusals that the admin's tests script, and ways to await a call. */
import { type ErrorCode, ErrorCodes, type FlotillaError } from '../../../src/base/errors.ts';
import { type TopicId, topicIdToBytes } from '../../../src/base/ids.ts';

export const ID = 'ab'.repeat(16);
export const topicId = topicIdToBytes(ID as TopicId);
export const base64 = Buffer.from(topicId).toString('base64');

export const failure = (promise: Promise<unknown>): Promise<FlotillaError> =>
  promise.then(
    (value) => Promise.reject(new Error(`no error, but ${JSON.stringify(value)}`)),
    (error) => error,
  );
export const refusal = (code: ErrorCode, message = 'no') => ({
  code: ErrorCodes[code].code,
  message,
  retriable: ErrorCodes[code].retriable,
});

export async function collected<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** A topic as brokers report it, and as the SDK returns it. */
export const told = {
  name: 'orders',
  topicId,
  partitions: [
    { partition: 0, leader: 2, leaderEpoch: 7, replicas: [2, 1], recoveries: [{ generation: 1, brokerId: 2, endOffset: 5n, atMs: 99n }] },
    { partition: 1, leader: 0, leaderEpoch: 3, replicas: [1, 3] },
  ],
  configs: [{ key: 'retention.ms', value: '5' }],
};
export const topic = {
  name: 'orders',
  topicId: ID,
  partitions: [
    { partition: 0, leader: 2, leaderEpoch: 7, replicas: [2, 1], recoveries: [{ generation: 1, brokerId: 2, endOffset: 5, atMs: 99 }] },
    { partition: 1, leader: undefined, leaderEpoch: 3, replicas: [1, 3], recoveries: [] },
  ],
  configs: { 'retention.ms': '5' },
};
