/**
 * `node bench/broker/flood.ts` floods three brokers with Kafka Produce requests of one record each, on three partitions. It compares
 * the rate with that of a light load, and measures a quiet client of the SDK beside the flood. It exits with 1 after an election or a
 * failed request.
 *
 *   --connections N    connections of the flood (default 900)
 *   --in-flight N      requests in flight on each (default 100)
 *   --bytes N          size of a record (default 100)
 *   --seconds N        duration of the light load, and of the flood (default 20)
 *   --smoke            check in seconds that the benchmark runs
 *   --json             print one object at the end
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { type Client, connect, type Producer } from '../../src/client/index.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { type Flooded, flood } from '../../test/flood.ts';
import { untilHealthy } from '../faults/planned-restarts.ts';
import { Figures, percentile, sum } from '../figures.ts';
import { makeTopic } from '../measures.ts';
import { largestResident } from '../processes.ts';

const TOPIC = 'flood';
/** Enough to keep the brokers busy. */
const LIGHT = { connections: 30, inFlight: 10 };
const WARM_UP_SHARE = 0.25;
const DRAIN_MS = 60_000;
const SAMPLE_MS = 100;
const QUIET_INTERVAL_MS = 20;

const { values } = parseArgs({
  options: {
    connections: { type: 'string' },
    'in-flight': { type: 'string', default: '100' },
    bytes: { type: 'string', default: '100' },
    seconds: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const heavy = { connections: Number(values.connections ?? (values.smoke ? 30 : 900)), inFlight: Number(values['in-flight']) };
const sendMs = 1000 * Number(values.seconds ?? (values.smoke ? 0.5 : 20));
const figures = new Figures(values.json);

/** Sends a record at each interval until `running` settles, and waits for none. Returns their times. A failure is Infinity. */
async function quietLatencies(producer: Producer, running: Promise<unknown>): Promise<number[]> {
  const sends: Promise<number>[] = [];
  const timer = setInterval(() => {
    const startMs = performance.now();
    const sent = producer.send(TOPIC, { value: 'quiet', partition: sends.length % 3 });
    sends.push(sent.then(() => performance.now() - startMs).catch(() => Number.POSITIVE_INFINITY));
  }, QUIET_INTERVAL_MS);
  await running.finally(() => clearInterval(timer));
  return await Promise.all(sends);
}

/** The sum of the terms of the topic's partitions. */
async function terms(client: Client): Promise<number> {
  return sum((await client.admin.describeTopic(TOPIC)).partitions.map(({ leaderEpoch }) => leaderEpoch));
}

function rateOf({ acknowledged, seconds }: Flooded): number {
  return acknowledged / seconds;
}

await using cluster = await DevCluster.start({ quiet: true });
await using client = await connect({ bootstrap: cluster.bootstrap });
await using producer = client.producer();
await makeTopic(client, TOPIC);
await untilHealthy(client);
const { partitions } = await client.admin.describeTopic(TOPIC);
const targets = partitions.map(({ partition, leader = 1 }) => ({ host: '127.0.0.1', port: cluster.port + leader - 1, partition }));
const load = { topic: TOPIC, targets, recordBytes: Number(values.bytes), sendMs, drainMs: DRAIN_MS };
const termsBefore = await terms(client);

await flood({ ...load, ...LIGHT, sendMs: sendMs * WARM_UP_SHARE });
const lightLoad = flood({ ...load, ...LIGHT });
const lightLatencies = await quietLatencies(producer, lightLoad);
const light = await lightLoad;

const pids = [1, 2, 3].map((broker) => cluster.pid(broker));
const resident = [largestResident(pids)];
const sampling = setInterval(() => resident.push(largestResident(pids)), SAMPLE_MS);
const flooding = flood({ ...load, ...heavy }).finally(() => clearInterval(sampling));
const latencies = await quietLatencies(producer, flooding);
const flooded = await flooding;
// An election that the flood has caused may still be running.
await sleep(values.smoke ? 0 : 3_000);
const elections = (await terms(client)) - termsBefore;
const failed = light.failed + flooded.failed + latencies.filter((ms) => !Number.isFinite(ms)).length;

figures.note('light load, requests a second', rateOf(light));
figures.note('flood, requests a second', rateOf(flooded));
figures.note('share of the rate with the light load', rateOf(flooded) / rateOf(light), { atLeast: 0.8 });
figures.note('failed requests', failed, { atMost: 0 });
figures.note('elections', elections, { atMost: 0 });
figures.note('resident, MB, the largest broker at its peak', Math.max(...resident), { atMost: 300 });
figures.note('a quiet client beside the light load, p99 ms', percentile(lightLatencies, 0.99));
figures.note('a quiet client beside the flood, p50 ms', percentile(latencies, 0.5));
figures.note('a quiet client beside the flood, p99 ms', percentile(latencies, 0.99), { atMost: 250 });
figures.end();
if (failed + elections > 0) process.exitCode = 1;
