/** Tests how much one connection may have in flight, with a broker whose log the test controls. */

import { beforeEach, expect, it } from 'vitest';
import type { BrokerContext } from '../../src/broker/operations/context.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { fetch } from '../../src/kafka/api/fetch.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import type { Api } from '../../src/kafka/api.ts';
import { RequestTurns, TURN_MS } from '../../src/kafka/request-turns.ts';
import { KafkaSession, type SessionOptions } from '../../src/kafka/session.ts';
import type { Read } from '../../src/kafka/wire/codec.ts';
import { MalformedMessageError, WireReader } from '../../src/kafka/wire/reader.ts';
import { readBatchHeader } from '../../src/record/batch.ts';
import { batch, openPartition } from '../broker/batches.ts';
import { FakeReplica } from '../broker/fake-replica.ts';
import { contextOf, loginsOf } from '../broker/handlers.ts';
import { ManualEnvironment, settled } from '../broker/manual-environment.ts';
import { frameOf } from './caller.ts';

/** Two such values fit into a connection's in-flight limit, but three do not. */
const VALUE_BYTES = 400_000;
const HEADER_BYTES = 9;

let replica: FakeReplica;
let broker: BrokerContext;
let session: KafkaSession;
let answers: Buffer[];
let sent: number;

beforeEach(async () => {
  const environment = new ManualEnvironment();
  replica = new FakeReplica();
  broker = contextOf([await openPartition(replica, environment)], environment, ['queued.max.request.bytes=1MiB']);
  open(broker);
});

function open(context: BrokerContext, options: Partial<SessionOptions> = {}): void {
  answers = [];
  sent = 0;
  session = new KafkaSession({
    operations: { broker: context, logins: loginsOf(broker) } as ServedOperations,
    listener: 'PLAINTEXT',
    host: 'test',
    sendResponse: (parts, left) => {
      answers.push(Buffer.concat(parts));
      left();
    },
    failed: () => undefined,
    ...options,
  });
}

function send(valueBytes = VALUE_BYTES): void {
  const partitionData = [{ index: 0, records: [batch(1, { value: 'v'.repeat(valueBytes) })] }];
  const request = { transactionalId: null, acks: -1, timeoutMs: 5_000, topicData: [{ name: 'orders', partitionData }] };
  session.receive(frameOf(produce, 9, { correlationId: ++sent, clientId: 'test' }, request));
}

const answersOf = (api: Api, version: number) =>
  answers.map((answer) => api.codecs(version).response.read(new WireReader(answer.subarray(HEADER_BYTES))));
const produced = () =>
  (answersOf(produce, 9) as Read<typeof produce.response>[]).map(({ responses }) => responses[0]?.partitionResponses[0]);
const codes = () => produced().map((partition) => partition?.errorCode);

async function commit(): Promise<void> {
  replica.commitTo(replica.lastIndex);
  await settled();
}

it('batches are appended together up to the in-flight limit, and the rest wait', async () => {
  for (let at = 0; at < 5; at++) send();
  await settled();
  expect([replica.entries.length, codes()]).toEqual([2, []]);
  await commit();
  expect([replica.entries.length, codes()]).toEqual([2, [0, 0]]);
  await commit();
  await commit();
  expect([codes(), session.pending, session.pendingBytes]).toEqual([[0, 0, 0, 0, 0], 0, 0]);
  // Answered requests no longer count against the limit.
  send();
  send();
  await settled();
  expect(replica.entries).toHaveLength(2);
});

it('a batch that is waiting for its partition is not appended if the connection ends', async () => {
  const opening = Promise.withResolvers<void>();
  open({ ...broker, assignedReplicas: { opening: () => opening.promise } as unknown as BrokerContext['assignedReplicas'] });
  send(1);
  session.close();
  opening.resolve();
  await settled();
  expect([replica.entries, answers]).toEqual([[], []]);
});

it('an empty batch moves a consumer past a range that compaction has emptied', async () => {
  for (let at = 0; at < 3; at++) send(1);
  await commit();
  answers = [];
  replica.fakeLog.read = async (nextOffset) => ({ chunks: [], bytes: 0, nextOffset });
  const partitions = [{ partition: 0, fetchOffset: 1, partitionMaxBytes: 1 }];
  const request = { maxWaitMs: 500, minBytes: 1, maxBytes: 1, isolationLevel: 0, topics: [{ topic: 'orders', partitions }] };
  session.receive(frameOf(fetch, 12, { correlationId: ++sent, clientId: 'test' }, request));
  await settled();
  const [answer] = answersOf(fetch, 12) as Read<typeof fetch.response>[];
  const empty = readBatchHeader(answer?.responses[0]?.partitions[0]?.records?.[0] ?? new Uint8Array());
  expect([empty.recordCount, empty.baseOffset + empty.lastOffsetDelta]).toEqual([0, 2]);
});

it('a Fetch whose response is full does not read its other partitions', async () => {
  send();
  await commit();
  const partitions = new Array(100).fill({ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 });
  const request = { maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 0, topics: [{ topic: 'orders', partitions }] };
  session.receive(frameOf(fetch, 12, { correlationId: ++sent, clientId: 'test' }, request));
  await settled();
  // Two batches fit, and the third shows that no more do.
  expect([answers.length, replica.fakeLog.reads]).toEqual([2, 3]);
});

it('decodes a large request only in its turn, and ends the connection then if it is malformed', async () => {
  const turns = new RequestTurns(broker.environment);
  const failures = [] as unknown[];
  open(broker, { turns, failed: (error) => failures.push(error) });
  const partitions = Array.from({ length: 1_000 }, (_, partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 }));
  const request = { maxWaitMs: 0, minBytes: 1, maxBytes: 1, isolationLevel: 0, topics: [{ topic: 'orders', partitions }] };
  turns.spend(TURN_MS);
  session.receive(frameOf(fetch, 11, { correlationId: 1, clientId: 'test' }, request).subarray(0, -100));
  expect([session.pending, failures]).toEqual([1, []]);
  await expect.poll(() => failures).toEqual([expect.any(MalformedMessageError)]);
  expect(answers).toEqual([]);
});
