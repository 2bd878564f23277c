import { getEventListeners } from 'node:events';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { MAX_PENDING_OPERATIONS, OPERATION_DEADLINE_MS, PendingOperations } from '../../src/rsm/pending.ts';
import { refusal } from '../refusal.ts';
import { ManualEnvironment, neverAborted, outcome, settled } from './fakes.ts';

const TERM = 3;
const refused = refusal('THROTTLING_QUOTA_EXCEEDED', /10000 operations.*Retry/);

const mayCommit = expect.objectContaining({ message: expect.stringMatching(/may still commit/) });

/** Random steps for operations. `n` is a number of entries, or selects an operation. */
const steps = fc.array(
  fc.record({ what: fc.constantFrom('park', 'park', 'again', 'complete', 'abort', 'reject', 'wait'), n: fc.integer({ min: 1, max: 5 }) }),
  { minLength: 10, maxLength: 60, size: 'max' },
);

describe('parked responses', () => {
  test('each is settled once, by whichever comes first: its entry, its signal, the deadline or a step-down', async () => {
    await fc.assert(
      fc.property(steps, async (given) => {
        const environment = new ManualEnvironment();
        const pending = new PendingOperations(environment);
        /** The operations in log order. `due` is the outcome that the caller should get. */
        const parked: { index: number; atMs: number; abort: AbortController; seen: object; due?: object; isPending: boolean }[] = [];
        let last = 0;
        let applied = 0;
        const waiting = () => parked.filter(({ isPending }) => isPending);
        const settle = (some: typeof parked, due: (index: number) => object) => {
          for (const one of some) one.due ??= due(one.index);
        };
        for (const { what, n } of given) {
          if (what === 'park' || (what === 'again' && pending.last !== undefined)) {
            // A response without records waits together with the newest operation.
            const index = what === 'park' ? ++last : last;
            const abort = new AbortController();
            const seen = outcome(pending.park(index, TERM, `response ${index}`, abort.signal));
            parked.push({ index, atMs: environment.now, abort, seen, isPending: true });
          } else if (what === 'complete') {
            for (const until = Math.min(last, applied + n); applied < until;) {
              pending.complete(++applied, TERM);
              const done = waiting().filter(({ index }) => index === applied);
              settle(done, (index) => ({ value: { response: `response ${index}`, index } }));
              for (const one of done) one.isPending = false;
            }
          } else if (what === 'abort') {
            const one = parked.at(-n);
            one?.abort.abort();
            if (one !== undefined) settle([one], () => ({ code: 'ABORTED', error: mayCommit }));
          } else if (what === 'reject') {
            pending.rejectAll(new FlotillaError('NOT_CONTROLLER', 'stepped down'));
            settle(waiting(), () => ({ code: 'NOT_CONTROLLER' }));
            for (const one of parked) one.isPending = false;
            applied = last;
          } else {
            await environment.advance((n * OPERATION_DEADLINE_MS) / 4);
            const late = parked.filter(({ atMs }) => atMs + OPERATION_DEADLINE_MS <= environment.now);
            settle(late, () => ({ code: 'REQUEST_TIMED_OUT', error: mayCommit }));
          }
          expect(pending.last?.index).toBe(waiting().at(-1)?.index);
        }
        await settled();
        for (const { seen, due } of parked) expect(seen).toEqual(due === undefined ? {} : expect.objectContaining(due));
        expect(environment.timers).toBe(parked.filter(({ due }) => due === undefined).length);
      }),
      { numRuns: 30, seed: 1 },
    );
  });

  test('are limited in number, and applying one makes room for another', () => {
    const pending = new PendingOperations(new ManualEnvironment());
    for (let index = 1; index <= MAX_PENDING_OPERATIONS; index++) {
      pending.checkCapacity();
      void pending.park(index, TERM, index, new AbortController().signal);
    }
    expect(() => pending.checkCapacity()).toThrow(refused);
    pending.complete(1, TERM);
    pending.checkCapacity();
    void pending.park(MAX_PENDING_OPERATIONS + 1, TERM, 0, neverAborted);
    expect(() => pending.checkCapacity()).toThrow(refused);
  });

  test('can pass through in any number, including aborted ones, and leave no timer or listener', async () => {
    const environment = new ManualEnvironment();
    const pending = new PendingOperations(environment);
    const connection = new AbortController();
    const answers: Promise<unknown>[] = [];
    const last = MAX_PENDING_OPERATIONS + 1000;
    for (let index = 1; index <= last; index++) {
      pending.checkCapacity();
      const abort = new AbortController();
      answers.push(pending.park(index, TERM, index, index % 10 === 0 ? abort.signal : connection.signal).catch(() => 'aborted'));
      if (index % 10 === 0) abort.abort();
      // Some operations are always waiting, so the queue is never empty.
      if (index > 5) pending.complete(index - 5, TERM);
    }
    expect(pending.last?.index).toBe(last);
    for (let index = last - 4; index <= last; index++) pending.complete(index, TERM);
    expect(pending.last).toBeUndefined();
    expect(new Set((await Promise.all(answers)).map((answer) => answer === 'aborted'))).toEqual(new Set([true, false]));
    expect(environment.timers).toBe(0);
    expect(getEventListeners(connection.signal, 'abort')).toHaveLength(0);
  });

  test("a foreign entry at a pending operation's index violates an invariant, and settles nothing", async () => {
    const pending = new PendingOperations(new ManualEnvironment());
    const seen = outcome(pending.park(7, TERM, 'mine', neverAborted));
    expect(() => pending.complete(7, TERM + 1)).toThrow(/is its own/);
    expect(() => pending.complete(8, TERM)).toThrow(/is its own/);
    await settled();
    expect(seen).toEqual({});
  });
});
