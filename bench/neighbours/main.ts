/**
 * `node bench/neighbours/main.ts` measures how long the records of a quiet service take while a neighbour works, or while brokers fail.
 * It needs Linux, Java and Maven.
 *
 *   --setups A,B    default: all but `beside`. The neighbour always uses Kafka's Java client.
 *                     flotilla   the service uses the Java client too, on the neighbour's cluster
 *                     floor      the same, but the neighbour has a second Flotilla, so the two share only the machine
 *                     sdk        as flotilla, and the service uses the SDK
 *                     sdk-floor  as floor, and the service uses the SDK
 *                     kafka      as flotilla, on Apache Kafka
 *   --beside DIR    adds the setup `beside`: as flotilla, from another checkout with its node_modules
 *   --only A,B      the neighbours (neighbours.ts) and faults (faults.ts) (default: all)
 *   --rounds N      number of rounds (default 3)
 *   --seconds N     the shortest time that the service is measured (default 10)
 *   --megabytes N   the size of a topic that is read, copied or deleted (default 1000)
 *   --warm-up N     the longest warm-up of each cluster, in seconds (default 360)
 *   --stages        also print the median and p99 of each stage's wait in the service's brokers, as the bounds of their buckets in ms
 *   --pauses        also trace each pause of those brokers from 10 ms on, which slows them down
 *   --smoke         one short round without a warm-up, to check that it works; the figures mean nothing
 */
import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { TemporaryDirectory } from '../../test/processes.ts';
import { numberFlags, runBenchmark } from '../command.ts';
import { chosen, judged, median } from '../figures.ts';
import { pause } from '../processes.ts';
import type { Window } from '../steady/loads.ts';
import { describePauses, pausesOf } from '../steady/pauses.ts';
import { MAX_WARM_UP_SECONDS, warmUp } from '../warm-up.ts';
import type { Cluster } from './clusters.ts';
import { FAULTS, type FaultName } from './faults.ts';
import { NEIGHBOURS, type Neighbour, type NeighbourName, type Scale } from './neighbours.ts';
import { measureService } from './service.ts';
import { openSetups, SETUPS, type Setup, type SetupName } from './setups.ts';
import { describeStages, fetchStageCounts } from './stages.ts';

const FULL = { rounds: 3, seconds: 10, megabytes: 1_000, 'warm-up': MAX_WARM_UP_SECONDS };
const SMOKE = { rounds: 1, seconds: 0.5, megabytes: 5, 'warm-up': 0 };
const WARM_UP_SCALE: Scale = { seconds: 3, storedRecords: 100_000, manyPartitions: 0 };
/** The time that brokers get to delete the files of a round. */
const CLEAN_UP_MS = 1_000;
const NAME_WIDTH = 11;
/** Each setup on Flotilla, with the setups that it is compared to. */
const COMPARISONS = [
  { own: 'flotilla', others: { floor: 'floor', kafka: 'kafka', beside: 'beside' } },
  { own: 'sdk', others: { floor: 'sdk-floor', kafka: 'kafka' } },
] as const;

/** The service's latency, and the neighbour's units of work a second. */
interface Round extends Window {
  readonly rate: number;
  /** The lines that --stages and --pauses add. */
  readonly details: readonly string[];
}

const { values } = parseArgs({
  options: {
    setups: { type: 'string' },
    only: { type: 'string' },
    beside: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    megabytes: { type: 'string' },
    'warm-up': { type: 'string' },
    stages: { type: 'boolean', default: false },
    pauses: { type: 'boolean', default: false },
    smoke: { type: 'boolean', default: false },
  },
});
const size = numberFlags(values, values.smoke ? SMOKE : FULL);

/** The directory in which brokers record their pauses. */
using traces = new TemporaryDirectory();

await runBenchmark(main);

async function main(): Promise<void> {
  const parts = chosen(values.only, [...Object.keys(NEIGHBOURS), ...Object.keys(FAULTS)]);
  const storedRecords = Math.round((size('megabytes', 1) * 1e6) / 1_024);
  const scale = { seconds: size('seconds', 0.1), storedRecords, manyPartitions: values.smoke ? 20 : 1_000 };
  await using opened = new AsyncDisposableStack();
  const env = values.pauses ? { BENCH_COUNTS: traces.path, NODE_OPTIONS: `--import=${import.meta.resolve('../steady/tracer.ts')}` } : {};
  const setups = await openSetups(setupNames(), { beside: values.beside, env }, opened);
  if (size('warm-up', 0) > 0) for (const setup of setups) await warm(setup, setups);

  for (const name of (Object.keys(NEIGHBOURS) as NeighbourName[]).filter((each) => parts.has(each))) {
    const neighbour: Neighbour = NEIGHBOURS[name];
    const able = setups.filter(({ neighbourCluster }) => !neighbour.needsFlotilla || neighbourCluster.flotilla !== undefined);
    report(name, await takeTurns(able, (setup) => measureNeighbour(setup, neighbour, scale)), neighbour);
  }
  // A restarted broker is cold, so the faults come last.
  for (const name of (Object.keys(FAULTS) as FaultName[]).filter((each) => parts.has(each))) {
    const able = setups.filter(({ serviceCluster, neighbourCluster }) => serviceCluster === neighbourCluster);
    report(name, await takeTurns(able, (setup) => measureFault(setup, name)));
  }
}

function setupNames(): ReadonlySet<SetupName> {
  const names = new Set(chosen(values.setups ?? 'flotilla,floor,sdk,sdk-floor,kafka', SETUPS));
  return values.beside === undefined ? names : names.add('beside');
}

/** Warms the service's client and the neighbour's cluster. A cluster that an earlier setup has warmed gets a single run. */
function warm(setup: Setup, setups: readonly Setup[]): Promise<void> {
  const isFirstUser = setups.find(({ neighbourCluster }) => neighbourCluster === setup.neighbourCluster) === setup;
  const run = async () => {
    const written = await measureNeighbour(setup, NEIGHBOURS.write, WARM_UP_SCALE);
    const replayed = await measureNeighbour(setup, NEIGHBOURS.replay, WARM_UP_SCALE);
    return [written.rate, replayed.rate];
  };
  if (!isFirstUser) return run().then(() => {});
  const windowSeconds = setup.name === 'kafka' ? undefined : 15;
  return warmUp(setup.name, run, { maxSeconds: size('warm-up', 0), windowSeconds, print: console.log });
}

/** Measures each setup once in each round. The setup that goes first changes with each round. */
async function takeTurns(setups: readonly Setup[], measure: (setup: Setup) => Promise<Round>): Promise<Map<SetupName, Round[]>> {
  const results = new Map(setups.map(({ name }) => [name, [] as Round[]]));
  for (let round = 0; round < size('rounds', 1); round++)
    for (const setup of round % 2 === 0 ? setups : setups.toReversed()) results.get(setup.name)?.push(await measure(setup));
  return results;
}

async function measureNeighbour({ service, serviceCluster, neighbourCluster }: Setup, neighbour: Neighbour, scale: Scale): Promise<Round> {
  const work = await neighbour.prepare(neighbourCluster, scale);
  // Otherwise the kernel would write what the preparation left in the page cache during the round.
  execFileSync('sync');
  let rate = 0;
  let details: string[] = [];
  const window = await measureService(service, serviceCluster, async () => {
    const describe = await watchBrokers(serviceCluster);
    const shortestTime = pause(scale.seconds * 1_000);
    rate = await work.run();
    await shortestTime;
    details = await describe();
  });
  await work.cleanUp();
  await pause(CLEAN_UP_MS);
  return { ...window, rate, details };
}

/** Returns a function that describes the brokers' stage waits and pauses since this call, as far as the flags ask for them. */
async function watchBrokers({ flotilla }: Cluster): Promise<() => Promise<string[]>> {
  if (flotilla === undefined) return async () => [];
  const { brokers } = flotilla;
  const pids = [1, 2, 3].map((broker) => brokers.pid(broker));
  const before = values.stages ? await fetchStageCounts(brokers) : undefined;
  const sinceMs = Date.now();
  return async () => {
    const pauses = describePauses(pausesOf(pids, traces.path, sinceMs), pids.length * (Date.now() - sinceMs));
    return before === undefined ? pauses : [describeStages(before, await fetchStageCounts(brokers)), ...pauses];
  };
}

async function measureFault({ service, serviceCluster }: Setup, fault: FaultName): Promise<Round> {
  const window = await measureService(service, serviceCluster, (topic) => FAULTS[fault](serviceCluster, topic));
  return { ...window, rate: 0, details: [] };
}

function report(title: string, results: ReadonlyMap<SetupName, readonly Round[]>, neighbour?: Neighbour): void {
  type Figure = 'p50Ms' | 'p99Ms' | 'maxMs' | 'rate';
  const rounded = (value: number) => Number(value.toPrecision(3));
  const medianOf = (name: SetupName, figure: Figure) => median((results.get(name) ?? []).map((round) => round[figure]));
  console.log(`\n${title} (medians, and each round)`);
  for (const [name, rounds] of results) {
    const show = (figure: Figure) => `${rounded(medianOf(name, figure))} (${rounds.map((round) => rounded(round[figure])).join(' ')})`;
    const rate = medianOf(name, 'rate') > 0 ? `, neighbour's ${neighbour?.unit}/s ${show('rate')}` : '';
    console.log(`  ${name.padEnd(NAME_WIDTH)}p50 ms ${show('p50Ms')}, p99 ms ${show('p99Ms')}, longest ms ${show('maxMs')}${rate}`);
    for (const line of rounds.flatMap(({ details }) => details)) console.log(`  ${' '.repeat(NAME_WIDTH)}${line}`);
  }
  for (const { own, others } of COMPARISONS) {
    for (const [role, other] of Object.entries(others)) {
      if (!results.has(own) || !results.has(other)) continue;
      const ratio = (figure: Figure) => rounded(medianOf(own, figure) / medianOf(other, figure));
      const goal = neighbour?.goal?.of === role ? `  (${judged(ratio('p99Ms'), neighbour.goal)})` : '';
      const rate = medianOf(other, 'rate') > 0 ? `, neighbour's rate ${ratio('rate')}` : '';
      console.log(`  ${own} to ${other}: p50 ${ratio('p50Ms')}${rate}, p99 ${ratio('p99Ms')}${goal}`);
    }
  }
}
