import { createServer } from 'node:http';
import { connect, defineTopic, json, string } from 'flotilla/client';
import { defineStreams, tumbling } from 'flotilla/streams';

type Shipment = { customerId: string; status: string };

export const shipments = defineTopic('shipments', { key: string(), value: json<Shipment>() });
export const customers = defineTopic('customers', { key: string(), value: json<{ email: string }>() });
export const notifications = defineTopic('notifications', { key: string(), value: json<{ email: string; text: string }>() });

export const shipping = defineStreams('shipping', (from) => {
  const updates = from.stream(shipments);
  updates
    .map((shipment, parcel) => ({ key: shipment.customerId, value: `${parcel} is ${shipment.status}` }))
    .join('with-customer', from.table(customers), (text, customer) => ({ email: customer.email, text }))
    .to(notifications);
  const byParcel = updates.groupByKey();
  return {
    latest: byParcel.reduce('latest', (_, shipment) => shipment, { ttl: '30d' }),
    perHour: byParcel.window(tumbling('1h', { grace: '5m' })).count('per-hour', { retention: '1d' }),
  };
});

if (import.meta.main) {
  const port = Number(process.env['PORT'] ?? 3000);
  const client = await connect({ bootstrap: process.env['FLOTILLA_BOOTSTRAP'] ?? '127.0.0.1:7101' });
  for (const { name } of [shipments, customers, notifications]) await client.admin.createTopic({ name, partitions: 4, ifNotExists: true });
  const running = await shipping.start(client, { url: `http://127.0.0.1:${port}/streams` });

  const server = createServer(async (request, response) => {
    if (request.url === '/streams') return running.handler(request, response);
    try {
      const parcel = decodeURIComponent(request.url?.slice('/parcels/'.length) ?? '');
      const [latest, hours] = await Promise.all([running.stores.latest.get(parcel), running.stores.perHour.get(parcel)]);
      response.writeHead(latest ? 200 : 404).end(JSON.stringify({ status: latest?.status, updates: hours.map(({ value }) => value) }));
    } catch (error) {
      response.writeHead(503).end(JSON.stringify({ error: String(error) }));
    }
  });
  server.listen(port, '127.0.0.1', () => console.log(`Ask http://127.0.0.1:${port}/parcels/ID`));

  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => running.close());
  await running.ended.finally(() => Promise.all([server.close(), client.close()]));
}
