import { describe, expect, test, vi } from 'vitest';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { BACKLOG_BATCHES, BUFFER_BATCHES, DRAINED_BATCHES, ProducePacing, SMALL_BATCH_BYTES } from '../../src/kafka/produce-pacing.ts';
import { batch } from '../broker/batches.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { TopicCaller } from './data.ts';

const JAVA = 'apache-kafka-java';

describe('the pause', () => {
  const small = { batches: 100, bytes: 100 * SMALL_BATCH_BYTES - 1, tookMs: 40.2, timeoutMs: 30_000, pending: DRAINED_BATCHES };
  const withPending = (pending: number) => {
    const pacing = Object.assign(new ProducePacing(), { clientSoftware: JAVA });
    for (let sent = 0; sent < BUFFER_BATCHES; sent++) pacing.added(1, pending);
    return pacing;
  };

  test('is twice the time of the request, in whole milliseconds and within the limit', () => {
    expect([500, 60, 0].map((maxMs) => withPending(BACKLOG_BATCHES).answered(small, maxMs))).toEqual([81, 60, 0]);
  });

  test("is at most a twentieth of the request's timeout", () => {
    const pauses = [710, 0, -1].map((timeoutMs) => withPending(BACKLOG_BATCHES).answered({ ...small, timeoutMs }, 500));
    expect(pauses).toEqual([35, 0, 0]);
  });

  test('needs a backlog and small batches', () => {
    expect(withPending(BACKLOG_BATCHES - 1).answered(small, 500)).toBe(0);
    expect(withPending(BACKLOG_BATCHES).answered({ ...small, bytes: small.bytes + 1 }, 500)).toBe(0);
  });

  test('spares bursts, until one has outlasted a whole buffer', () => {
    const pacing = withPending(1);
    const pauses = [BUFFER_BATCHES - 1, BUFFER_BATCHES - 1, BUFFER_BATCHES, BACKLOG_BATCHES].map((burst) => {
      for (let sent = 1; sent <= burst; sent++) pacing.added(1, Math.min(sent, BACKLOG_BATCHES));
      const pauseMs = pacing.answered(small, 500);
      pacing.answered({ ...small, pending: 0 }, 500);
      return pauseMs;
    });
    expect(pauses).toEqual([0, 0, 81, 81]);
  });

  test('lasts until the backlog has drained, and then needs a new one', () => {
    const pacing = withPending(BACKLOG_BATCHES);
    const pauses = [DRAINED_BATCHES, DRAINED_BATCHES - 1, DRAINED_BATCHES, BACKLOG_BATCHES].map((pending) => {
      pacing.added(1, pending);
      return pacing.answered({ ...small, pending }, 500);
    });
    expect(pauses).toEqual([81, 0, 0, 81]);
  });
});

describe('a producer with five requests of 700 batches in flight', () => {
  /** Returns the pause in each response, and the number that the broker has counted. */
  async function pausesOf({ software = JAVA, valueBytes = 1, settings = {}, delayMs = 0 }) {
    await using world = await SimWorld.start({ settings });
    const { caller, names, topic } = await TopicCaller.open(world, 'paced');
    await caller.ask(apiVersions, 3, { clientSoftwareName: software, clientSoftwareVersion: '4.3.1' });
    // A mock of a quota, which reports its delay but holds no request back.
    if (delayMs > 0) {
      vi.spyOn(caller.session.throttle, 'waitMs', 'get').mockReturnValue(delayMs);
      vi.spyOn(caller.session.throttle, 'holds').mockReturnValue(false);
    }
    const partitionData = Array.from({ length: 700 }, () => ({ index: 0, records: [batch(1, { value: 'x'.repeat(valueBytes) })] }));
    const send = () => caller.send(produce, 9, { acks: -1, timeoutMs: 5_000, topicData: [{ ...names, partitionData }] });
    const answers = await world.settle(Promise.all(Array.from({ length: 5 }, send)));
    const offsets = answers.flatMap(({ responses }) => responses[0]?.partitionResponses.map(({ baseOffset }) => baseOffset));
    expect(offsets).toEqual(Array.from({ length: 3_500 }, (_, offset) => offset));
    expect(caller.session.throttle.waitMs).toBe(delayMs);
    const operations = await world.cluster.machine(await world.leaderOf(topic)).operations;
    return { pauses: answers.map(({ throttleTimeMs }) => throttleTimeMs), counted: operations?.broker.requests.producePauses };
  }

  test('is asked to pause after a whole buffer, but not by the last response', async () => {
    const { pauses, counted } = await pausesOf({});
    expect([pauses.map((ms) => ms > 0), counted]).toEqual([[false, true, true, true, false], 3]);
  });

  test("gets the longer of the pause and a quota's delay, and only a pause that it gets is counted", async () => {
    const { pauses } = await pausesOf({});
    const counted = pauses.filter((ms) => ms > 1).length;
    expect(counted).toBeGreaterThan(0);
    expect(await pausesOf({ delayMs: 1 })).toEqual({ pauses: pauses.map((ms) => Math.max(ms, 1)), counted });
    expect(await pausesOf({ delayMs: 900 })).toEqual({ pauses: pauses.map(() => 900), counted: 0 });
  });

  test.each([
    ['it is not the Java client', { software: 'librdkafka' }],
    ['its batches are large', { valueBytes: SMALL_BATCH_BYTES }],
    ['pauses are off', { settings: { 'flotilla.produce.max.pause.ms': '0' } }],
  ])('is not asked if %s', async (_, options) => {
    expect(await pausesOf(options)).toEqual({ pauses: [0, 0, 0, 0, 0], counted: 0 });
  });
});
