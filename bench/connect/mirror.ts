/**
 * `npx node bench/connect/mirror.ts` measures the Kafka source, and then MirrorMaker 2 in Kafka Connect. Both copy a topic of three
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
import kafkajs from 'kafkajs';
import { type Client, connect } from '../../src/client/index.ts';
import { RealKafka } from '../../test/interop/java/real-kafka.ts';
import { connected } from '../../test/interop/kafkajs/client.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures, median, sum } from '../figures.ts';
import { MAX_WARM_UP_SECONDS, warmUp } from '../warm-up.ts';
import { FLOTILLA_WINDOW_SECONDS } from './scenarios.ts';
import { openFlotillaSide, profilingInto, type Side, withKafkaWorkers } from './sides.ts';
import { entriesFrom } from './sink-systems.ts';
import { type Round, Worker } from './worker.ts';

const TOPIC = 'orders';
const [PARTITIONS, FILL_BATCH] = [3, 2_000];
const BYTES = 'org.apache.kafka.connect.converters.ByteArrayConverter';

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
let copies = 0;
await runBenchmark(main);

async function main(): Promise<void> {
  const [records, rounds] = [numberFlag('records', values.records, 1), numberFlag('rounds', values.rounds, 1)];
  const maxSeconds = numberFlag('warm-up', values['warm-up'], 0);
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const source = opened.use(await RealKafka.start());
  await fill(source.bootstrap, records);
  const own = await openFlotillaSide(
    { code: join(import.meta.dirname, '../..'), nodeOptions: profilingInto(values.profile), settings: [], compression: 'lz4' },
    opened,
  );
  const client = opened.use(await connect({ bootstrap: own.bootstrap }));
  const perCpuSecond: number[] = [];
  for (const system of chosen(values.systems, ['flotilla', 'kafka'])) {
    const side = system === 'kafka' ? await withKafkaWorkers(own) : own;
    await using worker = await Worker.start(side);
    const run = () => copy(client, worker, configOf(side, source.bootstrap), records);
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

async function fill(bootstrap: string, records: number): Promise<void> {
  const kafka = new kafkajs.Kafka({ brokers: [bootstrap], logLevel: kafkajs.logLevel.NOTHING });
  await connected(kafka.admin(), (admin) =>
    admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: PARTITIONS }], waitForLeaders: false }),
  );
  await connected(kafka.producer(), async (producer) => {
    for (let first = 0; first < records; first += FILL_BATCH) {
      const messages = entriesFrom(first, Math.min(FILL_BATCH, records - first));
      await producer.send({ topic: TOPIC, messages, compression: kafkajs.CompressionTypes.LZ4 });
    }
  });
}

function configOf({ name, bootstrap, sourceTuning }: Side, source: string): Record<string, string> {
  const shared = {
    'connector.class': 'org.apache.kafka.connect.mirror.MirrorSourceConnector',
    topics: TOPIC,
    'replication.factor': '3',
    'source.cluster.bootstrap.servers': source,
    'sync.topic.acls.enabled': 'false',
  };
  if (name === 'Flotilla') return { ...shared, ...sourceTuning };
  return {
    ...shared,
    'key.converter': BYTES,
    'value.converter': BYTES,
    'target.cluster.bootstrap.servers': bootstrap,
    'offset-syncs.topic.replication.factor': '1',
    'source.consumer.max.poll.records': '5000',
    'offset.lag.max': '10000',
  };
}

/** The clock starts when the first records have arrived, so that it does not count the start of the task. */
async function copy(client: Client, worker: Worker, config: Readonly<Record<string, string>>, records: number): Promise<Round> {
  const alias = `copy${++copies}`;
  const name = `${alias}.${TOPIC}`;
  await client.admin.createTopic({ name, partitions: PARTITIONS, replicas: 3 });
  let arrived = 0;
  const hasMoreThan = (count: number) => async () => {
    arrived = sum((await client.admin.describeTopic(name)).partitions.map(({ lastStableOffset }) => lastStableOffset));
    return arrived > count;
  };
  await worker.create(alias, { ...config, 'source.cluster.alias': alias });
  await worker.until(`the first records of ${name}`, hasMoreThan(0), 20);
  const round = await worker.measure(records - arrived, () => worker.until(`all records of ${name}`, hasMoreThan(records - 1), 50));
  await worker.delete(alias);
  await client.admin.deleteTopic(name);
  return round;
}
