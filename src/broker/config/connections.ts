/** Settings for clients' connections. */

import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

/**
 * The size of the largest request. The first byte of a request's 32-bit length is then at most 0x06, which distinguishes Kafka's protocol
 * from the other protocols on the same port.
 */
const MAX_REQUEST_BYTES = 0x06_ff_ff_ff;
const connectionLimit = { type: 'int', default: String(INT32_MAX), min: 0, max: INT32_MAX, dynamic: true } as const;

export const connectionKeys = [
  {
    key: 'socket.request.max.bytes',
    field: 'maxRequestBytes',
    type: 'bytes',
    default: '100MiB',
    min: 1024,
    max: MAX_REQUEST_BYTES,
    isBound: true,
    dynamic: true,
    doc: 'Maximum size in bytes of a request from a Kafka client. The broker closes a connection that sends a larger request.',
  },
  {
    key: 'connections.max.idle.ms',
    field: 'maxIdleMs',
    type: 'duration',
    default: '10m',
    min: 1000,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How long a connection from a Kafka client, or a new connection that has sent nothing, may be idle before the broker closes it.',
  },
  {
    key: 'max.connections',
    field: 'max',
    ...connectionLimit,
    doc: 'Maximum number of connections from clients to the broker, in all protocols. Brokers, probes and administrators can connect beyond it. If the broker has separate listeners for brokers and for clients, only those for clients count.',
  },
  {
    key: 'max.connections.per.ip',
    field: 'maxPerAddress',
    ...connectionLimit,
    doc: 'Maximum number of connections from one IP address. It covers the same connections as max.connections.',
  },
  {
    key: 'max.connections.per.ip.overrides',
    type: 'list',
    default: undefined,
    pattern: /^([^,]+:\d+(\s*,[^,]+:\d+)*)?$/,
    dynamic: true,
    doc: 'Limits that replace max.connections.per.ip for some addresses or host names, such as app.example.com:100,10.0.0.7:200.',
  },
  {
    key: 'flotilla.kafka.memory.bytes',
    field: 'memoryBytes',
    type: 'bytes',
    default: '256MiB',
    followsMemory: true,
    min: 1024 * 1024,
    dynamic: true,
    doc: 'Memory for the pending requests of all Kafka connections, gRPC produce streams and large HTTP bodies together. When it is full, large requests wait for their turn. The same amount is allowed for responses to Kafka clients. Beyond that, Fetch responses shrink, and at 1.5 times that they wait. Fetch sessions may take half as much.',
  },
  {
    key: 'flotilla.produce.max.batches.in.flight',
    field: 'maxBatchesInFlight',
    type: 'int',
    default: '512',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'Number of produced batches, from all clients together, that may wait to be committed. Beyond it, connections take turns and are not read meanwhile. Raise it if the brokers are far apart.',
  },
  {
    key: 'flotilla.produce.max.pause.ms',
    field: 'maxPauseMs',
    type: 'duration',
    default: '500ms',
    min: 0,
    max: 10_000,
    dynamic: true,
    doc: "The longest pause that the broker asks of a Java producer with hundreds of small batches in flight, so that its next batches grow. The producer's metrics show it as throttle time. 0 turns the pauses off.",
  },
] as const satisfies readonly ConfigKey[];

/** The broker's limits on client connections: their number (`max`), their idle time, and the size and memory of their requests. */
export type ConnectionConfig = ReturnType<typeof connectionConfig>;

export function connectionConfig(parsed: ParsedSettings) {
  const entries = readerOf(connectionKeys, parsed)('max.connections.per.ip.overrides') ?? [];
  const overrides = entries.map((entry): [string, number] => {
    const colon = entry.lastIndexOf(':');
    return [entry.slice(0, colon).trim(), Number(entry.slice(colon + 1))];
  });
  const maxByHost: ReadonlyMap<string, number> = new Map(overrides);
  return { ...fieldsOf(connectionKeys, parsed), maxByHost };
}
