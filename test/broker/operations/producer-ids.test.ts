import { expect, it } from 'vitest';
import type { ControllerContext } from '../../../src/broker/operations/decisions.ts';
import { BLOCK, ProducerIds } from '../../../src/broker/operations/produce/producer-ids.ts';
import { contextOf } from '../handlers.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const { signal } = new AbortController();
const call = { signal, timeoutMs: 0, forwarded: false, caller: { principal: '', host: '', clientId: '', listener: '' } };

it('gives each producer a different id, and requests ids from the controller in blocks', async () => {
  let asked = 0;
  const controller = { allocateProducerIds: async (count: number) => ({ first: 5_000 * ++asked, count }) };
  const broker = contextOf([], new ManualEnvironment());
  const ids = new ProducerIds({ broker, controller, local: () => controller, hint: () => undefined } as unknown as ControllerContext);
  const given = await Promise.all(Array.from({ length: 2 * BLOCK + 1 }, () => ids.next(call)));
  expect(new Set(given).size).toBe(2 * BLOCK + 1);
  expect(asked).toBe(3);
});

it('asks again after the controller could not be reached', async () => {
  let asked = 0;
  const allocateProducerIds = async (count: number) => {
    if (++asked === 1) throw new Error('unreachable');
    return { first: 0, count };
  };
  const context = { broker: contextOf([], new ManualEnvironment()), controller: { allocateProducerIds } };
  const ids = new ProducerIds(context as unknown as ControllerContext);
  await expect(Promise.all([ids.next(call), ids.next(call)])).rejects.toThrow('unreachable');
  expect(await ids.next(call)).toBe(0);
});
