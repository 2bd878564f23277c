import { describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { DynamicConfig } from '../../../src/broker/config/dynamic-config.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { type ConfigOwner, describeConfigs } from '../../../src/broker/operations/configs/describe-configs.ts';
import { topicId } from '../fake-replica.ts';
import { call, forwarded, id, oneOfThree } from './one-of-three.ts';

/** Broker 1 with these settings in its file. */
function world(...file: string[]) {
  const cluster = oneOfThree([1], [], { describeConfigs: async (broker) => [{ key: `asked ${broker}` }] as never });
  const config = loadConfig({ set: ['node.id=1', ...file] });
  const dynamic = new DynamicConfig(config, cluster.metadata, silentLogger);
  const context = { ...cluster, broker: { ...cluster.broker, config } };
  const setting = async (of: ConfigOwner, key: string) =>
    (await describeConfigs(context, dynamic, call, of)).find((each) => each.key === key);
  const refused = (broker: number, how: Call = call) =>
    expect(describeConfigs(context, dynamic, how, { type: 'broker', brokerId: id(broker) })).rejects;
  return { ...cluster, setting, refused };
}

const orders: ConfigOwner = { type: 'topic', topic: 'orders' };

describe('a setting of a topic', () => {
  it('comes from the topic if it is set there', async () => {
    const { change, setting } = world();
    change({ type: 'topicConfig', topicId, key: 'retention.ms', value: '7d' });
    expect(await setting(orders, 'retention.ms')).toMatchObject({ value: '7d', source: 'topic', sourceKey: undefined, problem: undefined });
  });

  it.each([
    [['log.retention.hours=5'], 'log.retention.hours', '5h'],
    [['log.retention.hours=5', 'log.retention.minutes=7'], 'log.retention.minutes', '7m'],
    [['log.retention.hours=5', 'log.retention.ms=9d'], 'log.retention.ms', '9d'],
    [['log.retention.hours=-1'], 'log.retention.hours', '-1'],
  ])('otherwise comes from the broker setting with the finest unit in %j', async (file, sourceKey, value) => {
    expect(await world(...file).setting(orders, 'retention.ms')).toMatchObject({ value, source: 'command line', sourceKey });
  });

  it('that this broker cannot apply is described with the reason', async () => {
    const { change, setting } = world();
    change({ type: 'topicConfig', topicId, key: 'retention.ms', value: 'long' });
    expect(await setting(orders, 'retention.ms')).toMatchObject({
      value: 'long',
      problem: expect.stringContaining('retention.ms=long is set, but this broker ignores it: '),
    });
  });
});

describe('the settings of a broker', () => {
  it('are described only by that broker', async () => {
    const { setting } = world('num.partitions=4');
    expect(await setting({ type: 'broker', brokerId: id(1) }, 'num.partitions')).toMatchObject({ value: '4', source: 'command line' });
    expect(await setting({ type: 'broker', brokerId: id(2) }, 'asked 2')).toBeDefined();
  });

  it('cannot be described if it is down or unknown, and a request is not forwarded twice', async () => {
    const { change, refused } = world();
    await refused(2, forwarded).toMatchObject({ code: 'BROKER_NOT_AVAILABLE' });
    change({ type: 'fenceBroker', brokerId: id(2) });
    await refused(2).toMatchObject({ code: 'INVALID_REQUEST', message: expect.stringContaining('Broker 2 is down') });
    await refused(7).toMatchObject({ code: 'INVALID_REQUEST', message: 'There is no broker 7. The brokers are 1, 2, 3.' });
  });
});

it('describing the cluster returns the cluster-wide settings and the defaults', async () => {
  const { change, setting } = world('num.partitions=4');
  expect(await setting({ type: 'cluster' }, 'num.partitions')).toMatchObject({ value: '1', source: 'default' });
  change({ type: 'brokerConfig', brokerId: undefined, key: 'num.partitions', value: '6' });
  expect(await setting({ type: 'cluster' }, 'num.partitions')).toMatchObject({ value: '6', source: 'cluster' });
});
