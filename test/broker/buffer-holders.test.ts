/** Code that reads a received buffer later must keep it intact, even after all other holders have released it. */
import { create } from '@bufbuild/protobuf';
import { expect, test } from 'vitest';
import { countReferences, release } from '../../src/base/counted-buffers.ts';
import { RecordChecks } from '../../src/broker/coordinators/schemas/record-checks.ts';
import type { TopicSubjects } from '../../src/broker/coordinators/schemas/topic-subjects.ts';
import { Appends } from '../../src/broker/operations/produce/append.ts';
import { HotKeys } from '../../src/broker/partition/hot-keys.ts';
import { produceHandler } from '../../src/broker/rpc/produce-stream.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import { type ProduceRequest, ProduceRequestSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { StreamReceiver } from '../../src/rpc/types.ts';
import { ANONYMOUS } from '../../src/security/principal.ts';
import { batch, openPartition, outcome } from './batches.ts';
import { FakeReplica, topicId } from './fake-replica.ts';
import { contextOf } from './handlers.ts';
import { ManualEnvironment, settled } from './manual-environment.ts';

const compression = new CompressionTable([]);
const options = { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1e9 } as const;

function received(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes);
  countReferences(copy);
  return copy;
}

test('an append that waits for its partition to open holds its buffer until it is answered', async () => {
  const environment = new ManualEnvironment();
  const context = contextOf([await openPartition(new FakeReplica(), environment)], environment);
  const opened = Promise.withResolvers<void>();
  context.assignedReplicas.opening = () => opened.promise;
  const caller = { principal: ANONYMOUS, host: '127.0.0.1', clientId: '', listener: 'PLAINTEXT' };
  const records = received(batch(1));
  const request = { topic: topicId, partition: 0, records, acks: 'none', leaderEpoch: 0, timeoutMs: 0, transactionalId: '' } as const;
  const appended = new Appends(context, caller).append(request);
  release(records);
  opened.resolve();
  expect(await outcome(appended)).toMatchObject({ leaderEpoch: 1 });
  expect(records).toHaveLength(0);
});

test('plain records hold their buffer, since they may still wait after the batch before them was refused', () => {
  const [, handler] = produceHandler(contextOf([], new ManualEnvironment()));
  const call = { listener: 'PLAINTEXT', headers: {}, peer: '127.0.0.1:1', signal: new AbortController().signal };
  const stream = handler.open({ send: () => true, end() {}, cancel() {} }, call) as StreamReceiver<ProduceRequest>;
  const message = received(Uint8Array.of(1, 2));
  const batches = [{ recordBatch: message.subarray(0, 1) }, { records: [{ value: message.subarray(1) }] }];
  stream.message(create(ProduceRequestSchema, { batches }));
  expect(message).toHaveLength(2);
});

test('the hot-key sample holds its buffer until it is inspected or another batch is chosen', async () => {
  const hotKeys = new HotKeys({ environment: new ManualEnvironment(), compression, enabled: true });
  const batches = Array.from({ length: 50 }, () => received(batch(1)));
  const countWhole = () => batches.filter(({ length }) => length > 0).length;
  for (const each of batches) {
    hotKeys.appended({ topicId, partition: 0 }, each);
    release(each);
  }
  expect(countWhole()).toBe(1);
  await settled();
  expect(countWhole()).toBe(0);
});

test('a schema check that continues after its timeout holds its buffer until it ends', async () => {
  const environment = new ManualEnvironment();
  const asked = Promise.withResolvers<boolean>();
  const subjects = { hasKeySchema: () => asked.promise } as unknown as TopicSubjects;
  const checks = new RecordChecks({ environment, compression, crc32c, subjects });
  const partition = await openPartition(new FakeReplica(), environment, { schemaValidation: 'id' });
  const records = received(batch(1));
  const produced = checks.refusalOf(partition, records, environment.monotonicMs() + 10);
  await settled();
  environment.advance(10);
  expect(await outcome(produced)).toBe('REQUEST_TIMED_OUT');
  release(records);
  expect(records).toHaveLength(batch(1).length);
  asked.resolve(false);
  await settled();
  expect(records).toHaveLength(0);
});

test('a partition that is still reading its producers from the log holds the buffers that it receives', async () => {
  const fake = new FakeReplica();
  const scanned = Promise.withResolvers<void>();
  fake.fakeLog.scanBatchHeaders = () => scanned.promise;
  const opening = openPartition(fake, new ManualEnvironment());
  const payload = received(batch(1, { producer: [9, 0, 0] }));
  fake.receive(1, { kind: EntryKind.batch, payload, recordCount: 1, payloadChecksum: 0 });
  release(payload);
  scanned.resolve();
  const again = (await opening).produce(batch(1, { producer: [9, 0, 0] }), options);
  expect([await outcome(again), fake.lastIndex]).toEqual(['pending', 1]);
});
