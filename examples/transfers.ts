/**
 * Transactions. A transfer is a debit in one topic and a credit in another. Readers see both or neither.
 *
 *   node examples/transfers.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101).
 */
import { connect, defineTopic, json, string } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;
const debits = defineTopic('debits', { key: string(), value: json<number>() });
const credits = defineTopic('credits', { key: string(), value: json<number>() });
const accounts = new Set(['ann', 'bob']);

await using client = await connect({ bootstrap });
await Promise.all([debits, credits].map(({ name }) => client.admin.createTopic({ name, partitions: 1, ifNotExists: true })));
const producer = client.producer({ transactionalId: 'transfers' });

function transfer(from: string, to: string, amount: number): Promise<void> {
  return producer.transaction(async (tx) => {
    await tx.send(debits, { key: from, value: amount });
    // The debit is already in the log. Throwing aborts the transaction.
    if (!accounts.has(to)) throw new Error(`${to} has no account`);
    await tx.send(credits, { key: to, value: amount });
  });
}

await transfer('ann', 'bob', 10);
await transfer('ann', 'eve', 99).catch((error: Error) => console.log(`not booked: ${error.message}`));
await transfer('bob', 'ann', 5);

for (const topic of [credits, debits]) {
  const booked: string[] = [];
  const consumer = client.consumer({ topics: [topic], from: 'beginning', until: 'end' });
  for await (const { key, value } of consumer) booked.push(`${key} ${value}`);
  console.log(`${topic.name}: ${booked.join(', ')}`);
}
