/**
 * Follows a topic from its end, like `tail -f`, until Ctrl-C. Brokers push records, so there is no polling. If a broker dies, reading
 * continues at the next leader without gaps or duplicates.
 *
 *   node examples/tail.ts orders
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101).
 */
import { connect, FlotillaError } from 'flotilla/client';

const [topic = 'orders'] = process.argv.slice(2);
const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;

const interrupted = new AbortController();
for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => interrupted.abort());

await using client = await connect({ bootstrap, signal: interrupted.signal });
const { partitions } = await client.admin.describeTopic(topic);

// Get the end offsets now, so that no record sent after this point is missed.
const ends = await client.admin.listOffsets(partitions.map(({ partition }) => ({ topic, partition, at: 'end' })));
await using consumer = client.consumer({ topics: [topic], signal: interrupted.signal });
await Promise.all(ends.map((offset, partition) => consumer.seek(topic, partition, offset)));
console.error(`following ${topic}, ${partitions.length} partitions`);

const decoder = new TextDecoder();
const text = (bytes: Uint8Array | null) => (bytes === null ? '-' : decoder.decode(bytes));
let seen = 0;
try {
  for await (const { partition, offset, timestamp, key, value } of consumer) {
    console.log(`${new Date(timestamp).toISOString()} ${partition}/${offset} ${text(key)} ${text(value)}`);
    seen++;
  }
} catch (error) {
  if (!(error instanceof FlotillaError && error.code === 'ABORTED')) throw error;
}
console.error(`${seen} records, ${consumer.lag()} more are waiting`);
