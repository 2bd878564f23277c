/** Lets an empty fourth broker join three full ones, and measures the bytes that move and a producer's latency meanwhile. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../src/client/index.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { type Figures, median, percentile, sum } from '../figures.ts';
import { produceWhile, RECORD_BYTES } from '../measures.ts';
import type { Scale } from './scale.ts';

const BROKERS = [1, 2, 3, 4];
const NEWCOMER = 4;
/** `share` is the size of a topic's partitions, relative to the largest. */
const TOPICS = [
  { name: 'large', partitions: 12, share: 1 },
  { name: 'medium', partitions: 12, share: 0.25 },
  { name: 'small', partitions: 24, share: 0.05 },
];
const RECORDS_PER_SECOND = 500;
/** Each poll asks every broker for its health, which would add to the latency if it were frequent. */
const POLL_INTERVAL_MS = 1_000;
const MOVE_WITHIN_MS = 300_000;

interface Round {
  /** The bytes that were copied, as a multiple of a quarter of all replicas' bytes. */
  readonly movedToMinimum: number;
  /** The newcomer's bytes at the end, as a multiple of the same. */
  readonly newcomerToShare: number;
  readonly seconds: number;
  readonly p99WithoutMs: number;
  readonly p99DuringMs: number;
}

export async function noteJoin(figures: Figures, scale: Scale): Promise<void> {
  const rounds: Round[] = [];
  while (rounds.length < scale.rounds) rounds.push(await measureRound(scale));
  const medianOf = (read: (round: Round) => number) => median(rounds.map(read));
  const note = (name: string, read: (round: Round) => number, atMost?: number) =>
    figures.note(`join, ${name}`, medianOf(read), atMost === undefined ? undefined : { atMost });
  note('bytes moved, to the minimum', (round) => round.movedToMinimum, 1.2);
  note("the new broker's bytes, to an even share", (round) => round.newcomerToShare);
  note('s of moves', (round) => round.seconds);
  note("a producer's p99 without moves, ms", (round) => round.p99WithoutMs);
  note("a producer's p99 during the moves, ms", (round) => round.p99DuringMs);
  note('p99 during the moves, to that without', (round) => round.p99DuringMs / round.p99WithoutMs, 2);
}

async function measureRound({ largestPartitionBytes, baselineSeconds }: Scale): Promise<Round> {
  await using cluster = await DevCluster.start({ brokers: BROKERS.length, quiet: true, args: ['--set', 'flotilla.balancer.settle.ms=1s'] });
  await using client = await connect({ bootstrap: cluster.bootstrap });
  const { admin } = client;
  // The fourth broker already runs, but is drained. So the same processes share the cores with and without moves.
  await admin.changeBrokerState(NEWCOMER, 'draining');
  for (const { name, partitions, share } of TOPICS) {
    await admin.createTopic({ name, partitions, replicas: 3 });
    await produceWhile(client, name, (bytes) => bytes < partitions * share * largestPartitionBytes);
  }
  const forSeconds = (seconds: number) => sleep(seconds * 1000);
  await latenciesUntil(client, forSeconds(baselineSeconds / 2));
  // Otherwise the kernel writes the topics' last pages during the baseline, which would flatter the ratio.
  execFileSync('sync');
  await latenciesUntil(client, forSeconds(baselineSeconds / 4));
  const without = await latenciesUntil(client, forSeconds(baselineSeconds));

  await admin.changeBrokerState(NEWCOMER, 'active');
  await untilState(client, 'moving');
  const startedMs = performance.now();
  const during = await latenciesUntil(client, untilState(client, 'balanced'));
  const seconds = (performance.now() - startedMs) / 1000;

  const topics = await Promise.all(TOPICS.map(({ name }) => admin.describeTopic(name)));
  const partitions = topics.flatMap(({ name, partitions: all }) => all.map((each) => ({ ...each, name: `${name}/${each.partition}` })));
  const sizes = new Map(partitions.map(({ name, sizeBytes }) => [name, sizeBytes ?? 0]));
  const bytesOf = (names: readonly string[]) => sum(names.map((name) => sizes.get(name) ?? 0));
  const evenShare = (3 * sum([...sizes.values()])) / BROKERS.length;
  const onNewcomer = partitions.filter(({ replicas }) => replicas.includes(NEWCOMER)).map(({ name }) => name);
  return {
    movedToMinimum: bytesOf(copiedReplicas(cluster)) / evenShare,
    newcomerToShare: bytesOf(onNewcomer) / evenShare,
    seconds,
    p99WithoutMs: percentile(without, 0.99),
    p99DuringMs: percentile(during, 0.99),
  };
}

async function untilState({ admin }: Client, state: 'moving' | 'balanced'): Promise<void> {
  const signal = AbortSignal.timeout(MOVE_WITHIN_MS);
  while ((await admin.balancerStatus()).state !== state) await sleep(POLL_INTERVAL_MS, undefined, { signal });
}

/** Sends records to all partitions in turn at a fixed rate, until `end` resolves. A record's time starts when it is due. */
async function latenciesUntil(client: Client, end: Promise<void>): Promise<number[]> {
  const destinations = TOPICS.flatMap(({ name, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => ({ name, partition })),
  );
  await using producer = client.producer();
  const value = new Uint8Array(RECORD_BYTES);
  const latencies: Promise<number>[] = [];
  const startedMs = performance.now();
  let hasEnded = false;
  const ended = end.finally(() => {
    hasEnded = true;
  });
  const send = async (): Promise<void> => {
    while (!hasEnded) {
      const dueMs = startedMs + (latencies.length * 1000) / RECORDS_PER_SECOND;
      if (dueMs > performance.now()) await sleep(dueMs - performance.now());
      const { name, partition } = destinations[latencies.length % destinations.length] as (typeof destinations)[number];
      latencies.push(producer.send(name, { partition, value }).then(() => performance.now() - dueMs));
    }
  };
  await Promise.all([send(), ended]);
  return Promise.all(latencies);
}

/** Returns TOPIC/PARTITION once for each replica that the balancer has copied, according to the controllers' logs. */
function copiedReplicas({ directory }: DevCluster): string[] {
  const lines = BROKERS.flatMap((brokerId) => readFileSync(join(directory, `broker-${brokerId}.log`), 'utf8').split('\n'));
  return lines
    .filter((line) => line.includes('"replicas.balancing"'))
    .flatMap((line) => {
      const { topic, partition, from, to } = JSON.parse(line) as { topic: string; partition: number; from: string; to: string };
      const added = to.split(',').filter((brokerId) => !from.split(',').includes(brokerId));
      return added.map(() => `${topic}/${partition}`);
    });
}
