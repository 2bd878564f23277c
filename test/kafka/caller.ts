/** A client that speaks Kafka's protocol to a simulated broker. It sends the given request in the given version, and never retries. */

import { countReferences } from '../../src/base/counted-buffers.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import type { Api, ApiDefinition } from '../../src/kafka/api.ts';
import { KafkaSession, type SessionOptions } from '../../src/kafka/session.ts';
import type { Read, Type, Written } from '../../src/kafka/wire/codec.ts';
import { WireReader } from '../../src/kafka/wire/reader.ts';
import { WireWriter } from '../../src/kafka/wire/writer.ts';
import type { SimWorld } from '../broker/sim-world.ts';

type World = Pick<SimWorld, 'cluster' | 'settle'>;
type SharedLimits = Pick<SessionOptions, 'waitingSlots'>;
type AnyType = Type<unknown, never>;

export class KafkaCaller {
  readonly session: KafkaSession;
  /** Why the broker ended the connection. */
  failure: unknown;
  readonly #world: World;
  readonly #waiting = new Map<number, (frame: Buffer) => void>();
  readonly #clientId: string;
  #sent = 0;

  private constructor(world: World, operations: ServedOperations, clientId: string, limits: SharedLimits = {}) {
    this.#world = world;
    this.#clientId = clientId;
    this.session = new KafkaSession({
      ...limits,
      operations,
      listener: 'CLIENT',
      host: '10.0.0.1',
      sendResponse: (parts, sent) => {
        const frame = Buffer.concat(parts);
        sent();
        this.#waiting.get(frame.readInt32BE(4))?.(frame);
      },
      failed: (error) => {
        this.failure = error;
      },
    });
  }

  /** A connection to a broker that is up. */
  static connect(world: World, brokerId: number, clientId = 'test'): Promise<KafkaCaller> {
    return world.settle(KafkaCaller.open(world, brokerId, clientId));
  }

  /** Like `connect`, but does not advance the simulated time. `changed` replaces some of the broker's operations. */
  static async open(world: World, brokerId: number, clientId: string, changed: Partial<ServedOperations> = {}): Promise<KafkaCaller> {
    const { operations } = world.cluster.machine(brokerId);
    if (operations === undefined) throw new Error(`broker ${brokerId} has never run`);
    return new KafkaCaller(world, { ...(await operations), ...changed }, clientId);
  }

  /** Like `connect`, for a connection that shares `limits` with others. */
  static async sharing(world: World, brokerId: number, limits: SharedLimits): Promise<KafkaCaller> {
    return new KafkaCaller(world, await (world.cluster.machine(brokerId).operations as Promise<ServedOperations>), 'test', limits);
  }

  /** Resolves when the response arrives. Settle the promise, or use {@link ask}. */
  send<Q extends AnyType, R extends AnyType>(api: ApiDefinition<Q, R> & Api, version: number, request: Written<Q>): Promise<Read<R>> {
    const { flexible, response } = api.codecs(version);
    const answer = this.exchange((correlationId) => frameOf(api, version, { correlationId, clientId: this.#clientId }, request));
    // The header has the length, the correlation id, and no tagged fields.
    const header = flexible && api.key !== apiVersions.key ? 9 : 8;
    return answer.then((frame) => response.read(new WireReader(frame.subarray(header))) as Read<R>);
  }

  /** Resolves with the raw bytes of the response. */
  exchange(request: (correlationId: number) => Buffer): Promise<Buffer> {
    const correlationId = ++this.#sent;
    const { promise, resolve } = Promise.withResolvers<Buffer>();
    this.#waiting.set(correlationId, resolve);
    this.session.receive(counted(request(correlationId)));
    return promise;
  }

  ask<Q extends AnyType, R extends AnyType>(api: ApiDefinition<Q, R> & Api, version: number, request: Written<Q>): Promise<Read<R>> {
    return this.#world.settle(this.send(api, version, request));
  }
}

/** Encodes a request without its length prefix. */
export function frameOf(
  api: Api,
  version: number,
  header: { readonly correlationId: number; readonly clientId: string },
  request: unknown,
): Buffer {
  const { flexible, request: codec } = api.codecs(version);
  const writer = new WireWriter();
  writer.int16(api.key);
  writer.int16(version);
  writer.int32(header.correlationId);
  writer.int16(Buffer.byteLength(header.clientId));
  writer.string(header.clientId, Buffer.byteLength(header.clientId));
  if (flexible) writer.uvarint(0);
  codec.write(writer, request);
  return Buffer.concat(writer.finish());
}

/**
 * Returns a copy that the broker frees, as it does with a large request from a socket. This lets simulations find buffers that are freed
 * too early.
 */
export function counted(frame: Buffer): Buffer {
  const copy = Buffer.from(new Uint8Array(frame).buffer);
  countReferences(copy);
  return copy;
}
