/** Tests controller decisions: which broker is asked, and how long the caller waits until its own metadata shows the decision. */
import { describe, expect, it } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import { OFFSETS_TOPIC } from '../../../src/base/internal-topics.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { allocateProducerIds, MAX_PRODUCER_IDS, operate, reassignPartitions } from '../../../src/broker/operations/cluster/cluster.ts';
import { awaitMetadata, type ControllerContext, UnseenDecisionError } from '../../../src/broker/operations/decisions.ts';
import { createTopic, deleteTopic } from '../../../src/broker/operations/topics/topics.ts';
import type { Controller } from '../../../src/controller/types.ts';
import { outcome } from '../batches.ts';
import { topicId } from '../fake-replica.ts';
import { call, forwarded, oneOfThree } from './one-of-three.ts';

/** The controller makes every decision at the next index of the metadata log. */
function world(leaders: readonly number[] = [0]) {
  const cluster = oneOfThree(leaders);
  const index = cluster.metadata.image.index + 1;
  const asked: string[] = [];
  const controllerOf = (name: string) => {
    const decide = async () => {
      asked.push(name);
      return { topicId, index };
    };
    const allocateProducerIds = async (count: number) => ({ first: 5, count });
    return { createTopic: decide, deleteTopic: decide, operate: decide, reassign: decide, allocateProducerIds } as unknown as Controller;
  };
  const context: ControllerContext = {
    broker: cluster.broker,
    controller: controllerOf('the leader'),
    local: () => controllerOf('this one'),
    hint: () => undefined,
  };
  return { ...cluster, context, asked, index };
}

const orders = { name: 'orders', partitions: 1, replicas: 3, configs: new Map<string, string>(), validateOnly: false };
const another = { type: 'topicConfig', topicId: topicId as TopicId, key: 'a', value: undefined } as const;

it('an internal topic cannot be deleted by its id either', async () => {
  const { context, change, asked, metadata } = world();
  change({
    type: 'createTopic',
    topicId: 'd'.repeat(32) as TopicId,
    name: OFFSETS_TOPIC,
    configs: new Map(),
    firstReplicaId: metadata.image.nextReplicaId,
    disks: [],
    partitions: [],
  });
  const byId = { name: '', topicId: 'd'.repeat(32) as TopicId };
  await expect(deleteTopic(context, call, byId)).rejects.toMatchObject({ code: 'INVALID_TOPIC_EXCEPTION' });
  expect(asked).toEqual([]);
});

describe('creating a topic', () => {
  it('returns once this broker knows the leaders of all its partitions', async () => {
    const { context, lead } = world([0, 0]);
    const created = createTopic(context, call, orders);
    expect(await outcome(created)).toBe('pending');
    lead(0, 2);
    expect(await outcome(created)).toBe('pending');
    lead(1, 3);
    expect(await created).toMatchObject({ topicId, known: { topic: { partitions: [{ leader: 2 }, { leader: 3 }] } } });
  });

  it('times out with an error that includes the decision', async () => {
    const { context, environment, change, index } = world();
    const created = createTopic(context, { ...call, timeoutMs: 70 }, orders);
    await outcome(created);
    change(another);
    environment.advance(70);
    const late = await created.catch((error: unknown) => error);
    expect(late).toBeInstanceOf(UnseenDecisionError);
    expect(late).toMatchObject({
      code: 'REQUEST_TIMED_OUT',
      decision: { topicId, index },
      message: expect.stringContaining('creating topic orders'),
    });
  });

  it.each<[string, Call, boolean, string]>([
    ['the request is only validated', call, true, 'the leader'],
    ['another broker forwarded it and does the waiting', forwarded, false, 'this one'],
  ])('does not wait if %s', async (_why, how, validateOnly, whom) => {
    const { context, asked, index } = world();
    expect(await createTopic(context, how, { ...orders, validateOnly })).toEqual({ topicId, index, known: undefined });
    expect(asked).toEqual([whom]);
  });

  it('with invalid settings fails without asking the controller', async () => {
    const { context, asked } = world();
    const configs = new Map([['retention.ms', 'long']]);
    await expect(createTopic(context, call, { ...orders, configs })).rejects.toMatchObject({ code: 'INVALID_CONFIG' });
    expect(asked).toEqual([]);
  });
});

it('the offsets topic can be created only by a request that a broker forwards, and grown or deleted by none', async () => {
  const { context } = world();
  const offsets = { ...orders, name: OFFSETS_TOPIC, validateOnly: true };
  const grow = { type: 'growTopic', topic: OFFSETS_TOPIC, partitions: 9 } as const;
  const refused = { code: 'INVALID_TOPIC_EXCEPTION' };
  await expect(createTopic(context, call, offsets)).rejects.toMatchObject(refused);
  await expect(createTopic(context, forwarded, offsets)).resolves.toBeDefined();
  for (const how of [call, forwarded]) {
    await expect(deleteTopic(context, how, { name: OFFSETS_TOPIC, topicId: undefined })).rejects.toMatchObject(refused);
    await expect(operate(context, how, grow, { validateOnly: true })).rejects.toMatchObject(refused);
  }
});

it('other decisions return once this broker sees them, and growing a topic returns once its partitions have leaders', async () => {
  const { context, change, lead } = world([0]);
  const reassigned = reassignPartitions(context, call, [], { validateOnly: false });
  const grown = operate(context, call, { type: 'growTopic', topic: 'orders', partitions: 1 }, { validateOnly: false });
  expect([await outcome(reassigned), await outcome(grown)]).toEqual(['pending', 'pending']);
  change(another);
  expect(await outcome(reassigned)).not.toBe('pending');
  expect(await outcome(grown)).toBe('pending');
  lead(0, 1);
  expect(await outcome(grown)).not.toBe('pending');
});

it.each([
  [0, 1],
  [7, 7],
  [5000, MAX_PRODUCER_IDS],
])('a request for %i producer ids gets %i', async (wanted, count) => {
  expect(await allocateProducerIds(world().context, call, wanted)).toEqual({ first: 5, count });
});

it('a caller with newer metadata waits a limited time for this broker to catch up', async () => {
  const { broker, environment, metadata, change } = world();
  const { signal } = new AbortController();
  await awaitMetadata(broker, metadata.image.index, signal);
  await awaitMetadata(broker, Number.NaN, signal);
  const soon = awaitMetadata(broker, metadata.image.index + 1, signal);
  const never = awaitMetadata(broker, metadata.image.index + 2, signal);
  change(another);
  expect([await outcome(soon), await outcome(never)]).toEqual([undefined, 'pending']);
  environment.advance(2_000);
  expect(await outcome(never)).toBe('REQUEST_TIMED_OUT');
});
