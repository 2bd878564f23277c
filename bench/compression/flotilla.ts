/** Measures three Flotilla brokers and the SDK, with default settings except for compression. */
import { type Client, connect, type ProducerOptions } from '../../src/client/index.ts';
import { makeTopic, measureConsume } from '../measures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { cpuSecondsOf, pause } from '../processes.ts';
import { type WarmUp, warmUp } from '../warm-up.ts';
import { type DataSet, type Measured, type Note, overallRate, WARM_UP_SHARE } from './data.ts';

type Choice = NonNullable<ProducerOptions['compression']>;

const WARM_UP_SECONDS = 1;
/** V8 optimizes the brokers' code after a number of batches, not bytes. With large compressed batches, that would take most of the run. */
const WARM_UP_SMALL_BATCHES = { seconds: 4, maxBatchBytes: 16 * 1024 };
/** The bytes of records sent between two checks of the clock and of the producer's buffer. */
const STEP_BYTES = 256 * 1024;
/** Time for the brokers to delete a topic's files, so that this work does not count towards the next measurement. */
const CLEAN_UP_MS = 300;

/** With `warming`, it also warms up until the rates have stopped rising, as a comparison with another system needs. */
export async function measureFlotilla(
  sets: readonly DataSet[],
  rounds: number,
  seconds: number,
  note: Note,
  warming?: WarmUp,
): Promise<void> {
  await using cluster = await startFlotilla();
  await using client = await connect({ bootstrap: cluster.bootstrap });
  const pids = [1, 2, 3].map((broker) => cluster.pid(broker));
  await makeTopic(client, 'warm');
  for (const data of sets) {
    const { seconds, maxBatchBytes } = WARM_UP_SMALL_BATCHES;
    await produce(client, 'warm', data, { maxBatchBytes, maxBufferedBytes: 4 * STEP_BYTES }, seconds / sets.length);
    await produce(client, 'warm', data, { compression: 'auto' }, WARM_UP_SECONDS);
  }
  const run = async () => {
    const rates: number[] = [];
    for (const data of sets) {
      for (const choice of choicesFor(data)) rates.push((await measure(client, pids, data, choice, seconds * WARM_UP_SHARE)).produceMBs);
    }
    return [overallRate(rates)];
  };
  if (warming) await warmUp('flotilla', run, warming);
  for (let round = 0; round < rounds; round++) {
    for (const data of sets) {
      for (const choice of round % 2 === 0 ? choicesFor(data) : choicesFor(data).toReversed())
        note(data, choice, await measure(client, pids, data, choice, seconds));
    }
  }
}

function choicesFor(data: DataSet): Choice[] {
  return data.name === 'random' ? ['none', 'auto'] : ['none', 'auto', 'lz4', 'zstd'];
}

let topics = 0;

async function measure(client: Client, brokers: readonly number[], data: DataSet, compression: Choice, seconds: number): Promise<Measured> {
  const topic = `load-${++topics}`;
  await makeTopic(client, topic);
  const counts = () => ({
    ms: performance.now(),
    wire: client.statistics.sent.bytes,
    client: cpuSecondsOf([process.pid]),
    brokers: cpuSecondsOf(brokers),
  });
  const before = counts();
  const records = await produce(client, topic, data, { compression }, seconds);
  const after = counts();
  const { megabytesPerSecond: consumeMBs } = await measureConsume(client, topic, records);
  await client.admin.deleteTopic(topic);
  await pause(CLEAN_UP_MS);
  const bytes = records * data.valueBytes;
  return {
    produceMBs: bytes / 1e3 / (after.ms - before.ms),
    wirePercent: (100 * (after.wire - before.wire)) / bytes,
    clientSecondsPerGB: (1e9 * (after.client - before.client)) / bytes,
    brokerSecondsPerGB: (1e9 * (after.brokers - before.brokers)) / bytes,
    consumeMBs,
  };
}

/** Resolves with the number of records once all are acknowledged. */
async function produce(client: Client, topic: string, data: DataSet, options: ProducerOptions, seconds: number): Promise<number> {
  await using producer = client.producer(options);
  const endMs = performance.now() + seconds * 1000;
  const recordAt = (at: number) => data.records[at % data.records.length] as DataSet['records'][number];
  // Wait for the first record. Otherwise the buffer fills with records that wait for the producer id.
  await producer.send(topic, recordAt(0));
  let sent = 1;
  while (performance.now() < endMs) {
    const until = sent + STEP_BYTES / data.valueBytes;
    while (sent < until && producer.enqueue(topic, recordAt(sent))) sent++;
    await producer.ready();
  }
  await producer.flush();
  return sent;
}
