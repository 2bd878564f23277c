import { beforeEach, describe, expect, it } from 'vitest';
import { ABSENT_MS, type Downloadable, DownloadCache, IDLE_MS, LEASE_MS } from '../../../src/bucket/download-cache.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const TIMEOUT_MS = 5_000;
let environment: ManualEnvironment;
let cache: DownloadCache<[string]>;
let loaded: string[];
let freed: string[];

beforeEach(() => {
  environment = new ManualEnvironment();
  loaded = [];
  freed = [];
  cache = new DownloadCache({ environment, maxBytes: () => 20, timeoutMs: () => TIMEOUT_MS, free: ([id]) => freed.push(id) });
});

function source(id: string, bytes = 10, outcome = async (): Promise<[string]> => [id]): Downloadable<[string]> {
  const load = () => {
    loaded.push(id);
    return outcome();
  };
  return { id, bytes, load };
}

it('gives each of many readers its download within the budget, and downloads each once', async () => {
  const ids = Array.from({ length: 30 }, (_, at) => `${at}`);
  const read = async (id: string) => {
    await cache.get(source(id));
    await settled();
    expect(cache.get(source(id))).toEqual([id]);
    expect(cache.bytes).toBeLessThanOrEqual(20);
    cache.used(source(id), 'expected');
  };
  await Promise.all(ids.map(read));
  expect(loaded).toEqual(ids);
  environment.advance(IDLE_MS);
  expect([cache.bytes, environment.timers, freed]).toEqual([0, 0, ids]);
});

it('takes the room of a reader that has left, after its lease', async () => {
  for (const id of 'abc') cache.get(source(id));
  await settled();
  environment.advance(LEASE_MS / 2);
  expect(loaded).toEqual(['a', 'b']);
  environment.advance(LEASE_MS / 2);
  expect([loaded, freed]).toEqual([['a', 'b', 'c'], ['a']]);
});

it('reads ahead only into the room of what is spent, and gives that room to a reader who waits', async () => {
  for (const id of 'abc') cache.prefetch(source(id));
  await settled();
  cache.prefetch(source('c'));
  expect(loaded).toEqual(['a', 'b']);
  cache.used(source('b'), 'spent');
  cache.prefetch(source('c'));
  await settled();
  cache.used(source('c'), 'spent');
  cache.get(source('d'));
  cache.get(source('e'));
  expect(freed).toEqual(['b', 'c', 'a']);
});

it('keeps only the latest spent downloads if they have a share of the budget, and never counts the others against it', async () => {
  const options = { environment, maxBytes: () => 100, timeoutMs: () => TIMEOUT_MS, spentShare: 0.2 };
  cache = new DownloadCache({ ...options, free: ([id]) => freed.push(id) });
  cache.prefetch(source('unused'));
  await settled();
  environment.advance(IDLE_MS);
  for (const id of 'abcdef') {
    await cache.get(source(id));
    cache.used(source(id), 'spent');
    // Another reader is about to need the first one.
    cache.prefetch(source('a'));
  }
  expect(freed).toEqual(['unused', 'b', 'c']);
  expect(cache.bytes).toBe(40);
});

it('takes a download that is larger than the budget', async () => {
  await cache.get(source('large', 100));
  expect(cache.get(source('large', 100))).toEqual(['large']);
});

it('answers with a failure for a while, and then tries again', async () => {
  await cache.get(source('a', 10, () => Promise.reject(new Error('down'))));
  expect(() => cache.get(source('a'))).toThrow('down');
  expect(cache.bytes).toBe(0);
  environment.advance(LEASE_MS);
  await cache.get(source('a'));
  expect(cache.get(source('a'))).toEqual(['a']);
});

it('ends the wait for room at the timeout, and when it closes', async () => {
  cache.get(source('hangs', 20, () => new Promise(() => {})));
  const first = cache.get(source('a'));
  environment.advance(TIMEOUT_MS);
  await first;
  expect(() => cache.get(source('a'))).toThrow(/Too many readers/);
  const second = cache.get(source('b'));
  cache.close();
  await second;
  expect(() => cache.get(source('c'))).toThrow(/stopping/);
  expect([loaded, environment.timers]).toEqual([['hangs'], 0]);
});

describe('with consumers that read a block in several fetches', () => {
  const BUDGET = 80;
  const READS = 16;
  beforeEach(() => {
    cache = new DownloadCache({ environment, maxBytes: () => BUDGET, timeoutMs: () => TIMEOUT_MS });
  });

  /** A mock consumer. Each fetch reads a sixteenth of a block from those of its partitions that are ready and not paused. */
  function consumerOf(name: string, count: number, blocks = 1) {
    const partitions = Array.from({ length: count }, (_, at) => ({ name: `${name}${at}`, offset: 0, isPaused: false }));
    const unfinished = () => partitions.filter(({ offset, isPaused }) => offset < blocks * READS && !isPaused);
    const fetch = () => {
      for (const partition of unfinished()) {
        const block = source(`${partition.name}.${Math.floor(partition.offset / READS)}`);
        const claim = { consumer: partitions, partition, offset: partition.offset };
        if ((cache.stillQueued(claim) ?? cache.get(block, claim)) instanceof Promise) continue;
        partition.offset++;
        cache.used(block, partition.offset % READS === 0 ? 'spent' : 'expected');
      }
    };
    return { partitions, fetch, isDone: () => unfinished().length === 0 };
  }

  /** Has the consumers fetch every `pauseMs` until `isDone`, and returns the time that this took. */
  async function run(consumers: { fetch(): void }[], pauseMs: number, isDone: () => boolean) {
    let fetches = 0;
    for (; !isDone(); fetches++) {
      expect(fetches).toBeLessThan(5_000);
      for (const consumer of consumers) consumer.fetch();
      await settled();
      expect(cache.bytes).toBeLessThanOrEqual(BUDGET);
      environment.advance(pauseMs);
    }
    return fetches * pauseMs;
  }

  it.each([1, 400, 3_000])('downloads each block of 100 partitions once, with %i ms between fetches', async (pauseMs) => {
    const consumer = consumerOf('a', 100, 2);
    await run([consumer], pauseMs, consumer.isDone);
    expect(loaded).toHaveLength(200);
    // Every partition has had a turn before any gets its second.
    expect(loaded.slice(0, 100)).toEqual(consumer.partitions.map(({ name }) => `${name}.0`));
  });

  it('downloads each block once for many fast consumers', async () => {
    const consumers = Array.from({ length: 50 }, (_, at) => consumerOf(`${at}-`, 1, 2));
    await run(consumers, 10, () => consumers.every(({ isDone }) => isDone()));
    expect(loaded).toHaveLength(100);
  });

  it('lets two slow consumers share the room without evicting each other', async () => {
    const consumers = [consumerOf('a', 40), consumerOf('b', 40)];
    await run(consumers, 800, () => consumers.every(({ isDone }) => isDone()));
    expect(loaded.length).toBeLessThanOrEqual(82);
  });

  it('has room for a newcomer and for reading ahead beside a consumer with a long queue', async () => {
    consumerOf('a', 100).fetch();
    consumerOf('b', 1).fetch();
    cache.prefetch(source('ahead'));
    expect(loaded.slice(-2)).toEqual(['b0.0', 'ahead']);
  });

  it('serves a newcomer after one lease if slow consumers fill the cache', async () => {
    const slow = [consumerOf('a', 100), consumerOf('b', 100)];
    for (const consumer of slow) consumer.fetch();
    const newcomer = consumerOf('c', 1);
    const waitedMs = await run([...slow, newcomer], 500, () => newcomer.partitions[0].offset > 0);
    expect(waitedMs).toBeLessThanOrEqual(2 * LEASE_MS);
  });

  it.each([7, 100])('does not make a newcomer wait for a block that a consumer of %i partitions has queued', async (count) => {
    consumerOf('a', count).fetch();
    const id = `a${count - 1}.0`;
    expect(loaded).not.toContain(id);
    await cache.get(source(id), { consumer: {}, partition: {}, offset: 0 });
    expect(cache.get(source(id))).toEqual([id]);
  });

  it('passes the room of paused partitions to the others', async () => {
    const consumer = consumerOf('a', 12);
    await run([consumer], 10, () => consumer.partitions[0].offset > 0);
    for (const partition of consumer.partitions) partition.isPaused = partition.offset > 0;
    expect(await run([consumer], 100, consumer.isDone)).toBeLessThan(TIMEOUT_MS);
  });

  it('frees the room of a block from which the consumer has jumped away', async () => {
    const claim = { consumer: {}, partition: {}, offset: 0 };
    for (let jump = 0; jump < 20; jump++) {
      await cache.get(source(`${jump}`), claim);
      cache.used(source(`${jump}`), 'expected');
    }
    expect(loaded).toHaveLength(20);
  });

  it('downloads nothing more for a consumer that has left', async () => {
    cache = new DownloadCache({ environment, maxBytes: () => BUDGET, timeoutMs: () => 10 * IDLE_MS });
    consumerOf('a', 100).fetch();
    await settled();
    const before = loaded.length;
    for (let passedMs = 0; passedMs < ABSENT_MS + IDLE_MS; passedMs += LEASE_MS) environment.advance(LEASE_MS);
    expect([loaded.length, cache.bytes, environment.timers]).toEqual([before, 0, 0]);
  });
});
