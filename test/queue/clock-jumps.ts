/** Sets one broker's clock after another wrong, by up to an hour and for up to ten seconds. */
import { setTimeout as delay } from 'node:timers/promises';
import type { SeededRandom, TestCluster } from 'flotilla/testing';

export async function jumpClocks({ world }: TestCluster, random: SeededRandom, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    const { environment, broker } = random.pick(world.machines);
    if (environment !== undefined && broker?.readiness.ready)
      environment.wallSkewMs = random.pick([-1, 1]) * random.between(1_000, 3_600_000);
    await delay(random.between(500, 10_000));
    if (environment !== undefined) environment.wallSkewMs = 0;
    await delay(random.below(3_000));
  }
}
