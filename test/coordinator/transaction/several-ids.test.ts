/** Tests that a coordinator keeps its transactional ids apart, and also the transactions and owners that follow each other under one id. */
import { beforeEach, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { type PartitionKey, partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { TransactionCoordinator } from '../../../src/coordinator/transaction/coordinator.ts';
import type { TransactionalProducer } from '../../../src/coordinator/transaction/participant.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import type { Marker, TransactionOutcome } from '../../../src/record/marker.ts';
import type { StateMachineReplica } from '../../../src/rsm/types.ts';
import { ManualEnvironment, settled } from '../../broker/manual-environment.ts';
import { uuid } from '../../metadata/arbitrary.ts';

const a0 = partitionKey(uuid(1), 0);
const a1 = partitionKey(uuid(1), 1);
const b0 = partitionKey(uuid(2), 0);

let environment: ManualEnvironment;
let coordinator: TransactionCoordinator;
let markers: { readonly partition: PartitionKey; readonly marker: Marker; readonly metadataIndex: number; readonly written: () => void }[];
let producerIds: number;

beforeEach(async () => {
  environment = new ManualEnvironment();
  markers = [];
  producerIds = 0;
  coordinator = await TransactionCoordinator.open({
    partition: 0,
    environment,
    log: silentLogger,
    checksum: () => 0,
    wallClockMs: () => environment.wallMs(),
    maxBytes: 16_000,
    ended: () => {},
    failed: expect.unreachable as never,
    writeMarker: (partition, marker, metadataIndex) =>
      new Promise((written) => markers.push({ partition, marker, metadataIndex, written })),
  });
  let lastIndex = 0;
  // A mock of a log that commits each entry at once.
  const propose = (proposal: object) => {
    const place = { index: ++lastIndex, term: 1 };
    queueMicrotask(() => owner.apply([{ ...proposal, ...place } as Entry]));
    return place;
  };
  const log = { lastIndex: 0, firstReplicableIndex: 1 };
  const owner = coordinator.attach({ propose, readIndex: async () => 0, commitIndex: 0, log } as unknown as StateMachineReplica);
  await settled();
  owner.leadershipChanged({ role: 'leader', term: 1, leader: undefined, ready: true });
});

async function pass(ms = 0): Promise<void> {
  environment.advance(ms);
  for (let turn = 0; turn < 3; turn++) {
    await settled();
    environment.advance(0);
  }
}

const done = async <T>(promise: Promise<T>) => (await Promise.all([promise, pass()]))[0];
const terms = { deadlineMs: 0, newProducerId: async () => ++producerIds };
const stateOf = (id: string) => done(coordinator.read((image) => image.get(id)?.state));
const add = (producer: TransactionalProducer, partitions: PartitionKey[], { adds = true, metadataIndex = 9 } = {}) =>
  done(coordinator.addPartitions({ ...producer, partitions, adds, metadataIndex }, terms)).catch(({ code }) => code);

async function init(transactionalId: string, timeoutMs = 10_000): Promise<TransactionalProducer> {
  return { transactionalId, ...(await done(coordinator.initProducer({ transactionalId, timeoutMs }, terms))) };
}

async function end(producer: TransactionalProducer, outcome: TransactionOutcome): Promise<TransactionalProducer> {
  return { ...producer, ...(await done(coordinator.end({ ...producer, outcome, raisesEpoch: true }, terms))) };
}

async function write(isWritten = (_: (typeof markers)[number]) => true): Promise<void> {
  for (const { written } of markers.filter(isWritten)) written();
  markers = markers.filter((each) => !isWritten(each));
  await pass();
}

it('each id has its own timeout', async () => {
  const slow = await init('slow', 9_000);
  const quick = await init('quick', 2_000);
  for (const producer of [slow, quick]) await add(producer, [a0]);
  await pass(2_000);
  expect([await stateOf('slow'), await stateOf('quick')]).toEqual(['ongoing', 'aborting']);
  await pass(7_000);
  expect(await stateOf('slow')).toBe('aborting');
});

it("a new owner's transaction has its own timeout and its own start", async () => {
  const former = await init('pay', 2_000);
  await add(former, [a0]);
  await pass(1_000);
  await end(former, 'commit');
  await write();
  await add(await init('pay', 5_000), [a0]);
  await pass(4_999);
  expect(await stateOf('pay')).toBe('ongoing');
  await pass(1);
  expect(await stateOf('pay')).toBe('aborting');
});

it('a request must have both the producer id and the epoch of its transactional id', async () => {
  const pay = await init('pay');
  const other = await init('other');
  const callers = [{ ...pay, producerId: other.producerId }, { ...pay, epoch: pay.epoch + 1 }, pay];
  const outcomes: unknown[] = [];
  for (const caller of callers) outcomes.push(await add(caller, [a0]));
  expect(outcomes).toEqual(['PRODUCER_FENCED', 'PRODUCER_FENCED', 1]);
});

it.each([
  ['topic', b0],
  ['number', a1],
])('a partition that differs only in its %s must be added, and its marker is awaited', async (_, other) => {
  const producer = await init('pay');
  await add(producer, [a0]);
  expect(await add(producer, [other], { adds: false })).toBe('INVALID_TXN_STATE');
  await add(producer, [other]);
  const next = await end(producer, 'commit');
  await write(({ partition }) => partition === a0);
  expect(await add(next, [a0])).toBe('CONCURRENT_TRANSACTIONS');
  await write();
  expect(await add(next, [a0])).toBe(2);
});

it('two ids that end with the same serial in the same partition each wait for their own marker', async () => {
  const one = await init('one');
  const two = await init('two');
  for (const producer of [one, two]) await add(producer, [a0]);
  await end(one, 'commit');
  await end(two, 'abort');
  await write(({ marker }) => marker.producerId === two.producerId);
  await pass(1_000);
  expect([await stateOf('one'), await stateOf('two')]).toEqual(['committing', 'aborted']);
  expect(markers).toMatchObject([{ marker: { producerId: one.producerId, outcome: 'commit' } }]);
});

it('the next transaction has only its own partitions and outcome', async () => {
  const producer = await init('pay');
  await add(producer, [a0, a1], { metadataIndex: 20 });
  const next = await end(producer, 'abort');
  await write();
  await add(next, [b0], { metadataIndex: 10 });
  expect(await add(next, [a0], { adds: false })).toBe('INVALID_TXN_STATE');
  await end(next, 'commit');
  expect(markers).toMatchObject([{ partition: b0, metadataIndex: 10, marker: { serial: 2, outcome: 'commit' } }]);
});

it('an id that has expired begins like a new one, and its markers are written although the serial repeats', async () => {
  const former = await init('pay');
  await add(former, [a0]);
  await end(former, 'commit');
  await write();
  await pass(1_000);
  await done(coordinator.expire(environment.wallMs()));
  const producer = await init('pay');
  await add(producer, [b0]);
  await end(producer, 'abort');
  expect(markers).toMatchObject([{ partition: b0, marker: { producerId: 2, epoch: 1, serial: 1, outcome: 'abort' } }]);
});
