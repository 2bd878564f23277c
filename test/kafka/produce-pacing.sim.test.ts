import { describe, expect, test } from 'vitest';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { BACKLOG_BATCHES, DRAINED_BATCHES, ProducePacing, SMALL_BATCH_BYTES } from '../../src/kafka/produce-pacing.ts';
import { batch } from '../broker/batches.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { TopicCaller } from './data.ts';

const JAVA = 'apache-kafka-java';

describe('the pause', () => {
  const small = { batches: 100, bytes: 100 * SMALL_BATCH_BYTES - 1, tookMs: 40.2, pending: DRAINED_BATCHES };
  const withPending = (pending: number) => {
    const pacing = Object.assign(new ProducePacing(), { clientSoftware: JAVA });
    pacing.added(pending);
    return pacing;
  };

  test('is twice the time of the request, in whole milliseconds and within the limit', () => {
    expect([500, 60, 0].map((maxMs) => withPending(BACKLOG_BATCHES).answered(small, maxMs))).toEqual([81, 60, 0]);
  });

  test('needs a backlog and small batches', () => {
    expect(withPending(BACKLOG_BATCHES - 1).answered(small, 500)).toBe(0);
    expect(withPending(BACKLOG_BATCHES).answered({ ...small, bytes: small.bytes + 1 }, 500)).toBe(0);
  });

  test('lasts until the backlog has drained, and then needs a new one', () => {
    const pacing = withPending(BACKLOG_BATCHES);
    const pauses = [DRAINED_BATCHES, DRAINED_BATCHES - 1, DRAINED_BATCHES, BACKLOG_BATCHES].map((pending) => {
      pacing.added(pending);
      return pacing.answered({ ...small, pending }, 500);
    });
    expect(pauses).toEqual([81, 0, 0, 81]);
  });
});

describe('a producer with five requests of 300 batches in flight', () => {
  /** Returns the pause in each response, and the number that the broker has counted. */
  async function pausesOf({ software = JAVA, valueBytes = 1, settings = {} }) {
    await using world = await SimWorld.start({ settings });
    const { caller, names, topic } = await TopicCaller.open(world, 'paced');
    await caller.ask(apiVersions, 3, { clientSoftwareName: software, clientSoftwareVersion: '4.3.1' });
    const partitionData = Array.from({ length: 300 }, () => ({ index: 0, records: [batch(1, { value: 'x'.repeat(valueBytes) })] }));
    const send = () => caller.send(produce, 9, { acks: -1, timeoutMs: 5_000, topicData: [{ ...names, partitionData }] });
    const answers = await world.settle(Promise.all(Array.from({ length: 5 }, send)));
    const offsets = answers.flatMap(({ responses }) => responses[0]?.partitionResponses.map(({ baseOffset }) => baseOffset));
    expect(offsets).toEqual(Array.from({ length: 1_500 }, (_, offset) => offset));
    expect(caller.session.throttle.waitMs).toBe(0);
    const operations = await world.cluster.machine(await world.leaderOf(topic)).operations;
    return { pauses: answers.map(({ throttleTimeMs }) => throttleTimeMs), counted: operations?.broker.requests.producePauses };
  }

  test('is asked to pause, but not by the last response', async () => {
    const { pauses, counted } = await pausesOf({});
    expect(pauses[0]).toBeGreaterThan(0);
    expect([pauses.at(-1), counted]).toEqual([0, pauses.filter((ms) => ms > 0).length]);
  });

  test.each([
    ['it is not the Java client', { software: 'librdkafka' }],
    ['its batches are large', { valueBytes: SMALL_BATCH_BYTES }],
    ['pauses are off', { settings: { 'flotilla.produce.max.pause.ms': '0' } }],
  ])('is not asked if %s', async (_, options) => {
    expect(await pausesOf(options)).toEqual({ pauses: [0, 0, 0, 0, 0], counted: 0 });
  });
});
