import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { CHEAP_MS, RequestTurns, TURN_MS } from '../../src/kafka/request-turns.ts';
import { ManualEnvironment } from '../broker/manual-environment.ts';

function world() {
  const turns = new RequestTurns(new ManualEnvironment());
  const started: string[] = [];
  /** Most of a request's time is spent after its start has returned. */
  const send = (name: string, ms: number, { lastMs = ms, done = () => {} }: { lastMs?: number; done?: () => void } = {}) => {
    const start = () => {
      started.push(name);
      queueMicrotask(() => {
        turns.spend(ms);
        done();
      });
    };
    if (turns.enter(start, lastMs)) start();
    return () => turns.leave(start);
  };
  /** Returns what started in each turn of the event loop that started something. */
  const run = async (count: number) => {
    const byTurn: string[] = [];
    for (let at = 0; at < count; at++) {
      await turn();
      if (started.length > 0) byTurn.push(started.splice(0).join(' '));
    }
    return byTurn;
  };
  return { turns, started, send, run };
}

it('starts requests at once until the time of this turn is spent, and the rest in later turns, in order', async () => {
  const { started, send, run } = world();
  for (const name of 'abcdef') {
    send(name, TURN_MS / 2);
    await Promise.resolve();
  }
  expect(started.splice(0)).toEqual(['a', 'b']);
  expect(await run(6)).toEqual(['c d', 'e f']);
});

it('lets a cheap request pass the costly ones that wait', async () => {
  const { turns, send, run } = world();
  turns.spend(TURN_MS);
  for (const name of 'abcdef') send(name, TURN_MS);
  send('cheap', CHEAP_MS);
  expect((await run(10)).join(' ').split(' ').indexOf('cheap')).toBeLessThan(2);
});

it('serves a costly request although cheap ones fill every turn', async () => {
  const { turns, send, run } = world();
  let left = 1_000;
  const again = () => left-- > 0 && send('cheap', CHEAP_MS, { done: () => setImmediate(again) });
  turns.spend(TURN_MS);
  for (let client = 0; client < 100; client++) again();
  send('costly', TURN_MS);
  expect((await run(4)).join(' ')).toContain('costly');
  left = 0;
});

it('spreads the requests that one event wakes over many turns', async () => {
  const { turns, started, run } = world();
  for (const name of 'abcdef') void Promise.resolve(turns.resume(TURN_MS / 2)).then(() => started.push(name));
  expect(await run(8)).toEqual(['a b', 'c d', 'e f']);
});

it('prefers costly requests that have begun to new ones, but starves neither', async () => {
  const { turns, started, send, run } = world();
  turns.spend(TURN_MS);
  for (const name of 'abc') send(name, TURN_MS);
  for (const name of '1234') void turns.resume(TURN_MS)?.then(() => started.push(name));
  expect((await run(12)).join('')).toBe('12a34bc');
});

it('forgets the request of a connection that has closed', async () => {
  const { turns, send, run } = world();
  turns.spend(TURN_MS);
  send('closed', TURN_MS)();
  send('open', TURN_MS);
  expect(await run(5)).toEqual(['open']);
});
