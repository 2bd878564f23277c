import { expect, test } from 'vitest';
import { startWebCluster } from '../http/web-cluster.ts';
import { CLICK, dump, INVOICE, ORDER_1, ORDER_2 } from './confluent-dump.ts';

test('a Confluent registry moves over by a copy of _schemas', async () => {
  await using cluster = await startWebCluster();
  const { client, url } = cluster;
  const call = async (line: string, body?: object) => {
    const [method = '', path] = line.split(' ');
    const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json' };
    return (await fetch(url + path, { method, headers, body: body === undefined ? null : JSON.stringify(body) })).json();
  };
  expect(await call('GET /subjects')).toEqual([]);

  await client.admin.createTopic({ name: '_schemas', partitions: 1, configs: { 'cleanup.policy': 'compact' } });
  await using producer = client.producer();
  await Promise.all(dump.map(([key, value]) => producer.send('_schemas', { key, value })));

  expect(await call('GET /subjects')).toEqual([':.web:clicks-value', 'invoices-value', 'money.proto', 'orders-value']);
  expect(await call('GET /subjects?deletedOnly=true')).toEqual(['retired-value']);
  expect(await call('GET /schemas/ids/1')).toMatchObject({ schema: ORDER_1 });
  expect(await call('GET /schemas/ids/1?subject=:.web:')).toMatchObject({ schema: CLICK, metadata: { properties: { owner: 'web' } } });
  expect(await call('GET /schemas/guids/00010203-0405-0607-0809-0a0b0c0d0e0f')).toMatchObject({ schema: CLICK });
  expect(await call('GET /schemas/ids/25')).toMatchObject({ error_code: 40403 });
  expect(await call('GET /config')).toEqual({ compatibilityLevel: 'FULL' });
  expect(await call('GET /subjects/money.proto/versions/1/referencedby')).toEqual([23]);

  // Producers keep their existing ids.
  const references = [{ name: 'money.proto', subject: 'money.proto', version: 1 }];
  expect(await call('POST /subjects/orders-value/versions', { schema: ORDER_2 })).toEqual({ id: 21 });
  const invoice = { schemaType: 'PROTOBUF', schema: INVOICE.replaceAll('\n', ' '), references };
  expect(await call('POST /subjects/invoices-value/versions', invoice)).toEqual({ id: 23 });

  const next = { schema: ORDER_2.replace('"long"', '"double"') };
  expect(await call('POST /subjects/orders-value/versions', next)).toMatchObject({ error_code: 42205 });
  await call('PUT /mode', { mode: 'READWRITE' });
  expect(await call('POST /subjects/orders-value/versions', { schema: ORDER_2.replace('"long"', '"int"') })).toMatchObject({
    error_code: 40901,
  });
  expect(await call('POST /subjects/orders-value/versions', next)).toEqual({ id: 26 });
  expect(await call('GET /subjects/orders-value/versions')).toEqual([1, 2, 3]);
});
