/** When a broker's logs are written, synced and cleared: lazily, a few at a time, and without missing any. */
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { MAX_HELD_MS, SMALL_TAIL_BYTES } from '../../../src/storage/log/held-tails.ts';
import { HELD_PER_TURN, type HoldSettings, SegmentWriter, type WritableLog } from '../../../src/storage/log/segment-writer.ts';
import { TestEnvironment } from '../fixture.ts';

const MIB = 2 ** 20;

class FakeLog implements WritableLog {
  pendingBytes = 0;
  unsyncedBytes = 0;
  isDue = true;
  mayHold = false;
  mayShare = false;
  hasSharedRuns = false;
  runToShare = () => expect.unreachable();
  acceptRun = () => expect.unreachable();
  /** Whether {@link hold} succeeds. */
  isReady = true;
  readonly name: string;
  readonly #done: string[];
  /** Its next operation waits for this promise. */
  held: Promise<void> | undefined;
  error: Error | undefined;

  constructor(name: string, done: string[]) {
    this.name = name;
    this.#done = done;
  }
  hold() {
    this.#done.push(`${this.name} ${this.isReady ? 'holds' : 'cannot hold'}`);
    return this.isReady ? { bytes: this.pendingBytes, memory: this.pendingBytes } : undefined;
  }
  write = () => this.#does('writes');
  flush = () => this.#does('flushes');
  async reclaim(): Promise<number> {
    await this.#does('reclaims');
    return 0;
  }
  async #does(what: string): Promise<void> {
    this.#done.push(`${this.name} ${what}`);
    await this.held;
    if (this.error !== undefined) throw this.error;
  }
}

function world(holding?: HoldSettings) {
  const environment = new TestEnvironment();
  const failures: unknown[] = [];
  const done: string[] = [];
  const writer = new SegmentWriter(environment, (error) => void failures.push(error), holding);
  const log = (name: string, more: Partial<FakeLog> = {}) => Object.assign(new FakeLog(name, done), more);
  const add = (to: FakeLog, bytes: number) => {
    to.pendingBytes += bytes;
    writer.added(to, bytes);
  };
  return { environment, failures, done, writer, log, add, turn };
}

describe('logs with something to write', () => {
  it('are written together after 200 ms, once, except for those with too little to write', async () => {
    const { environment, done, writer, log, add, turn } = world();
    const a = log('a');
    const b = log('b');
    add(a, 100);
    environment.advance(150);
    add(b, 50);
    add(a, 100);
    add(log('light', { isDue: false }), 10);
    expect(writer.pendingBytes).toBe(260);
    environment.advance(49);
    expect(done).toEqual([]);
    environment.advance(1);
    await turn();
    expect(done.splice(0)).toEqual(['a writes', 'b writes']);
    writer.written(a, 260);
    expect(writer.pendingBytes).toBe(0);
    environment.advance(1_000);
    expect(done).toEqual([]);
    add(b, 50);
    environment.advance(200);
    expect(done).toEqual(['b writes']);
  });

  it('are written at once when they reach 2 MiB', () => {
    const { done, log, add } = world();
    const a = log('a');
    add(log('b'), 1);
    add(a, 2 * MIB - 1);
    expect(done).toEqual([]);
    add(a, 1);
    expect(done.splice(0)).toEqual(['a writes']);
  });

  it('are all written when 32 MiB are pending in total, however little each has', async () => {
    const { done, log, add, turn } = world();
    for (let i = 0; i < 127; i++) add(log(`${i}`), MIB / 4);
    await turn();
    expect(done).toEqual([]);
    add(log('last'), MIB / 4);
    await turn();
    expect(done).toHaveLength(128);
  });

  it.each([
    ['two at a time if they are large', 4 * MIB, 2],
    ['a MiB at a time if they are smaller', MIB / 4, 4],
    ['32 at a time if they are tiny', 10, 32],
  ])('are written %s, and a waiting log is written once, as soon as there is room', async (_, bytes, together) => {
    const { environment, done, log, add, turn } = world();
    const proceed: (() => void)[] = [];
    const logs = Array.from({ length: together + 2 }, (_, at) => log(`${at}`, { held: new Promise((resolve) => proceed.push(resolve)) }));
    for (const each of logs) add(each, bytes);
    environment.advance(200);
    add(logs.at(-1) as FakeLog, 0);
    environment.advance(200);
    await turn();
    expect(done).toHaveLength(together);
    proceed[1]?.();
    await turn();
    expect(done).toHaveLength(together + 1);
    for (const go of proceed) go();
    await turn();
    expect(done.splice(0)).toEqual(logs.map(({ name }) => `${name} writes`));
    for (let at = 0; at <= together; at++) add(log(`${at}`, { held: new Promise(() => {}) }), bytes);
    environment.advance(200);
    expect(done).toHaveLength(together);
  });

  it('are synced when 8 MiB are written and not synced', async () => {
    const { environment, done, log, add, turn } = world();
    add(log('a', { unsyncedBytes: 8 * MIB - 1 }), 10);
    add(log('b', { unsyncedBytes: 8 * MIB }), 10);
    environment.advance(200);
    await turn();
    expect(done).toEqual(['a writes', 'b writes', 'b flushes']);
  });

  it('are synced one at a time, and written meanwhile', async () => {
    const { done, log, add, turn } = world();
    const sync = Promise.withResolvers<void>();
    const flush = (name: string) => () => {
      done.push(`${name} flushes`);
      return sync.promise;
    };
    const [a, b, c] = ['a', 'b', 'c'].map((name) => log(name, { unsyncedBytes: 8 * MIB, flush: flush(name) })) as [
      FakeLog,
      FakeLog,
      FakeLog,
    ];
    for (const each of [a, b, c, a]) {
      add(each, 2 * MIB);
      await turn();
    }
    expect(done.splice(0)).toEqual(['a writes', 'a flushes', 'b writes', 'c writes', 'a writes']);
    // Something else has synced these logs in the meantime.
    a.unsyncedBytes = 0;
    b.unsyncedBytes = 0;
    sync.resolve();
    await turn();
    expect(done).toEqual(['c flushes']);
  });

  it('end the process if a sync fails (B25)', async () => {
    const { failures, log, add, turn } = world();
    const error = new Error('EIO');
    add(log('a', { unsyncedBytes: 8 * MIB, flush: () => Promise.reject(error) }), 2 * MIB);
    await turn();
    expect(failures).toEqual([error]);
  });

  it('end the process with the error if a write fails (B25)', async () => {
    const { environment, failures, log, add, turn } = world();
    const error = new Error('EIO');
    add(log('a', { error }), 10);
    environment.advance(200);
    await turn();
    expect(failures).toEqual([error]);
  });
});

describe('on a broker with many logs', () => {
  function holding(maxMemory?: number) {
    const made = world({ isOn: true, maxMemory });
    const log = (name: string, more: Partial<FakeLog> = {}) => {
      const one = made.log(name, { mayHold: true, ...more });
      const { write } = one;
      one.write = async () => {
        await write();
        made.writer.written(one, one.pendingBytes);
        Object.assign(one, { pendingBytes: 0, mayHold: false });
      };
      return one;
    };
    return { ...made, log };
  }

  it('small tails are held and do not count as pending, until they are large or must roll', async () => {
    const { environment, done, writer, log, add, turn } = holding();
    const a = log('a');
    const b = log('b');
    add(a, SMALL_TAIL_BYTES - 1);
    add(b, 10);
    environment.advance(200);
    expect([done.splice(0), writer.pendingBytes]).toEqual([['a holds', 'b holds'], 0]);
    add(a, 1);
    b.mayHold = false;
    add(b, 0);
    expect(writer.pendingBytes).toBe(1);
    environment.advance(200);
    expect([done, writer.pendingBytes]).toEqual([['a writes', 'b writes'], SMALL_TAIL_BYTES + 10]);
    await turn();
    expect(writer.pendingBytes).toBe(0);
  });

  it('a tail that cannot be held yet stays pending, and is tried again', () => {
    const { environment, done, writer, log, add } = holding();
    const a = log('a', { isReady: false });
    add(a, 10);
    environment.advance(200);
    expect(writer.pendingBytes).toBe(10);
    a.isReady = true;
    environment.advance(200);
    expect([done, writer.pendingBytes]).toEqual([['a cannot hold', 'a holds'], 0]);
  });

  it('the largest tails are written when the memory is full, and all of it is free afterwards', async () => {
    const { environment, done, writer, log, add, turn } = holding(800);
    for (let round = 0; round < 3; round++) {
      const logs = [100, 300, 50, 200, 150].map((bytes) => ({ bytes, log: log(`${bytes}`) }));
      for (const each of logs) add(each.log, each.bytes);
      environment.advance(200);
      expect(done.splice(0).filter((what) => what.endsWith('writes'))).toEqual([]);
      add(log('1'), 1);
      environment.advance(200);
      expect([done.splice(0), writer.pendingBytes]).toEqual([['1 holds', '300 writes'], 300]);
      environment.advance(MAX_HELD_MS);
      await turn();
      expect([done.splice(0).length, writer.pendingBytes]).toEqual([5, 0]);
    }
  });

  it('tails are written ten minutes after their first entry, 32 a second', async () => {
    const { environment, done, log, add, turn } = holding();
    const logs = Array.from({ length: 70 }, (_, at) => log(`${at}`));
    const writesAfter = async (ms: number) => {
      environment.advance(ms);
      await turn();
      return done.splice(0).filter((what) => what.endsWith('writes')).length;
    };
    for (const ms of [200, MAX_HELD_MS - 1]) {
      for (const each of logs) add(each, 10);
      expect(await writesAfter(ms)).toBe(0);
    }
    expect([await writesAfter(1), await writesAfter(999), await writesAfter(1), await writesAfter(1_000)]).toEqual([32, 0, 32, 6]);
  });

  it('entries that a write has left behind are not forgotten', async () => {
    const { environment, done, log, add, turn } = world({ isOn: true });
    const a = log('a', { mayHold: true });
    add(a, 2 * MIB);
    a.pendingBytes = 10;
    await turn();
    environment.advance(200);
    expect(done).toEqual(['a writes', 'a holds']);
  });
});

describe('logs with something to drop', () => {
  it('are reclaimed sequentially 200 ms after the first request, including those that ask meanwhile', async () => {
    const { environment, done, writer, log, turn } = world();
    let proceed = () => {};
    const held = new Promise<void>((resolve) => {
      proceed = resolve;
    });
    const a = log('a', { held });
    const b = log('b');
    const c = log('c');
    for (const each of [a, b, a]) writer.reclaimSoon(each);
    environment.advance(199);
    expect(done).toEqual([]);
    environment.advance(1);
    await turn();
    writer.reclaimSoon(c);
    environment.advance(200);
    await turn();
    expect(done).toEqual(['a reclaims']);
    proceed();
    await turn();
    expect(done.splice(0)).toEqual(['a reclaims', 'b reclaims', 'c reclaims']);
    writer.reclaimSoon(b);
    environment.advance(200);
    await turn();
    expect(done).toEqual(['b reclaims']);
  });

  it('end the process if reclaiming fails', async () => {
    const { environment, failures, writer, log, turn } = world();
    const error = new Error('EIO');
    writer.reclaimSoon(log('a', { error }));
    environment.advance(200);
    await turn();
    expect(failures).toEqual([error]);
  });
});

it('a closed writer neither writes nor drops anything, and leaves that to each log', async () => {
  const { environment, done, writer, log, add, turn } = world();
  add(log('a'), 10);
  writer.reclaimSoon(log('b'));
  writer.close();
  environment.advance(1_000);
  await turn();
  expect(done).toEqual([]);
});

it('holds the tails of thousands of logs over several turns of the event loop', async () => {
  const { environment, done, log, add, turn } = world({ isOn: true });
  for (let at = 0; at <= 2 * HELD_PER_TURN; at++) add(log(String(at), { mayHold: true }), 10);
  environment.advance(200);
  expect(done).toHaveLength(HELD_PER_TURN);
  await turn();
  await turn();
  expect(new Set(done).size).toBe(2 * HELD_PER_TURN + 1);
});
