/**
 * `node bench/streams/main.ts` measures `flotilla/streams`, and then Kafka Streams on the same three brokers. Both are exactly
 * once. The peer needs Java and Maven. bench/README.md describes the method.
 *
 *   --only rates       records for each CPU second, and memory, in four loads
 *   --only start       time from the start of a process to its first committed result
 *   --only kill        time from kill -9 of one of two instances until all partitions give results again
 *   --only state       memory with ten times as much state as the budget, and the rate of restoring that state
 *   --only delay       what the merge by watermarks adds to a result's delay
 *   --only backlog     memory with ten times the backlog, and with frozen tasks before a merge
 *   --only async       `mapAsync` with calls of 2 ms, beside a plain loop with the same concurrency
 *   --concurrency LIST of `async` (default 16,64,256)
 *   --beside FOLDER    `rates` compares with this checkout instead of Kafka Streams, also behind a repartition. `async` runs it too.
 *   --loads LIST       of `rates`: filter-map, count, window, join (default: all)
 *   --records N        records of each load (default 2,000,000)
 *   --systems A,B      for `rates`: flotilla, kafka (default both)
 *   --code FOLDER      the package (`dist/flotilla`) that the instances run (default: this clone's sources, which start more slowly)
 *   --node-flags TEXT  flags for the instances' Node, separated by spaces (default: none)
 *   --profile FOLDER   each instance writes a CPU profile there
 *   --smoke            use small sizes to check that it works; the figures mean nothing
 *   --json             print one object at the end
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures, median } from '../figures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { runKafkaStreams } from '../peers/kafka-streams.ts';
import { pause } from '../processes.ts';
import { noteAsync } from './async-calls.ts';
import { noteDelay, noteMemory, noteRatesBeside } from './event-time.ts';
import type { InstanceResult } from './instance.ts';
import { Instances } from './instances.ts';
import { LOADS, type Load, orderOf, PARTITIONS, USERS } from './loads.ts';
import { COMMITTED, checkOutput, fill, fillShop } from './topics.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: {
    only: text,
    loads: text,
    records: text,
    systems: text,
    code: text,
    beside: text,
    concurrency: { type: 'string', default: '16,64,256' },
    profile: text,
    'node-flags': text,
    smoke: flag,
    json: flag,
  },
});
const records = numberFlag('records', values.records ?? (values.smoke ? '20000' : '2000000'), 2);
const scenarios = chosen(values.only, ['rates', 'start', 'kill', 'state', 'delay', 'backlog', 'async']);
const systems = chosen(values.systems, ['flotilla', 'kafka']);
const concurrencies = values.concurrency.split(',').map((each) => Math.ceil(numberFlag('concurrency', each, 1)));
const figures = new Figures(values.json);
const BUDGET_MIB = 32;

await using cluster = await startFlotilla();
await using client = await connect({ bootstrap: cluster.bootstrap });
const profiling = values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(values.profile)}`];
const execArgv = [...profiling, ...(values['node-flags']?.split(' ') ?? [])];
using instances = new Instances(client, { bootstrap: cluster.bootstrap, code: values.code, execArgv });
const producer = client.producer();
const bench = { client, figures, instances, records, isSmoke: values.smoke };

await runBenchmark(async () => {
  if (scenarios.has('rates')) await noteRates();
  if (scenarios.has('start')) await noteStart();
  if (scenarios.has('kill')) await noteKill();
  if (scenarios.has('state')) await noteState();
  if (scenarios.has('delay')) await noteDelay(bench);
  if (scenarios.has('backlog')) await noteMemory(bench);
  if (scenarios.has('async')) await noteAsync(bench, concurrencies, values.beside);
  figures.end();
});

async function noteRates(): Promise<void> {
  const loads = [...chosen(values.loads, LOADS)];
  if (systems.has('flotilla')) await fillShop(client, records);
  if (values.beside !== undefined) return noteRatesBeside(bench, loads, values.beside);
  const ours = new Map<string, InstanceResult>();
  for (const load of systems.has('flotilla') ? loads : []) {
    const application = await instances.newApplication(load);
    const result = await instances.runToEnd({ ...application, input: 'orders', records });
    await checkOutput(client, application, records);
    ours.set(load, result);
    figures.note(`Flotilla, ${load}, records a second`, Math.round(records / result.seconds));
    figures.note(`Flotilla, ${load}, CPU µs for a record`, result.microsPerRecord);
    figures.note(`Flotilla, ${load}, peak MiB`, Math.round(result.peakMiB));
  }
  if (!systems.has('kafka')) return;
  for await (const { load, perSecond, microsPerRecord, peakMiB } of runKafkaStreams(cluster.bootstrap, loads, records)) {
    figures.note(`Kafka Streams, ${load}, records a second`, Math.round(perSecond));
    figures.note(`Kafka Streams, ${load}, CPU µs for a record`, microsPerRecord);
    figures.note(`Kafka Streams, ${load}, peak MiB`, peakMiB);
    const own = ours.get(load);
    if (own === undefined) continue;
    figures.note(`${load}, records for a CPU second, ratio`, microsPerRecord / own.microsPerRecord, { atLeast: 1.5 });
    figures.note(`${load}, memory, ratio`, own.peakMiB / peakMiB, { atMost: 0.33 });
  }
}

/** Each start is an application's first, so it includes creating its topics. */
async function noteStart(): Promise<void> {
  await fill(client, 'few', 100, (at) => ({ key: orderOf(at).user, value: orderOf(at) }));
  const times: number[] = [];
  for (let round = 0; round < (values.smoke ? 1 : 5); round++) {
    const application = await instances.newApplication('count');
    await using consumer = client.consumer({ topics: [`${application.name}-out`], ...COMMITTED });
    const startMs = performance.now();
    const { stop } = instances.start({ ...application, input: 'few', records: 100 });
    await consumer[Symbol.asyncIterator]().next();
    times.push((performance.now() - startMs) / 1000);
    await stop();
  }
  figures.note('start to the first result, s', median(times), { atMost: 1 });
}

async function noteKill(): Promise<void> {
  const state = Math.min(records, USERS);
  await fill(client, 'steady', state, (at) => ({ key: orderOf(at).user, value: orderOf(at) }));
  const application = await instances.newApplication('count');
  const [victim, successor] = [1, 2].map(() => instances.start({ ...application, input: 'steady', records: -1 }));
  let sent = 0;
  const feed = setInterval(() => producer.enqueue('steady', { key: orderOf(sent).user, value: JSON.stringify(orderOf(sent++)) }), 2);
  await pause(8_000);
  await using consumer = client.consumer({ topics: [`${application.name}-out`], isolation: 'read_committed' });
  victim!.signal('SIGKILL');
  const killedAt = Date.now();
  const killedMs = performance.now();
  const flowing = new Set<number>();
  // A result has its order's timestamp, so one from after the kill shows that its partition flows again.
  for await (const { partition, timestamp } of consumer) if (timestamp > killedAt && flowing.add(partition).size === PARTITIONS) break;
  figures.note('kill -9 until all partitions flow, s', (performance.now() - killedMs) / 1000, { atMost: 5 });
  clearInterval(feed);
  await successor!.stop();
}

/** A row takes about 170 bytes, so 2,000,000 of them are ten times the budget. */
async function noteState(): Promise<void> {
  const memory = `${BUDGET_MIB}MiB`;
  const note = 'leave it at the front door, or with the neighbour on the left';
  const peaks: number[] = [];
  let application = { load: 'state' as Load, name: '' };
  // The first run has as many records, but few keys. It shows what the process takes without state.
  for (const [input, keys] of [
    ['repeated', 1_000],
    ['distinct', records],
  ] as const) {
    await fill(client, input, records, (at) => ({ key: `order-${(at * 7919) % keys}`, value: { ...orderOf(at), note } }));
    application = await instances.newApplication('state');
    peaks.push((await instances.runToEnd({ ...application, input, records, memory })).peakOwnMiB);
  }
  figures.note('memory with 1,000 rows, MiB', Math.round(peaks[0]!));
  figures.note(`more with ${records.toLocaleString('en')} rows, MiB`, Math.round(peaks[1]! - peaks[0]!), { atMost: BUDGET_MIB });
  const { seconds } = await instances.runToEnd({ ...application, input: 'distinct', records: 0 }, 'empty');
  figures.note('restore, records a second', Math.round(records / seconds), { atLeast: 300_000 });
}
