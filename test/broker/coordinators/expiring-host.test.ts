import { expect, test } from 'vitest';
import { ExpiringHost } from '../../../src/broker/coordinators/expiring-host.ts';
import type { Coordinator } from '../../../src/broker/coordinators/host.ts';
import type { TrustedClock } from '../../../src/broker/time/trusted-clock.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import type { Replica } from '../../../src/raft/types.ts';
import { VirtualEnvironment } from '../../raft/host/virtual-environment.ts';

type Numbered = Coordinator & { readonly partition: number };

/** Three coordinators. The first fails to expire, and the second is not active. */
async function started() {
  const environment = new VirtualEnvironment();
  const state = { nowMs: 7 as number | undefined, intervalMs: 100 };
  const events: string[] = [];
  const open = async (partition: number) => ({ partition, active: partition !== 1, attach() {} }) as unknown as Numbered;
  const host = new ExpiringHost(
    { topic: 'logs', coordinated: 'log', metadata: new MetadataStore(), open },
    {
      environment,
      clock: { nowMs: () => state.nowMs } as TrustedClock,
      intervalMs: () => state.intervalMs,
      expire: async ({ partition }, nowMs) => {
        if (partition === 0) throw new Error('deposed');
        events.push(`${partition} at ${nowMs}`);
      },
      failed: (reason) => void events.push(reason),
    },
  );
  for (const partition of [0, 1, 2]) (await host.machineOf('logs', partition))?.attach({} as Replica);
  host.start();
  return { environment, state, events, host };
}

test('each round expires every active coordinator, even after one has failed, until the host stops', async () => {
  const { environment, events, host } = await started();
  await environment.run(100);
  expect(events).toEqual(['deposed', '2 at 7']);
  await host.stop();
  expect(environment.timers).toBe(0);
});

test('nothing expires while the clock is not trusted, and a new interval applies to the waiting round', async () => {
  const { environment, state, events, host } = await started();
  state.nowMs = undefined;
  await environment.run(100);
  expect(events).toEqual([]);
  Object.assign(state, { nowMs: 9, intervalMs: 10 });
  host.reschedule();
  await environment.run(10);
  expect(events).toEqual(['deposed', '2 at 9']);
  await host.stop();
});
