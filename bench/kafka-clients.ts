/**
 * `node bench/kafka-clients.ts --peers DIR` runs Kafka's Java producer and consumer against Flotilla and Apache Kafka in turn, and prints
 * medians and ratios. Both have three brokers and three replicas. Flotilla syncs on a majority, and Kafka writes to the page cache.
 *
 *   --peers DIR     as for `npx node bench/peers.ts` (default $FLOTILLA_PEERS); only `kafka/kafka` is needed
 *   --rounds N      number of rounds (default 3)
 *   --megabytes N   MB for each figure, after a warm-up (default 600)
 */
import { parseArgs } from 'node:util';
import { DevCluster } from '../test/dev-cluster.ts';
import { median } from './figures.ts';
import { JavaClient } from './peers/java-client.ts';
import { BOOTSTRAP } from './peers/kafka.ts';
import { PARTITIONS, Peer, PeerError, RECORD_BYTES } from './peers/system.ts';

const BROKERS = 3;
const WARM_UP_SHARE = 1 / 3;
/** The client's default batch size, and a size that is tuned for throughput. */
const BATCHES = [16_384, 262_144];

interface Figures {
  readonly [name: string]: number;
}

const { values } = parseArgs({
  options: { peers: { type: 'string' }, rounds: { type: 'string', default: '3' }, megabytes: { type: 'string', default: '600' } },
});

try {
  await main();
} catch (error) {
  if (!(error instanceof PeerError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}

async function main(): Promise<void> {
  const directory = values.peers ?? process.env.FLOTILLA_PEERS;
  const kafka = directory === undefined ? undefined : new Peer(directory, 'kafka', 'data/pids');
  if (!kafka?.isThere)
    throw new PeerError('Set --peers or $FLOTILLA_PEERS to a directory with the script kafka/kafka. bench/peers.ts describes the script.');
  await kafka.install();
  const records = Math.ceil((Number(values.megabytes) * 1e6) / RECORD_BYTES);
  const rounds: { readonly flotilla: Figures; readonly kafka: Figures }[] = [];
  for (let round = 1; round <= Number(values.rounds); round++) {
    const figures = { flotilla: await ofFlotilla(kafka, records), kafka: await ofKafka(kafka, records) };
    console.log(`round ${round}: ${JSON.stringify(figures)}`);
    rounds.push(figures);
  }
  for (const name of Object.keys(rounds[0]?.flotilla ?? {})) {
    const [ours, theirs] = (['flotilla', 'kafka'] as const).map((system) => median(rounds.map((round) => round[system][name] ?? 0)));
    if (ours !== undefined && theirs !== undefined)
      console.log(`${name.padEnd(34)} Flotilla ${ours.toFixed(1)}, Kafka ${theirs.toFixed(1)}: ${(ours / theirs).toFixed(2)}x`);
  }
}

async function ofFlotilla(tools: Peer, records: number): Promise<Figures> {
  await using cluster = await DevCluster.start({ quiet: true });
  return await measure(new JavaClient(tools, cluster.bootstrap), records);
}

async function ofKafka(peer: Peer, records: number): Promise<Figures> {
  await peer.run('up', String(BROKERS));
  try {
    return await measure(new JavaClient(peer, BOOTSTRAP), records);
  } finally {
    await peer.stop();
  }
}

async function measure(client: JavaClient, records: number): Promise<Figures> {
  const figures: [string, number][] = [];
  await client.createTopic('warm', PARTITIONS);
  await client.produceMBs('warm', Math.ceil(records * WARM_UP_SHARE));
  for (const bytes of BATCHES) {
    const topic = `batches-${bytes}`;
    await client.createTopic(topic, PARTITIONS);
    const produced = await client.produceMBs(topic, records, `batch.size=${bytes}`);
    figures.push([`produce, batch.size=${bytes}, MB/s`, produced]);
  }
  const consumed = await client.consumeMBs(`batches-${BATCHES.at(-1)}`, records);
  await client.createTopic('latency', PARTITIONS);
  const { p50Ms, p99Ms } = await client.latency('latency');
  return {
    ...Object.fromEntries(figures),
    'consume, MB/s': consumed,
    '500 records a second, p50 ms': p50Ms,
    '500 records a second, p99 ms': p99Ms,
  };
}
