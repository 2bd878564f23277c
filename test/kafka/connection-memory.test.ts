/** The memory that Kafka connections share is free again when their requests are done, however they ended. */

import { expect, it, onTestFinished } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { LAPSE_MS } from '../../src/kafka/connection.ts';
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
  const environment = new ManualEnvironment();
  const broker = contextOf([], environment, settings);
  const operations = Promise.resolve({ broker, logins: loginsOf(broker) } as unknown as ServedOperations);
  const ports = await openPorts({
    listeners: broker.config.listeners,
    protocols: ({ name }) => [new KafkaProtocol({ listener: name, operations, log: silentLogger })],
    log: silentLogger,
  });
  onTestFinished(() => ports.close(0));
  return {
    environment,
    dial: (said: string, listener = 'A') => new Caller(Number(ports.addresses.get(listener)?.split(':')[1]), said),
    usedBytes: () => expect.poll(() => broker.admission.memory.usedBytes, { interval: 2, timeout: 10_000 }),
  };
}

it('connections that stay open hold nothing once their requests are answered', async () => {
  const { dial, usedBytes } = await open();
  const callers = Array.from({ length: 3 }, () => dial(large(1) + large(77)));
  await Promise.all(callers.map((caller) => caller.hears('\0\0\0\x4d')));
  await usedBytes().toBe(0);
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
  await usedBytes().toBe(0);
});

it('all listeners count against one limit', async () => {
  const { dial, usedBytes } = await open();
  const request = large(1);
  for (const listener of ['A', 'B']) dial(request.slice(0, 1_000), listener);
  await usedBytes().toBe(2 * (request.length - 4));
});

it('clients that stop after the start of a large request give its memory to others, and are served when they go on', async () => {
  const { environment, dial, usedBytes } = await open();
  const request = large(77);
  const stopped = [dial(request.slice(0, 1_000)), dial(request.slice(0, 1_000))];
  await usedBytes().toBe(2 * (request.length - 4));
  const other = dial(request);
  environment.advance(LAPSE_MS);
  await other.hears('\0\0\0\x4d');
  await usedBytes().toBeLessThan(20_000);
  for (const { socket } of stopped) socket.write(request.slice(1_000), 'latin1');
  await Promise.all(stopped.map((caller) => caller.hears('\0\0\0\x4d')));
  await usedBytes().toBe(0);
});
