/** A mock of a source's broker, whose answers a test writes. It runs on virtual time. */
import { expect } from 'vitest';
import { apiVersions } from '../../../src/kafka/api/api-versions.ts';
import { metadata } from '../../../src/kafka/api/metadata.ts';
import type { Api } from '../../../src/kafka/api.ts';
import { apis } from '../../../src/kafka/apis.ts';
import type { AnyType, TypedApi } from '../../../src/kafka/client/connection.ts';
import type { SourcePlatform } from '../../../src/kafka/client/platform.ts';
import { addressText, type Dial } from '../../../src/kafka/client/transport.ts';
import { encodeResponse, type Request, readRequest } from '../../../src/kafka/frame.ts';
import { LENGTH_BYTES } from '../../../src/kafka/frames.ts';
import type { Read, Written } from '../../../src/kafka/wire/codec.ts';
import { seededCryptography } from '../../../src/testing/world/cryptography.ts';
import { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import { deliver, simSources } from '../../links/sim-sources.ts';

export const TOPIC_ID = 'a'.repeat(32);
export const NEVER = new AbortController().signal;

/** The highest versions of Kafka 2.1, by API key. */
export const KAFKA_2_1 = new Map([
  [1, 10],
  [2, 4],
  [3, 7],
  [10, 2],
  [17, 1],
  [18, 2],
  [23, 2],
  [29, 1],
  [32, 2],
  [36, 0],
]);

interface Seen {
  readonly address: string;
  readonly version: number;
  readonly atMs: number;
}

export class MockBroker {
  readonly environment = VirtualEnvironment.standalone();
  readonly requests: (Seen & { readonly api: string; readonly message: unknown })[] = [];
  highest: ReadonlyMap<number, number> = new Map([...apis.values()].map(({ key, versions }) => [key, versions[1]]));
  flotillaLevel: number | undefined;
  openConnections = 0;
  /** Returns the pieces that arrive instead of a response, each `delayMs` after the one before. Undefined closes the connection. */
  tamper: (response: Buffer, request: Request, address: string) => readonly Buffer[] | undefined = (response) => [response];
  delayMs = 1;
  readonly #handlers = new Map<Api, (message: never, seen: Seen) => unknown>();

  constructor() {
    this.on(apiVersions, () => ({
      errorCode: 0,
      apiKeys: Array.from(this.highest, ([apiKey, maxVersion]) => ({ apiKey, minVersion: 0, maxVersion })),
      finalizedFeatures:
        this.flotillaLevel !== undefined ? [{ name: 'flotilla.version', minVersionLevel: 1, maxVersionLevel: this.flotillaLevel }] : [],
    }));
    const partitions = [1, 0].map((at) => ({
      errorCode: 0,
      partitionIndex: at,
      leaderId: 1,
      leaderEpoch: at + 5,
      replicaNodes: [1, 2],
      isrNodes: [],
    }));
    this.on(metadata, () => ({
      clusterId: 'mock',
      brokers: [1, 2].map((nodeId) => ({ nodeId, host: `mock-${nodeId}`, port: 9092 })),
      topics: [
        { errorCode: 0, name: 'orders', topicId: TOPIC_ID, partitions },
        { errorCode: 0, name: '__consumer_offsets', isInternal: true, partitions },
      ],
    }));
  }

  on<Q extends AnyType, R extends AnyType>(api: TypedApi<Q, R>, answer: (message: Read<Q>, seen: Seen) => Written<R>): void {
    this.#handlers.set(api, answer);
  }

  received<Q extends AnyType, R extends AnyType>({ name }: TypedApi<Q, R>): (Seen & { readonly message: Read<Q> })[] {
    return this.requests.filter(({ api }) => api === name) as (Seen & { readonly message: Read<Q> })[];
  }

  open(settings: Readonly<Record<string, string>> = {}, more: Partial<SourcePlatform> = {}) {
    const { environment } = this;
    const open = simSources(() => [], { environment, cryptography: seededCryptography(environment) }, { dial: this.dial, ...more });
    return open('test', new Map(Object.entries({ 'bootstrap.servers': 'mock-1:9092', ...settings })));
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.environment.time.settle(promise, 3_600_000);
  }

  /** Takes a request with its length, and returns the response. */
  answer(frame: Buffer, address: string): { readonly request: Request; readonly response: Buffer } {
    const request = readRequest(frame.subarray(LENGTH_BYTES));
    const { api, version } = request;
    const seen = { address, version, atMs: this.environment.monotonicMs() };
    const message = request.decode?.() ?? request.message;
    this.requests.push({ ...seen, api: api.name, message });
    const parts =
      api === apiVersions && version > (this.highest.get(api.key) ?? 0)
        ? encodeResponse({ ...request, codecs: api.codecs(0) }, { errorCode: 35, apiKeys: [] })
        : encodeResponse(request, this.#handlers.get(api)?.(message as never, seen));
    return { request, response: Buffer.concat(parts) };
  }

  readonly dial: Dial = (address, receiver) => {
    let isClosed = false;
    this.openConnections++;
    const later = (count: number, task: () => void) => this.environment.time.schedule(count * this.delayMs, () => isClosed || task());
    return {
      write: (parts) => {
        const { request, response } = this.answer(Buffer.concat(parts), addressText(address));
        const pieces = this.tamper(response, request, addressText(address));
        if (pieces === undefined) later(1, () => receiver.ended(undefined));
        for (const [at, piece] of pieces?.entries() ?? []) later(at + 1, () => deliver(piece, receiver, () => isClosed));
      },
      close: () => {
        isClosed = true;
        this.openConnections--;
      },
    };
  };
}

export function failure(message: RegExp, code = 'LINK_SOURCE_FAILED') {
  return { code, message: expect.stringMatching(message) };
}
