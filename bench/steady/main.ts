/**
 * `node bench/steady/main.ts` runs the loads of loads.ts against warm clusters in turn, and prints medians and ratios. Flotilla syncs
 * on a majority, and Kafka writes to the page cache. It needs Linux, and Kafka's client needs Java and Maven.
 *
 *   --systems A,B   default flotilla,kafka,sdk, or flotilla with --beside. Unless it says otherwise, each uses Kafka's Java client:
 *                     flotilla, kafka  three brokers of each
 *                     kafka-synced     Kafka with flush.messages=1, which syncs too
 *                     nats             NATS JetStream with its own client; it needs Go
 *                     sdk              Flotilla with its SDK
 *                     unpaced          Flotilla with flotilla.produce.max.pause.ms=0
 *                     raft             the floor, with only Flotilla's Raft host and storage: raft-broker.ts
 *   --beside DIR    another checkout, with its node_modules. It runs as `beside` with `flotilla`, and as `sdk-beside` with `sdk`.
 *   --only A,B      the loads (default all)
 *   --rounds N      number of rounds (default 3)
 *   --seconds N     the measured time of a load, after half as much that does not count (default 10)
 *   --warm-up N     the longest warm-up of each system, in seconds (default 360)
 *   --count         also count promises, heap bytes and the pauses for garbage collection, which slows Node's brokers down
 *   --pauses        also trace each pause of Node's brokers from 10 ms on, which slows them down too
 *   --profile       also say where their CPU time goes, with Linux's perf
 *   --smoke         one short round without a warm-up, to check that it works; the figures mean nothing
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { numberFlags, runBenchmark } from '../command.ts';
import { chosen, judged, median, sum } from '../figures.ts';
import { JavaClient } from '../peers/java-client.ts';
import { MAX_WARM_UP_SECONDS, warmUp } from '../warm-up.ts';
import { LOADS, type Load, type LoadName } from './loads.ts';
import { describePauses } from './pauses.ts';
import { type Round, Rounds } from './rounds.ts';
import { openSystem, SYSTEMS, type System, type SystemName } from './systems.ts';

const FULL = { rounds: 3, seconds: 10, 'warm-up': MAX_WARM_UP_SECONDS };
const SMOKE = { rounds: 1, seconds: 0.5, 'warm-up': 0 };
const SMOKE_STORED_RECORDS = 2_000;
const WARM_UP_RUN_SECONDS = 2;
/** A system with a JVM, if only as its client, needs the rule's whole minute. */
const WINDOW_SECONDS_WITHOUT_JVM = 15;
const NAME_WIDTH = 13;
/** The figures that are also printed for each round, to show their spread. */
const FIGURES_BY_ROUND = ['records/s', 'p99 ms', 'CPU µs', 'resident MB'];
/** The ratios that are printed, if both systems ran. */
const PAIRS: readonly (readonly [SystemName, SystemName])[] = [
  ['flotilla', 'kafka'],
  ['flotilla', 'kafka-synced'],
  ['flotilla', 'nats'],
  ['flotilla', 'unpaced'],
  ['flotilla', 'raft'],
  ['flotilla', 'beside'],
  ['sdk', 'kafka'],
  ['sdk', 'kafka-synced'],
  ['sdk', 'nats'],
  ['sdk', 'sdk-beside'],
];

const { values } = parseArgs({
  options: {
    systems: { type: 'string' },
    only: { type: 'string' },
    beside: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    count: { type: 'boolean', default: false },
    pauses: { type: 'boolean', default: false },
    profile: { type: 'boolean', default: false },
    smoke: { type: 'boolean', default: false },
  },
});
const size = numberFlags(values, values.smoke ? SMOKE : FULL);

await runBenchmark(main);

async function main(): Promise<void> {
  const loads = [...chosen(values.only, Object.keys(LOADS) as LoadName[])];
  const roundCount = size('rounds', 1);
  const seconds = size('seconds', 0.1);
  const maxSeconds = size('warm-up', 0);
  await using opened = new AsyncDisposableStack();
  const counts = opened.adopt(mkdtempSync(join(tmpdir(), 'flotilla-counts-')), (path) => rmSync(path, { recursive: true, force: true }));
  const probes = [...(values.count ? ['counter'] : []), ...(values.pauses ? ['tracer'] : [])];
  const imports = probes.map((name) => `--import=${import.meta.resolve(`./${name}.ts`)}`);
  const env = probes.length > 0 ? { BENCH_COUNTS: counts, NODE_OPTIONS: imports.join(' ') } : {};
  const systems = new Map<SystemName, Rounds>();
  for (const name of systemNames()) {
    const rounds = new Rounds(await openSystem(name, { beside: values.beside, env }, opened));
    const isWarm = [...systems.values()].some(({ system }) => system.client === rounds.system.client);
    systems.set(name, rounds);
    const own = loads.filter((load) => canRun(rounds.system, load));
    const others = loads.filter((load) => !canRun(rounds.system, load));
    if (others.length > 0) console.log(`${name} cannot run ${others.join(', ')}`);
    if (maxSeconds > 0 && own.length > 0 && !isWarm) await warm(name, rounds, own, maxSeconds);
  }
  for (const loadName of loads) {
    const load = sized(LOADS[loadName]);
    const turns = [...systems].filter(([, { system }]) => canRun(system, loadName));
    if (loadName === 'failover') {
      // A cluster can lose only one broker.
      const trials = turns.filter(([name]) => name !== 'kafka-synced' || !systems.has('kafka'));
      console.log('\nfailover (the longest wait for a record after kill -9 of its leader, one trial)');
      for (const [name, rounds] of trials) print(name, `ms ${Math.round(await rounds.failoverMs(load, seconds / 2))}`);
      continue;
    }
    const results = new Map(turns.map(([name]) => [name, [] as Round[]]));
    // Who goes first changes with each round.
    for (let round = 0; round < roundCount; round++, turns.reverse())
      for (const [name, rounds] of turns)
        results.get(name)?.push(await rounds.measure(load, seconds, { counts, profiles: values.profile }));
    report(loadName, results);
  }
}

function sized(load: Load): Load {
  return values.smoke ? { ...load, storedRecords: Math.min(load.storedRecords, SMOKE_STORED_RECORDS) } : load;
}

function systemNames(): ReadonlySet<SystemName> {
  if (values.beside === undefined) return chosen(values.systems ?? 'flotilla,kafka,sdk', SYSTEMS);
  const names = new Set(chosen(values.systems ?? 'flotilla', SYSTEMS));
  if (names.has('flotilla')) names.add('beside');
  if (names.has('sdk')) names.add('sdk-beside');
  return names;
}

function canRun(system: System, load: LoadName): boolean {
  return system.canRun(LOADS[load]) && (load !== 'failover' || system.leaderOf !== undefined);
}

/** A thousand partitions run the same code as a hundred, and take long to create. */
function warm(name: SystemName, rounds: Rounds, loads: readonly LoadName[], maxSeconds: number): Promise<void> {
  const quick = new Set(loads.map((load) => LOADS[LOADS[load].partitions === 1_000 ? 'keyed-100' : load]));
  const run = async () => {
    const rates: number[] = [];
    for (const load of quick) rates.push((await rounds.measure(load, WARM_UP_RUN_SECONDS)).figures['records/s'] ?? 0);
    return rates;
  };
  const windowSeconds = rounds.system.client instanceof JavaClient ? undefined : WINDOW_SECONDS_WITHOUT_JVM;
  return warmUp(name, run, { maxSeconds, windowSeconds, print: console.log });
}

function print(name: string, text: string): void {
  console.log(`  ${name.padEnd(NAME_WIDTH)}${text}`);
}

function report(load: LoadName, results: ReadonlyMap<SystemName, readonly Round[]>): void {
  const of = (name: SystemName, figure: string) => median((results.get(name) ?? []).map(({ figures }) => figures[figure] ?? Number.NaN));
  const rounded = (value: number) => Number(value.toPrecision(3));
  console.log(`\n${load} (the costs are those of all brokers, for one record)`);
  for (const [name, rounds] of results) {
    const figures = Object.keys(rounds[0]?.figures ?? {}).filter((figure) => !Number.isNaN(of(name, figure)));
    const each = (figure: string) => rounds.map((round) => rounded(round.figures[figure] ?? 0)).join(' ');
    print(name, figures.map((figure) => `${figure} ${rounded(of(name, figure))}`).join(', '));
    if (rounds.length > 1) print('', `rounds: ${FIGURES_BY_ROUND.map((figure) => `${figure} ${each(figure)}`).join('; ')}`);
    const pauses = rounds.flatMap((round) => round.pauses);
    const brokerMs = sum(rounds.map((round) => round.brokerMs));
    for (const line of describePauses(pauses, brokerMs)) print('', line);
  }
  for (const [own, other] of PAIRS.filter((pair) => pair.every((name) => results.has(name)))) {
    const ratio = (figure: string) => rounded(of(own, figure) / of(other, figure));
    const { rate, goal, cpuGoal } = LOADS[load];
    const speed = rate === 0 ? 'records/s' : 'p99 ms';
    const goals = {
      [speed]: rate === 0 ? { atLeast: goal } : { atMost: rounded(Math.max(0.1, 10 / of(other, speed))) },
      'CPU µs': { atMost: cpuGoal },
    };
    for (const [figure, wanted] of Object.entries(goals))
      console.log(`  ${own} to ${other}, ${figure}: ${ratio(figure)}${other === 'kafka' ? `  (${judged(ratio(figure), wanted)})` : ''}`);
  }
}
