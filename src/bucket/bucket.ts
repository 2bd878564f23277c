/**
 * Wraps an object store for the broker. It checks the blocks that it reads, gives each request a timeout and retries, and counts requests.
 */
import { abortError, throwIfAborted } from '../base/abort.ts';
import { backoffMs } from '../base/backoff.ts';
import { isSameBytes } from '../base/bytes.ts';
import { concurrently } from '../base/concurrently.ts';
import type { Environment } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import {
  type ByteRange,
  type ListPage,
  ObjectRetainedError,
  type ObjectStore,
  type RemotePlatform,
  RemoteStorageError,
  type StoredObject,
} from '../base/object-store.ts';
import { pause } from '../base/pause.ts';
import { withTimeout } from '../base/timeout.ts';
import type { Crc32 } from '../storage/wal/frame.ts';
import {
  type BlockCodec,
  type BlockReference,
  hasUnknownKey,
  KEY_CHECK_BYTES,
  missingObjectError,
  ObjectWriter,
  openBlock,
  openBlocks,
} from './blocks.ts';
import { DamagedKeys } from './damaged-keys.ts';

/** How often a request is tried. Stores fail a small share of all requests, and expect the client to retry. */
const ATTEMPTS = 3;
const CONCURRENT_DELETES = 8;
/** A deletion of many objects stops once the store's retention policy has refused this many in a row. */
const MAX_REFUSALS_IN_A_ROW = 16;

export type RequestKind = 'put' | 'get' | 'list' | 'delete';

/** Counts the requests to all buckets, and their bytes, since the process started. */
export class RemoteTraffic {
  readonly requests: Record<RequestKind, number> = { put: 0, get: 0, list: 0, delete: 0 };
  readonly failures: Record<RequestKind, number> = { put: 0, get: 0, list: 0, delete: 0 };
  uploadedBytes = 0;
  downloadedBytes = 0;
}

export interface BucketOptions {
  readonly platform: RemotePlatform;
  readonly environment: Environment;
  readonly crc32: Crc32;
  /** The timeout of one attempt at a request. */
  readonly timeoutMs: () => number;
}

/**
 * One object store, which is opened at the first request. Every method that takes a signal can reject with a RemoteStorageError, or with
 * ABORTED.
 */
export class Bucket {
  readonly url: string;
  readonly #options: BucketOptions;
  readonly #codec: BlockCodec;
  readonly #traffic: RemoteTraffic;
  readonly #damaged: DamagedKeys;
  #store: Promise<ObjectStore> | undefined;

  constructor(url: string, options: BucketOptions, traffic = new RemoteTraffic(), damaged = new DamagedKeys()) {
    this.url = url;
    this.#options = options;
    this.#codec = { crc32: options.crc32, cipher: options.platform.cipher };
    this.#traffic = traffic;
    this.#damaged = damaged;
  }

  /** Begins an object for {@link put}. */
  writer(key: string): ObjectWriter {
    return new ObjectWriter(key, this.#codec);
  }

  /**
   * Stores an object. `isSettled` is true if the first attempt succeeded. Only then may the caller reuse the object's memory, because a
   * request that failed or timed out may still be reading that memory.
   */
  async put(object: ObjectWriter, signal: AbortSignal): Promise<{ readonly isSettled: boolean }> {
    let attempts = 0;
    try {
      await this.#request('put', signal, (store, limit) => {
        attempts++;
        return store.put(object.key, object.parts, limit);
      });
    } catch (error) {
      // An attempt that seemed to fail may have stored the object. A store with a retention policy then refuses the retry as an overwrite.
      if (!(error instanceof ObjectRetainedError) || !(await this.#isStored(object, signal))) throw error;
      return { isSettled: false };
    }
    this.#traffic.uploadedBytes += object.bytes;
    return { isSettled: attempts === 1 };
  }

  /** Resolves with the block's body. The caller owns its whole ArrayBuffer. */
  async read(key: string, block: BlockReference, signal: AbortSignal): Promise<Uint8Array> {
    const stored = await this.#get(key, block, signal);
    try {
      return openBlock(key, stored, block, this.#codec);
    } catch (error) {
      if (error instanceof RemoteStorageError && error.reason === 'damaged') this.#damaged.found(key);
      throw error;
    }
  }

  /** Checks that the block exists and that a configured key can decrypt it. It downloads only the block's start if so. */
  async checkKey(key: string, block: BlockReference, signal: AbortSignal): Promise<void> {
    const start = await this.#get(key, { position: block.position, length: Math.min(block.length, KEY_CHECK_BYTES) }, signal);
    // Only the whole block has a checksum, which tells an unknown key from a damaged header.
    if (hasUnknownKey(start, this.#codec)) await this.read(key, block, signal);
  }

  /** Resolves with the bodies of all the object's blocks. */
  async readAll(key: string, signal: AbortSignal): Promise<Uint8Array[]> {
    return openBlocks(key, await this.#get(key, undefined, signal), this.#codec);
  }

  /** Resolves with whether the store has the object. It downloads one byte, so the object must not be empty. */
  async has(key: string, signal: AbortSignal): Promise<boolean> {
    return (await this.#request('get', signal, (store, limit) => store.get(key, { position: 0, length: 1 }, limit))) !== undefined;
  }

  /** Yields the objects that lie directly in the folder, in order. With `after`, only those with a greater key. */
  async *objects(folder: string, signal: AbortSignal, after?: string): AsyncGenerator<StoredObject> {
    for await (const { objects } of this.#pages(folder, after, signal)) yield* objects;
  }

  /** Yields the folders that lie directly in the folder, as whole paths. */
  async *folders(folder: string, signal: AbortSignal): AsyncGenerator<string> {
    for await (const { folders } of this.#pages(folder, undefined, signal)) yield* folders;
  }

  /** Deletes the objects. It fails with an ObjectRetainedError if a retention policy or a hold protects one of them. */
  delete(keys: readonly string[], signal: AbortSignal): Promise<void> {
    return concurrently(keys, CONCURRENT_DELETES, (key) => this.#request('delete', signal, (store, limit) => store.delete(key, limit)));
  }

  /**
   * Deletes the objects that no retention policy or hold protects, and resolves with the keys of the others. Pass the oldest objects first:
   * after {@link MAX_REFUSALS_IN_A_ROW} refusals, the remaining objects are assumed to be too young as well, and cost no request.
   */
  async deleteUnlessRetained(keys: readonly string[], signal: AbortSignal): Promise<ReadonlySet<string>> {
    const retained = new Set(keys);
    let refusalsInARow = 0;
    await concurrently(keys, CONCURRENT_DELETES, async (key) => {
      if (refusalsInARow >= MAX_REFUSALS_IN_A_ROW) return;
      try {
        await this.delete([key], signal);
        retained.delete(key);
        refusalsInARow = 0;
      } catch (error) {
        if (!(error instanceof ObjectRetainedError)) throw error;
        refusalsInARow++;
      }
    });
    return retained;
  }

  async close(): Promise<void> {
    const store = await this.#store?.catch(() => undefined);
    await store?.close();
  }

  async #get(key: string, range: ByteRange | undefined, signal: AbortSignal): Promise<Uint8Array> {
    const bytes = await this.#request('get', signal, (store, limit) => store.get(key, range, limit));
    if (bytes === undefined) throw missingObjectError(key);
    this.#traffic.downloadedBytes += bytes.length;
    return bytes;
  }

  /** Returns true if the store has exactly the object's bytes under its key. */
  async #isStored({ key, parts, bytes }: ObjectWriter, signal: AbortSignal): Promise<boolean> {
    const stored = await this.#request('get', signal, (store, limit) => store.get(key, undefined, limit));
    this.#traffic.downloadedBytes += stored?.length ?? 0;
    if (stored?.length !== bytes) return false;
    let position = 0;
    for (const part of parts) {
      if (!isSameBytes(part, stored.subarray(position, position + part.length))) return false;
      position += part.length;
    }
    return true;
  }

  async *#pages(folder: string, after: string | undefined, signal: AbortSignal): AsyncGenerator<ListPage> {
    let token: string | undefined;
    do {
      const page = await this.#request('list', signal, (store, limit) => store.list(folder, { after, token }, limit));
      yield page;
      token = page.token;
    } while (token !== undefined);
  }

  async #request<T>(kind: RequestKind, signal: AbortSignal, send: (store: ObjectStore, limit: AbortSignal) => Promise<T>): Promise<T> {
    const { environment } = this.#options;
    const timeoutMs = this.#options.timeoutMs();
    for (let attempt = 1; ; attempt++) {
      throwIfAborted(signal);
      this.#traffic.requests[kind]++;
      try {
        return await withTimeout(environment, timeoutMs, signal, 'a request to the store', async (limit) =>
          send(await this.#open(), limit),
        );
      } catch (error) {
        throwIfAborted(signal);
        this.#traffic.failures[kind]++;
        if (error instanceof FlotillaError && error.code === 'REQUEST_TIMED_OUT')
          throw new RemoteStorageError('unavailable', `The store ${this.url} did not answer within ${timeoutMs} ms. Try again.`);
        if (attempt === ATTEMPTS || !(error instanceof RemoteStorageError && error.reason === 'unavailable')) throw error;
      }
      await pause(environment, backoffMs(attempt, environment), signal, abortError);
    }
  }

  #open(): Promise<ObjectStore> {
    this.#store ??= this.#options.platform.openStore(this.url).catch((error: unknown) => {
      this.#store = undefined;
      throw error;
    });
    return this.#store;
  }
}

/** A cluster's own bucket, and those of the clusters that it was restored from. */
export class Buckets {
  readonly traffic = new RemoteTraffic();
  readonly damaged = new DamagedKeys();
  readonly own: Bucket;
  readonly #options: BucketOptions;
  readonly #byUrl = new Map<string, Bucket>();

  constructor(ownUrl: string, options: BucketOptions) {
    this.#options = options;
    this.own = this.at(ownUrl);
  }

  /** Returns the bucket with this URL. An empty `origin` means this cluster's own bucket. */
  at(origin: string): Bucket {
    if (origin === '') return this.own;
    return this.#byUrl.getOrInsertComputed(origin, () => new Bucket(origin, this.#options, this.traffic, this.damaged));
  }

  async close(): Promise<void> {
    for (const bucket of this.#byUrl.values()) await bucket.close();
  }
}
