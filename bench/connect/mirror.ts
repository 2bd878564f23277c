/**
 * `node bench/connect/mirror.ts` measures the Kafka source, and then MirrorMaker 2 in Kafka Connect. Both copy a topic of three
 * partitions from one broker of Apache Kafka to the same three Flotilla brokers, and compress with lz4. It needs Java and Maven.
 *
 *   --records N    the records of the topic, which each round copies again (default 2,000,000)
 *   --rounds N     default 3
 *   --warm-up N    the longest warm-up of each worker, in seconds (default 360)
 *   --systems LIST flotilla, kafka or both (default: both)
 *   --profile DIR  Flotilla's worker writes a CPU profile of each thread there when it ends
 *   --json         print one object at the end
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { RealKafka } from '../../test/interop/java/real-kafka.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures, median } from '../figures.ts';
import { MAX_WARM_UP_SECONDS, warmUp } from '../warm-up.ts';
import { FLOTILLA_WINDOW_SECONDS } from './scenarios.ts';
import { openFlotillaSide, profilingInto, withKafkaWorkers } from './sides.ts';
import { copyOrders, fillOrders } from './topic-copy.ts';
import { type Round, Worker } from './worker.ts';

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '2000000' },
    rounds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: String(MAX_WARM_UP_SECONDS) },
    systems: { type: 'string' },
    profile: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const records = numberFlag('records', values.records, 1);
  const rounds = numberFlag('rounds', values.rounds, 1);
  const maxSeconds = numberFlag('warm-up', values['warm-up'], 0);
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const source = opened.use(await RealKafka.start());
  await fillOrders(source.bootstrap, records);
  const own = await openFlotillaSide(
    { code: join(import.meta.dirname, '../..'), nodeOptions: profilingInto(values.profile), settings: [], compression: 'lz4' },
    opened,
  );
  const client = opened.use(await connect({ bootstrap: own.bootstrap }));
  const perCpuSecond: number[] = [];
  for (const system of chosen(values.systems, ['flotilla', 'kafka'])) {
    const side = system === 'kafka' ? await withKafkaWorkers(own) : own;
    await using worker = await Worker.start(side);
    const run = () => copyOrders(client, worker, source.bootstrap, records);
    const windowSeconds = side === own ? FLOTILLA_WINDOW_SECONDS : undefined;
    await warmUp(side.name, async () => [(await run()).perWorkerCpuSecond], {
      maxSeconds,
      windowSeconds,
      print: (line) => figures.report(line),
    });
    const measured: Round[] = [];
    while (measured.length < rounds) measured.push(await run());
    const medianOf = (figure: keyof Round) => Math.round(median(measured.map((round) => round[figure])));
    figures.note(`${side.name}, records a second`, medianOf('perSecond'));
    figures.note(`${side.name}, per CPU second of the worker`, medianOf('perWorkerCpuSecond'));
    perCpuSecond.push(medianOf('perWorkerCpuSecond'));
  }
  const [ours, theirs] = perCpuSecond;
  if (ours && theirs) figures.note('per CPU second, ratio to MirrorMaker', ours / theirs, { atLeast: 1.5 });
  figures.end();
}
