import { setImmediate } from 'node:timers/promises';
import { TestConnect } from 'flotilla/connect/testing';
import { expect, it } from 'vitest';

async function closeAfterCrash(): Promise<WeakRef<object>> {
  await using connect = await TestConnect.start({ plugins: [] });
  await connect.crash();
  return new WeakRef(connect.cluster.world.time);
}

it('a closed test cluster is garbage collected, although a killed worker never ended its waits', async () => {
  const time = await closeAfterCrash();
  // A WeakRef keeps its target until the current turn has ended.
  await setImmediate();
  globalThis.gc?.();
  expect(time.deref() === undefined).toBe(true);
});
