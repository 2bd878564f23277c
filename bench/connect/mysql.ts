/**
 * `node bench/connect/mysql.ts` measures change capture from MySQL: first a Flotilla worker, and then Kafka Connect with Debezium
 * on the same brokers. It needs Java, Maven and MySQL. bench/README.md describes the method.
 *
 *   --only changes     changes a second, and per CPU second of the worker
 *   --only memory      a new Flotilla worker's peak memory for one large transaction
 *   --systems LIST     flotilla, kafka or both (default: both)
 *   --schemas BOOLEAN  whether the JSON of `changes` has Connect's envelope (default true). That of `memory` has none, to spare the disk.
 *   --rounds N         rounds of `changes` (default 3)
 *   --changes N        changes in a round (default 50,000)
 *   --rows N           rows in the transaction of `memory` (default 1,000,000)
 *   --warm-up N        the longest warm-up of each system, in seconds (default 180)
 *   --profile FOLDER   Flotilla's workers write a CPU profile of each thread there when it ends
 *   --smoke            use small sizes to check that it works; the figures mean nothing
 *   --json             print one object at the end
 */

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { jarsOf } from '../../test/interop/java/jvm.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures, median } from '../figures.ts';
import { peakResident } from '../processes.ts';
import { warmUp } from '../warm-up.ts';
import { Capture } from './capture.ts';
import { type Database, openMysql } from './databases.ts';
import { FLOTILLA_WINDOW_SECONDS } from './scenarios.ts';
import { DEBEZIUM_TUNING, openFlotillaSide, profilingInto, type Side, withKafkaWorkers } from './sides.ts';
import { type Config, type Round, Worker } from './worker.ts';

const FULL = { rounds: 3, changes: 50_000, rows: 1_000_000, 'warm-up': 180 };
const SMOKE = { rounds: 1, changes: 2_000, rows: 5_000, 'warm-up': 0 };
const ROOT = join(import.meta.dirname, '../..');

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    systems: { type: 'string' },
    schemas: { type: 'string', default: 'true' },
    rounds: { type: 'string' },
    changes: { type: 'string' },
    rows: { type: 'string' },
    'warm-up': { type: 'string' },
    profile: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const scenarios = chosen(values.only, ['changes', 'memory']);
  const systems = chosen(values.systems, ['flotilla', 'kafka']);
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const side = await openFlotillaSide(
    { code: ROOT, nodeOptions: profilingInto(values.profile), settings: [], compression: 'none' },
    opened,
  );
  const database = await openMysql(opened);
  const measures = (system: 'flotilla' | 'kafka') => scenarios.has('changes') && systems.has(system);
  const ours = measures('flotilla') ? await noteRates(side, database, figures) : undefined;
  if (scenarios.has('memory') && systems.has('flotilla')) await noteMemory(side, database, figures);
  const theirs = measures('kafka') ? await noteRates(await withDebezium(side), database, figures) : undefined;
  if (ours && theirs) figures.note('changes, per CPU second of the worker, ratio to Debezium', ours / theirs, { atLeast: 1.5 });
  figures.end();
}

async function withDebezium(side: Side): Promise<Side> {
  const kafka = await withKafkaWorkers(side, [await jarsOf(join(ROOT, 'test/connectors/mysql/pom.xml'))]);
  const history = { 'schema.history.internal': 'io.debezium.relational.history.MemorySchemaHistory' };
  return { ...kafka, sourceTuning: {}, captureTuning: { ...DEBEZIUM_TUNING, ...history } };
}

/** Returns the changes for each CPU second of the worker. */
async function noteRates(side: Side, database: Database, figures: Figures): Promise<number> {
  await using worker = await Worker.start(side);
  const capture = await Capture.start(worker, converters(values.schemas), database);
  const run = async () => {
    const round = await capture.round(size('changes'));
    await capture.check();
    return round;
  };
  const windowSeconds = side.name === 'Flotilla' ? FLOTILLA_WINDOW_SECONDS : undefined;
  const limits = { maxSeconds: size('warm-up', 0), windowSeconds, print: (line: string) => figures.report(line) };
  await warmUp(side.name, async () => [(await run()).perWorkerCpuSecond], limits);
  const rounds: Round[] = [];
  while (rounds.length < size('rounds')) rounds.push(await run());
  await end(capture, worker, database);
  const medianOf = (figure: keyof Round) => Math.round(median(rounds.map((round) => round[figure])));
  figures.note(`${side.name}, changes, records a second`, medianOf('perSecond'));
  figures.note(`${side.name}, changes, per CPU second of the worker`, medianOf('perWorkerCpuSecond'));
  return medianOf('perWorkerCpuSecond');
}

async function noteMemory(side: Side, database: Database, figures: Figures): Promise<void> {
  await using worker = await Worker.start(side);
  const capture = await Capture.start(worker, converters('false'), database);
  await capture.insert(size('rows'), size('rows'));
  await capture.check();
  figures.note(`${side.name}, one transaction, peak MB of the worker`, Math.round(peakResident(worker.pid)), { atMost: 400 });
  await end(capture, worker, database);
}

/** MySQL lists a closed stream until it next writes to it. The next capture would take that for its own, and insert too early. */
async function end(capture: Capture, worker: Worker, database: Database): Promise<void> {
  await capture.delete();
  const hasEnded = async () => {
    await database.truncate();
    return !(await database.isStreaming());
  };
  await worker.until('the end of the stream', hasEnded, 100);
}

function size(name: keyof typeof FULL, min = 1): number {
  return Math.ceil(numberFlag(name, values[name] ?? String((values.smoke ? SMOKE : FULL)[name]), min));
}

function converters(hasSchemas: string): Config {
  const of = (part: string) => ({
    [`${part}.converter`]: 'org.apache.kafka.connect.json.JsonConverter',
    [`${part}.converter.schemas.enable`]: hasSchemas,
  });
  return { ...of('key'), ...of('value') };
}
