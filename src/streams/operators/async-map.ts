/**
 * Calls an async function for each record. The results go on in the order of the records.
 *
 * A record waits in the section `a` under its number until its result has gone on, so a commit never waits for a call. After a crash, the
 * records that were waiting are called again. A record that is done before the next commit never reaches the changelog. The section
 * `w` has the watermark of each waiting record in decimal, if the task uses watermarks.
 */
import { abortError, onAbort } from '../../base/abort.ts';
import { must } from '../../base/assert.ts';
import type { Scheduler, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { computedKeys, type KeyFormat } from '../state/keys.ts';
import type { Counter, Section } from '../state/store.ts';
import type { Codec } from '../state/values.ts';
import { type Item, parkedItems, withValue } from '../topology/item.ts';
import type { Calls, Operator, Step } from '../topology/node.ts';

export interface AsyncShape {
  /** Undefined if the keys were changed since the last topic. */
  readonly keys: KeyFormat | undefined;
  readonly values: Codec;
  readonly concurrency: number;
  readonly timeoutMs: number;
  call(value: unknown, key: unknown, signal: AbortSignal): unknown;
}

type Outcome = { readonly value: unknown } | { readonly error: unknown };

interface Call {
  readonly number: number;
  /** That of its key. */
  readonly id: string | undefined;
  readonly item: Item;
  readonly watermark: number;
  /** The next call of its key. */
  follower: Call | undefined;
  /** Set while it runs. */
  running: { readonly stop: AbortController; readonly timer: Timer } | undefined;
  outcome: Outcome | undefined;
}

/** While one call is slow, this many times the concurrency can finish behind it. */
const PENDING_PER_CALL = 8;
const texts: Codec<string> = { encode: (text) => text, decode: (text) => text };

/** Limits the calls of one node in all tasks of an instance. Waiters get their turns in order, and never inside a task's work. */
class Semaphore {
  readonly #scheduler: Scheduler;
  #free: number;
  /** The oldest waiters, in reverse. */
  #first: (() => void)[] = [];
  #later: (() => void)[] = [];
  #isScheduled = false;

  constructor(permits: number, scheduler: Scheduler) {
    this.#free = permits;
    this.#scheduler = scheduler;
  }

  acquire(start: () => void): void {
    this.#later.push(start);
    this.#schedule();
  }

  release(): void {
    this.#free++;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#free === 0) return;
    this.#isScheduled = true;
    this.#scheduler.soon(this.#admit);
  }

  readonly #admit = (): void => {
    while (this.#free > 0 && this.#first.length + this.#later.length > 0) {
      if (this.#first.length === 0) [this.#first, this.#later] = [this.#later.reverse(), this.#first];
      this.#free--;
      this.#first.pop()?.();
    }
    this.#isScheduled = false;
  };
}

export class AsyncMap implements Operator {
  readonly calls: Calls & { pending: number; queued: number };
  readonly #step: Step;
  readonly #shape: AsyncShape;
  readonly #items: Codec<Item>;
  readonly #waiting: Section<string>;
  readonly #watermarks: Section<string> | undefined;
  /** The numbers of the first waiting record, and of the next one. */
  readonly #head: Counter;
  readonly #tail: Counter;
  readonly #calls = new Map<number, Call>();
  /** The last call of each key that has one pending. */
  readonly #lastCalls = new Map<string, Call>();
  readonly #semaphore: Semaphore;
  #isWaking = false;

  constructor(step: Step, shape: AsyncShape) {
    const { concurrency } = shape;
    const oldestWatermark = () => this.#calls.get(this.#head.value)?.watermark;
    this.calls = { pending: 0, maxPending: concurrency * PENDING_PER_CALL, queued: 0, maxQueued: concurrency, oldestWatermark };
    this.#step = step;
    this.#shape = shape;
    this.#items = parkedItems(shape.keys ?? computedKeys, shape.values);
    this.#waiting = step.store.section('a', texts);
    this.#watermarks = step.usesWatermarks ? step.store.section('w', texts) : undefined;
    this.#head = step.store.counter('head');
    this.#tail = step.store.counter('tail');
    this.#semaphore = step.shared(() => new Semaphore(concurrency, step.environment));
    onAbort(step.signal, () => {
      for (const call of this.#calls.values()) this.#interrupt(call, abortError(step.signal), step.signal.reason);
    });
    for (let number = this.#head.value; number < this.#tail.value; number++) {
      const item = this.#items.decode(must(this.#waiting.get(String(number)), 'a waiting record is stored', number));
      this.#begin(number, item, Number(this.#watermarks?.get(String(number)) ?? -1));
    }
  }

  process(item: Item): void {
    // It is encoded now, because the function may change the value.
    const text = this.#items.encode(item);
    const id = String(this.#tail.value);
    this.#step.guard.checkText(id, text);
    // The read shows the store that the changelog lacks this id, so that deleting it needs no tombstone.
    this.#waiting.get(id);
    this.#waiting.set(id, text);
    const { watermark } = this.#step;
    this.#watermarks?.get(id);
    this.#watermarks?.set(id, String(watermark));
    this.#begin(this.#tail.value++, item, watermark);
  }

  drain(limit: number): boolean {
    for (let count = 0; count < limit; count++) {
      const { item, outcome, watermark = -1 } = this.#calls.get(this.#head.value) ?? {};
      if (item === undefined || outcome === undefined) return false;
      // The task first does the work that is due before this result, and then comes back.
      if (watermark > this.#step.outputWatermark) return false;
      this.#watermarks?.set(String(this.#head.value), undefined);
      this.#calls.delete(this.#head.value);
      this.#waiting.set(String(this.#head.value++), undefined);
      this.calls.pending--;
      if ('error' in outcome) this.#step.failed(outcome.error, item);
      else this.#step.forward(withValue(item, outcome.value));
    }
    return true;
  }

  #begin(number: number, item: Item, watermark: number): void {
    const id = item.id ?? (item.key === null ? undefined : computedKeys.idOf(item.key));
    const call: Call = { number, id, item, watermark, follower: undefined, running: undefined, outcome: undefined };
    this.#calls.set(number, call);
    this.calls.pending++;
    const previous = id === undefined ? undefined : this.#lastCalls.get(id);
    if (id !== undefined) this.#lastCalls.set(id, call);
    if (previous === undefined) this.#queue(call);
    else previous.follower = call;
  }

  #queue(call: Call): void {
    this.calls.queued++;
    this.#semaphore.acquire(() => {
      if (this.calls.queued-- === this.calls.maxQueued) this.#wakeSoon();
      this.#run(call);
    });
  }

  #run(call: Call): void {
    const { environment, signal } = this.#step;
    const { timeoutMs } = this.#shape;
    if (signal.aborted) {
      this.#semaphore.release();
      return;
    }
    const stop = new AbortController();
    const timer = environment.after(timeoutMs, () =>
      this.#interrupt(call, new FlotillaError('REQUEST_TIMED_OUT', `The call took longer than its timeout of ${timeoutMs} ms.`)),
    );
    call.running = { stop, timer };
    try {
      Promise.resolve(this.#shape.call(call.item.value, call.item.key, stop.signal)).then(
        (value) => this.#end(call, { value }),
        (error: unknown) => this.#end(call, { error }),
      );
    } catch (error) {
      this.#end(call, { error });
    }
  }

  #interrupt(call: Call, error: FlotillaError, reason: unknown = error): void {
    call.running?.stop.abort(reason);
    this.#end(call, { error });
  }

  /** Does nothing unless the call runs, so an answer after the timeout does not count. */
  #end(call: Call, outcome: Outcome): void {
    const { running, follower, id } = call;
    if (running === undefined) return;
    running.timer.cancel();
    call.running = undefined;
    call.outcome = outcome;
    this.#semaphore.release();
    if (follower !== undefined) this.#queue(follower);
    else if (id !== undefined) this.#lastCalls.delete(id);
    // Results go on in order, so only the oldest gives the task work.
    if (call.number === this.#head.value) this.#wakeSoon();
  }

  /** One turn of the task serves all calls that end together. */
  #wakeSoon(): void {
    if (this.#isWaking) return;
    this.#isWaking = true;
    this.#step.environment.nextTurn(() => {
      this.#isWaking = false;
      this.#step.wake();
    });
  }
}
