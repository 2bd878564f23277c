/** The memory that Kafka connections share is free again when their requests are done, however they ended. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { RequestMemory } from '../../src/base/request-memory.ts';
import type { BrokerOperations } from '../../src/broker/operations/broker-operations.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { KafkaProtocol } from '../../src/kafka/protocol.ts';
import { openPorts } from '../../src/port/port.ts';
import { contextOf, loginsOf } from '../broker/handlers.ts';
import { ManualEnvironment } from '../broker/manual-environment.ts';
import { Caller } from '../port/echo-protocol.ts';
import { frameOf } from './caller.ts';

/** A Produce request of 600 kB with its length prefix, for a topic that does not exist. */
function large(correlationId: number, acks = 1): string {
  const topicData = [{ name: 'none', partitionData: [{ index: 0, records: [new Uint8Array(600_000)] }] }];
  const frame = frameOf(produce, 3, { correlationId, clientId: 'test' }, { acks, timeoutMs: 0, topicData });
  const length = Buffer.alloc(4);
  length.writeInt32BE(frame.length);
  return Buffer.concat([length, frame]).toString('latin1');
}

async function open() {
  const settings = ['listeners=A://127.0.0.1:0,B://127.0.0.1:0', 'inter.broker.listener.name=A', 'flotilla.kafka.memory.bytes=1MiB'];
  const broker = contextOf([], new ManualEnvironment(), settings);
  const operations = Promise.resolve({ broker, logins: loginsOf(broker) } as unknown as BrokerOperations);
  const ports = await openPorts({
    listeners: broker.config.listeners,
    protocols: ({ name }) => [new KafkaProtocol({ listener: name, operations, log: silentLogger })],
    log: silentLogger,
  });
  const opened = vi.spyOn(RequestMemory.prototype, 'open');
  onTestFinished(() => {
    opened.mockRestore();
    return ports.close(0);
  });
  const memories = () => [...new Set(opened.mock.contexts as RequestMemory[])];
  return {
    dial: (said: string, listener = 'A') => new Caller(Number(ports.addresses.get(listener)?.split(':')[1]), said),
    usedBytes: () => expect.poll(() => memories().map(({ usedBytes }) => usedBytes), { interval: 2, timeout: 10_000 }),
  };
}

it('connections that stay open hold nothing once their requests are answered', async () => {
  const { dial, usedBytes } = await open();
  const callers = Array.from({ length: 3 }, () => dial(large(1) + large(77)));
  await Promise.all(callers.map((caller) => caller.hears('\0\0\0\x4d')));
  await usedBytes().toEqual([0]);
});

it.each([
  ['leave in the middle of a request', large(1).slice(0, 100_000)],
  ['send a malformed request', large(1).slice(0, 18).padEnd(large(1).length, '\x7f')],
  ['are closed for a refused batch with acks=0', large(1, 0)],
])('clients that %s leave nothing counted', async (_, said) => {
  const { dial, usedBytes } = await open();
  const callers = Array.from({ length: 6 }, () => dial(said));
  for (const { socket } of callers) socket.end();
  await Promise.all(callers.map(({ closed }) => closed));
  await usedBytes().toEqual([0]);
});

it('all listeners count against one limit', async () => {
  const { dial, usedBytes } = await open();
  const request = large(1);
  for (const listener of ['A', 'B']) dial(request.slice(0, 1_000), listener);
  await usedBytes().toEqual([2 * (request.length - 4)]);
});
