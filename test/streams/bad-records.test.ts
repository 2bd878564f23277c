/** A record that fails leaves nothing behind, and a wrong kind of result is an error. */
import { describe, expect, test } from 'vitest';
import { defineTopic, json, string } from '../../src/client/index.ts';
import { defineStreams, hopping, type Sources, session, sliding, tumbling } from '../../src/streams/index.ts';

const numbers = defineTopic('numbers', { key: string(), value: json<number>() });
const others = defineTopic('others', { key: string(), value: json<number>() });
const out = defineTopic('out', { key: json(), value: json() });
const at = (timestamp: number, value: number | null, key = 'a') => ({ key, value, timestamp });
const grouped = (from: Sources) => from.stream(numbers).groupByKey();
const BAD = 13;

describe.each(['throws', 'cannot be stored'])('an aggregate that is changed in place and then %s', (fault) => {
  const lists = {
    initial: (): unknown[] => [],
    add(list: unknown[], value: number) {
      list.push(value === BAD ? new URL('a:b') : value);
      if (value === BAD && fault === 'throws') throw new Error('no');
      return list;
    },
  };
  const merge = (earlier: unknown[], later: unknown[]) => (earlier.length === 0 ? later : earlier.concat(later));
  // The driver commits after each record. Several values of one record meet in memory.
  const spread = (from: Sources, isBad: boolean) =>
    from
      .stream(numbers)
      .flatMapValues((value) => [value, BAD, value].filter((each) => isBad || each !== BAD))
      .groupByKey();

  test.each<[string, (group: ReturnType<typeof spread>) => void]>([
    ['no window', (group) => group.aggregate('a', { ...lists, ttl: 50 }).to(out)],
    [
      'hopping windows',
      (group) =>
        group
          .window(hopping(10, { advance: 5, grace: 0 }))
          .aggregate('a', lists)
          .to(out),
    ],
    [
      'sliding windows',
      (group) =>
        group
          .window(sliding(10, { grace: 0 }))
          .aggregate('a', lists)
          .to(out),
    ],
    [
      'sessions',
      (group) =>
        group
          .window(session(10, { grace: 0 }))
          .aggregate('a', { ...lists, merge })
          .to(out),
    ],
  ])('is as it was, and so is the time, with %s', (_, build) => {
    const run = (isBad: boolean) => {
      const driver = defineStreams('app', (from) => build(spread(from, isBad)), { onError: 'skip' }).test();
      driver.send(numbers, at(26, 1), at(1_000, BAD), at(27, 2));
      return [driver.read(out), driver.counts.failed];
    };
    expect(run(true)).toEqual([run(false)[0], 5]);
  });
});

test('a record that fails in its second window is not in its first', async () => {
  const add = (sum: number, value: number) => (sum + value > 10 ? (undefined as never) : sum + value);
  const build = (from: Sources) => ({
    sums: grouped(from)
      .window(hopping(10, { advance: 5, grace: 20 }))
      .aggregate('sums', { initial: () => 0, add }),
  });
  const driver = defineStreams('app', build, { onError: 'skip' }).test();
  driver.send(numbers, at(12, 9), at(7, 2));
  expect(await driver.stores.sums.get('a')).toMatchObject([5, 10].map((start) => ({ start, value: 9 })));
});

const spoiled = (value: number) => (value === BAD ? new URL('a:b') : value);

test.each<[string, (from: Sources) => void]>([
  ['toTable', (from) => from.stream(numbers).mapValues(spoiled).toTable('t').to(out)],
  ['suppress', (from) => from.table(numbers).mapValues(spoiled).suppress('t', { for: 0 }).to(out)],
  ['a join of tables', (from) => from.table(numbers).leftJoin('t', from.table(others), spoiled).to(out)],
  ['a grouped table', (from) => from.table(numbers).mapValues(spoiled).groupBy(String).count('t').to(out)],
  [
    'a processor',
    (from) =>
      from
        .stream(numbers)
        .process('t', ({ store, emit }) => ({
          record({ key, value }) {
            store('s').set(key, spoiled(value));
            emit(key, value);
          },
        }))
        .to(out),
  ],
])('a value that %s cannot store fails alone', (_, build) => {
  const driver = defineStreams('app', build, { onError: 'skip' }).test();
  driver.send(numbers, at(0, BAD), at(1, 1));
  expect([driver.read(out), driver.counts.failed]).toMatchObject([[{ value: 1 }], 1]);
});

const nothing = () => undefined as never;
const promise = () => Promise.reject(new Error('no')) as never;
const ones = { initial: () => 0, add: () => 1 };

test.each<[string, (from: Sources) => unknown]>([
  ["'add' of aggregate returned undefined", (from) => grouped(from).aggregate('a', { ...ones, add: nothing })],
  ["'initial' of aggregate returned a promise", (from) => grouped(from).aggregate('a', { ...ones, initial: promise })],
  [
    "'merge' of aggregate returned undefined",
    (from) =>
      grouped(from)
        .window(session(5, { grace: 0 }))
        .aggregate('a', { ...ones, merge: nothing }),
  ],
  [
    'reduce returned undefined',
    (from) =>
      grouped(from)
        .window(tumbling(5, { grace: 0 }))
        .reduce('a', nothing),
  ],
  [
    'cogroup returned a promise',
    (from) =>
      grouped(from)
        .cogroup<number>(promise)
        .aggregate('a', { initial: () => 0 }),
  ],
  ['filter returned a promise', (from) => from.stream(numbers).filter(promise)],
  ['mapValues returned a promise', (from) => from.table(numbers).mapValues(promise)],
  ['split returned a promise', (from) => from.stream(numbers).split({ a: promise })],
  ['leftJoin returned a promise', (from) => from.stream(numbers).leftJoin('j', from.table(others), promise)],
  ['time returned a promise', (from) => from.stream(numbers, { time: promise })],
  ['flatMapValues must return an array', (from) => from.stream(numbers).flatMapValues(Number as never)],
  ['flatMap must return an array', (from) => from.stream(numbers).flatMap(nothing)],
])('the error says that %s', (message, build) => {
  const driver = defineStreams('app', (from) => void build(from)).test();
  expect(() => driver.send(numbers, at(0, 1), at(1, 2))).toThrow(new RegExp(`at offset \\d.*${message}.*Its key is 'a'`));
});

test('an aggregate may begin as undefined, and flatMapValues may return a string', () => {
  const driver = defineStreams('app', (from) =>
    from
      .stream(numbers)
      .flatMapValues(String)
      .groupByKey()
      .aggregate<number | undefined>('digits', { initial: nothing, add: (sum, digit) => (sum ?? 0) + Number(digit) })
      .to(out),
  ).test();
  driver.send(numbers, at(0, 45));
  expect(driver.read(out)).toMatchObject([{ value: 4 }, { value: 9 }]);
});

test('undefined is null as a key or a value, and peek may return anything', () => {
  const driver = defineStreams('app', (from) =>
    from
      .stream(numbers)
      .peek(() => Promise.resolve())
      .selectKey(nothing)
      .mapValues(nothing)
      .to(out),
  ).test();
  driver.send(numbers, at(0, 1));
  expect(driver.read(out)).toMatchObject([{ key: null, value: null }]);
});

test('a record with a null value does not age its side of a join', () => {
  const driver = defineStreams('app', (from) =>
    from
      .stream(numbers)
      .mapValues((value) => (value === BAD ? null : value))
      .join('j', from.stream(others), (a, b) => a + b, { within: '1s', grace: 0 })
      .to(out),
  ).test();
  driver.send(numbers, at(10_000, 1), at(13_000, BAD, 'b'));
  driver.send(others, at(10_500, 2));
  expect(driver.read(out)).toMatchObject([{ value: 3 }]);
});

test.each(['table', 'globalTable'] as const)('a record without a key is a bad record of a %s', (kind) => {
  const build = (from: Sources) => {
    const options = kind === 'table' ? {} : { on: () => 'a' };
    from.stream(numbers).join('joined', from[kind](others), Number, options).to(out);
  };
  const sendWith = (onError?: 'skip') => () =>
    defineStreams('app', build, { onError })
      .test()
      .send(others, at(1, 1, null));
  expect(sendWith()).toThrow(/without a key/);
  expect(sendWith('skip')).not.toThrow();
});
