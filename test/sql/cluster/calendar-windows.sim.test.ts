/** Each kind of query on a backlog that spans changes of the clocks. The batch finds its windows by the dates that `Intl` prints. */
import { expect, it } from 'vitest';
import type { Row } from '../../../src/sql/types.ts';
import { upTo } from '../../seeds.ts';
import { variants } from '../../variants.ts';
import { callOf, EARLIEST, rowsOf, withWorkers } from './workers.ts';

const STEP_MS = 1_800_000;
const DAY_MS = 86_400_000;
const NAMES: Record<string, (date: string) => unknown> = {
  DAY: (date) => date,
  WEEK: (date) => Date.parse(date) - ((new Date(date).getUTCDay() + 6) % 7) * DAY_MS,
  MONTH: (date) => date.slice(0, 7),
};

/** Returns the times at which a new window begins. */
function boundariesOf(unit: string, timeZone: string, from: number, days: number): number[] {
  const { format } = new Intl.DateTimeFormat('sv', { timeZone });
  const names = Array.from({ length: 48 * days }, (_, step) => NAMES[unit]!(format(from + step * STEP_MS)));
  return names.flatMap((name, step) => (step > 0 && name !== names[step - 1] ? from + step * STEP_MS : []));
}

const sorted = (rows: readonly Row[]) => rows.map(String).sort();

it.each([
  ['DAY', 'Europe/Oslo', '2021-10-28', 7],
  ...variants<[string, string, string, number]>(
    ['DAY', 'America/Sao_Paulo', '2018-11-01', 7],
    ['WEEK', 'Australia/Lord_Howe', '2021-03-15', 40],
    ['MONTH', 'America/New_York', '2021-01-20', 330],
  ),
])('windows of a %s in %s equal the batch', (unit, zone, from, days) =>
  withWorkers(2, async (workers, cluster, random) => {
    const boundaries = boundariesOf(unit, zone, Date.parse(from), days);
    const events = boundaries.slice(1).flatMap((end, at) => {
      const start = boundaries[at]!;
      const times = [start, end - 1, ...upTo(20).map(() => start + 1_000 * random.below((end - start) / 1_000))].sort((a, b) => a - b);
      return times.map((timestamp) => ({ shop: random.pick(['a', 'b', 'c']), amount: random.below(100), timestamp, start, end }));
    });
    const groups = Map.groupBy(events, ({ shop, start, end }) => `${shop},${start},${end}`);
    const batch = Array.from(groups, ([name, own]) => `${name},${own.reduce((sum, { amount }) => sum + amount, 0)}`).sort();
    const last = boundaries.at(-1)!;
    await workers.run(
      "CREATE STREAM sales (shop STRING, amount INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', PARTITIONS=4, RETENTION_MS=-1);",
    );
    const producer = (await cluster.client()).producer();
    const send = (value: object, timestamp: number, partition: number) =>
      producer.send('sales', { value: JSON.stringify(value), timestamp, partition });
    // The last partition stays empty.
    await Promise.all(events.map(({ shop, amount, timestamp }) => send({ shop, amount }, timestamp, random.below(3))));
    const select = (timeZone = zone) => `SELECT shop, WINDOWSTART AS since, WINDOWEND AS until, SUM(amount) AS total
      FROM sales WINDOW TUMBLING (SIZE 1 ${unit}, TIME ZONE '${timeZone}', RETENTION 2 YEARS, GRACE PERIOD 0 SECONDS) GROUP BY shop`;
    expect(sorted(await workers.rows(`${select()};`))).toEqual(batch);

    await send({ shop: 'closing', amount: 0 }, last, 0);
    expect(sorted(await workers.rows(`${select()} EMIT FINAL LIMIT ${batch.length};`, { settings: EARLIEST }))).toEqual(batch);

    const create = (timeZone: string) => `CREATE OR REPLACE TABLE totals WITH (RETENTION_MS=-1) AS ${select(timeZone)} EMIT FINAL;`;
    await workers.run(
      `${create(zone)} CREATE STREAM finals (shop STRING KEY, total INT)
        WITH (KAFKA_TOPIC='TOTALS', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 ${unit}', WINDOW_TIME_ZONE='${zone}');`,
      { settings: EARLIEST },
    );
    const read = async (rest: string) => sorted(await workers.rows(`SELECT shop, WINDOWSTART, WINDOWEND, total FROM ${rest};`));
    await cluster.until(async () => (await read('finals')).length >= batch.length, '2m');
    expect(await read('finals')).toEqual(batch);
    expect(await read(`totals WHERE WINDOWEND <= ${last}`)).toEqual(batch);
    for (const row of batch) {
      const [shop, , end] = row.split(',');
      expect(await read(`totals WHERE shop = '${shop}' AND WINDOWEND = ${end}`)).toEqual([row]);
    }
    expect(await workers.get().statuses(callOf())).toMatchObject([{ state: 'RUNNING', late: 0, failed: 0 }]);
    await expect(workers.run(create('Asia/Tokyo'))).rejects.toThrow(/cannot change the window/);
  }),
);

it("keeps a month's results in their topic, and tells a push query of late rows", () =>
  withWorkers(1, async (workers, cluster) => {
    const select = 'SELECT COUNT(*) AS n FROM s WINDOW TUMBLING (SIZE 1 MONTH, GRACE PERIOD 1 DAY)';
    await workers.run(`CREATE STREAM s (v INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1, RETENTION_MS=-1);
      INSERT INTO s (ROWTIME, v) VALUES (${400 * DAY_MS}, 1), (0, 2), (${400 * DAY_MS}, 3); CREATE TABLE months AS ${select};`);
    expect((await (await cluster.client()).admin.describeTopic('MONTHS')).configs['retention.ms']).toBe(String(36_532 * DAY_MS));
    const push = await workers.open(`${select} EMIT CHANGES LIMIT 2;`, { settings: EARLIEST });
    expect(await rowsOf(push)).toEqual([[1], [2]]);
    expect(push.failures()).toEqual({ count: 1, first: expect.stringContaining('windows had closed') });
  }));
