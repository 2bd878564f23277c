/** Keys, values, stores and trees, against simple models. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LocalState } from '../../src/streams/runtime/local-state.ts';
import { AFTER_ALL, MemoryDisk, withPrefix } from '../../src/streams/state/disk.ts';
import { computedKeys, splitWindowId, timeAt, timeText, windowId } from '../../src/streams/state/keys.ts';
import { LocalStore } from '../../src/streams/state/local-store.ts';
import { Cache, Store, type StoreChange } from '../../src/streams/state/store.ts';
import { TimeQueue } from '../../src/streams/state/time-queue.ts';
import { Trees } from '../../src/streams/state/trees.ts';
import { structuredValues } from '../../src/streams/state/values.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { seeds } from '../seeds.ts';

const time = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const binary = fc.string({ unit: fc.constantFrom('\0', '\x01', 'a', '\xff'), maxLength: 4 });
const order = <Value>(a: Value, b: Value) => (a < b ? -1 : a > b ? 1 : 0);

describe('values', () => {
  test('come back as they were', async () => {
    const leaves = [fc.string({ unit: 'binary' }), fc.double().filter((n) => !Object.is(n, -0)), fc.boolean(), fc.constant(null)];
    const values = fc.anything({ values: [...leaves, fc.bigInt(), fc.date(), fc.uint8Array()], withMap: true, withSet: true, maxDepth: 3 });
    await fc.assert(fc.property(values, (value) => void expect(structuredValues.decode(structuredValues.encode(value))).toEqual(value)));
  });

  test('that look like the tagged form stay what they are', () => {
    for (const value of ['~1', ['bigint', '1'], [['date', 0], 1n], JSON.parse('{"__proto__":[1]}'), [undefined]])
      expect(structuredValues.decode(structuredValues.encode(value))).toEqual(value);
  });

  test('of other classes are refused by name', () => {
    expect(() => structuredValues.encode({ at: [new URL('http://a')] })).toThrow(/An instance of URL cannot be stored/);
    expect(() => structuredValues.encode({ run() {} })).toThrow(/A function cannot be stored/);
  });
});

describe('keys', () => {
  test('come back as they were, and different ones have different ids', async () => {
    const keys = fc.oneof(fc.string({ unit: 'grapheme' }), fc.integer(), fc.bigInt(), fc.tuple(fc.string(), fc.integer()));
    await fc.assert(fc.property(keys, (key) => void expect(computedKeys.keyOf(computedKeys.idOf(key))).toEqual(key)));
    expect(new Set(['1', 1, 1n, [1], '[1]', '\ufeff1', 'ÿn', '\ud83d', '\ud83c'].map(computedKeys.idOf)).size).toBe(9);
  });

  test('that are equal have one id, whatever the order of their fields', () => {
    expect(computedKeys.idOf({ a: 1, b: [{ c: 1, d: 2 }] })).toBe(computedKeys.idOf({ b: [{ d: 2, c: 1 }], a: 1 }));
    expect(computedKeys.idOf(-0)).toBe(computedKeys.idOf(0));
  });

  test('that are numbers or times sort by size', async () => {
    const number = fc.double({ noNaN: true });
    await fc.assert(fc.property(number, number, (a, b) => order(computedKeys.idOf(a), computedKeys.idOf(b)) === order(a, b)));
    await fc.assert(fc.property(time, time, (a, b) => order(timeText(a), timeText(b)) === order(a, b) && timeAt(timeText(a), 0) === a));
  });

  test('of windows sort by key and then by start', async () => {
    const window = fc.record({ key: binary, start: time, end: time }, { noNullPrototype: true });
    await fc.assert(
      fc.property(window, window, (a, b) => {
        const [idA, idB] = [a, b].map(({ key, start, end }) => windowId(key, start, end));
        expect(splitWindowId(idA!)).toEqual(a);
        expect(order(idA, idB)).toBe(order(a.key, b.key) || order(a.start, b.start) || order(a.end, b.end));
      }),
    );
  });
});

/** A store whose commits the test begins and ends, and which it can lose. */
class Harness {
  readonly committed = new Map<string, string>();
  readonly cache: Cache;
  store: Store;
  inFlight: StoreChange[] | undefined;

  constructor(cacheBytes: number) {
    this.cache = new Cache(cacheBytes);
    this.store = this.#open();
  }

  /** Begins a commit, or ends the one in flight. */
  step(): void {
    if (this.inFlight === undefined) {
      this.inFlight = this.store.takeChanges();
      return;
    }
    for (const { key, value } of this.inFlight) value === null ? this.committed.delete(key) : this.committed.set(key, value);
    this.inFlight = undefined;
    this.store.commitEnded();
  }

  commit(): void {
    if (this.inFlight !== undefined) this.step();
    this.step();
    this.step();
  }

  reopen(): void {
    this.commit();
    this.store.close();
    expect(this.cache.bytes).toBe(0);
    this.store = this.#open();
  }

  #open(): Store {
    return new Store('test', this.committed, this.cache, this.committed.size === 0);
  }
}

describe('a store', () => {
  test.each(seeds([1, 2], 2))('reads its own writes, while values are evicted and commits are in flight (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const harness = new Harness(random.pick([0, 2_000, 1e9]));
    const model = new Map<string, number>();
    for (let step = 0; step < 5_000; step++) {
      const prefix = random.pick(['a', 'b']);
      const id = String(random.below(20));
      const section = harness.store.section(prefix, structuredValues);
      if (random.chance(0.5)) expect(section.get(id)).toBe(model.get(prefix + id));
      if (random.chance(0.5)) {
        const value = random.chance(0.3) ? undefined : step;
        section.set(id, value);
        value === undefined ? model.delete(prefix + id) : model.set(prefix + id, value);
      }
      if (random.chance(0.1)) harness.step();
      if (random.chance(0.002)) harness.reopen();
      harness.cache.trim();
    }
    harness.commit();
    expect(new Map(Array.from(harness.committed, ([key, text]) => [key, Number(text)]))).toEqual(model);
  });

  test('writes a key once for each commit, and no tombstone for a key that it never wrote', () => {
    const { store } = new Harness(1e9);
    const section = store.section('t', structuredValues);
    for (const value of [1, 2, 3]) section.set('kept', value);
    for (const value of [1, undefined]) section.set('brief', value);
    expect(store.takeChanges()).toEqual([{ key: 'tkept', value: '3' }]);
    expect(store.takeChanges()).toEqual([]);
  });

  test('stays within its cache, however much passes through it', () => {
    const harness = new Harness(50_000);
    for (let id = 0; id < 5_000; id++) {
      harness.store.section('t', structuredValues).set(String(id), 'x'.repeat(50));
      if (id % 20 === 0) harness.commit();
      harness.cache.trim();
      expect(harness.cache.bytes).toBeLessThan(60_000);
    }
    expect(harness.store.section('t', structuredValues).get('0')).toBe('x'.repeat(50));
  });
});

describe('trees', () => {
  test.each(seeds([1, 2], 2))('behave as sorted maps, and leave no page behind (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const harness = new Harness(random.pick([0, 1e9]));
    const models = { a: new Map<string, string>(), b: new Map<string, string>() };
    const keyOf = () =>
      String(random.below(400))
        .padStart(3, '0')
        .padEnd(seed % 2 === 0 ? 300 : 3, ':');
    for (let step = 0; step < 2_500; step++) {
      const trees = new Trees(harness.store, 's');
      const name = random.chance(0.9) ? 'a' : 'b';
      const model = models[name];
      const key = keyOf();
      if (random.chance(step < 1_500 ? 0.8 : 0.2)) {
        model.set(key, `${step}:é`.padEnd(random.chance(0.02) ? 3_000 : random.below(200), '1'));
        trees.set(name, key, model.get(key)!);
      } else {
        model.delete(key);
        trees.delete(name, key);
      }
      if (step % 10 !== 0) continue;
      const from = keyOf();
      const to = keyOf();
      const limit = 1 + random.below(30);
      const sorted = [...model].sort(([a], [b]) => order(a, b));
      expect(trees.range(name, { from, to }, limit)).toEqual(sorted.filter(([each]) => each >= from && each < to).slice(0, limit));
      expect(trees.floor(name, from)).toEqual(sorted.findLast(([each]) => each <= from));
      expect(trees.get(name, to)).toBe(model.get(to));
      random.chance(0.05) ? harness.reopen() : harness.step();
      harness.cache.trim();
    }
    for (const [name, model] of Object.entries(models)) for (const key of model.keys()) new Trees(harness.store, 's').delete(name, key);
    harness.commit();
    expect([...harness.committed.keys()]).toEqual(['#page']);
  });

  test('keep no trace of a deleted key', () => {
    const harness = new Harness(1e9);
    const trees = new Trees(harness.store, 's');
    const keys = Array.from({ length: 300 }, (_, at) => `${timeText(at)}${at % 2 === 0 ? 'erased' : 'kept'}`.padEnd(300, '.'));
    for (const key of keys) trees.set('t', key, '');
    for (const key of keys) if (key.includes('erased')) trees.delete('t', key);
    harness.commit();
    expect([...harness.committed.values()].filter((page) => page.includes('erased'))).toEqual([]);
    expect(trees.range('t', { from: '', to: AFTER_ALL })).toHaveLength(150);
  });

  test('never put two large values in one page, and change few pages for one entry', () => {
    const harness = new Harness(1e9);
    const trees = new Trees(harness.store, 's');
    for (let at = 0; at < 20_000; at++) trees.set('t', timeText(at * 2), 'small');
    for (const at of [101, 103, 105, 99]) trees.set('t', timeText(at), 'x'.repeat(600_000));
    harness.commit();
    expect(Math.max(...Array.from(harness.committed.values(), ({ length }) => length))).toBeLessThan(610_000);
    trees.set('t', timeText(30_001), 'new');
    expect(harness.store.takeChanges().length).toBeLessThanOrEqual(6);
    expect(trees.range('t', { from: '', to: AFTER_ALL })).toHaveLength(20_005);
  });
});

test('a time queue gives what is due, by time and then in the order of arrival', () => {
  const harness = new Harness(0);
  for (const [at, value] of [20, 10, 20, 30].entries()) new TimeQueue(harness.store, 'q').push(value, `#${at}`);
  new TimeQueue(harness.store, 'other').push(0, 'not here');
  harness.reopen();
  const queue = new TimeQueue(harness.store, 'q');
  const taken: string[] = [];
  const drain = (now: number, limit: number) => queue.drain(now, limit, ({ value }) => taken.push(value));
  expect([drain(9, 5), drain(29, 2), drain(29, 2)]).toEqual([false, true, false]);
  queue.push(5, 'early');
  drain(5, 5);
  expect(taken).toEqual(['#1', '#0', '#2', 'early']);
});

test('local state is purged once its deadline has passed, and only after a change', async () => {
  let nowMs = 0;
  const purges: number[] = [];
  const disk = Object.assign(new MemoryDisk(), { purge: async () => void purges.push(nowMs) });
  const open = () => LocalState.open(disk, { wallMs: () => nowMs, monotonicMs: () => nowMs }, 1e6);
  let state = await open();
  const purgeAt = (ms: number, deadlineMs = 100) => {
    nowMs = ms;
    return state.purge(deadlineMs);
  };
  for (const ms of [0, 99, 100, 300]) await purgeAt(ms);
  await state.use(['a/0'], async ([store]) => {
    store!.checkpoint = { topicId: 'id', offsets: { 0: 1 }, atMs: 0 };
  });
  await purgeAt(400);
  state = await open();
  for (const ms of [500, 8 * 86_400_000]) await purgeAt(ms, Number.POSITIVE_INFINITY);
  expect(purges).toEqual([100, 400, 8 * 86_400_000]);
});

describe('a local store', () => {
  const checkpoint = (offset: number) => ({ topicId: 'id', offsets: { 0: offset }, atMs: 0 });

  test('keeps its changes with their checkpoint, apart from those of other stores and partitions', async () => {
    const disk = new MemoryDisk();
    const stores = ['a/1', 'a/10', 'b/1'].map((name) => new LocalStore(disk, name));
    for (const [at, store] of stores.entries()) {
      store.apply('key', store.name);
      store.checkpoint = checkpoint(at);
      await store.save();
    }
    const [first] = stores as [LocalStore];
    first.apply('key', null);
    first.checkpoint = checkpoint(9);
    const crashed = new LocalStore(disk, 'a/1');
    expect([first.get('key'), crashed.get('key'), crashed.checkpoint]).toEqual([undefined, 'a/1', checkpoint(0)]);
    await first.clear();
    expect(await LocalStore.list(disk)).toEqual(['a/10', 'b/1']);
    expect(await Promise.all(stores.map((store) => store.range(withPrefix(''), 9)))).toEqual([[], [['key', 'a/10']], [['key', 'b/1']]]);
  });

  test('serves the changes that are being saved, and later ones before them', async () => {
    const disk = new MemoryDisk();
    const written = Promise.withResolvers<void>();
    const write = disk.write.bind(disk);
    disk.write = (changes) => written.promise.then(() => write(changes));
    const store = new LocalStore(disk, 'a/0');
    for (const key of ['kept', 'deleted']) store.apply(key, 'first');
    const saved = store.save();
    await Promise.resolve();
    store.apply('deleted', null);
    expect([store.get('kept'), store.get('deleted'), store.unsavedBytes > 0]).toEqual(['first', undefined, true]);
    written.resolve();
    await saved;
    expect(await store.range(withPrefix(''), 9)).toEqual([['kept', 'first']]);
    expect(store.unsavedBytes).toBe(0);
  });
});
