/** Tests `simulate` as users run it: their own producers and consumers, with Node's timers and random numbers, under seeded faults. */
import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { type Scenario, SimulationError, simulate } from 'flotilla/testing';
import { describe, expect, test } from 'vitest';

/** A service that is unaware of the simulation. It sends orders one by one, and sometimes sends one twice. */
const orders: Scenario = async (cluster, random) => {
  const client = await cluster.client();
  const producer = client.producer();
  const sent: string[] = [];
  for (let i = 0; i < 20; i++) {
    await delay(random.below(300));
    await new Promise((resolve) => setTimeout(resolve, Math.random() * 300));
    const value = `${i} ${randomUUID()} at ${Date.now()}`;
    sent.push(value);
    await producer.send('orders', { value });
  }
  const records = await cluster.records('orders', { count: sent.length });
  expect(records.map(({ value }) => value)).toEqual(sent);
};

describe('simulate', () => {
  test('runs a scenario under faults, and the same seed gives the same run', async () => {
    const options = { seeds: 3, topics: ['orders'] };
    const first = await simulate(options, orders);
    expect(first).toMatchObject({ seeds: 3 });
    expect(first.faults).toBeGreaterThan(5);
    expect(first.simulatedMs).toBeGreaterThan(10_000);
    // The result is the same while another simulation runs in the same process.
    const [second, third] = await Promise.all([simulate(options, orders), simulate({ ...options, seeds: [6] }, orders)]);
    expect(second).toEqual(first);
    expect(third.hash).not.toBe(first.hash);
  });

  test('names the seed that fails, its faults, and how to run it again', async () => {
    const tried: number[] = [];
    const buggy: Scenario = async (cluster, random) => {
      tried.push(random.below(10));
      const client = await cluster.client();
      await client.producer().send('orders', { value: 'x' });
      await delay(5_000);
      if (tried.at(-1) === 0) throw new Error('orders of nothing are lost');
    };
    const error = await simulate({ seeds: 100, topics: ['orders'] }, buggy).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(SimulationError);
    const { seed, message, cause } = error as SimulationError;
    expect(cause).toMatchObject({ message: 'orders of nothing are lost' });
    expect(message).toContain(`Seed ${seed} failed after 5.`);
    expect(message).toContain(`FLOTILLA_SEED=${seed}`);
    expect(message).toMatch(/\d s: (kill|powerCut|partition|pause|slowDisk) of broker \d, for \d+ ms/);
    expect(message).not.toContain('behaved differently');
    await expect(simulate({ seeds: [seed], topics: ['orders'] }, buggy)).rejects.toThrow(message);
  });

  test('holds the clock while it waits for real I/O, so the run stays the same', async () => {
    const reading = (read: (work: () => Promise<unknown>) => Promise<unknown>) => {
      const times: number[] = [];
      const scenario: Scenario = async (cluster) => {
        await delay(100);
        const before = Date.now();
        await read.call(undefined, () => cluster.clock.hold(() => readFile(import.meta.filename)));
        times.push(Date.now() - before);
        await delay(100);
      };
      return { times, scenario };
    };
    const held = reading((work) => work());
    const options = { seeds: 3, brokers: 1 };
    const first = await simulate(options, held.scenario);
    expect(await simulate(options, held.scenario)).toEqual(first);
    expect(held.times).toEqual([0, 0, 0, 0, 0, 0]);
  });

  test('fails if a timer of the scenario throws, or if the scenario does not end', async () => {
    const throwing: Scenario = () =>
      new Promise(() => {
        setTimeout(() => {
          throw new Error('in a timer');
        }, 10);
      });
    await expect(simulate({ seeds: 1, brokers: 1 }, throwing)).rejects.toThrow('in a timer');
    const endless: Scenario = () => new Promise(() => {});
    await expect(simulate({ seeds: 1, brokers: 1, within: '5s' }, endless)).rejects.toThrow('has not ended after 5000 simulated ms');
    await expect(simulate({ seeds: 0 }, endless)).rejects.toThrow('seeds must be one or more');
  });

  test('does not affect the clock and timers outside the scenario', async () => {
    const functions = () => [setTimeout, clearTimeout, setInterval, setImmediate, Date, performance.now, Math.random, AbortSignal.timeout];
    const before = functions();
    const running = simulate({ seeds: 2, brokers: 1 }, async () => {
      await delay(60_000);
      expect(new Date().getFullYear()).toBe(2026);
    });
    const began = process.hrtime.bigint();
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(Number(process.hrtime.bigint() - began) / 1e6).toBeGreaterThan(15);
    await running;
    expect(functions()).toEqual(before);
  });
});
