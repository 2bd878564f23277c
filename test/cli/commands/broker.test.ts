import { describe, expect, it } from 'vitest';
import { flotilla } from '../command-line.ts';
import { FakeCluster } from '../fake.ts';

function cluster(): FakeCluster {
  const fake = new FakeCluster();
  fake.add('orders', 3);
  return fake;
}

describe('broker', () => {
  it('list has a line for each broker', async () => {
    const fake = cluster();
    fake.deadBrokers = [3];
    fake.brokerStates.set(1, 'draining');
    const { out, code } = await flotilla(['broker', 'list'], { cluster: fake });
    expect(out.split('\n')).toEqual([
      'BROKER  ADDRESS         RACK  STATE            QUORUM  LEADS  REPLICAS',
      '1       127.0.0.1:7101  -     alive, draining  voter   1      3',
      '2       127.0.0.1:7102  -     alive            leader  1      3',
      '3       127.0.0.1:7103  -     dead             voter   1      3',
      '',
    ]);
    expect(code).toBe(0);
    const { json } = await flotilla(['broker', 'list', '--json'], { cluster: fake });
    expect(json).toMatchObject([{ id: 1, state: 'draining', leads: 1, replicas: 3, leaving: 0 }, { id: 2 }, { id: 3, alive: false }]);
  });

  it('describe shows what a broker holds, and lists the brokers if the id is unknown', async () => {
    const { out } = await flotilla(['broker', 'describe', '2'], { cluster: cluster() });
    expect(out).toBe('broker 2 at 127.0.0.1:7102: alive\nmetadata quorum: leader\nleads 1 partition, holds 3 replicas of 30 B\n');
    const { code, err } = await flotilla(['broker', 'describe', '9'], { cluster: cluster() });
    expect([code, err]).toEqual([1, expect.stringContaining('There is no broker 9. The brokers are 1, 2, 3.')]);
  });

  it('drain reports its progress, and with --wait exits when the broker leads nothing', async () => {
    const fake = cluster();
    const { out, code } = await flotilla(['broker', 'drain', '1'], { cluster: fake });
    expect([code, out]).toEqual([0, 'broker 1 is draining: 1 leadership left; this continues in the background (add --wait to watch)\n']);
    const waiting = flotilla(['broker', 'drain', '1', '--wait'], { cluster: fake });
    fake.onStateChange = () => void fake.topics.clear();
    expect(await waiting).toMatchObject({ code: 0, out: 'broker 1 is drained: it leads nothing\n' });
  });

  it('a refusal gives the reason and the effect of --force, and --force proceeds with a warning', async () => {
    const fake = cluster();
    fake.risk = 'Without broker 1, orders-0 would have no majority.';
    const refused = await flotilla(['broker', 'drain', '1'], { cluster: fake });
    expect(refused.code).toBe(1);
    expect(refused.err).toMatch(/Refused: Without broker 1, orders-0 .*\n.*Add --force to proceed anyway\. Stopping the broker will make/);
    expect(fake.brokerStates.size).toBe(0);
    const forced = await flotilla(['broker', 'drain', '1', '--force'], { cluster: fake });
    expect(forced).toMatchObject({ code: 0, err: expect.stringContaining('Forced despite this problem: Without broker 1') });
    expect(fake.brokerStates.get(1)).toBe('draining');
  });

  it('decommission --wait runs until the broker has left or the command is interrupted', async () => {
    const fake = cluster();
    const { out } = await flotilla(['broker', 'decommission', '3', '--json'], { cluster: fake });
    expect(JSON.parse(out)).toMatchObject({ id: 3, state: 'decommissioning', done: false, replicas: 3 });
    let interrupt = () => {};
    const onInterrupt = (given: () => void) => {
      interrupt = given;
    };
    const setting = { cluster: fake, interrupt: onInterrupt };
    fake.onStateChange = () => void setTimeout(() => interrupt());
    const { code, err } = await flotilla(['broker', 'decommission', '3', '--wait'], setting);
    expect([code, err]).toEqual([1, expect.stringContaining('Run the same command again to watch')]);
    fake.onStateChange = () => void fake.removedBrokers.push(3);
    expect(await flotilla(['broker', 'decommission', '3', '--wait'], { cluster: fake })).toMatchObject({
      code: 0,
      out: 'broker 3 has left the cluster\n',
    });
  });

  it.each([
    ['decommission', true],
    ['lost-replica', false],
  ])('decommission --wait says what a blocked move for %s needs: %s', async (reason, isShown) => {
    const fake = cluster();
    const needs = [{ rack: undefined, brokers: [1], bytes: 40e9 }];
    fake.balancer = { ...fake.balancer, blocked: [{ reason, cause: 'no-space', count: 3, partitions: [], brokers: [1], needs }] };
    const interrupt = (stop: () => void) => {
      fake.onStateChange = () => void setTimeout(stop);
    };
    const { err } = await flotilla(['broker', 'decommission', '3', '--wait'], { cluster: fake, interrupt });
    expect(err).toContain('broker 3 is leaving');
    expect(err.includes('The cluster needs 40.0 GB more on broker 1.')).toBe(isShown);
  });

  it('undrain makes a broker active again', async () => {
    const fake = cluster();
    fake.brokerStates.set(2, 'decommissioning');
    expect(await flotilla(['broker', 'undrain', '2'], { cluster: fake })).toMatchObject({ code: 0, out: 'broker 2 is active\n' });
    expect(fake.brokerStates.get(2)).toBe('active');
  });
});
