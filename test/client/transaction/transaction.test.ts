/** Tests the requests of `producer.transaction`, and how it handles the responses. The test acts as the brokers. */

import { beforeEach, describe, expect, it } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import type { Producer } from '../../../src/client/producer/producer.ts';
import { TransactionOutcomeUnknownError } from '../../../src/client/transaction/errors.ts';
import { MAX_WAITING_TRANSACTIONS } from '../../../src/client/transaction/runner.ts';
import { IDLE_MS } from '../../../src/client/transaction/session.ts';
import type { Transaction } from '../../../src/client/transaction/transaction.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import type { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { Transactions } from '../../../src/gen/flotilla/v1/transaction_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { readBatchHeader } from '../../../src/record/batch.ts';
import { type OpenStream, ScriptedBrokers } from '../scripted-brokers.ts';

/** `lost` means that the call is carried out, but its response is lost. */
type Fate = ErrorCode | 'lost' | undefined;

let brokers: ScriptedBrokers;
let client: Client;
let producer: Producer;
/** The requests that the brokers received, in order. A batch is `partition producerId/epoch#sequence`. */
let heard: string[];
/** The outcomes of the next calls or batches. Any beyond the list succeed. */
let fates: { readonly init: Fate[]; readonly end: Fate[]; readonly batch: (Fate | 'held')[] };

const wire = (code: ErrorCode) => ({ code: ErrorCodes[code].code, message: code, retriable: ErrorCodes[code].retriable });
const never = new Promise<never>(() => {});
const one = (tx: Transaction) => tx.send('t', { value: 'v', partition: 0 });

function answer(fate: Fate, producerId: bigint, epoch: number) {
  if (fate === 'lost') throw new FlotillaError('NETWORK_EXCEPTION', 'the connection broke');
  return fate ? { error: wire(fate) } : { producer: { producerId, epoch } };
}

function answerBatches(): void {
  for (const stream of brokers.streams as unknown as OpenStream<typeof Data.method.produce>[]) {
    for (const { correlation, partition, recordBatch, transactionalId } of stream.sent.splice(0).flatMap(({ batches }) => batches)) {
      const { producerId, producerEpoch, baseSequence, isTransactional } = readBatchHeader(recordBatch);
      expect(isTransactional).toBe(transactionalId !== '');
      heard.push(`${isTransactional ? '' : 'plain '}${partition} ${producerId}/${producerEpoch}#${baseSequence}`);
      const fate = fates.batch.shift();
      if (fate === 'lost') stream.breakOff(new FlotillaError('NETWORK_EXCEPTION', 'the connection broke'));
      else if (fate !== 'held') stream.say({ results: [{ correlation, logAppendTimeMs: -1n, error: fate && wire(fate) }] });
    }
  }
}

/** Answers batches until the promise settles, and returns its value or error. */
async function outcome(promise: Promise<unknown>): Promise<unknown> {
  const settled: unknown[] = [];
  promise.catch((error: unknown) => error).then((result) => settled.push(result));
  for (let stepMs = 1; settled.length === 0; stepMs = Math.min(500, stepMs * 1.2)) {
    await brokers.time.run(stepMs);
    answerBatches();
  }
  return settled[0];
}
const run = (work: (tx: Transaction) => unknown, signal?: AbortSignal) => outcome(producer.transaction(work, { signal }));
const failure = (code: ErrorCode, message = '') => expect.objectContaining({ code, message: expect.stringContaining(message) });

beforeEach(async () => {
  const partitions = [0, 1].map((partition) => ({ partition, leader: 1, leaderEpoch: 1, replicas: [1] }));
  brokers = new ScriptedBrokers(1, { topics: [{ name: 't', topicId: new Uint8Array(16).fill(1), partitions }] });
  heard = [];
  fates = { init: [], end: [], batch: [] };
  const coordinator = { coordinator: { brokerId: 1, address: 'b1:9400' } };
  let nextId = 7n;
  brokers.answer(Admin.method.allocateProducerId, { firstProducerId: 70n, count: 1 });
  brokers.answer(Groups.method.findCoordinator, coordinator);
  brokers.answer(Transactions.method.findTransactionCoordinator, coordinator);
  brokers.answer(Transactions.method.initProducer, ({ current }) => {
    heard.push(current ? `init ${current.producerId}/${current.epoch}` : 'init');
    return answer(fates.init.shift(), nextId++, 0);
  });
  brokers.answer(Transactions.method.endTransaction, ({ producer: { producerId = 0n, epoch = 0 } = {}, commit }) => {
    heard.push(`${commit ? 'commit' : 'abort'} ${producerId}/${epoch}`);
    return answer(fates.end.shift(), producerId, epoch + 1);
  });
  client = await brokers.client();
  producer = client.producer({ transactionalId: 'job', deliveryTimeoutMs: 2_000, transactionTimeoutMs: 5_000 });
});

describe('a transaction', () => {
  it('commits unawaited sends, and the next one starts at sequence 0 with the new epoch', async () => {
    const work = async (tx: Transaction) => {
      await one(tx);
      void one(tx);
      tx.enqueue('t', { value: 'v', partition: 1 });
      return 'result';
    };
    expect([await run(work), await run(one)]).toEqual(['result', expect.objectContaining({ partition: 0 })]);
    expect(heard).toEqual(['init', '0 7/0#0', '0 7/0#1', '1 7/0#0', 'commit 7/0', '0 7/1#0', 'commit 7/1']);
    expect(brokers.calls('EndTransaction')[0]?.request).toMatchObject({ awaitMarkers: true, producer: { transactionalId: 'job' } });
  });

  it('publishes its outcome to listeners', async () => {
    const told: unknown[] = [];
    const openChannel = (name: string) => ({
      hasSubscribers: name === 'flotilla:transaction',
      publish: (event: unknown) => told.push(event),
    });
    const { environment, connect } = brokers;
    producer = (await brokers.settle(Client.open({ crc32c, environment, connect, openChannel }, { bootstrap: 'b1:9400' }))).producer({
      transactionalId: 'job',
    });
    await run(one);
    await run(() => Promise.reject('mine'));
    expect(told).toMatchObject([
      { transactionalId: 'job', outcome: 'committed' },
      { outcome: 'aborted', error: 'mine' },
    ]);
  });

  it('makes no call if it writes nothing', async () => {
    const before = brokers.asked.length;
    expect([await run(() => 1), await run(() => Promise.reject('no'))]).toEqual([1, 'no']);
    expect(brokers.asked).toHaveLength(before);
  });

  it("aborts with its function's error, without waiting for batches in flight, and drops unsent records", async () => {
    const thrown = new Error('mine');
    fates.batch.push('held');
    const work = async (tx: Transaction) => {
      void one(tx);
      await brokers.pass(1_000);
      void tx.send('t', { value: 'unsent', partition: 1 });
      throw thrown;
    };
    expect(await run(work)).toBe(thrown);
    await run(one);
    expect(heard).toEqual(['init', '0 7/0#0', 'abort 7/0', '0 7/1#0', 'commit 7/1']);
    expect(client.statistics.sent.bufferedBytes).toBe(0);
  });

  it.each<[string, (tx: Transaction) => unknown, ErrorCode]>([
    ['an unawaited send', (tx) => void tx.send('t', { value: 'v', partition: 9 }), 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['a send whose error is caught', (tx) => tx.send('t', { value: 1 } as never).catch(() => {}), 'INVALID_RECORD'],
    ['a record of a batch', (tx) => tx.sendBatch('t', [{ value: 'v' }, {} as never]), 'INVALID_RECORD'],
    ['a sendBatch without a list', (tx) => void tx.sendBatch('t', 'v' as never), 'INVALID_RECORD'],
    ['an enqueued record', (tx) => tx.enqueue('no such name', { value: 'v' }), 'INVALID_TOPIC_EXCEPTION'],
  ])('is aborted by the failure of %s', async (_name, write, code) => {
    expect(await run((tx) => one(tx).then(() => write(tx)))).toEqual(failure(code));
    expect(heard).toEqual(['init', '0 7/0#0', 'abort 7/0']);
  });

  it('resends a batch with the same sequence number, and never takes a new producer id', async () => {
    fates.batch.push('lost', 'NOT_LEADER_OR_FOLLOWER', 'OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(await run(one)).toEqual(failure('TRANSACTION_ABORTED'));
    fates.batch.push('held');
    expect(await run(one)).toEqual(failure('TRANSACTION_ABORTED', 'deliveryTimeoutMs'));
    expect(heard).toEqual(['init', '0 7/0#0', '0 7/0#0', '0 7/0#0', 'abort 7/0', '0 7/1#0', 'abort 7/1']);
    expect(brokers.calls('AllocateProducerId')).toEqual([]);
  });

  it('waits for interceptors and for room in its buffer', async () => {
    const interceptors = [(_topic: string, record: never, next: (record: never) => never) => brokers.pass(20).then(() => next(record))];
    producer = client.producer({ interceptors: interceptors as never, maxBufferedBytes: 80 });
    await run((tx) => {
      tx.enqueue('t', { value: 'v', partition: 0 });
      for (let sends = 0; sends < 3; sends++) void one(tx);
    });
    expect([heard.at(-1), client.statistics.sent.records]).toEqual(['commit 7/0', 4]);
  });

  it("excludes the producer's own sends, and the producer's flush does not wait for it to end", async () => {
    await run(async (tx) => {
      void one(tx);
      await producer.flush();
      await producer.send('t', { value: 'v', partition: 0 });
      throw new Error('mine');
    });
    expect(heard).toEqual(['init', '0 7/0#0', 'plain 0 70/0#0', 'abort 7/0']);
  });

  it('refuses writes once its function has ended', async () => {
    const tx = (await run((given) => given)) as Transaction;
    const refusal = failure('INVALID_TXN_STATE', 'has ended');
    expect([await outcome(one(tx)), await outcome(tx.sendBatch('t', []))]).toEqual([refusal, refusal]);
    expect(() => tx.enqueue('t', { value: 'v' })).toThrow(refusal);
    expect(() => tx.commitOffsets([])).toThrow(refusal);
    expect(heard).toEqual([]);
  });

  it('sends the last offsets that it was given, and is aborted if one is refused', async () => {
    const at = (offset: number) => ({ group: 'g', offsets: [{ topic: 't', partition: 1, offset }] });
    brokers.answer(Groups.method.commitOffsets, { results: [{}] });
    await run((tx) => [9, 3].map((offset) => tx.commitOffsets(at(offset))));
    expect(brokers.calls('CommitOffsets').map(({ request }) => request)).toMatchObject([
      { groupId: 'g', transaction: { transactionalId: 'job', producerId: '7' }, offsets: [{ partition: 1, offset: '3', rewind: true }] },
    ]);
    brokers.answer(Groups.method.commitOffsets, { results: [{ error: wire('UNKNOWN_MEMBER_ID') }] });
    expect(await run((tx) => tx.commitOffsets(at(4)))).toEqual(failure('UNKNOWN_MEMBER_ID'));
    const missing = { group: 'g', offsets: [{ topic: 't', partition: 9, offset: 0 }] };
    expect(await run((tx) => tx.commitOffsets(missing))).toEqual(failure('UNKNOWN_TOPIC_OR_PARTITION'));
    expect(heard).toEqual(['init', 'commit 7/0', 'abort 7/1', 'abort 7/2']);
  });

  it.each([
    [{ topic: 't', partition: 0, offset: 1 }, 'a record or a batch of a subscription'],
    [[undefined], 'a record or a batch of a subscription'],
    [{ groupId: 'g', offsets: [] }, 'is called group here'],
    [{ group: 'g', offsets: [{ topic: 't', partition: 0, offset: '1' }] }, 'offsets[0].offset must be a whole number'],
  ])('explains why the offsets %j are invalid', async (given, message) => {
    expect(await run((tx) => tx.commitOffsets(given as never))).toEqual(failure('INVALID_REQUEST', message));
  });
});

describe('the outcome', () => {
  it.each<[string, Partial<typeof fates>, ErrorCode, string[]]>([
    ['a timeout reported by a partition', { batch: ['INVALID_PRODUCER_EPOCH'] }, 'TRANSACTION_ABORTED', ['abort 7/0', '0 7/1#0']],
    [
      'a timeout reported at the commit',
      { end: ['lost', 'TRANSACTION_ABORTED'] },
      'TRANSACTION_ABORTED',
      ['commit 7/0', 'commit 7/0', 'abort 7/0', '0 7/1#0'],
    ],
    [
      'an expired id',
      { batch: ['INVALID_PRODUCER_ID_MAPPING'], end: ['INVALID_PRODUCER_ID_MAPPING'] },
      'TRANSACTION_ABORTED',
      ['abort 7/0', 'init 7/0', '0 8/0#0'],
    ],
    [
      'a revoked permission',
      { end: ['TRANSACTIONAL_ID_AUTHORIZATION_FAILED'] },
      'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
      ['commit 7/0', 'abort 7/0', '0 7/1#0'],
    ],
  ])('after %s is an abort, and the producer continues', async (_name, given, code, then) => {
    Object.assign(fates, given);
    expect([await run(one), await run(one)]).toEqual([failure(code), expect.objectContaining({ partition: 0 })]);
    expect(heard.slice(2, -1)).toEqual(then);
  });

  it.each<[Partial<typeof fates>, ErrorCode]>([
    [{ batch: ['INVALID_PRODUCER_EPOCH'], end: ['PRODUCER_FENCED'] }, 'PRODUCER_FENCED'],
    [{ end: ['PRODUCER_FENCED'] }, 'PRODUCER_FENCED'],
    [{ end: ['lost', 'PRODUCER_FENCED'] }, 'TRANSACTION_OUTCOME_UNKNOWN'],
    [{ end: ['NOT_COORDINATOR', 'PRODUCER_FENCED'] }, 'TRANSACTION_OUTCOME_UNKNOWN'],
  ])('after %j is %s, and no later transaction runs', async (given, code) => {
    Object.assign(fates, given);
    expect(await run(one)).toEqual(failure(code));
    expect(await run(() => 'ran')).toEqual(failure('PRODUCER_FENCED', "'job'"));
  });

  it.each<[Fate, string, string[]]>([
    [undefined, 'committed', ['commit 7/0']],
    ['TRANSACTION_ABORTED', 'aborted', ['commit 7/0', 'abort 7/0']],
  ])('that stays unknown is settled before the next transaction (%s)', async (fate, learned, calls) => {
    fates.end.push(...Array<Fate>(100).fill('lost'));
    const error = (await run(one)) as TransactionOutcomeUnknownError;
    expect(error).toBeInstanceOf(TransactionOutcomeUnknownError);
    expect(await outcome(error.outcome())).toEqual(failure('TRANSACTION_OUTCOME_UNKNOWN'));
    expect(await run(() => 'ran')).toEqual(failure('TRANSACTION_ABORTED', 'did not begin'));
    expect(new Set(heard.splice(0).slice(2))).toEqual(new Set(['commit 7/0']));
    fates.end.splice(0, 100, fate);
    await run(one);
    expect([heard, await error.outcome()]).toEqual([[...calls, '0 7/1#0', 'commit 7/1'], learned]);
  });

  it('of an unanswered abort is requested again before the next write', async () => {
    fates.end.push(...Array<Fate>(100).fill('lost'));
    expect(await run((tx) => one(tx).then(() => Promise.reject('mine')))).toBe('mine');
    heard.length = fates.end.length = 0;
    await run(one);
    expect(heard).toEqual(['abort 7/0', '0 7/1#0', 'commit 7/1']);
  });
});

describe('the transactional id', () => {
  it('is claimed by initTransactions, and renewed after a long pause but never during a transaction', async () => {
    producer = client.producer({ transactionalId: 'job', transactionTimeoutMs: 2 * IDLE_MS });
    await outcome(producer.initTransactions());
    await brokers.time.run(IDLE_MS);
    await run(async (tx) => {
      await one(tx);
      await brokers.pass(IDLE_MS);
      await producer.initTransactions();
    });
    expect(heard).toEqual(['init', 'init 7/0', '0 8/0#0', 'commit 8/0']);
  });

  it('is generated if none is given, and then fencing is not fatal', async () => {
    producer = client.producer();
    Object.assign(fates, { batch: ['PRODUCER_FENCED'], end: ['PRODUCER_FENCED'] });
    expect(await run(one)).toEqual(failure('TRANSACTION_ABORTED'));
    await run(one);
    expect(heard.slice(3)).toEqual(['init', '0 8/0#0', 'commit 8/0']);
    expect(brokers.calls('InitProducer')[0]?.request).toEqual({
      transactionalId: expect.stringMatching(/^flotilla-[0-9a-f]{32}$/),
      transactionTimeoutMs: 60_000,
    });
  });

  it('needs idempotence, and a timeout in whole milliseconds', async () => {
    expect(() => client.producer({ transactionalId: 'job', acks: 'leader' })).toThrow(failure('INVALID_REQUIRED_ACKS'));
    expect(() => client.producer({ transactionalId: '' })).toThrow(failure('INVALID_REQUEST', 'transactionalId'));
    expect(() => client.producer({ transactionTimeoutMs: '60s' as never })).toThrow(failure('INVALID_REQUEST', 'milliseconds'));
    await expect(client.producer({ idempotent: false }).transaction(one)).rejects.toEqual(failure('INVALID_REQUIRED_ACKS'));
    await expect(producer.transaction(undefined as never)).rejects.toEqual(failure('INVALID_REQUEST', 'a function'));
  });
});

describe('transactions of one producer', () => {
  it('run sequentially, and an aborted one leaves the queue', async () => {
    const leaving = new AbortController();
    const calls = [undefined, leaving.signal, undefined].map((signal) => producer.transaction(one, { signal }));
    leaving.abort();
    expect(await outcome(Promise.allSettled(calls))).toMatchObject([
      { status: 'fulfilled' },
      { reason: { code: 'ABORTED' } },
      { status: 'fulfilled' },
    ]);
    expect(heard).toEqual(['init', '0 7/0#0', 'commit 7/0', '0 7/1#0', 'commit 7/1']);
  });

  it('wait in a bounded queue', async () => {
    for (let calls = 0; calls <= MAX_WAITING_TRANSACTIONS; calls++) void producer.transaction(() => never);
    await expect(producer.transaction(one)).rejects.toEqual(failure('THROTTLING_QUOTA_EXCEEDED'));
  });

  it('fail with an explanation if nested, and neither commits', async () => {
    expect(await run(() => producer.transaction(one))).toEqual(failure('INVALID_TXN_STATE', 'nested'));
    expect(await run((tx) => one(tx).then(() => producer.transaction(one)))).toEqual(failure('TRANSACTION_ABORTED', 'nested'));
    await brokers.time.run(1_000);
    expect(heard).toEqual(['init', '0 7/0#0', 'abort 7/0']);
  });

  it.each<[ErrorCode, number | undefined]>([
    ['TRANSACTION_ABORTED', undefined],
    ['ABORTED', 1_000],
  ])('end with %s even if their function hangs, and its later sends are dropped', async (code, signalMs) => {
    const controller = new AbortController();
    if (signalMs) void brokers.pass(signalMs).then(() => controller.abort());
    let hanging: Transaction | undefined;
    const work = (tx: Transaction) => {
      hanging = tx;
      return one(tx).then(() => never);
    };
    expect(await run(work, controller.signal)).toEqual(failure(code));
    expect(hanging?.signal.aborted).toBe(true);
    void one(hanging!);
    if (!signalMs) expect(await outcome(one(hanging!))).toEqual(failure(code, 'took longer'));
    await run(one);
    expect(heard).toEqual(['init', '0 7/0#0', 'abort 7/0', '0 7/1#0', 'commit 7/1']);
  });

  it('ignore their signal once the commit is requested', async () => {
    const controller = new AbortController();
    brokers.answer(Transactions.method.endTransaction, async () => {
      controller.abort();
      await brokers.pass(10);
      return answer(undefined, 7n, 1);
    });
    expect(await run((tx) => one(tx).then(() => 'done'), controller.signal)).toBe('done');
  });

  it('finish during close, and those left at the deadline are aborted', async () => {
    const calls = Promise.allSettled([one, (tx: Transaction) => one(tx).then(() => never), one].map((work) => producer.transaction(work)));
    await outcome(producer.close({ deadlineMs: 1_000 }));
    expect(await calls).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'CLOSED' } }, { reason: { code: 'CLOSED' } }]);
    expect(heard).toEqual(['init', '0 7/0#0', 'commit 7/0', '0 7/1#0', 'abort 7/1']);
    await expect(producer.transaction(one)).rejects.toEqual(failure('CLOSED'));
  });

  it('have an unknown outcome if their commit is in flight at the close deadline', async () => {
    brokers.answer(Transactions.method.endTransaction, () => never);
    const [call] = await Promise.all([
      producer.transaction(one).catch((error: unknown) => error),
      outcome(producer.close({ deadlineMs: 500 })),
    ]);
    expect(call).toEqual(failure('TRANSACTION_OUTCOME_UNKNOWN'));
  });
});

describe("a commit in doubt releases a subscription's partitions", () => {
  let events: string[];
  let isAnswered: boolean;
  beforeEach(async () => {
    events = [];
    isAnswered = false;
    brokers.answer(Groups.method.findCoordinator, { coordinator: { brokerId: 1, address: 'b1:9400' } });
    brokers.answer(Groups.method.commitOffsets, {});
    brokers.answer(Transactions.method.endTransaction, () => (isAnswered ? { producer: { producerId: 7n, epoch: 9 } } : never));
    // This is a mock of a subscription's record.
    const reserved = { commit: { group: 'g', memberId: 'm', memberEpoch: 1, offsets: [] }, release: () => void events.push('released') };
    const record = { ack: () => void events.push('acknowledged'), offsetSource: { reserve: async () => reserved } };
    expect(await run((tx) => tx.commitOffsets(record))).toEqual(failure('TRANSACTION_OUTCOME_UNKNOWN'));
    expect(events).toEqual([]);
  });

  it('once the coordinator is back, even if the producer is idle', async () => {
    isAnswered = true;
    await brokers.time.run(5_000);
    expect(events).toEqual(['acknowledged', 'released']);
  });

  it('when the producer closes', async () => {
    await brokers.settle(producer.close({ deadlineMs: 100 }));
    expect(events).toEqual(['released']);
  });
});
