/** A record names a schema that the query has not seen yet. */
import { expect, it, vi } from 'vitest';
import { frame } from '../../../src/schema/framing.ts';
import { LATEST, rowsOf, sleep, withWorkers } from './workers.ts';

const LOAD_MS = 3_000;
const schemaOf = (names: readonly string[]) => ({
  type: 'record',
  name: 'r',
  fields: names.map((name) => ({ name, type: 'int', default: 0 })),
});

it('skips no record while the schema is being fetched, even if the worker dies meanwhile', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const client = await cluster.client();
      const producer = client.producer({ transactionalId: 'writer' });
      /** Each field has the value. The transaction's marker moves the consumer's position beyond the record. */
      const send = async (names: readonly string[], v: number) => {
        const { id } = await client.admin.schemas.register('s-value', { schema: schemaOf(names) });
        await producer.transaction((tx) =>
          tx.send('s', {
            value: frame(
              id,
              Uint8Array.from(names, () => 2 * v),
            ),
          }),
        );
      };
      await send(['v'], 0);
      await workers.run("CREATE STREAM s WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO');");
      await workers.run("CREATE STREAM out WITH (VALUE_FORMAT='JSON') AS SELECT v FROM s;", { settings: LATEST });
      const pushed = rowsOf(await workers.open('SELECT v FROM s EMIT CHANGES LIMIT 3;', { settings: LATEST }));
      await send(['v'], 1);
      await cluster.records('OUT', { count: 1 });
      const { schemas } = workers.processes.get(1)!.client.admin;
      const byId = schemas.byId.bind(schemas);
      const slow = vi.spyOn(schemas, 'byId').mockImplementation((...args) => sleep(LOAD_MS).then(() => byId(...args)));
      await send(['a', 'v'], 2);
      await send(['v'], 3);
      expect((await pushed).flat()).toEqual([1, 2, 3]);
      await cluster.records('OUT', { count: 3 });

      await send(['a', 'b', 'v'], 4);
      await sleep(LOAD_MS - 500);
      expect(slow).toHaveBeenCalledTimes(3);
      workers.kill(1);
      await workers.start(1);
      await send(['v'], 5);
      const records = await cluster.records('OUT', { count: 5 });
      expect(records.map(({ value }) => JSON.parse(value!).V)).toEqual([1, 2, 3, 4, 5]);
    },
    { topics: [{ name: 's', partitions: 1 }] },
  ));
