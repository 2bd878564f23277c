/**
 * `npx node bench/peers.ts` measures Flotilla, Apache Kafka and NATS JetStream in turn for several rounds, and prints the medians in one
 * table. Each system starts once, and warms up until its rates have stopped rising. A machine's speed varies over time, so only figures
 * from the same run are comparable.
 *
 *   --peers DIR              directory with the other systems' scripts (default $FLOTILLA_PEERS); MISSING below describes them
 *   --rounds N               number of rounds (default 3)
 *   --only produce,gap       any of ready (always measured), produce, latency, consume, gap
 *   --systems flotilla,nats  any of flotilla, kafka (default batch size), kafka-256k (batches of 256 KiB), nats
 *   --megabytes N            MB to produce and consume per round (default 600)
 *   --warm-up N              the longest warm-up of each system, in seconds (default 360)
 *   --json                   print one object at the end, with every round, the medians and the ratios
 */
import { parseArgs } from 'node:util';
import { chosen, median } from './figures.ts';
import { openFlotilla } from './peers/flotilla.ts';
import { LARGE_BATCHES, openKafka } from './peers/kafka.ts';
import { openNats } from './peers/nats.ts';
import { numberFlag, PARTS, Peer, PeerError, type Plan, RECORD_BYTES, type Result, runBenchmark, type System } from './peers/system.ts';
import { MAX_WARM_UP_SECONDS, warmUp } from './warm-up.ts';

const LATENCY_RECORDS = 2000;
/** The size of a warm-up's run, relative to a round. */
const WARM_UP_SHARE = 1 / 3;

const MISSING = `Apache Kafka and NATS JetStream are not part of this repository.
Set --peers or $FLOTILLA_PEERS to a directory with these two scripts:

  kafka/kafka   commands: up 3 KEY=VALUE…, down
                starts three brokers with these settings and otherwise the defaults, the first at 127.0.0.1:39092
  nats/nats     commands: up always, down, perf RECORDS SIZE STREAMS
                starts three nodes at 127.0.0.1:14222 to 14224, with sync_interval "always"

Without arguments, each script must install what it needs, print its usage and exit with code 2.
It must write its brokers' process ids, one per line in broker order, to $PEERS_DIR/kafka/data/pids or $PEERS_DIR/nats/pids.
PEERS_DIR defaults to ~/.cache/flotilla-peers.

To measure only Flotilla, use --systems flotilla.`;

const PID_FILES = { kafka: 'data/pids', nats: 'pids' } as const;

const OTHERS = ['kafka', 'kafka-256k', 'nats'] as const;
const SYSTEMS = ['flotilla', ...OTHERS] as const;
type SystemName = (typeof SYSTEMS)[number];

interface Figure {
  readonly name: string;
  readonly of: keyof Result;
  /** The goals for Flotilla's figure divided by the other system's. */
  readonly goals: { readonly [system in SystemName]?: { readonly atLeast?: number; readonly atMost?: number } };
}

const FIGURES: readonly Figure[] = [
  { name: 'start to ready, ms', of: 'readyMs', goals: {} },
  { name: 'produce, MB/s', of: 'produceMBs', goals: { kafka: { atLeast: 2.5 }, 'kafka-256k': { atLeast: 2.5 }, nats: { atLeast: 1.3 } } },
  { name: 'CPU seconds of the brokers a GB', of: 'cpuSecondsPerGB', goals: {} },
  { name: 'resident, MB a broker (largest)', of: 'residentMB', goals: {} },
  { name: 'one in flight, p50 ms', of: 'p50Ms', goals: { nats: { atMost: 1 } } },
  { name: 'one in flight, p99 ms', of: 'p99Ms', goals: { nats: { atMost: 0.8 } } },
  { name: 'consume, MB/s', of: 'consumeMBs', goals: { kafka: { atLeast: 2.5 }, 'kafka-256k': { atLeast: 2.5 } } },
  { name: 'longest gap after kill -9, ms', of: 'gapMs', goals: {} },
];

const { values } = parseArgs({
  options: {
    peers: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string' },
    systems: { type: 'string' },
    megabytes: { type: 'string', default: '600' },
    'warm-up': { type: 'string', default: String(MAX_WARM_UP_SECONDS) },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const records = Math.ceil((numberFlag('megabytes', values.megabytes, 1) * 1e6) / RECORD_BYTES);
  const plan: Plan = { parts: chosen(values.only, PARTS), records, latencyRecords: LATENCY_RECORDS };
  const [roundCount, maxSeconds] = [numberFlag('rounds', values.rounds, 1), numberFlag('warm-up', values['warm-up'], 0)];
  await using opened = new AsyncDisposableStack();
  const systems = await open(chosen(values.systems, SYSTEMS), opened);
  for (const [name, system] of systems) await warmUpSystem(name, system, plan, maxSeconds);
  const rounds: { readonly [system in SystemName]?: Result }[] = [];
  for (let round = 1; round <= roundCount; round++) {
    const results: { [system in SystemName]?: Result } = {};
    for (const [name, system] of systems) {
      results[name] = { ...(round === 1 && { readyMs: system.readyMs }), ...(await system.round(plan)) };
      if (!values.json) console.log(`round ${round}: ${name} ${told(results[name])}`);
    }
    rounds.push(results);
  }
  if (plan.parts.has('gap')) {
    // A killed broker would come back cold, so this is measured once, in a last round of its own.
    const results: { [system in SystemName]?: Result } = {};
    for (const [name, system] of systems) results[name] = { gapMs: await system.gapMs() };
    rounds.push(results);
  }
  const table = FIGURES.map((figure) => row(figure, rounds));
  if (values.json) console.log(JSON.stringify({ rounds, figures: table }));
  else print(table);
}

/** @throws PeerError if a script is missing. The message describes the expected scripts. */
function peersFor(systems: ReadonlySet<SystemName>): ReadonlyMap<SystemName, Peer> {
  const directory = values.peers ?? process.env.FLOTILLA_PEERS;
  const peers = new Map<SystemName, Peer>();
  for (const system of systems) {
    if (system === 'flotilla') continue;
    const script = system === 'nats' ? 'nats' : 'kafka';
    const peer = directory === undefined ? undefined : new Peer(directory, script, PID_FILES[script]);
    if (peer === undefined) throw new PeerError(MISSING);
    if (!peer.isThere) throw new PeerError(`${directory} has no script ${script}/${script}.\n\n${MISSING}`);
    peers.set(system, peer);
  }
  return peers;
}

async function open(names: ReadonlySet<SystemName>, opened: AsyncDisposableStack): Promise<ReadonlyMap<SystemName, System>> {
  const peers = peersFor(names);
  const systems = new Map<SystemName, System>();
  let kafkaWith: ((settings: readonly string[]) => System) | undefined;
  for (const name of names) {
    const peer = peers.get(name);
    if (peer === undefined) systems.set(name, await openFlotilla(opened));
    else if (name === 'nats') systems.set(name, await openNats(peer, opened));
    else {
      kafkaWith ??= await openKafka(peer, opened);
      systems.set(name, kafkaWith(name === 'kafka' ? [] : LARGE_BATCHES));
    }
  }
  return systems;
}

/** Repeats short rounds. They always produce, because that also warms up the code that a failover needs. */
async function warmUpSystem(name: SystemName, system: System, plan: Plan, maxSeconds: number): Promise<void> {
  if ([...plan.parts].every((part) => part === 'ready')) return;
  const short: Plan = {
    parts: new Set([...plan.parts, 'produce']),
    records: Math.ceil(plan.records * WARM_UP_SHARE),
    latencyRecords: Math.ceil(plan.latencyRecords * WARM_UP_SHARE),
  };
  const run = async () => {
    const { produceMBs, consumeMBs, p50Ms } = await system.round(short);
    return [produceMBs, consumeMBs, p50Ms && 1000 / p50Ms].filter((rate) => rate !== undefined);
  };
  await warmUp(name, run, { maxSeconds, print: values.json ? console.error : console.log });
}

interface Row {
  readonly name: string;
  readonly medians: { readonly [system in SystemName]?: number };
  readonly ratios: { readonly [system in SystemName]?: { readonly ratio: number; readonly goal?: string; readonly reached?: boolean } };
}

function row({ name, of, goals }: Figure, rounds: readonly { readonly [system in SystemName]?: Result }[]): Row {
  const medians: { [system in SystemName]?: number } = {};
  for (const system of SYSTEMS) {
    const numbers = rounds.map((round) => round[system]?.[of]).filter((number) => number !== undefined);
    if (numbers.length > 0) medians[system] = rounded(median(numbers));
  }
  const ratios: { [system in SystemName]?: { ratio: number; goal?: string; reached?: boolean } } = {};
  for (const other of OTHERS) {
    const [mine, theirs] = [medians.flotilla, medians[other]];
    if (mine === undefined || theirs === undefined || theirs === 0) continue;
    const ratio = rounded(mine / theirs);
    const { atLeast, atMost } = goals[other] ?? {};
    if (atLeast !== undefined) ratios[other] = { ratio, goal: `>= ${atLeast}`, reached: ratio >= atLeast };
    else if (atMost !== undefined) ratios[other] = { ratio, goal: `<= ${atMost}`, reached: ratio <= atMost };
    else ratios[other] = { ratio };
  }
  return { name, medians, ratios };
}

function print(rows: readonly Row[]): void {
  const columns = ['median of the rounds', ...SYSTEMS, ...OTHERS.map((other) => `to ${other}`)];
  console.log(`\n${line(columns)}`);
  for (const { name, medians, ratios } of rows) {
    if (Object.keys(medians).length === 0) continue;
    const shares = OTHERS.map((other) => {
      const share = ratios[other];
      if (share === undefined) return '-';
      return share.goal === undefined ? `${share.ratio}` : `${share.ratio} (${share.goal}: ${share.reached ? 'yes' : 'no'})`;
    });
    console.log(line([name, ...SYSTEMS.map((system) => String(medians[system] ?? '-')), ...shares]));
  }
}

function line(cells: readonly string[]): string {
  return cells
    .map((cell, i) => (i === 0 ? cell.padEnd(34) : cell.padEnd(i <= SYSTEMS.length ? 12 : 22)))
    .join('')
    .trimEnd();
}

function told(result: Result | undefined): string {
  const numbers = FIGURES.flatMap(({ name, of }) => (result?.[of] === undefined ? [] : [`${name} ${rounded(result[of])}`]));
  return numbers.join('; ');
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}
