/**
 * Writes and reads probes, the small objects by which a broker shows that it uses a store. A probe has two text blocks: the broker's
 * directory id, a space and its incarnation; and a random id of its process.
 *
 * Each broker overwrites one probe with a fixed key. A store with a retention policy refuses that. The broker then adds a numbered probe,
 * and the probe with the highest number stands in for the overwritten one. A process adds one only while the highest is not its own, so the
 * store gains one object for each start, unless two processes run as one broker.
 */
import { isSameBytes } from '../../base/bytes.ts';
import type { Environment } from '../../base/environment.ts';
import { type BrokerId, randomUuid } from '../../base/ids.ts';
import { isObjectLost, isObjectUnreadable, ObjectRetainedError } from '../../base/object-store.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import { type NumberedProbe, numberedProbeKey, numberedProbesFolder, parseNumberedProbe, probeKey } from '../../bucket/keys.ts';
import type { BrokerRegistration } from '../../metadata/image.ts';

/** How often a broker tries to delete its outdated numbered probes. */
const CLEANUP_MS = 86_400_000;
/** One cleanup deletes at most this many probes. */
const MAX_CLEANED = 1_000;

/** Identifies one run of a broker on one data directory. */
export type BrokerProcess = Pick<BrokerRegistration, 'brokerId' | 'directoryId' | 'incarnation'>;

export interface ProbeObjectsOptions extends Pick<RemoteStorage, 'clusterId' | 'buckets'> {
  readonly self: BrokerProcess;
  readonly environment: Environment;
  /** Called if the probe that this process has written is gone. Whatever deleted it may have deleted records too. */
  readonly onProbeLost: () => void;
}

/** The probes in the cluster's own store, as one process writes and reads them. All methods reject with the errors of Bucket. */
export class ProbeObjects {
  readonly #options: ProbeObjectsOptions;
  readonly #signal: AbortSignal;
  readonly #processId: string;
  /** True if this process wrote the probe with the fixed key, and has not seen another process's id in that probe since. */
  #ownsFixedProbe = false;
  #cleanedMs = Number.NEGATIVE_INFINITY;

  constructor(options: ProbeObjectsOptions, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
    this.#processId = randomUuid(() => options.environment.uint32());
  }

  /**
   * Makes sure that this broker's newest probe is from this process. It also makes a get, a list and a delete request, so that a missing
   * permission is noticed before it is needed.
   *
   * With `looksForOthers`, which needs the previous call to have succeeded, it resolves with true if another process has written a probe as
   * this broker since that call.
   */
  async renew(looksForOthers: boolean): Promise<boolean> {
    const { clusterId, buckets, self } = this.#options;
    const fixedKey = probeKey(clusterId, self.brokerId);
    const wasOverwritten = looksForOthers && this.#ownsFixedProbe && (await this.#isFromAnotherProcess(fixedKey));
    if (wasOverwritten) this.#ownsFixedProbe = false;
    const isRefused = await isRefusedAsRetained(this.#write(fixedKey));
    if (!isRefused) this.#ownsFixedProbe = true;
    const newest = await this.#findNewestNumbered(self.brokerId);
    const isSuperseded = newest !== undefined && newest.processId !== this.#processId;
    // Answer another process's numbered probe even if the overwrite has worked. That process sees only a numbered probe as a sign of life.
    if (isSuperseded || (isRefused && newest === undefined)) {
      const next = { sequence: (newest?.sequence ?? 0) + 1, processId: this.#processId };
      await this.#write(numberedProbeKey(clusterId, self.brokerId, next));
    }
    await isRefusedAsRetained(buckets.own.delete([`${fixedKey}.none`], this.#signal));
    if (newest !== undefined) await this.#deleteOutdatedIfDue();
    return wasOverwritten || (looksForOthers && isSuperseded);
  }

  /** Returns true if the store has a probe from this run of the broker. */
  async hasProbeOf(broker: BrokerProcess): Promise<boolean> {
    const fixedKey = probeKey(this.#options.clusterId, broker.brokerId);
    // A probe that cannot be overwritten may be encrypted with a key that was retired long ago. Its error counts only if no other matches.
    const fixed = await this.#isProbeOf(broker, fixedKey).catch((error: unknown) =>
      isObjectUnreadable(error) ? error : Promise.reject(error),
    );
    if (fixed === true) return true;
    const newest = await this.#findNewestNumbered(broker.brokerId);
    if (newest !== undefined && (await this.#isProbeOf(broker, newest.key))) return true;
    if (fixed !== false && newest === undefined) throw fixed;
    return false;
  }

  /** Stores a probe of this process, and reads it back. */
  async #write(key: string): Promise<void> {
    const { buckets, self } = this.#options;
    const object = buckets.own.writer(key);
    object.add(encode(probeTextOf(self)));
    object.add(encode(this.#processId));
    await buckets.own.put(object, this.#signal);
    await buckets.own.readAll(key, this.#signal);
  }

  async #isProbeOf(broker: BrokerProcess, key: string): Promise<boolean> {
    const [text] = await this.#readUnlessLost(key);
    return isSameBytes(text, encode(probeTextOf(broker)));
  }

  async #isFromAnotherProcess(key: string): Promise<boolean> {
    const [, processId] = await this.#readUnlessLost(key);
    if (processId === undefined) this.#options.onProbeLost();
    return processId !== undefined && !isSameBytes(processId, encode(this.#processId));
  }

  #readUnlessLost(key: string): Promise<Uint8Array[]> {
    return this.#options.buckets.own
      .readAll(key, this.#signal)
      .catch((error: unknown) => (isObjectLost(error) ? [] : Promise.reject(error)));
  }

  async #findNewestNumbered(brokerId: BrokerId): Promise<(NumberedProbe & { readonly key: string }) | undefined> {
    for await (const probe of this.#listNumbered(brokerId)) return probe;
    return undefined;
  }

  /** Yields a broker's numbered probes, newest first. */
  async *#listNumbered(brokerId: BrokerId): AsyncGenerator<NumberedProbe & { readonly key: string }> {
    const { clusterId, buckets } = this.#options;
    for await (const { key } of buckets.own.objects(numberedProbesFolder(clusterId, brokerId), this.#signal)) {
      const probe = parseNumberedProbe(key);
      if (probe !== undefined) yield { ...probe, key };
    }
  }

  /** Deletes this broker's numbered probes except the newest, as far as the store's retention policy allows. */
  async #deleteOutdatedIfDue(): Promise<void> {
    const { buckets, self, environment } = this.#options;
    if (environment.monotonicMs() - this.#cleanedMs < CLEANUP_MS) return;
    const keys: string[] = [];
    for await (const { key } of this.#listNumbered(self.brokerId)) keys.push(key);
    const oldestFirst = keys.slice(1).reverse();
    await buckets.own.deleteUnlessRetained(oldestFirst.slice(0, MAX_CLEANED), this.#signal);
    this.#cleanedMs = environment.monotonicMs();
  }
}

/** Returns the text by which a probe identifies one run of a broker. */
export function probeTextOf({ directoryId, incarnation }: BrokerProcess): string {
  return `${directoryId} ${incarnation}`;
}

/** Waits for a request, and resolves with true if a retention policy or a hold made the store refuse it. Other errors are rethrown. */
async function isRefusedAsRetained(request: Promise<void>): Promise<boolean> {
  try {
    await request;
    return false;
  } catch (error) {
    if (error instanceof ObjectRetainedError) return true;
    throw error;
  }
}

function encode(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
