/** The loads of bench/streams/loads.ts in SQL, and the records that are scanned. */
import { type LOADS, orderOf } from '../streams/loads.ts';

const RECORD_BYTES = 200;

/** Declares a topic of orders as a stream. */
export function declareOrders(topic: string, name = topic): string {
  const columns = 'buyer STRING KEY, id INT, user STRING, product STRING, amount INT, currency STRING, note STRING';
  return `CREATE STREAM IF NOT EXISTS ${name} (${columns}) WITH (KAFKA_TOPIC = '${topic}', VALUE_FORMAT = 'JSON');`;
}

export const DECLARE_USERS = `CREATE TABLE IF NOT EXISTS users (user STRING PRIMARY KEY, name STRING, country STRING)
  WITH (KAFKA_TOPIC = 'users', VALUE_FORMAT = 'JSON');`;

/** Backticks give the fields the names that the topologies write. */
export const QUERIES: Record<(typeof LOADS)[number], readonly ['STREAM' | 'TABLE', string]> = {
  'filter-map': ['STREAM', 'SELECT buyer, id AS `id`, user AS `user`, amount * 100 AS `cents` FROM orders WHERE amount >= 500'],
  count: ['TABLE', 'SELECT buyer, COUNT(*) AS `count` FROM orders GROUP BY buyer'],
  window: ['TABLE', 'SELECT buyer, COUNT(*) AS `count` FROM orders WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 5 SECONDS) GROUP BY buyer'],
  join: [
    'STREAM',
    'SELECT buyer, id AS `id`, amount AS `amount`, name AS `name`, country AS `country` FROM orders o JOIN users u ON buyer = u.user',
  ],
};

/** An order whose JSON has exactly 200 bytes. */
export function longOrderOf(id: number): ReturnType<typeof orderOf> {
  const order = orderOf(id);
  return { ...order, note: order.note.padEnd(order.note.length + RECORD_BYTES - JSON.stringify(order).length, ', or next door') };
}
