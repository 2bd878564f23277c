/**
 * `node bench/kafka-clients.ts --peers DIR` runs Kafka's Java producer and consumer against Flotilla and Apache Kafka in turn, and prints
 * medians and ratios. Both have three brokers and three replicas. Flotilla syncs on a majority, and Kafka writes to the page cache.
 * Each cluster starts once, has a client JVM of its own, and warms up until its rates have stopped rising.
 *
 *   --peers DIR     as for `npx node bench/peers.ts` (default $FLOTILLA_PEERS); only `kafka/kafka` is needed
 *   --rounds N      number of rounds (default 3)
 *   --megabytes N   MB for each figure (default 600)
 *   --warm-up N     the longest warm-up of each system, in seconds (default 360)
 */
import { parseArgs } from 'node:util';
import { median } from './figures.ts';
import { startFlotilla } from './peers/flotilla.ts';
import { JavaClient } from './peers/java-client.ts';
import { BOOTSTRAP, findKafka, startKafka } from './peers/kafka.ts';
import { numberFlag, RECORD_BYTES, runBenchmark, withTopic } from './peers/system.ts';
import { MAX_WARM_UP_SECONDS, warmUp } from './warm-up.ts';

/** The size of a warm-up's run, relative to a round. */
const WARM_UP_SHARE = 1 / 5;
const LATENCY_RECORDS = 5000;
const LATENCY_RECORDS_PER_SECOND = 500;
/** The client's default batch size, and a size that is tuned for throughput. */
const BATCHES = [16_384, 262_144];

interface Figures {
  readonly [name: string]: number;
}

const { values } = parseArgs({
  options: {
    peers: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    megabytes: { type: 'string', default: '600' },
    'warm-up': { type: 'string', default: String(MAX_WARM_UP_SECONDS) },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const kafka = findKafka(values.peers ?? process.env.FLOTILLA_PEERS);
  const records = Math.ceil((numberFlag('megabytes', values.megabytes, 1) * 1e6) / RECORD_BYTES);
  const [roundCount, maxSeconds] = [numberFlag('rounds', values.rounds, 1), numberFlag('warm-up', values['warm-up'], 0)];
  await using opened = new AsyncDisposableStack();
  const cluster = opened.use(await startFlotilla());
  await startKafka(kafka, opened);
  const clients = { flotilla: opened.use(await JavaClient.start(cluster.bootstrap)), kafka: opened.use(await JavaClient.start(BOOTSTRAP)) };
  for (const [name, client] of Object.entries(clients)) {
    const run = async () => {
      const figures = await measure(client, records, WARM_UP_SHARE);
      return Object.entries(figures).flatMap(([figure, value]) => (figure.endsWith('MB/s') ? [value] : []));
    };
    await warmUp(name, run, { maxSeconds, print: console.log });
  }
  const rounds: { readonly flotilla: Figures; readonly kafka: Figures }[] = [];
  for (let round = 1; round <= roundCount; round++) {
    const figures = { flotilla: await measure(clients.flotilla, records), kafka: await measure(clients.kafka, records) };
    console.log(`round ${round}: ${JSON.stringify(figures)}`);
    rounds.push(figures);
  }
  for (const name of Object.keys(rounds[0]?.flotilla ?? {})) {
    const [ours, theirs] = (['flotilla', 'kafka'] as const).map((system) => median(rounds.map((round) => round[system][name] ?? 0)));
    if (ours !== undefined && theirs !== undefined)
      console.log(`${name.padEnd(34)} Flotilla ${ours.toFixed(1)}, Kafka ${theirs.toFixed(1)}: ${(ours / theirs).toFixed(2)}x`);
  }
}

/** Runs one round, or a `share` of one. */
async function measure(client: JavaClient, roundRecords: number, share = 1): Promise<Figures> {
  const records = Math.ceil(roundRecords * share);
  const figures: Record<string, number> = {};
  for (const bytes of BATCHES) {
    await withTopic(client, async (topic) => {
      const produced = await client.produceMBs(topic, records, [`batch.size=${bytes}`]);
      figures[`produce, batch.size=${bytes}, MB/s`] = produced;
      if (bytes !== BATCHES.at(-1)) return;
      const consumed = await client.consumeMBs(topic, records);
      figures['consume, MB/s'] = consumed;
    });
  }
  const latencyRecords = Math.ceil(LATENCY_RECORDS * share);
  const { p50Ms, p99Ms } = await withTopic(client, (topic) => client.latency(topic, latencyRecords, LATENCY_RECORDS_PER_SECOND));
  return { ...figures, '500 records a second, p50 ms': p50Ms, '500 records a second, p99 ms': p99Ms };
}
