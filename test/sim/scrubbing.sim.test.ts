import { expect, test } from 'vitest';
import { SimWorld } from '../broker/sim-world.ts';
import { untilScrubbed } from './scrubbing.ts';

function waitOptionsOf({ cluster: { time } }: SimWorld) {
  return { time, withinMs: 5_000, step: () => time.run(25) };
}

test('if a process ends before its pass, the next process on the machine completes one', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  const machine = cluster.machine(3);
  const heal = machine.disk.stall();
  cluster.time.schedule(100, () => {
    cluster.kill(3);
    heal();
  });
  cluster.time.schedule(500, () => void cluster.start(3));
  const ended = machine.broker;
  await untilScrubbed(machine, waitOptionsOf(world));
  expect(machine.broker).not.toBe(ended);
  expect(machine.broker?.scrubber?.status).toMatchObject({ pass: 1, running: false, findings: [] });
});

test('a scrubber that makes no progress, and a broker that stays down, are violations', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  const machine = cluster.machine(3);
  await machine.broker?.scrubber?.stop();
  await expect(untilScrubbed(machine, waitOptionsOf(world))).rejects.toThrow('broker 3 does not go on looking for damage');
  cluster.kill(3);
  await expect(untilScrubbed(machine, waitOptionsOf(world))).rejects.toThrow('broker 3 has no scrubber');
});
