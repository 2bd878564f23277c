/** Floods brokers with Kafka Produce requests of one record each. It runs in its own thread, so that the caller's clients stay quick. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { produce } from '../src/kafka/api/produce.ts';
import { crc32c } from '../src/platform/crc32c.ts';
import { BatchBuilder } from '../src/record/builder.ts';
import { frameOf } from './kafka/caller.ts';

export interface FloodTarget {
  readonly host: string;
  readonly port: number;
  readonly partition: number;
}

export interface Flood {
  readonly topic: string;
  /** The connections are spread evenly over these. */
  readonly targets: readonly FloodTarget[];
  readonly connections: number;
  /** The requests that each connection keeps in flight. */
  readonly inFlight: number;
  readonly recordBytes: number;
  readonly sendMs: number;
  /** How long to wait for the remaining responses after that. Requests without one have failed. */
  readonly drainMs: number;
}

export interface Flooded {
  acknowledged: number;
  failed: number;
  seconds: number;
}

const VERSION = 3;
/** The position of the error code in a response of that version, without the topic's name. */
const ERROR_CODE_AT = 22;
const REQUEST_TIMEOUT_MS = 30_000;

export async function flood(options: Flood): Promise<Flooded> {
  const worker = new Worker(new URL(import.meta.url), { workerData: { flood: options } });
  const [flooded] = await once(worker, 'message');
  await worker.terminate();
  return flooded;
}

function requestOf({ topic, recordBytes }: Flood, { partition }: FloodTarget): Buffer {
  const builder = new BatchBuilder({ crc32c });
  builder.append(null, new Uint8Array(recordBytes), [], Date.now());
  const topicData = [{ name: topic, partitionData: [{ index: partition, records: [builder.build()] }] }];
  const frame = frameOf(produce, VERSION, { correlationId: 1, clientId: 'flood' }, { acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData });
  const length = Buffer.alloc(4);
  length.writeInt32BE(frame.length);
  return Buffer.concat([length, frame]);
}

/** Resolves when the socket has closed. `requests` holds as many requests as may be in flight. */
function keepFull(socket: Socket, requests: Buffer, { topic, inFlight }: Flood, untilMs: number, flooded: Flooded): Promise<void> {
  let unanswered = 0;
  let received: Buffer = Buffer.alloc(0);
  const refill = (): void => {
    if (performance.now() < untilMs) {
      socket.write(requests.subarray((unanswered * requests.length) / inFlight));
      unanswered = inFlight;
    } else if (unanswered === 0) socket.destroy();
  };
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 4 && received.length >= 4 + received.readInt32BE(0)) {
      flooded[received.readInt16BE(ERROR_CODE_AT + topic.length) === 0 ? 'acknowledged' : 'failed']++;
      unanswered--;
      received = received.subarray(4 + received.readInt32BE(0));
    }
    refill();
  });
  refill();
  return new Promise((resolve) => {
    const closed = (): void => {
      flooded.failed += unanswered;
      resolve();
    };
    if (socket.closed) closed();
    else socket.once('close', closed);
  });
}

async function run(options: Flood): Promise<Flooded> {
  const { targets, connections, inFlight, sendMs, drainMs } = options;
  const requests = targets.map((target) => Buffer.concat(Array(inFlight).fill(requestOf(options, target))));
  const sockets = Array.from({ length: connections }, (_, at) => {
    const { host, port } = targets[at % targets.length] as FloodTarget;
    return connect({ host, port, noDelay: true }).on('error', () => {});
  });
  const flooded = { acknowledged: 0, failed: 0, seconds: 0 };
  const startMs = performance.now();
  setTimeout(() => sockets.map((socket) => socket.destroy()), sendMs + drainMs);
  await Promise.all(
    sockets.map((socket, at) => keepFull(socket, requests[at % targets.length] as Buffer, options, startMs + sendMs, flooded)),
  );
  return { ...flooded, seconds: (performance.now() - startMs) / 1000 };
}

if (!isMainThread && workerData?.flood !== undefined) parentPort?.postMessage(await run(workerData.flood));
