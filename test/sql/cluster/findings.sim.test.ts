/** What health says about persistent queries. */
import { expect, it } from 'vitest';
import { QueryCollector } from '../../../src/admin/flows/queries.ts';
import { collectorOn } from '../../streams/collector.ts';
import { EARLIEST, LATEST, SKIPPING, sleep, withWorkers } from './workers.ts';

const EVENTS = `CREATE STREAM events (k STRING KEY, t BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', PARTITIONS=2, TIMESTAMP='t');`;
const COUNTS = `CREATE TABLE counts AS SELECT t % 2 AS odd, COUNT(*) AS n FROM events
  WINDOW TUMBLING (SIZE 1 SECOND, GRACE PERIOD 0 SECONDS) GROUP BY t % 2;`;

it('lists failures until they are fixed, and still lists losses after a crash', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    const { components, findings } = collectorOn(QueryCollector, client);
    const producer = client.producer();
    const send = (value: string) => producer.send('events', { value, partition: 1 });
    expect(await components()).toEqual([]);
    await workers.run(EVENTS + COUNTS, { settings: { ...EARLIEST, 'ksql.timestamp.throw.on.invalid': 'true' } });
    await send('{"t": 9000}');
    await sleep(22_000);
    expect(await components()).toMatchObject([
      { name: 'CTAS_COUNTS_0', state: 'running', reads: ['events'], writes: ['COUNTS'], findings: [] },
    ]);

    await send('{"t": -5}');
    const place = { topic: 'events', partition: 1, offset: 1 };
    await cluster.until(async () => expect(await findings()).toMatchObject([{ kind: 'query-failed', place }]));
    await workers.run(COUNTS.replace('CREATE', 'CREATE OR REPLACE'), { settings: SKIPPING });
    await send('{"t": 1000}');
    const late = { kind: 'query-late', count: 1 };
    await cluster.until(async () => expect(await findings()).toMatchObject([{ kind: 'query-skipped', count: 1, place }, late]));

    workers.kill(1);
    await cluster.until(async () => expect(await findings()).toMatchObject([{ kind: 'query-no-worker' }, { count: 1 }, late]));
    await send('{');
    await workers.start(2);
    await cluster.until(async () => expect(await findings()).toMatchObject([{ kind: 'query-skipped', count: 2 }, late]));
    await workers.run(
      `DROP TABLE counts; CREATE SOURCE TABLE rows1 (k STRING PRIMARY KEY, t BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON');`,
      { on: 2, settings: SKIPPING },
    );
    await cluster.until(async () => expect((await findings()).at(-1)).toMatchObject({ kind: 'query-keyless', count: 3 }));
    await client.admin.deleteTopic('events');
    expect((await findings())[0]).toMatchObject({ kind: 'query-failed', cause: 'The topic events does not exist.' });
  }));

it('names the partition that holds a watermark back', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    const { findings } = collectorOn(QueryCollector, client);
    await workers.run(EVENTS + COUNTS, { settings: EARLIEST });
    await client.producer({ transactionalId: 'open' }).transaction(async (tx) => {
      await tx.send('events', { value: '{"t": 1000}', partition: 0 });
      await client.producer().send('events', { value: '{"t": 9000}', partition: 1 });
      await sleep(17_000);
      expect(await findings()).toMatchObject([{ kind: 'query-waiting', severity: 'notice', cause: expect.stringContaining('events/0') }]);
    });
    await sleep(8_000);
    expect(await findings()).toEqual([]);
  }));

it("names the topic of dead letters, and keeps the loss of a deleted topic's records when the query's group has expired", () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    const { admin } = client;
    const producer = client.producer();
    await workers.run(`${EVENTS} CREATE STREAM copy WITH (DEAD_LETTER_TOPIC='bad') AS SELECT * FROM events;`, { settings: EARLIEST });
    await producer.send('events', { value: '{', partition: 0 });
    await cluster.records('bad', { count: 1 });
    await workers.run('PAUSE ALL;');
    await sleep(2_000);
    for (const partition of [0, 0, 1]) await producer.send('events', { value: '{"t": 1}', partition });
    await admin.deleteTopic('events');
    await admin.createTopic({ name: 'events', partitions: 2 });
    const all = [{ remedy: expect.stringContaining('in the topic bad.') }, { kind: 'query-overtaken', count: 3 }];
    const [query] = (await admin.flows.describe()).components;
    expect(query?.findings).toMatchObject(all);

    // Any later loss makes a broker forget those of groups that are gone.
    await admin.groups.delete(query!.groups![0]!);
    await admin.groups.resetOffsets('other', [{ topic: 'bad', partition: 0, offset: 0 }]);
    await admin.deleteRecords([{ topic: 'bad', partition: 0, before: 'end' }]);
    await workers.run('RESUME ALL;');
    await sleep(2_000);
    expect(await admin.flows.findings()).toMatchObject([...all, { kind: 'group-overtaken' }]);
  }));

it('reports the records of a deleted topic that a query has not begun to read, unless it starts at the end', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await workers.run(`${EVENTS} CREATE STREAM whole AS SELECT * FROM events; PAUSE ALL;`, { settings: EARLIEST });
    for (const partition of [0, 0, 1]) await client.producer().send('events', { value: '{"t": 1}', partition });
    await workers.run('CREATE STREAM rest AS SELECT * FROM events; PAUSE ALL;', { settings: LATEST });
    await client.admin.deleteTopic('events');
    expect(await client.admin.flows.findings()).toMatchObject([{ component: { name: 'CSAS_WHOLE_0' }, kind: 'query-overtaken', count: 3 }]);
  }));
