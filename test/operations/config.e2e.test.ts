/** Changes settings while real broker processes run. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DevCluster } from '../../src/cli/dev/cluster.ts';
import { freePorts, run } from '../processes.ts';

describe('three broker processes', () => {
  let cluster: DevCluster;
  const flotilla = (argv: readonly string[], stdin = '', bootstrap = cluster.bootstrap) => run(argv, { bootstrap, stdin });
  const addressOf = (id: number) => cluster.broker(id)?.address ?? '';

  beforeAll(async () => {
    cluster = await DevCluster.start({ brokers: 3, port: await freePorts(3), set: ['queued.max.request.bytes=32MiB'] });
  });
  afterAll(() => cluster.end());

  it('apply a cluster setting at once, and keep it after a restart', async () => {
    await flotilla(['topic', 'create', 'orders', '--partitions', '1', '--replicas', '3']);
    expect(await flotilla(['config', 'set', 'cluster', 'message.max.bytes=2000', 'num.partitions=4'], '', addressOf(1))).toMatchObject({
      code: 0,
      out: expect.stringContaining('cluster: message.max.bytes=2000 (cluster), now in effect'),
    });
    const large = 'x'.repeat(3_000);
    expect(await flotilla(['produce', 'orders'], large)).toMatchObject({ code: 1, err: expect.stringContaining('2000') });
    await flotilla(['topic', 'create', 'four']);
    expect(JSON.parse((await flotilla(['topic', 'describe', 'four', '--json'])).out).partitions).toHaveLength(4);
    // Query a different broker from the one that received the change.
    const told = await flotilla(['config', 'get', 'topic/orders', 'max.message.bytes'], '', addressOf(3));
    expect(told.out).toMatch(/^max\.message\.bytes +2000 +cluster: message\.max\.bytes +live$/m);

    const broker = cluster.broker(2)!;
    await broker.kill();
    await broker.start();
    const own = await flotilla(['config', 'get', 'broker/2', 'message.max.bytes', '--json'], '', addressOf(2));
    expect(JSON.parse(own.out)).toEqual([{ key: 'message.max.bytes', value: '2000', source: 'cluster', dynamic: true }]);

    await flotilla(['config', 'unset', 'cluster', 'message.max.bytes', 'num.partitions']);
    expect(await flotilla(['produce', 'orders'], large)).toMatchObject({ code: 0 });
  });

  it('report their own settings through any broker', async () => {
    await flotilla(['config', 'set', 'broker/2', 'queued.max.request.bytes=8MiB'], '', addressOf(3));
    const ask = async (id: number) =>
      JSON.parse(
        (await flotilla(['config', 'get', `broker/${id}`, 'queued.max.request.bytes', 'node.id', '--json'], '', addressOf(1))).out,
      );
    expect(await ask(2)).toEqual([
      { key: 'queued.max.request.bytes', value: '8MiB', source: 'broker', dynamic: true },
      { key: 'node.id', value: '2', source: 'file', dynamic: false },
    ]);
    expect((await ask(3))[0]).toEqual({ key: 'queued.max.request.bytes', value: '32MiB', source: 'file', dynamic: true });
    expect(await flotilla(['config', 'set', 'cluster', 'log.dirs=/elsewhere'])).toMatchObject({
      code: 1,
      err: expect.stringContaining('needs a restart'),
    });
  });
});
