/** Checks that real connections from misbehaving clients end quickly, and do not affect other clients. */

import { once } from 'node:events';
import { connect } from 'node:tls';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { STALLED_MS } from '../../src/base/request-memory.ts';
import { Account, Quotas } from '../../src/broker/access/quotas/quotas.ts';
import type { Partition } from '../../src/broker/partition/partition.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { fetch } from '../../src/kafka/api/fetch.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { KafkaProtocol } from '../../src/kafka/protocol.ts';
import { KafkaSession } from '../../src/kafka/session.ts';
import type { Ports, PortsOptions } from '../../src/port/port.ts';
import { batch, openPartition } from '../broker/batches.ts';
import { FakeReplica } from '../broker/fake-replica.ts';
import { contextOf, loginsOf } from '../broker/handlers.ts';
import { ManualEnvironment } from '../broker/manual-environment.ts';
import { Caller, portWith, Received } from '../port/echo-protocol.ts';
import { brokerTls, settingsOf } from '../port/secured.ts';
import { testCertificates } from '../security/certificates.ts';
import { frameOf } from './caller.ts';

const MAX_REQUEST_BYTES = 1 << 20;

let ports: Ports;
let port: number;
let protocols: PortsOptions['protocols'];
let log: Received;
let environment: ManualEnvironment;
let partitions: Partition[];
/** Fetches whose records are still held. */
let fetches: ReadonlySet<unknown>;
/** Counts the successful requests of an API. */
let counted: (api: string) => number | undefined;

async function open(...settings: string[]): Promise<void> {
  log = new Received();
  partitions = [];
  environment = new ManualEnvironment();
  const broker = contextOf(partitions, environment, [
    'listeners=MIXED://127.0.0.1:0',
    `socket.request.max.bytes=${MAX_REQUEST_BYTES}`,
    ...settings,
  ]);
  fetches = broker.fetchLoad.streams;
  counted = (api) => broker.requests.methods.get(`Kafka/${api}`)?.succeeded;
  const operations = Promise.resolve({ broker, logins: loginsOf(broker) } as unknown as ServedOperations);
  protocols = ({ name }) => [new KafkaProtocol({ listener: name, operations, log })];
  ({ ports, port } = await portWith({ log, protocols }));
}

beforeEach(() => open());
afterEach(() => ports.close(0));

function framed(message: Buffer, length = message.length): string {
  const head = Buffer.alloc(4);
  head.writeInt32BE(length);
  return Buffer.concat([head, message]).toString('latin1');
}

const asks = (correlationId: number) => framed(frameOf(apiVersions, 0, { correlationId, clientId: 'test' }, {}));
const answerTo = (correlationId: number) => Buffer.of(0, 0, 0, correlationId).toString('latin1');

function sends(correlationId: number): string {
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: [batch(1)] }] }];
  return framed(frameOf(produce, 3, { correlationId, clientId: 'test' }, { acks: -1, timeoutMs: 0, topicData }));
}

/** Builds a request with a valid header. */
function request(key: number, version: number, ...rest: readonly number[]): Buffer {
  return Buffer.concat([Buffer.of(0, key, 0, version, 0, 0, 0, 9, 0xff, 0xff), Buffer.from(rest)]);
}

it.each([
  ['an oversized frame', framed(Buffer.alloc(8), MAX_REQUEST_BYTES + 1)],
  ['an unknown API key', framed(request(99, 0))],
  ['an unknown version', framed(request(3, 99))],
  ['an array that is longer than its request', framed(request(3, 1, 0x7f, 0xff, 0xff, 0xff))],
  ['a string that is longer than its request', framed(request(3, 1, 0, 0, 0, 1, 0x7f, 0xff, 1))],
  ['a truncated request', framed(request(0, 3, 0xff))],
  ['an empty request', framed(Buffer.alloc(0))],
  ['garbage', '\0\0\0\x10'.padEnd(40, '\x81\x07')],
])('%s closes the connection after the earlier responses, and repeats are logged only once', async (_what, said) => {
  const other = new Caller(port, asks(1));
  await other.hears(answerTo(1));
  for (let i = 0; i < 3; i++) expect(await new Caller(port, asks(2) + said).closed).toContain(answerTo(2));
  expect(log.lines.map(([event]) => event)).toEqual(['kafka-connection.refused']);
  other.socket.write(asks(3), 'latin1');
  await other.hears(answerTo(3));
});

it('a partial frame waits for the rest, and is dropped silently if the client disconnects', async () => {
  const said = asks(1);
  const caller = new Caller(port, said.slice(0, 7));
  await new Promise((resolve) => setTimeout(resolve, 20));
  caller.socket.write(said.slice(7), 'latin1');
  await caller.hears(answerTo(1));
  caller.socket.end(said.slice(0, 7), 'latin1');
  await caller.closed;
  expect(log.lines).toEqual([]);
});

it('an unfinished request times out with a logged reason, and one with an unknown API key also closes its connection', async () => {
  await ports.close(0);
  await open('connections.max.idle.ms=1000');
  await new Caller(port, asks(1).slice(0, 7)).closed;
  expect(log.lines).toMatchObject([['kafka-connection.refused', { why: expect.stringContaining('The rest of a request never arrived') }]]);
  await new Caller(port, framed(request(99, 0), 1_000)).closed;
});

it('stops reading from a client that never reads, and still answers other clients', async () => {
  const deaf = new Caller(port);
  deaf.socket.pause();
  const many = Buffer.from(asks(1).repeat(5_000), 'latin1');
  let taken = 0;
  const push = (): void => {
    deaf.socket.write(many, (error) => {
      taken += many.length;
      if (!error) push();
    });
  };
  push();
  // The broker must stop reading at some point. Otherwise this loop never ends.
  for (let before = -1; before !== taken;) {
    before = taken;
    await new Promise((resolve) => setTimeout(resolve, 300));
  }
  const other = new Caller(port, asks(2));
  await other.hears(answerTo(2));
  deaf.socket.destroy();
});

it('keeps reading after a burst of requests that get no response', async () => {
  const unanswered = framed(frameOf(produce, 3, { correlationId: 0, clientId: 'test' }, { acks: 0, timeoutMs: 0, topicData: [] }));
  const caller = new Caller(port, unanswered.repeat(500));
  await vi.waitUntil(() => counted('Produce') === 500, 20_000);
  caller.socket.write(asks(7), 'latin1');
  await caller.hears(answerTo(7));
  caller.socket.end(unanswered.repeat(500), 'latin1');
  await caller.closed;
  expect(counted('Produce')).toBe(1000);
});

it('appends what a throttled client sent with acks=0 before it left', async () => {
  const account = new Account('producer_byte_rate', 1000);
  account.take(1000, environment.monotonicMs());
  const quota = vi.spyOn(Quotas.prototype, 'accountOf').mockReturnValue(account);
  onTestFinished(() => quota.mockRestore());
  const unanswered = framed(frameOf(produce, 3, { correlationId: 0, clientId: 'test' }, { acks: 0, timeoutMs: 0, topicData: [] }));
  const caller = new Caller(port, unanswered.repeat(5));
  caller.socket.end();
  await vi.waitUntil(() => quota.mock.calls.length > 0, { interval: 1 });
  // By the time this response arrives, the broker has seen the other connection close.
  await new Caller(port, asks(1)).hears(answerTo(1));
  environment.advance(1000);
  await caller.closed;
  expect(counted('Produce')).toBe(5);
});

it('carries out every request with acks=0 that arrived over TLS before the client left', async () => {
  const { ca, broker } = await testCertificates();
  const tls = await brokerTls(settingsOf(broker, ca));
  const secure = await portWith({ log, protocols, tls: () => tls.serving('SSL') });
  onTestFinished(() => secure.ports.close(0));
  const socket = connect({ host: '127.0.0.1', port: secure.port, ca });
  socket.write(asks(1), 'latin1');
  await once(socket, 'data');
  const unanswered = framed(frameOf(produce, 3, { correlationId: 0, clientId: 'test' }, { acks: 0, timeoutMs: 0, topicData: [] }));
  await once(socket.end(unanswered.repeat(3_000), 'latin1'), 'close');
  await expect.poll(() => counted('Produce'), { timeout: 20_000 }).toBe(3_000);
});

/** A Produce request of 600 kB, for a topic that does not exist. */
function large(correlationId: number): string {
  const topicData = [{ name: 'none', partitionData: [{ index: 0, records: [new Uint8Array(600_000)] }] }];
  return framed(frameOf(produce, 3, { correlationId, clientId: 'test' }, { acks: 1, timeoutMs: 0, topicData }));
}

it('large requests wait while stalled ones fill the shared memory, small ones pass, and stalled ones are evicted', async () => {
  await ports.close(0);
  await open('flotilla.kafka.memory.bytes=1MiB');
  const stalled = [0, 1].map(() => new Caller(port, asks(1) + large(2).slice(0, 500_000)));
  await Promise.all(stalled.map((caller) => caller.hears(answerTo(1))));
  await new Caller(port, asks(3)).hears(answerTo(3));
  const waiting = new Caller(port, asks(4) + large(77));
  await waiting.hears(answerTo(4));
  for (let round = 0; round < 20; round++) await new Caller(port, asks(5)).hears(answerTo(5));
  expect(counted('Produce')).toBeUndefined();
  environment.advance(STALLED_MS);
  await Promise.all([waiting.hears(answerTo(77)), ...stalled.map(({ closed }) => closed)]);
  expect(log.lines).toMatchObject([['kafka-connection.refused', { why: expect.stringContaining('flotilla.kafka.memory.bytes') }]]);
});

it('answers all large requests of many connections that together exceed the shared memory', async () => {
  await ports.close(0);
  await open('flotilla.kafka.memory.bytes=1MiB');
  const callers = Array.from({ length: 12 }, () => new Caller(port, large(1) + asks(2) + large(3) + large(77)));
  await Promise.all(callers.map((caller) => caller.hears(answerTo(77))));
  expect(log.lines).toEqual([]);
});

const producesNothing = (correlationId: number) =>
  framed(frameOf(produce, 3, { correlationId, clientId: 'test' }, { acks: 1, timeoutMs: 0, topicData: [] }));

it.each([
  ['Produce', 100, producesNothing, 2000],
  ['ApiVersions', 1, asks, 2002],
])(
  'takes %s requests of a connection %i at a time, even if one read brings more, and answers them all',
  async (api, atMost, sends, all) => {
    const { receive } = KafkaSession.prototype;
    let most = 0;
    const spy = vi.spyOn(KafkaSession.prototype, 'receive').mockImplementation(function (this: KafkaSession, frame) {
      receive.call(this, frame);
      most = Math.max(most, this.pending);
    });
    onTestFinished(() => spy.mockRestore());
    // Uses two connections, since each read overwrites what the other has not copied.
    const callers = [new Caller(port, asks(1)), new Caller(port, asks(1))];
    await Promise.all(callers.map((caller) => caller.hears(answerTo(1))));
    for (const [at, { socket }] of callers.entries()) socket.write(sends(2).repeat(999) + sends(250 + at), 'latin1');
    await Promise.all(callers.map((caller, at) => caller.hears(answerTo(250 + at))));
    expect([most, counted(api)]).toEqual([atMost, all]);
  },
);

it('does not read a connection whose batch waits, keeps it open however long that takes, and serves the others', async () => {
  await ports.close(0);
  await open('flotilla.produce.max.batches.in.flight=4', 'connections.max.idle.ms=1000');
  const replica = new FakeReplica();
  partitions.push(await openPartition(replica, environment));
  using received = vi.spyOn(KafkaSession.prototype, 'receive');
  const flooding = new Caller(port, sends(1).repeat(99) + sends(222));
  await vi.waitUntil(() => replica.lastIndex === 4, 20_000);
  const quiet = new Caller(port, sends(1) + sends(233));
  await vi.waitUntil(() => replica.lastIndex === 6, 20_000);
  expect(received).toHaveBeenCalledTimes(4 + 1 + 2);
  // An idle connection that began later is closed first.
  expect(await new Caller(port, asks(3)).closed).toContain(answerTo(3));
  const committing = setInterval(() => replica.commitTo(replica.lastIndex), 1);
  onTestFinished(() => clearInterval(committing));
  await Promise.all([flooding.hears(answerTo(222)), quiet.hears(answerTo(233))]);
  await vi.waitUntil(() => counted('Produce') === 102, 20_000);
  expect([replica.lastIndex, log.lines]).toEqual([102, []]);
});

/** A client whose batches wait until the replica commits them. `atEnd` runs right after they are sent. */
async function waitingProducer(correlationIds: number[], atEnd?: (caller: Caller) => void) {
  const replica = new FakeReplica();
  partitions.push(await openPartition(replica, environment));
  const frames = correlationIds.map(sends);
  const caller = new Caller(port, frames.join(''));
  atEnd?.(caller);
  await vi.waitUntil(() => replica.lastIndex === frames.length, 20_000);
  return { caller, commit: (index: number) => replica.commitTo(index) };
}

it('closes an idle connection whose last request took longer than the idle time', async () => {
  await ports.close(0);
  await open('connections.max.idle.ms=1000');
  const { caller, commit } = await waitingProducer([222]);
  // Its idle time has passed once a connection that began later is closed.
  await new Caller(port, asks(3)).closed;
  commit(1);
  expect(await caller.closed).toContain(answerTo(222));
});

it('answers the batches of a client that has closed its sending side, and then closes the connection', async () => {
  const { caller, commit } = await waitingProducer([222, 233], ({ socket }) => socket.end());
  // The broker has seen the end once it has answered a connection that began later.
  await new Caller(port, asks(3)).hears(answerTo(3));
  commit(1);
  await caller.hears(answerTo(222));
  commit(2);
  expect(await caller.closed).toContain(answerTo(233));
});

/** A client that sends 60 fetches of 900 kB each, and reads no response. */
async function stalledConsumer(clientId = 'test'): Promise<Caller> {
  const replica = new FakeReplica();
  const partition = await openPartition(replica, new ManualEnvironment());
  partitions.push(partition);
  await partition.produce(batch(1, { value: 'v'.repeat(900_000) }), { acks: 'none', leaderEpoch: 0, deadlineMs: 1_000 });
  replica.commitTo(replica.lastIndex);
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }];
  const asked = { maxWaitMs: 0, minBytes: 1, maxBytes: 1, isolationLevel: 0, topics };
  const caller = new Caller(port, framed(frameOf(fetch, 4, { correlationId: 1, clientId }, asked)).repeat(60));
  caller.socket.removeAllListeners('data').pause();
  onTestFinished(() => void caller.socket.destroy());
  await vi.waitUntil(() => fetches.size > 0, 20_000);
  return caller;
}

it('stops reading records for a client that reads no responses, and resumes when the client does', async () => {
  const { socket } = await stalledConsumer();
  expect(fetches.size).toBeLessThan(3);
  socket.resume();
  await vi.waitUntil(() => counted('Fetch') === 60 && fetches.size === 0, 20_000);
});

it('a client that reads no responses counts as idle', async () => {
  await ports.close(0);
  await open('connections.max.idle.ms=1000');
  await stalledConsumer();
  await vi.waitUntil(() => fetches.size === 0, 20_000);
});

/**
 * Stalls two consumers on a broker that has memory for one response.
 * @param clientId identifies their sessions. A closed connection of an earlier test may still pass requests to its own session.
 */
async function exhaustResponseMemory(clientId: string) {
  await ports.close(0);
  await open('flotilla.kafka.memory.bytes=1MiB');
  using received = vi.spyOn(KafkaSession.prototype, 'receive');
  const consumers = [await stalledConsumer(clientId), await stalledConsumer(clientId)];
  const call = received.mock.calls.findIndex(([frame]) => frame.includes(clientId));
  return { consumers, session: received.mock.contexts[call] as KafkaSession };
}

it('is short of memory while clients leave too many responses unread, and recovers when they leave', async () => {
  const { consumers, session } = await exhaustResponseMemory('leaving');
  await vi.waitUntil(() => session.responseMemory?.room !== 'ample', 20_000);
  for (const { socket } of consumers) socket.destroy();
  await vi.waitUntil(() => session.responseMemory?.room === 'ample', 20_000);
});

it('closes clients that leave responses unread while others get no records for lack of memory', async () => {
  const { session } = await exhaustResponseMemory('evicted');
  await vi.waitUntil(() => {
    environment.advance(STALLED_MS);
    return log.lines.length > 0;
  }, 20_000);
  expect(log.lines).toEqual([['kafka-connection.refused', expect.objectContaining({ why: expect.stringContaining('memory.bytes') })]]);
  expect(session.responseMemory?.room).toBe('ample');
});
