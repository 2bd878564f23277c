/**
 * Three independent services read one topic of orders. Each has its own group, so each gets every order at its own pace. Billing handles
 * each customer's orders sequentially, shipping takes only paid orders, and the warehouse counts items.
 *
 *   node examples/order-services.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and ORDERS sets the number of orders (default 300).
 */
import { connect, defineTopic, json, string } from 'flotilla/client';

interface Order {
  readonly id: string;
  readonly cents: number;
  readonly isPaid: boolean;
}

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', ORDERS = '300' } = process.env;
const count = Number(ORDERS);
const run = Date.now().toString(36);
const orders = defineTopic('shop-orders', { key: string(), value: json<Order>() });

await using client = await connect({ bootstrap });
await client.admin.createTopic({ name: orders.name, partitions: 3, ifNotExists: true });

/** Passes each order of this run to a service once, and stops after the last one. */
async function serve(group: string, handle: (customer: string, order: Order) => void): Promise<void> {
  let seen = 0;
  await using subscription = client.subscribe(orders, { group });
  await subscription.run(({ key, value }) => {
    if (!value.id.startsWith(run)) return;
    handle(key, value);
    if (++seen === count) subscription.stop();
  });
}

const balances = new Map<string, number>();
const shipped: string[] = [];
let items = 0;
const services = [
  serve('billing', (customer, { cents }) => balances.set(customer, (balances.get(customer) ?? 0) + cents)),
  serve('shipping', (_customer, { id, isPaid }) => {
    if (isPaid) shipped.push(id);
  }),
  serve('warehouse', () => items++),
];

const producer = client.producer();
for (let i = 0; i < count; i++) {
  const order = { id: `${run}-${i}`, cents: 100 + i, isPaid: i % 3 !== 0 };
  while (!producer.enqueue(orders, { key: `customer-${i % 20}`, value: order })) await producer.ready();
}
await producer.flush();
await Promise.all(services);

const billed = [...balances.values()].reduce((sum, cents) => sum + cents, 0);
console.log(`billing: ${billed} cents from ${balances.size} customers`);
console.log(`shipping: ${shipped.length} of ${count} orders`);
console.log(`warehouse: ${items} items`);
