/** `flotilla broker` on a cluster whose brokers 1 and 3 share a machine. */
import { beforeEach, expect, it } from 'vitest';
import { flotilla } from '../command-line.ts';
import { FakeCluster } from '../fake.ts';

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
  cluster.machines = ['big', undefined, 'big'];
});

it('shows the machines', async () => {
  expect((await flotilla(['broker', 'list'], { cluster })).out).toMatch(/RACK +MACHINE +STATE.*\n1 .* big .*\n2 .* - +- +alive/);
  expect((await flotilla(['broker', 'describe', '3'], { cluster })).out).toContain(', machine big: alive');
});

it('drains and undrains all brokers of a machine', async () => {
  cluster.add('orders', 6);
  const drained = await flotilla(['broker', 'drain', '--machine', 'Big', '--json'], { cluster });
  expect(JSON.parse(drained.out)).toMatchObject({
    machine: 'big',
    state: 'draining',
    done: false,
    leads: 4,
    brokers: [{ id: 1 }, { id: 3 }],
  });
  expect(await flotilla(['broker', 'undrain', '--machine', 'big'], { cluster })).toMatchObject({ code: 0, out: 'machine big is active\n' });
});

it('reports that a machine has left once all its brokers have left', async () => {
  cluster.onStateChange = () => cluster.removedBrokers.push(1, 3);
  const { out } = await flotilla(['broker', 'decommission', '--machine', 'big', '--wait'], { cluster });
  expect(out).toBe('machine big has left the cluster\n');
});

it.each([[[]], [['1', '--machine', 'big']]])('requires either an id or a machine, but not both: %j', async (argv) => {
  const { code, err } = await flotilla(['broker', 'drain', ...argv], { cluster });
  expect({ code, err }).toMatchObject({ code: 2, err: expect.stringContaining('either the id of a broker or --machine') });
});
