/** Tests which readers a partition's leader redirects to a nearby replica, and when (nearest-replica.ts). */
import { create } from '@bufbuild/protobuf';
import { beforeEach, expect, it } from 'vitest';
import { ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { type BrokerId, topicIdToBytes } from '../../../src/base/ids.ts';
import type { BrokerContext } from '../../../src/broker/operations/context.ts';
import {
  NearestReplicas,
  RECHECK_INTERVAL_MS,
  type RedirectableReader,
  STAY_MS,
  selectReadReplica,
} from '../../../src/broker/operations/fetch/nearest-replica.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { fetchHandler } from '../../../src/broker/rpc/fetch-stream.ts';
import { type FetchRequest, FetchRequestSchema, type FetchResponse } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataStore } from '../../../src/metadata/view.ts';
import { brokerRecord } from '../../metadata/arbitrary.ts';
import { batch, openPartition } from '../batches.ts';
import { FakeReplica, topicId } from '../fake-replica.ts';
import { contextOf, TestStream } from '../handlers.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const [leader, near, far] = [1, 2, 3] as BrokerId[] as [BrokerId, BrokerId, BrokerId];

let environment: ManualEnvironment;
let fake: FakeReplica;
let context: BrokerContext;
let partition: Partition;
/** The broker that each handle was redirected to. 0 means that it was told that this broker is not the leader. */
let sent: [handle: number, to: number][];
let readers: NearestReplicas<RedirectableReader>;

beforeEach(async () => {
  environment = new ManualEnvironment();
  fake = new FakeReplica();
  partition = await openPartition(fake, environment);
  context = contextOf([partition], environment);
  const metadata = context.metadata as MetadataStore;
  const racks = [leader, near, far].map((id) => brokerRecord(id, 1, `rack-${id}`));
  const live = [leader, near, far].map((brokerId) => ({ type: 'unfenceBroker', brokerId }) as const);
  metadata.publish(applyRecords(metadata.image, 1, [...racks, ...live]));
  sent = [];
  readers = new NearestReplicas(context, `rack-${near}`, {
    send: ({ handle }, to) => void sent.push([handle, to]),
    leave: ({ handle }) => void sent.push([handle, 0]),
  });
});

const reader = (handle: number, busy = false) => ({ handle, partition, busy });

it('redirects a reader at once, or after its current read has been sent', () => {
  const busy = reader(2, true);
  readers.add(reader(1));
  readers.add(busy);
  environment.advance(RECHECK_INTERVAL_MS);
  expect(sent).toEqual([[1, near]]);
  busy.busy = false;
  environment.advance(RECHECK_INTERVAL_MS);
  expect(sent).toEqual([
    [1, near],
    [2, near],
  ]);
});

it('calls a reader back if the nearby replica lags, and keeps it for a while', () => {
  readers.add(reader(1));
  fake.syncBrokers = [leader, far];
  environment.advance(RECHECK_INTERVAL_MS);
  environment.advance(RECHECK_INTERVAL_MS);
  expect(sent.splice(0)).toEqual([
    [1, near],
    [1, leader],
  ]);
  fake.syncBrokers = [leader, near, far];
  readers.add(reader(1));
  for (let ms = RECHECK_INTERVAL_MS; ms < STAY_MS; ms += RECHECK_INTERVAL_MS) environment.advance(RECHECK_INTERVAL_MS);
  expect(sent).toEqual([]);
  environment.advance(RECHECK_INTERVAL_MS);
  expect(sent).toEqual([[1, near]]);
});

it('reaches every reader, even if there are more than it handles in one round', () => {
  fake.syncBrokers = [leader];
  const handles = Array.from({ length: 2_500 }, (_, handle) => handle);
  for (const handle of handles) readers.add(reader(handle));
  expect(sent).toEqual([]);
  fake.syncBrokers = [leader, near];
  for (let turn = 0; turn < 3; turn++) environment.advance(RECHECK_INTERVAL_MS);
  expect(sent.map(([handle]) => handle)).toEqual(handles);
});

it('notifies all readers when it loses leadership, and then stops tracking them', () => {
  readers.add(reader(1));
  readers.add(reader(2, true));
  fake.become({ role: 'follower' });
  environment.advance(RECHECK_INTERVAL_MS);
  expect([sent, environment.timers]).toEqual([
    [
      [1, near],
      [1, 0],
      [2, 0],
    ],
    0,
  ]);
  readers.add(reader(3));
  expect(environment.timers).toBe(0);
});

it('a polling caller is redirected only to a replica that it can reach on its listener', () => {
  const at = (listener: string) => selectReadReplica(partition, { rack: `rack-${near}`, listener }, context);
  expect([at('external'), at('internal')]).toEqual([near, undefined]);
});

it('a fetch stream sends nothing for a redirected reader until its position is set again or its partition is deleted', async () => {
  const stream = new TestStream<FetchRequest, FetchResponse>(fetchHandler(context));
  const commit = async () => {
    void partition.produce(batch(1), { acks: 'none', leaderEpoch: 0, deadlineMs: 1e9 });
    fake.commitTo(fake.lastIndex);
    await settled();
  };
  const ask = async (generation: number) => {
    const set = [{ partitionHandle: 7, topicId: topicIdToBytes(topicId), partition: 0, offset: 0n, generation }];
    stream.receiver.message(create(FetchRequestSchema, { rack: `rack-${near}`, creditBytes: 1n << 20n, set }));
    await settled();
  };
  const told = () =>
    stream.sent
      .splice(0)
      .flatMap(({ results }) => results)
      .map(({ generation, preferredReadReplica, nextOffset, error }) => [
        generation,
        preferredReadReplica,
        Number(nextOffset),
        error?.code,
      ]);
  await commit();
  await ask(1);
  await commit();
  expect(told()).toEqual([[1, near, 0, undefined]]);
  // The reader declines the redirect.
  await ask(2);
  expect(told()).toEqual([[2, 0, 2, undefined]]);
  environment.advance(STAY_MS);
  await commit();
  expect(told()).toEqual([[2, near, 2, undefined]]);
  partition.state.close(new FlotillaError('UNKNOWN_TOPIC_ID', 'deleted'));
  await settled();
  expect(told()).toEqual([[2, 0, -1, ErrorCodes.UNKNOWN_TOPIC_ID.code]]);
  environment.advance(RECHECK_INTERVAL_MS);
  expect(environment.timers).toBe(0);
});
