import { describe, expect, it } from 'vitest';
import { flotilla } from '../command-line.ts';
import { FakeCluster } from '../fake.ts';

describe('config', () => {
  it('shows each key with its source', async () => {
    const env = { FLOTILLA_BROKER_RACK: 'r1' };
    const { json } = await flotilla(['config', '--set', 'num.partitions=6', '--json'], { env });
    expect(json).toContainEqual({ key: 'num.partitions', value: '6', source: 'command line', dynamic: true });
    expect(json).toContainEqual({ key: 'broker.rack', value: 'r1', source: 'environment', dynamic: false });
    expect(json).toContainEqual(expect.objectContaining({ key: 'log.dir', source: 'default' }));
  });

  it('refuses an unknown key with a suggestion, and refuses a missing file', async () => {
    const misspelt = await flotilla(['config', '--set', 'num.partition=6']);
    expect({ code: misspelt.code, err: misspelt.err }).toMatchObject({ code: 1, err: expect.stringContaining('num.partitions') });
    expect(await flotilla(['config', '--config', '/nowhere.yaml'])).toMatchObject({
      code: 1,
      err: expect.stringContaining('/nowhere.yaml'),
    });
  });

  it('sets and unsets keys at run time, and shows each effective value and its source', async () => {
    const cluster = new FakeCluster();
    const rate = 'leader.replication.throttled.rate';
    expect(await flotilla(['config', 'set', 'cluster', 'num.partitions=3', `${rate}=20MiB`], { cluster })).toMatchObject({
      code: 0,
      out: `cluster: num.partitions=3 (cluster), now in effect\ncluster: ${rate}=20MiB (cluster), now in effect\n`,
    });
    await flotilla(['config', 'set', 'broker/2', 'num.partitions=4'], { cluster });
    const { out, err } = await flotilla(['config', 'get', 'broker/2'], { cluster });
    expect([out.split('\n'), err]).toEqual([
      [
        'KEY                                VALUE  SOURCE   CHANGES',
        'num.partitions                     4      broker   live',
        'leader.replication.throttled.rate  20MiB  cluster  live',
        'broker.rack                        -      default  file',
        '',
      ],
      '',
    ]);
    expect((await flotilla(['config', 'unset', 'cluster', rate], { cluster })).out).toBe(
      `cluster: ${rate}=no bound (default), now in effect\n`,
    );
    const asked = ['config', 'get', 'broker/2', 'broker.rack', 'num.partitions', '--json'];
    expect((await flotilla(asked, { cluster })).json).toEqual([
      { key: 'broker.rack', value: null, source: 'default', dynamic: false },
      { key: 'num.partitions', value: '4', source: 'broker', dynamic: true },
    ]);
    const changed = await flotilla(['config', 'get', 'cluster', '--changed'], { cluster });
    expect(changed.out).toBe('KEY             VALUE  SOURCE   CHANGES\nnum.partitions  3      cluster  live\n');
    expect(changed.err).toContain('`flotilla config get broker/ID`');
    await flotilla(['config', 'unset', 'cluster', 'num.partitions'], { cluster });
    expect(await flotilla(['config', 'get', 'cluster', '--changed'], { cluster })).toMatchObject({
      out: '',
      err: expect.stringContaining('All settings have their default values.'),
    });
  });

  it('gets, sets and unsets topic settings, and shows inherited values', async () => {
    const cluster = new FakeCluster();
    cluster.add('orders');
    const before = await flotilla(['config', 'get', 'topic/orders'], { cluster });
    expect(before.out).toContain('retention.ms  168h   default: log.retention.hours  live');
    expect(before.err).toContain('come from broker 2');
    const set = await flotilla(['config', 'set', 'topic/orders', 'retention.ms=1d', '--json'], { cluster });
    expect(set.json).toEqual([{ key: 'retention.ms', value: '1d', source: 'topic', dynamic: true }]);
    expect((await flotilla(['config', 'get', 'topic/orders'], { cluster })).err).toBe('');
    await flotilla(['config', 'unset', 'topic/orders', 'retention.ms'], { cluster });
    expect(cluster.topic('orders').configs).toEqual({});
  });

  it('explains why a setting has no effect, and shows it only if it is set or requested', async () => {
    const cluster = new FakeCluster();
    cluster.add('orders');
    expect((await flotilla(['config', 'get', 'topic/orders'], { cluster })).out).not.toContain('flush.ms');
    expect((await flotilla(['config', 'get', 'topic/orders', 'flush.ms'], { cluster })).err).toContain(
      'flush.ms has no effect here. Everything is synced.',
    );
    expect((await flotilla(['config', 'set', 'topic/orders', 'flush.ms=1'], { cluster })).out).toBe(
      'topic/orders: flush.ms=1 (topic), but it has no effect here. Everything is synced.\n',
    );
    expect((await flotilla(['config', 'get', 'topic/orders', '--json'], { cluster })).json).toContainEqual({
      key: 'flush.ms',
      value: '1',
      source: 'topic',
      dynamic: true,
      noEffect: 'Everything is synced.',
    });
    expect((await flotilla(['config', 'unset', 'topic/orders', 'flush.ms'], { cluster })).code).toBe(0);
  });

  it('warns about topics that have fewer replicas than min.insync.replicas', async () => {
    const cluster = new FakeCluster();
    for (const name of ['a', 'b', 'c']) cluster.add(name, 1, 1);
    Object.assign(cluster.topic('c'), { configs: { 'min.insync.replicas': '1' } });
    const { code, err } = await flotilla(['config', 'set', 'cluster', 'min.insync.replicas=2'], { cluster });
    expect([code, err.split('\n')]).toEqual([
      0,
      [
        'a acknowledges records on 1 replica, because it has fewer than min.insync.replicas=2.',
        '  Run `flotilla topic alter a --replicas 3` or `flotilla config set topic/a min.insync.replicas=1`.',
        '  The same is true of 1 other topic. `flotilla cluster health` lists them.',
        '',
      ],
    ]);
    expect((await flotilla(['config', 'set', 'topic/c', 'min.insync.replicas=3'], { cluster })).err).toContain('c acknowledges records');
    expect((await flotilla(['config', 'set', 'cluster', 'min.insync.replicas=1'], { cluster })).err).toBe('');
  });

  it('prints the same warnings as a start, and refuses a retention of 0', async () => {
    const file = ['--set', 'num.io.threads=8', '--set', 'listeners=A://:9400'];
    const { code, err } = await flotilla(['config', ...file]);
    expect([code, err]).toEqual([
      0,
      expect.stringMatching(/num\.io\.threads \(not needed in Flotilla\)\.\nlisteners=A:\/\/:9400 is reachable only from this machine/),
    ]);
    const zero = await flotilla(['config', '--set', 'log.retention.hours=0', '--set', 'log.dirs=/nowhere']);
    expect(zero).toMatchObject({ code: 1, err: expect.stringContaining('log.retention.hours=0 deletes all records') });
  });

  it('changes nothing in a dry run', async () => {
    const cluster = new FakeCluster();
    cluster.add('orders');
    const dry = (...argv: string[]) => flotilla(['config', ...argv, '--dry-run'], { cluster });
    expect(await dry('set', 'broker/1', 'num.partitions=9')).toMatchObject({ code: 0, out: 'broker/1: valid; nothing was changed\n' });
    expect((await dry('set', 'topic/orders', 'retention.ms=1d', '--json')).json).toEqual({ valid: true, keys: ['retention.ms'] });
    expect((await dry('set', 'cluster', 'num.partition=9')).code).toBe(1);
    expect([cluster.brokerConfigs.size, cluster.topic('orders').configs]).toEqual([0, {}]);
  });

  it('reports a setting that a broker cannot apply', async () => {
    const cluster = new FakeCluster();
    cluster.configProblem = 'num.partitions=9 is set, and not obeyed here: it has reasons';
    const set = await flotilla(['config', 'set', 'broker/1', 'num.partitions=9'], { cluster });
    expect(set).toMatchObject({ code: 1, err: expect.stringContaining('it has reasons') });
    expect(await flotilla(['config', 'get', 'broker/1'], { cluster })).toMatchObject({
      code: 0,
      err: expect.stringContaining('it has reasons'),
    });
  });
});
