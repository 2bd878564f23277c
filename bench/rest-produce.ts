/**
 * `node bench/rest-produce.ts [SECONDS] [BROKERS]`: records a second over REST, in requests of 1,000 records of 100 bytes. The goal is 100,000.
 * Default: 10 seconds for each kind of body, and 3 brokers.
 */
import { connect } from '../src/client/connect.ts';
import { DevCluster } from './dev-cluster.ts';

const BATCH = 1_000;
const REQUESTS_AT_ONCE = 4;
const [seconds = 10, brokers = 3] = process.argv.slice(2).map(Number);

const lines = (make: (n: number) => unknown) => Array.from({ length: BATCH }, (_, n) => JSON.stringify({ value: make(n) }));
const texts = lines((n) => String(n).padEnd(100, 'x'));
const objects = lines((n) => ({ id: 100_000 + n, total: 12.5, customer: 'x'.repeat(60) }));
const bodies = [
  ['a list of texts', 'application/json', `[${texts}]`],
  ['a list of objects', 'application/json', `[${objects}]`],
  ['JSON lines of texts', 'application/x-ndjson', texts.join('\n')],
] as const;

await using cluster = await DevCluster.start({ brokers, quiet: true });
await using client = await connect({ bootstrap: cluster.bootstrap });
await client.admin.createTopic({ name: 'rest', partitions: 6 });

async function rateOf(type: string, body: Buffer<ArrayBuffer>, forSeconds: number): Promise<number> {
  const startMs = performance.now();
  let sent = 0;
  const send = async () => {
    while (performance.now() - startMs < forSeconds * 1_000) {
      const url = `http://127.0.0.1:${cluster.port}/api/topics/rest/records`;
      const answer = await fetch(url, { method: 'POST', headers: { 'content-type': type }, body });
      const text = await answer.text();
      if (!answer.ok) throw new Error(text);
      sent += BATCH;
    }
  };
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, send));
  return Math.round((sent * 1_000) / (performance.now() - startMs));
}

for (const [name, type, text] of bodies) {
  await rateOf(type, Buffer.from(text), 1);
  console.log(`REST produce, ${name}: ${await rateOf(type, Buffer.from(text), seconds)} records a second`);
}
