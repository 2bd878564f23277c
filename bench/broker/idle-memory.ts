/**
 * `node bench/broker/idle-memory.ts` measures a broker's memory some minutes after work has ended, beside that of a fresh start with
 * the same data. Each part has its own three brokers, and the figures are those of the largest. It needs Linux.
 *
 *   --only A,B    load: writes and reads records of 1 KiB; churn: creates and deletes topics and groups (default: both)
 *   --seconds N   how long the work lasts (default 30)
 *   --idle N      the seconds from the end of the work to the measurement (default 300)
 */
import { parseArgs } from 'node:util';
import { type Client, connect } from '../../src/client/index.ts';
import type { DevCluster } from '../../test/dev-cluster.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures } from '../figures.ts';
import { makeTopic, measureConsume, measureProduce } from '../measures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { largestResident, pause, readyAfter } from '../processes.ts';

const BROKERS = [1, 2, 3];
/** The time after a start in which the broker opens its replicas and frees what the start needed. */
const SETTLE_MS = 15_000;
const CHURN_PARTITIONS = 50;
const CHURN_GROUPS = 5;

const WORK = { load, churn };

const { values } = parseArgs({
  options: { only: { type: 'string' }, seconds: { type: 'string', default: '30' }, idle: { type: 'string', default: '300' } },
});

await runBenchmark(async () => {
  const figures = new Figures(false);
  // The parts wait most of the time, and memory does not depend on who else runs, so they run together.
  await Promise.all([...chosen(values.only, ['load', 'churn'])].map((part) => measure(figures, part)));
});

async function measure(figures: Figures, part: keyof typeof WORK): Promise<void> {
  await using cluster = await startFlotilla();
  const resident = () => largestResident(BROKERS.map((broker) => cluster.pid(broker)));
  {
    await using client = await connect({ bootstrap: cluster.bootstrap });
    await WORK[part](client, numberFlag('seconds', values.seconds, 0.1));
  }
  figures.note(`${part}: MB at its end`, resident());
  await pause(numberFlag('idle', values.idle, 0) * 1_000);
  const idle = resident();
  await restart(cluster);
  const fresh = resident();
  figures.note(`${part}: MB after the idle time`, idle);
  figures.note(`${part}: MB after a fresh start`, fresh);
  figures.note(`${part}: idle to fresh`, idle / fresh, { atMost: 1.3 });
}

async function restart(cluster: DevCluster): Promise<void> {
  await Promise.all(BROKERS.map((broker) => cluster.end(broker, 'SIGTERM')));
  for (const broker of BROKERS) cluster.start(broker);
  for (const address of cluster.bootstrap.split(',')) await readyAfter(async () => (await fetch(`http://${address}/readyz`)).ok);
  await pause(SETTLE_MS);
}

async function load(client: Client, seconds: number): Promise<void> {
  await makeTopic(client, 'load', 12);
  const { records } = await measureProduce(client, 'load', { seconds, keyed: true });
  await measureConsume(client, 'load', records);
}

/** Repeatedly creates a topic, lets several new groups read a record of it, and deletes the topic. */
async function churn(client: Client, seconds: number): Promise<void> {
  const untilMs = performance.now() + seconds * 1_000;
  for (let round = 0; performance.now() < untilMs; round++) {
    const topic = `churn-${round}`;
    await makeTopic(client, topic, CHURN_PARTITIONS);
    await using producer = client.producer();
    await producer.send(topic, { value: 'a record' });
    await Promise.all(Array.from({ length: CHURN_GROUPS }, (_, at) => readOne(client, topic, `${topic}-${at}`)));
    await client.admin.deleteTopic(topic);
  }
}

async function readOne(client: Client, topic: string, group: string): Promise<void> {
  await using subscription = client.subscribe(topic, { group, from: 'beginning' });
  for await (const _record of subscription) break;
}
