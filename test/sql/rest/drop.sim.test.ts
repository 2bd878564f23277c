import { expect, it } from 'vitest';
import { ORDERS, withSite } from './site.ts';

it('keeps a topic that a query uses for dead letters', () =>
  withSite(async (site) => {
    await site.ksql(`${ORDERS}
      CREATE STREAM copy WITH (DEAD_LETTER_TOPIC='dead') AS SELECT * FROM orders;
      CREATE STREAM letters (id STRING) WITH (KAFKA_TOPIC='dead', VALUE_FORMAT='JSON');`);
    expect((await site.call('POST /ksql', { ksql: 'DROP STREAM letters DELETE TOPIC;' })).text).toContain('Queries use the topic dead.');
    expect((await site.call('POST /ksql', { ksql: 'DROP STREAM copy DELETE TOPIC;' })).status).toBe(200);
    expect((await site.call('POST /ksql', { ksql: 'DROP STREAM letters DELETE TOPIC;' })).status).toBe(200);
  }));
