/**
 * A transactional outbox. An order and its event are written in one database transaction, so neither exists without the other. A relay
 * sends the events in the outbox and deletes them once they are acknowledged. If the relay dies between those steps, the events are sent
 * again with the same ids, which readers use to detect duplicates.
 *
 *   node examples/outbox.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101). The database is Node's built-in SQLite, in memory.
 */
import { randomUUID } from 'node:crypto';
import { DatabaseSync } from 'node:sqlite';
import { connect, defineTopic, json, string } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;
const orderEvents = defineTopic('order-events', { key: string(), value: json<{ readonly id: string; readonly item: string }>() });

const database = new DatabaseSync(':memory:');
database.exec(`
  CREATE TABLE orders (number INTEGER PRIMARY KEY, item TEXT NOT NULL, paid INTEGER NOT NULL CHECK (paid));
  CREATE TABLE outbox (position INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT NOT NULL, number INTEGER NOT NULL, item TEXT NOT NULL);
`);

/** Inserts both rows or neither. */
function order(number: number, item: string, isPaid: boolean): void {
  database.exec('BEGIN');
  try {
    database.prepare('INSERT INTO outbox (id, number, item) VALUES (?, ?, ?)').run(randomUUID(), number, item);
    database.prepare('INSERT INTO orders VALUES (?, ?, ?)').run(number, item, Number(isPaid));
    database.exec('COMMIT');
  } catch (error) {
    database.exec('ROLLBACK');
    console.log(`order ${number} rolled back: ${error instanceof Error ? error.message : error}`);
  }
}

await using client = await connect({ bootstrap });
await client.admin.createTopic({ name: orderEvents.name, partitions: 1, ifNotExists: true });
const producer = client.producer();

/** Sends the events in the outbox in order. Resolves with the offset of the first event. */
async function relay({ diesBeforeCrossingOff = false } = {}): Promise<number> {
  const rows = database.prepare('SELECT * FROM outbox ORDER BY position').all();
  const sent = await Promise.all(
    rows.map(({ id, number, item }) => producer.send(orderEvents, { key: String(number), value: { id: String(id), item: String(item) } })),
  );
  if (!diesBeforeCrossingOff) database.prepare('DELETE FROM outbox WHERE position <= ?').run(rows.at(-1)?.position ?? 0);
  return sent[0]?.offset ?? 0;
}

order(1, 'shoes', true);
order(2, 'hat', false);
order(3, 'coat', true);
const first = await relay({ diesBeforeCrossingOff: true });
order(4, 'scarf', true);
await relay();

// A real reader would store the ids and its results in one database transaction.
const seen = new Set<string>();
for await (const { value } of client.consumer({ topics: [orderEvents.name], from: { offset: first }, until: 'end' })) {
  const { id, item } = orderEvents.value.decode(value);
  console.log(`${item}${seen.has(id) ? ': duplicate' : ''}`);
  seen.add(id);
}
