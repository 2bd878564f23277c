/** The warnings of an answer, in each of its forms. */
import { expect, it } from 'vitest';
import { DETAILS_PROPERTY, PROTOBUF_TYPE } from '../../../src/contracts/sql-http.ts';
import { EARLIEST, ORDERS, SKIPPING, sleep, withSite } from './site.ts';

const CHAIN = `${ORDERS} CREATE STREAM copy AS SELECT * FROM orders; CREATE TABLE sums AS SELECT id, SUM(n) AS n FROM copy GROUP BY id;
  INSERT INTO orders VALUES ('a', 1, 1);`;
const linesOf = (text: string) => JSON.parse(`[${text.trim().replaceAll('\n', ',')}]`);
const socketOf = (ksql: string) => `GET /ws/query?request=${encodeURIComponent(JSON.stringify({ ksql, streamsProperties: EARLIEST }))}`;

it('says that a table has stopped or lacks rows', () =>
  withSite(async (site, cluster) => {
    const expectWarnings = async (sql: string, ...texts: string[]) => {
      const forms = [
        linesOf((await site.call('POST /query-stream', { sql })).text),
        (await site.call('POST /query-stream', { sql }, { accept: 'application/json' })).json(),
        (await site.call('POST /query', { sql })).json(),
        (await site.call('POST /query', { sql }, { accept: PROTOBUF_TYPE })).json(),
        linesOf((await site.call(socketOf(sql))).text).flat(),
      ];
      for (const [first, ...rows] of forms) {
        expect(first.warnings ?? []).toMatchObject(texts.map((text) => ({ message: expect.stringContaining(text) })));
        expect(rows.filter((item: object) => !('finalMessage' in item) || sql === pull)).toHaveLength(1);
      }
    };
    const pull = "SELECT n FROM sums WHERE id = 'a';";
    await site.ksql(CHAIN, { streamsProperties: SKIPPING });
    await cluster.until(() => expectWarnings(pull));
    const pushed = await site.follow('POST /query-stream', {
      sql: 'SELECT * FROM sums EMIT CHANGES;',
      properties: { [DETAILS_PROPERTY]: true, 'auto.offset.reset': 'latest' },
    });
    await site.ksql('PAUSE CSAS_COPY_0;');
    await expectWarnings(pull, 'a query upstream is paused');
    await sleep(1_500);
    await site.ksql('RESUME CSAS_COPY_0;');
    await sleep(1_500);
    expect(linesOf(pushed.text).map(({ warnings }: { warnings?: [] }) => warnings?.length)).toEqual([undefined, 1, undefined]);

    await site.parts.client.producer().send('COPY', { key: 'a', value: '{' });
    await cluster.until(() => expectWarnings(pull, 'its query CTAS_SUMS_1 has skipped or lost 1 record.'));
    const described = { id: 'CTAS_SUMS_1', tasks: [{ failed: 1 }] };
    const counts = [{ queryDescriptions: [{ id: 'CSAS_COPY_0' }, described, { queryType: 'PUSH' }] }, { queryDescription: described }];
    await cluster.until(async () => expect(await site.ksql('SHOW QUERIES EXTENDED; EXPLAIN CTAS_SUMS_1;')).toMatchObject(counts));

    await site.parts.client.producer().send('orders', { key: 'a', value: '{' });
    await cluster.until(() => expectWarnings('SELECT SUM(n) FROM copy WHERE ROWOFFSET = 0;', 'its query CSAS_COPY_0 has skipped'));

    await site.parts.client.admin.deleteTopic('orders');
    await sleep(20_000);
    expect((await site.call('POST /query', { sql: pull })).text).toContain('SUMS is out of date, because a query upstream has failed');
    await site.ksql('TERMINATE CTAS_SUMS_1;');
    await expectWarnings(pull, 'its query was terminated');
  }));
