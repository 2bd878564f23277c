/** Joins with records that come out of order, and on inputs that fall quiet. */
import { describe, expect, test } from 'vitest';
import { defineTopic, json, nullable, string } from '../../src/client/index.ts';
import { defineStreams, type Sources, type StreamsOptions, type Table, tumbling } from '../../src/streams/index.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { seeds, upTo } from '../seeds.ts';

const orders = defineTopic('orders', { key: string(), value: json<number>() });
const payments = defineTopic('payments', { key: string(), value: json<number>() });
const prices = defineTopic('prices', { key: string(), value: nullable(json<number>()) });
const out = defineTopic('out', { key: string(), value: nullable(json()) });
const HOUR = 3_600_000;
const at = <Value = number>(timestamp: number, value = 1 as Value, key = 'tea') => ({ key, value, timestamp });

type TableOf = (from: Sources) => Table<string, number>;
const plain: TableOf = (from) => from.table(prices);

function pricing({ table = plain, history = undefined as number | 'none' | undefined, options = {} as StreamsOptions, ...rest } = {}) {
  const build = (from: Sources) =>
    from
      .stream(orders)
      .leftJoin('priced', table(from), (_, price) => price, { history })
      .to(out);
  const driver = defineStreams('app', build, options).test(rest);
  const results = () => driver.read(out).map(({ value }) => value);
  const pricesAt = (...times: number[]) => {
    for (const time of times) driver.send(orders, at(time));
    return results();
  };
  return { driver, results, pricesAt };
}

describe('a lookup', () => {
  const tables: Record<string, TableOf> = {
    'a table': plain,
    'a repartitioned table': (from) => from.table(prices, { repartition: true }),
    'a filter': (from) => plain(from).filter((price) => price > 0),
    'an aggregate': (from) =>
      from
        .stream(prices)
        .groupByKey()
        .aggregate('all', { initial: (): number[] => [], add: (all, price) => (all.push(price) ? all : all) })
        .mapValues((all) => all.at(-1)!),
    'a join of tables': (from) => plain(from).leftJoin('both', from.table(payments), (price) => price),
  };
  test.each(Object.keys(tables).flatMap((name) => [1, 3].map((partitions) => [name, partitions] as const)))(
    'in %s finds the row of its own time (%i partitions)',
    (name, partitions) => {
      const { driver, pricesAt } = pricing({ table: tables[name], partitions } as never);
      driver.send(prices, at(10, 10), at(20, 20));
      driver.restart();
      driver.send(prices, at(30, 30));
      expect(pricesAt(35, 10, 29, 19, 30)).toEqual([30, 10, 20, 10, 30]);
    },
  );

  test.each(seeds(upTo(5), 0))('finds the last write that is not after its time, or is late (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const { driver, pricesAt } = pricing({ history: 40 });
    const writes = [at<number | null>(0, 0)];
    driver.send(prices, writes[0]!);
    let highest = 0;
    for (let now = 100; now < 1_000; now += random.below(6)) {
      if (random.chance(0.05)) driver.restart();
      if (random.chance(0.4)) {
        // A row that returns after its delete has left the history counts as a new one, so the row is deleted only briefly.
        const value = random.chance(0.3) ? null : now;
        const added = [at(now - random.pick([0, 0, random.below(20)]), value), ...(value === null ? [at(now + 2, now)] : [])];
        driver.send(prices, ...added);
        writes.push(...added);
      }
      const time = now - random.below(80);
      highest = Math.max(highest, time);
      const found = pricesAt(time);
      if (found.length === 0) expect(time).toBeLessThan(highest - 40);
      else expect(found, `at ${time}`).toEqual([writes.findLast(({ timestamp }) => timestamp <= time)!.value]);
    }
  });

  test('is late only if its own row has changed since, over a day before the newest lookup', () => {
    const { driver, pricesAt, results } = pricing({ options: { onLate: 'skip' } });
    driver.send(prices, at(10, 10), at(10, 7, 'milk'), at(20, 20));
    expect(pricesAt(24 * HOUR + 20, 15)).toEqual([20, 10]);
    expect([pricesAt(24 * HOUR + 21, 15, 20), driver.counts.late]).toEqual([[20, 20], 1]);
    driver.send(orders, at(15, 1, 'milk'));
    expect(results()).toEqual([7]);
  });

  test('follows onLate for a row whose delete is forgotten', () => {
    const { driver, pricesAt } = pricing({ history: 5, options: { onLate: 'fail' } });
    driver.send(prices, at(10, 10), at(20, null));
    expect(pricesAt(15, 20, 26)).toEqual([10, null, null]);
    expect(() => pricesAt(15)).toThrow(/is late.*onLate/);
  });

  test('forgets versions by the clock while its stream is quiet', () => {
    const { driver, pricesAt } = pricing({ options: { onLate: 'skip' } });
    driver.send(prices, at(10, 10), at(20, 20));
    driver.advanceClock('7d');
    expect([pricesAt(15), driver.counts.late]).toEqual([[], 1]);
  });

  test('is not misled by an absurd time on either side', () => {
    const { driver, pricesAt } = pricing({ now: 100 } as never);
    driver.send(prices, at(10, 10), at(20, 20));
    expect(pricesAt(1_000 * HOUR, 15)).toEqual([20, 10]);
    driver.send(prices, at(1_000 * HOUR, 30));
    expect(pricesAt(40)).toEqual([30]);
  });

  test('fails a record whose version is gone, unless the application has chosen a history or onLate', () => {
    const lookUpOld = (given: Parameters<typeof pricing>[0]) => {
      const { driver, pricesAt } = pricing(given);
      driver.send(prices, at(0, 1), at(10, 2));
      return pricesAt(25 * HOUR, 5);
    };
    expect(() => lookUpOld({})).toThrow(/not kept any more.*longer history/);
    expect(lookUpOld({ history: 24 * HOUR })).toEqual([2]);
    expect(lookUpOld({ options: { onLate: 'skip' } })).toEqual([2]);
  });

  test.for([{}, { history: HOUR }])('toTable with %j fails a record without a key', (options) => {
    const build = (from: Sources) =>
      void from
        .stream(orders)
        .selectKey(() => null)
        .toTable('last', options);
    expect(() => defineStreams('app', build).test().send(orders, at(0))).toThrow(/without a key/);
  });

  test.for<[string, (from: Sources) => unknown]>([
    [
      'a stream',
      (from) =>
        from
          .stream(orders)
          .groupBy(() => null)
          .count('n'),
    ],
    [
      'windows',
      (from) =>
        from
          .stream(orders)
          .groupBy(() => undefined)
          .window(tumbling('1m', { grace: 0 }))
          .count('n'),
    ],
    [
      'a table',
      (from) =>
        from
          .table(orders)
          .groupBy(() => null)
          .count('n'),
    ],
  ])('an aggregate of %s fails a record whose group is null', ([, build]) => {
    const application = defineStreams('app', (from) => void build(from));
    expect(() => application.test().send(orders, at(0))).toThrow(/The key to group by is null/);
  });

  test("finds the newest row with a history of 'none', and in a table of its own topic", () => {
    const newest = pricing({ history: 'none' });
    newest.driver.send(prices, at(10, 10), at(20, 20));
    expect(newest.pricesAt(15)).toEqual([20]);
    const counted = pricing({ table: (from) => from.stream(orders).groupByKey().count('counts') });
    expect(counted.pricesAt(10, 20, 15)).toEqual([0, 1, 2].map((count) => count || null));
  });

  test.each([1, 3])('of a backlog finds a table that was loaded later, and each version at its time (%i partitions)', (partitions) => {
    const table: TableOf = (from) => plain(from).leftJoin('both', from.table(payments), (price, fee) => price + (fee ?? 0));
    const { driver, results } = pricing({ table, partitions } as never);
    driver.backlog(() => {
      driver.send(orders, at(1), at(12), at(17), at(25));
      driver.send(prices, at(10, 10), at(20, 20));
      driver.send(payments, at(15, 1));
    });
    expect(results()).toEqual([21, 10, 11, 21]);
  });
});

describe('a left join of streams', () => {
  const paid = (from: Sources) =>
    from.stream(orders).leftJoin('paid', from.stream(payments), (_, payment) => payment ?? 0, { within: 100, grace: 50 });
  const valuesOf = (records: readonly { value: unknown }[]) => records.map(({ value }) => value);

  test('lets a record wait during the grace, although its window had ended', () => {
    const driver = defineStreams('app', (from) => paid(from).to(out)).test();
    driver.send(payments, at(120, 1, 'milk'));
    driver.send(orders, at(10));
    driver.send(payments, at(100, 30));
    expect([valuesOf(driver.read(out)), driver.counts.late]).toEqual([[30], 0]);
  });

  test.each([1, 3])('reports an unmatched record by the clock, and counts a partner after that (%i partitions)', (partitions) => {
    const driver = defineStreams('app', (from) => paid(from).to(out)).test({ partitions });
    driver.send(orders, at(1_000));
    driver.advanceClock('9s');
    expect(driver.read(out)).toEqual([]);
    driver.advanceClock('1s');
    expect(valuesOf(driver.read(out))).toEqual([0]);
    driver.send(payments, at(1_001, 30), at(1_002, 40));
    expect([valuesOf(driver.read(out)), driver.counts.late]).toEqual([[30, 40], 1]);
  });

  test('follows the clock no faster than the window passes', () => {
    const build = (from: Sources) =>
      from
        .stream(orders)
        .leftJoin('paid', from.stream(payments), () => 0, { within: '1h', grace: '1m' })
        .to(out);
    const driver = defineStreams('app', build).test();
    driver.send(orders, at(1_000));
    driver.advanceClock('61m');
    expect(driver.read(out)).toEqual([]);
    driver.advanceClock(1);
    expect(driver.read(out)).toHaveLength(1);
  });

  test("does not follow the clock with a quietAfter of 'never'", () => {
    const driver = defineStreams('app', (from) => paid(from).to(out), { quietAfter: 'never' }).test();
    driver.send(orders, at(1_000));
    driver.advanceClock('1h');
    expect(driver.read(out)).toEqual([]);
  });

  test('does not make its unmatched records late for a window, with one partition too', () => {
    const driver = defineStreams('app', (from) =>
      paid(from)
        .groupBy(() => 'all')
        .window(tumbling(10, { grace: 0 }))
        .count('counts')
        .toStream()
        .selectKey((_, { start }) => String(start))
        .to(out),
    ).test();
    driver.send(orders, at(1_000), at(1_050, 1, 'milk'));
    driver.send(payments, at(1_050, 1, 'milk'), at(2_000, 1, 'other'));
    expect([driver.read(out).map(({ key }) => key), driver.counts.late]).toEqual([['1050', '1000'], 0]);
  });
});
