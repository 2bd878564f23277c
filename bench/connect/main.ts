/**
 * `node bench/connect/main.ts` measures Flotilla's workers, and then Kafka Connect with Debezium on Apache Kafka. It needs Java
 * and Maven, and all scenarios but `file` and `kill` need PostgreSQL. bench/README.md describes the method.
 *
 *   --only file        records a second from a file through a topic to a file, and per CPU second
 *   --only changes     PostgreSQL changes a second, and per CPU second
 *   --only latency     time from a commit in PostgreSQL to a read_committed consumer
 *   --only worker      a worker's start time, and its memory with five connectors
 *   --only kill        time from kill -9 of one of two workers until all tasks deliver again
 *   --systems LIST     flotilla, kafka or both (default: both)
 *   --converter NAME   json (with the envelope; the default), plain (JSON without it), or string (for files; changes keep the envelope)
 *   --compression NAME the codec of Flotilla's sources (default none, as in a worker); Kafka's use lz4
 *   --rounds N         rounds of `file` and `changes`, and starts of a worker (default 3)
 *   --lines N          records in a round of `file` (default 500,000)
 *   --changes N        records in a round of `changes` (default 50,000)
 *   --seconds N        duration of `latency`, and of the steady load of `worker` (default 10)
 *   --warm-up N        the longest warm-up of each system, in seconds (default 360)
 *   --code FOLDER      the clone (default: this one) or the package (`dist/flotilla`) that Flotilla's workers run
 *   --beside FOLDER    measure only `changes`, in turns with that checkout, and without Kafka
 *   --profile FOLDER   Flotilla's workers write a CPU profile of each thread there when it ends
 *   --set KEY=VALUE    a key of Flotilla's workers; --kafka-set is the same for Kafka's
 *   --smoke            use small sizes to check that it works; the figures mean nothing
 *   --json             print one object at the end
 */

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { numberFlag, PeerError, runBenchmark } from '../command.ts';
import { chosen, Figures, type Goal } from '../figures.ts';
import { MAX_WARM_UP_SECONDS } from '../warm-up.ts';
import { compareCaptures } from './beside.ts';
import { noteKill, noteMemory, noteRates, noteStart, type Output, type Plan, SCENARIOS } from './scenarios.ts';
import { openFlotillaSide, openKafkaSide, profilingInto, type Side } from './sides.ts';

const FULL = { rounds: 3, lines: 500_000, changes: 50_000, seconds: 10, 'warm-up': MAX_WARM_UP_SECONDS };
const SMOKE = { rounds: 1, lines: 20_000, changes: 2_000, seconds: 1, 'warm-up': 0 };

const RATIOS: Readonly<Record<string, Goal | undefined>> = {
  'file, records a second': undefined,
  'file, per CPU second of the worker': { atLeast: 2 },
  'changes, records a second': { atLeast: 1.2 },
  'changes, per CPU second of the worker': undefined,
};

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    systems: { type: 'string' },
    converter: { type: 'string', default: 'json' },
    compression: { type: 'string', default: 'none' },
    rounds: { type: 'string' },
    lines: { type: 'string' },
    changes: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    code: { type: 'string', default: join(import.meta.dirname, '../..') },
    beside: { type: 'string' },
    profile: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
    'kafka-set': { type: 'string', multiple: true, default: [] },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const plan: Plan = {
    scenarios: chosen(values.only, SCENARIOS),
    rounds: size('rounds'),
    lines: size('lines'),
    changes: size('changes'),
    seconds: size('seconds'),
    maxWarmUpSeconds: size('warm-up', 0),
    converters: converters(values.converter),
  };
  const figures = new Figures(values.json);
  const systems = chosen(values.systems, ['flotilla', 'kafka']);
  const nodeOptions = profilingInto(values.profile);
  const flotilla = { code: values.code, nodeOptions, settings: values.set, compression: values.compression };
  if (values.beside !== undefined) return compareCaptures(flotilla, values.beside, plan, figures);
  const ours = systems.has('flotilla') ? await measure((opened) => openFlotillaSide(flotilla, opened), plan, figures) : undefined;
  const theirs = systems.has('kafka') ? await measure((opened) => openKafkaSide(values['kafka-set'], opened), plan, figures) : undefined;
  for (const [name, goal] of Object.entries(RATIOS)) {
    const own = ours?.get(name);
    const other = theirs?.get(name);
    if (own !== undefined && other !== undefined) figures.note(`${name}, ratio to Kafka`, own / other, goal);
  }
  figures.end();
}

/** Runs the scenarios on one side, stops it, and returns its figures by name. */
async function measure(open: (opened: AsyncDisposableStack) => Promise<Side>, plan: Plan, figures: Figures): Promise<Map<string, number>> {
  await using opened = new AsyncDisposableStack();
  const side = await open(opened);
  const noted = new Map<string, number>();
  const output: Output = {
    note(name, value, goal) {
      noted.set(name, value);
      figures.note(`${side.name}, ${name}`, value, side.name === 'Flotilla' ? goal : undefined);
    },
    print: (line) => figures.report(line),
  };
  const { scenarios } = plan;
  if (scenarios.has('worker')) await noteStart(side, plan, output);
  if (scenarios.has('file') || scenarios.has('changes') || scenarios.has('latency')) await noteRates(side, plan, output);
  if (scenarios.has('worker')) await noteMemory(side, plan, output);
  if (scenarios.has('kill')) {
    if (side.name === 'Kafka') figures.report('Kafka: the benchmark sets scheduled.rebalance.max.delay.ms=0, and sessions of 6 s');
    await noteKill(side, plan, output);
  }
  return noted;
}

function size(name: keyof typeof FULL, min = 1): number {
  return Math.ceil(numberFlag(name, values[name] ?? String((values.smoke ? SMOKE : FULL)[name]), min));
}

function converters(name: string): Plan['converters'] {
  const both = (converter: string, more: readonly (readonly [string, string])[] = []) =>
    Object.fromEntries(
      ['key', 'value'].flatMap((part) => [['', converter], ...more].map(([key, value]) => [`${part}.converter${key}`, value])),
    );
  const json = both('org.apache.kafka.connect.json.JsonConverter', [['.schemas.enable', String(name !== 'plain')]]);
  if (name === 'json' || name === 'plain') return { file: json, changes: json };
  if (name === 'string') return { file: both('org.apache.kafka.connect.storage.StringConverter'), changes: json };
  throw new PeerError(`--converter must be json, plain or string, not ${name}.`);
}
