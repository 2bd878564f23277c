/** Sends wrongly built batches to Apache Kafka and to Flotilla, and reads what Flotilla took with Java's consumer and with librdkafka. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { metadata } from '../../../src/kafka/api/metadata.ts';
import { produce } from '../../../src/kafka/api/produce.ts';
import { until } from '../../processes.ts';
import { oddBatches, VALUES } from '../../record/odd-batches.ts';
import { brokers, endCluster, fresh, startCluster } from '../cluster.ts';
import { KafkaSocket } from '../kafka-socket.ts';
import { Running } from '../running.ts';
import { javaCommand, KAFKA_VERSION } from './jvm.ts';
import { RealKafka } from './real-kafka.ts';

beforeAll(startCluster);
afterAll(endCluster);

/** Kafka skips keys and values when it checks a compressed batch, and misses these. Its own consumer then fails to read them. */
const ONLY_KAFKA_TAKES = ['gzip: a record states too few bytes', 'gzip: a record states too many bytes'];

/** Creates the topic, sends every odd batch to its first partition, and returns the names of those that were acknowledged. */
async function takenBy(bootstrap: string, topic: string): Promise<string[]> {
  using first = await KafkaSocket.open(bootstrap);
  let address = '';
  await until(async () => {
    const cluster = await first.ask(metadata, 10, { topics: [{ name: topic }], allowAutoTopicCreation: true });
    const leaderId = cluster.topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === 0)?.leaderId;
    const leader = cluster.brokers.find(({ nodeId }) => nodeId === leaderId);
    address = `${leader?.host}:${leader?.port}`;
    return leader !== undefined;
  });
  using socket = await KafkaSocket.open(address);
  const isTaken = async (batch: Uint8Array) => {
    const topicData = [{ name: topic, partitionData: [{ index: 0, records: [batch] }] }];
    const { responses } = await socket.ask(produce, 9, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData });
    return responses[0]?.partitionResponses[0]?.errorCode === 0;
  };
  const taken: string[] = [];
  for (const [at, { what, bytes }] of oddBatches(Date.now()).entries()) {
    // The first batch is one that both take, once the leader has opened the partition.
    if (at === 0) await until(() => isTaken(bytes));
    if (at === 0 || (await isTaken(bytes))) taken.push(what);
  }
  return taken;
}

test('Flotilla takes the odd batches that Kafka takes, and Java and librdkafka read them all', async () => {
  const topic = fresh('odd');
  const [bootstrap = ''] = brokers();
  const taken = await takenBy(bootstrap, topic);
  {
    await using kafka = await RealKafka.start();
    expect((await takenBy(kafka.bootstrap, topic)).filter((what) => !ONLY_KAFKA_TAKES.includes(what))).toEqual(taken);
  }
  const expected = taken.flatMap(() => VALUES).map((value, offset) => `Offset:${offset}\t${value}\n`);
  const kcat = new Running('kcat', ['-b', bootstrap, '-C', '-t', topic, '-p', '0', '-e', '-f', 'Offset:%o\t%s\n']);
  expect((await kcat.finished).out).toBe(expected.join(''));
  const from = ['--bootstrap-server', bootstrap, '--topic', topic, '--partition', '0', '--offset', 'earliest'];
  const shown = ['--max-messages', String(expected.length), '--timeout-ms', '60000', '--formatter-property', 'print.offset=true'];
  const [file = '', ...args] = await javaCommand(KAFKA_VERSION, 'tools', 'org.apache.kafka.tools.consumer.ConsoleConsumer');
  const java = new Running(file, [...args, ...from, ...shown]);
  expect((await java.finished).out).toContain(expected.join(''));
});
