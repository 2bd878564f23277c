/** Simulated buckets. They outlive machines and clusters, and each request runs on the virtual time of its sender. */
import { type Abortable, onAbort } from '../../base/abort.ts';
import {
  type ByteRange,
  type ListPage,
  type ListPosition,
  ObjectRetainedError,
  type ObjectStore,
  RemoteStorageError,
  type StoredObject,
} from '../../base/object-store.ts';
import { SeededRandom } from './random.ts';
import type { VirtualEnvironment, VirtualTime } from './virtual-environment.ts';

export type StoreRequest = 'put' | 'get' | 'list' | 'delete';

/** A fault to inject into the requests to a simulated bucket. */
export interface StoreFault {
  /**
   * - `slow`: the request takes effect and is answered after `delayMs` more, even if its sender has given up or died.
   * - `down`, `refused`: it fails as unavailable or as refused, without an effect.
   * - `hang`: it has no effect and no answer.
   * - `ambiguous`: it fails as unavailable, but takes effect, `delayMs` later.
   * - `forgets`: a put succeeds, but its object is not kept.
   */
  readonly kind: 'slow' | 'down' | 'refused' | 'hang' | 'ambiguous' | 'forgets';
  /** Default: 0. */
  readonly delayMs?: number | undefined;
  /** The fraction of the matching requests that the fault affects. Default: 1. */
  readonly share?: number | undefined;
  /** Limits the fault to the requests of this host, such as `broker-2`. */
  readonly host?: string | undefined;
  /** Limits the fault to these kinds of request. */
  readonly requests?: readonly StoreRequest[] | undefined;
  /** Limits the fault to the keys and folders that match. */
  readonly keys?: RegExp | undefined;
  /** Called for each request that the fault affects. */
  readonly onHit?: (() => void) | undefined;
}

export interface SimObject {
  readonly bytes: Uint8Array;
  readonly modifiedMs: number;
}

/** A request that has taken effect. */
export interface StoreEvent {
  readonly request: StoreRequest;
  /** The object's key, or the folder for a listing. */
  readonly key: string;
  readonly range?: ByteRange | undefined;
  /** The process that sent the request. Its `name` is the host, and its `time` is that of its cluster. */
  readonly by: VirtualEnvironment;
}

/** One simulated bucket, with random latency, short listing pages and injectable faults. */
export class SimObjectStore {
  readonly url: string;
  /** The stored objects by key. Tests may remove and replace them. */
  readonly objects = new Map<string, SimObject>();
  /** The keys of the puts that the fault `forgets` has hit. */
  readonly forgotten = new Set<string>();
  /** How many requests were sent, including those that failed. */
  readonly requests: Record<StoreRequest, number> = { put: 0, get: 0, list: 0, delete: 0 };
  /** All puts and deletes, in order. */
  readonly changes: StoreEvent[] = [];
  /** Called when a request has taken effect, with the object that its key had before. */
  onEffect: (event: StoreEvent, before: SimObject | undefined) => void = () => {};
  /** The range of a request's round-trip time without a fault. */
  latencyMs: readonly [number, number] = [2, 10];
  /** The most entries in a page of a listing. */
  pageSize = 7;
  /** The fraction of listing pages that have fewer entries than they could, or none. */
  shortPages = 0.1;
  /** The bucket's retention policy: an object that is younger than this can be neither replaced nor deleted. 0 means no policy. */
  retentionMs = 0;
  /** The keys of the objects under a legal hold, which can be neither replaced nor deleted at any age. */
  readonly held = new Set<string>();
  /** The puts and deletes that the retention policy or a hold has refused, in order. */
  readonly refusals: StoreEvent[] = [];
  readonly #faults = new Set<StoreFault>();
  readonly #random: SeededRandom;

  constructor(url: string, random: SeededRandom) {
    this.url = url;
    this.#random = random;
  }

  /** The keys that match, in order. */
  keys(pattern = /^/): string[] {
    return [...this.objects.keys()].filter((key) => pattern.test(key)).sort();
  }

  /** Adds these objects, such as those of another store. */
  fill(objects: ReadonlyMap<string, SimObject>): void {
    for (const [key, object] of objects) this.objects.set(key, object);
  }

  /** Flips a bit, by default in the object's middle. A second call flips it back. */
  corrupt(key: string, position?: number): void {
    const bytes = this.objects.get(key)?.bytes;
    if (bytes === undefined) throw new Error(`The store has no object ${key}.`);
    const at = position ?? bytes.length >> 1;
    bytes[at] = (bytes[at] ?? 0) ^ 1;
  }

  /** Applies a fault to the requests that are sent from now on. Returns a function that lifts it. */
  inject(fault: StoreFault): () => void {
    this.#faults.add(fault);
    return () => void this.#faults.delete(fault);
  }

  /** Lifts all faults. */
  heal(): void {
    this.#faults.clear();
  }

  /** The store as one process sees it. */
  open(by: VirtualEnvironment): ObjectStore {
    return {
      put: (key, parts, signal) =>
        this.#send({ request: 'put', key, by }, signal, () => {
          // Reads the parts only when the request takes effect, which exposes a sender that has reused their memory too early.
          this.objects.set(key, { bytes: joined(parts), modifiedMs: Math.floor(by.time.wallMs()) });
        }),
      get: (key, range, signal) =>
        this.#send({ request: 'get', key, range, by }, signal, () =>
          this.objects.get(key)?.bytes.slice(range?.position, range && range.position + range.length),
        ),
      list: (folder, from, signal) => this.#send({ request: 'list', key: folder, by }, signal, () => this.#page(folder, from)),
      delete: (key, signal) => this.#send({ request: 'delete', key, by }, signal, () => void this.objects.delete(key)),
      close: async () => {},
    };
  }

  #send<T>(event: StoreEvent, signal: Abortable, effect: () => T): Promise<T> {
    const { by, request } = event;
    if (by.killed) return new Promise(() => {});
    if (signal.aborted) return Promise.reject(this.#error('unavailable'));
    this.requests[request]++;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const release = onAbort(signal, () => reject(this.#error('unavailable')));
    const { kind, delayMs = 0, onHit } = [...this.#faults].find((fault) => this.#hits(fault, event)) ?? {};
    onHit?.();
    const oneWayMs = this.#random.between(...this.latencyMs) / 2;
    const answer = (settle: () => void) => {
      const arrive = () => {
        release();
        settle();
      };
      by.time.schedule(oneWayMs, arrive, by);
    };
    if (kind === undefined || kind === 'slow') {
      by.time.schedule(oneWayMs + delayMs, () => {
        if (this.#refusesAsRetained(event))
          return answer(() => reject(new ObjectRetainedError(`The simulated store ${this.url} retains ${event.key}.`)));
        const result = this.#apply(event, effect);
        answer(() => resolve(result));
      });
    } else if (kind === 'forgets') {
      this.forgotten.add(event.key);
      answer(() => resolve(undefined as T));
    } else if (kind !== 'hang') {
      if (kind === 'ambiguous') by.time.schedule(oneWayMs + delayMs, () => this.#refusesAsRetained(event) || this.#apply(event, effect));
      answer(() => reject(this.#error(kind === 'refused' ? kind : 'unavailable')));
    }
    return promise;
  }

  #hits({ kind, host, requests, keys, share = 1 }: StoreFault, { by, request, key }: StoreEvent): boolean {
    if (kind === 'forgets' && request !== 'put') return false;
    const matches = (host ?? by.name) === by.name && (requests?.includes(request) ?? true) && (keys?.test(key) ?? true);
    return matches && this.#random.chance(share);
  }

  /** Returns true, and notes the refusal, if the request would replace or delete an object that is protected. */
  #refusesAsRetained(event: StoreEvent): boolean {
    const { request, key, by } = event;
    const object = this.objects.get(key);
    if (object === undefined || request === 'get' || request === 'list') return false;
    const isTooYoung = this.retentionMs > 0 && by.time.wallMs() - object.modifiedMs < this.retentionMs;
    if (!isTooYoung && !this.held.has(key)) return false;
    this.refusals.push(event);
    return true;
  }

  #apply<T>(event: StoreEvent, effect: () => T): T {
    const before = this.objects.get(event.key);
    const result = effect();
    if (event.request === 'put' || event.request === 'delete') this.changes.push(event);
    this.onEffect(event, before);
    return result;
  }

  /** Returns one page of a listing. Its continuation token is the last entry that was listed. */
  #page(folder: string, { after = '', token = folder }: ListPosition): ListPage {
    const entries = new Set<string>();
    for (const key of this.objects.keys()) {
      if (!key.startsWith(folder) || key <= after) continue;
      const slash = key.indexOf('/', folder.length);
      const entry = slash < 0 ? key : key.slice(0, slash + 1);
      if (entry > token) entries.add(entry);
    }
    const size = this.#random.chance(this.shortPages) ? this.#random.below(this.pageSize) : this.pageSize;
    const listed = [...entries].sort().slice(0, size);
    const objects: StoredObject[] = [];
    const folders: string[] = [];
    for (const key of listed) {
      const object = this.objects.get(key);
      if (object === undefined) folders.push(key);
      else objects.push({ key, bytes: object.bytes.length, modifiedMs: object.modifiedMs });
    }
    return { objects, folders, token: listed.length < entries.size ? (listed.at(-1) ?? token) : undefined };
  }

  #error(reason: 'unavailable' | 'refused'): RemoteStorageError {
    return new RemoteStorageError(reason, `A request to the simulated store ${this.url} has failed: ${reason}.`);
  }
}

/** The simulated buckets by URL. Every URL names a store of its own, which is empty at first. */
export class SimStores {
  /** The clocks of the clusters that have used these stores, oldest first. */
  readonly users: VirtualTime[] = [];
  readonly #byUrl = new Map<string, SimObjectStore>();
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(~seed);
  }

  at(url: string): SimObjectStore {
    return this.#byUrl.getOrInsertComputed(url, () => new SimObjectStore(url, this.#random.fork()));
  }
}

/** Concatenates the parts. The result is always a copy, and never a Buffer, whose `slice` would not copy. */
function joined(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}
