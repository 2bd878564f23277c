/**
 * Creates a topic, sends ten records and reads them back. It needs a running cluster (`npx flotilla dev`).
 *
 *   node examples/first-steps.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and TOPIC sets the topic (default first-steps).
 */
import { connect } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', TOPIC: topic = 'first-steps' } = process.env;

await using client = await connect({ bootstrap });

// Reuse the topic if an earlier run created it.
const { partitions } = await client.admin.createTopic({ name: topic, partitions: 3, replicas: 3, ifNotExists: true });
// The current end offset of each partition. The ten records come after these.
const ends = await client.admin.listOffsets(partitions.map(({ partition }) => ({ topic, partition, at: 'end' as const })));
const before = ends.reduce((sum, end) => sum + end, 0);

const producer = client.producer();
const names = ['ada', 'bob', 'cyd', 'dan', 'eve', 'fay', 'gus', 'hal', 'ivy', 'jon'];
// The sends are awaited together so that they share batches. Each resolves when a majority of replicas has its record on disk.
const sent = await Promise.all(names.map((name) => producer.send(topic, { key: name, value: `hello from ${name}` })));
console.log(`${sent.length} records acknowledged, in partitions ${[...new Set(sent.map(({ partition }) => partition))].sort().join(', ')}`);

const decoder = new TextDecoder();
const consumer = client.consumer({ topics: [topic], from: 'beginning', signal: AbortSignal.timeout(30_000) });
let read = 0;
for await (const { partition, offset, value } of consumer) {
  read++;
  if (offset >= (ends[partition] ?? 0)) console.log(`partition ${partition}, offset ${offset}: ${decoder.decode(value ?? undefined)}`);
  if (read === before + sent.length) break;
}
console.log(`read ${read} of ${before + sent.length}`);
