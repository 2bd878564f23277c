/**
 * Orders that change state. All events of an order have its id as their key, so they go to one partition and keep their order. The program
 * sends interleaved events of many orders, reads them back and checks each sequence. It exits with 1 if an event is out of order.
 *
 *   node examples/orders-by-key.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), TOPIC sets the topic (default orders-by-key), and ORDERS sets the number of
 * orders (default 200).
 */
import { connect } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', TOPIC: topic = 'orders-by-key', ORDERS = '200' } = process.env;
const orders = Number(ORDERS);
const course = ['placed', 'paid', 'packed', 'shipped', 'delivered'];
// Order ids are unique to this run, so that earlier runs do not interfere.
const run = Date.now().toString(36);

await using client = await connect({ bootstrap });
await client.admin.createTopic({ name: topic, partitions: 3, replicas: 3, ifNotExists: true });

// Get the end offsets before sending, so that reading starts at the first event.
const ends = await client.admin.listOffsets([0, 1, 2].map((partition) => ({ topic, partition, at: 'end' })));

await using producer = client.producer();
for (const state of course) {
  for (let order = 0; order < orders; order++) {
    const event = { key: `${run}-${order}`, value: JSON.stringify({ state }), headers: { source: 'example' } };
    // Fire and forget, with back-pressure. The flush() below reports any failure.
    while (!producer.enqueue(topic, event)) await producer.ready();
  }
}
await producer.flush();
console.log(`${orders} orders, ${orders * course.length} events acknowledged`);

const decoder = new TextDecoder();
const reached = new Map<string, number>();
const partitionOf = new Map<string, number>();
let events = 0;
await using consumer = client.consumer({ topics: [topic], from: 'beginning', signal: AbortSignal.timeout(60_000) });
await Promise.all(ends.map((offset, partition) => consumer.seek(topic, partition, offset)));
for await (const { partition, key, value } of consumer) {
  const order = decoder.decode(key ?? undefined);
  if (!order.startsWith(`${run}-`)) continue;
  const { state } = JSON.parse(decoder.decode(value ?? undefined)) as { state: string };
  const step = reached.get(order) ?? 0;
  if (state !== course[step] || (partitionOf.get(order) ?? partition) !== partition) {
    console.error(`order ${order}: got ${state} but expected ${course[step]}, in partition ${partition}`);
    process.exit(1);
  }
  reached.set(order, step + 1);
  partitionOf.set(order, partition);
  if (++events === orders * course.length) break;
}
const complete = [...reached.values()].filter((steps) => steps === course.length).length;
console.log(`${complete} orders read back complete and in order, from ${new Set(partitionOf.values()).size} partitions`);
