/** Checks that production brokers log little about an offline peer, however long it is down, and never log record contents. */
import { expect, it } from 'vitest';
import type { LogFields, Logger } from '../../src/base/environment.ts';
import { hostOf } from '../../src/testing/world/cluster.ts';
import { SimWorld } from './sim-world.ts';

interface Line {
  readonly level: string;
  readonly event: string;
  readonly fields: LogFields;
}

function recorder(lines: Line[], bound: LogFields = {}): Logger {
  const at =
    (level: string) =>
    (event: string, fields: LogFields = {}) =>
      void lines.push({ level, event, fields: { ...bound, ...fields } });
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (fields) => recorder(lines, { ...bound, ...fields }),
  };
}

const important = (lines: readonly Line[]) => lines.filter(({ level }) => level !== 'debug').map(({ event }) => event);

it.each(['dead', 'unreachable'])('a peer that is %s for a minute causes a few log lines at first, and then none', async (how) => {
  const lines: Line[] = [];
  await using world = await SimWorld.start({ log: recorder(lines) });
  lines.length = 0;
  if (how === 'dead') world.cluster.kill(3);
  else world.cluster.network.isolate(hostOf(3));
  await world.cluster.time.run(30_000);
  // Each broker may log a line for each lane to each peer, that a peer is down, and the consequences.
  expect(important(lines).length).toBeLessThanOrEqual(3 * 8);
  lines.length = 0;
  await world.cluster.time.run(30_000);
  expect(important(lines)).toEqual([]);
});

it('record keys and values are never logged, at any level', async () => {
  const lines: Line[] = [];
  await using world = await SimWorld.start({ log: recorder(lines) });
  const topic = await world.createTopic('orders', { 'cleanup.policy': 'compact' });
  const producer = world.client.producer();
  const secret = 'b7e151628aed';
  for (let n = 0; n < 50; n++) await world.settle(producer.send('orders', { key: secret, value: secret, headers: { token: secret } }));
  await world.refused(world.client.producer().send('orders', { value: secret }), 'INVALID_RECORD', /key/);
  await world.readAll(topic, 50);
  world.cluster.kill(await world.leaderOf(topic));
  await world.cluster.time.run(5_000);
  expect(lines.length).toBeGreaterThan(10);
  expect(lines.filter((line) => JSON.stringify(line).includes(secret))).toEqual([]);
});
