/**
 * Checks that the store works, and that all brokers use the same one. Otherwise a folder on one broker's own disk could end up with the
 * only copy of old records. It also detects a second cluster on copies of the disks, since each would delete the other's objects.
 *
 * Each broker writes a small probe object for this. probe-objects.ts has its format, and what takes the place of overwriting it in a store
 * with a retention policy.
 */

import { exponentialMs } from '../../base/backoff.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import { RemoteStorageError } from '../../base/object-store.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import type { BrokerRegistration, MetadataView } from '../../metadata/image.ts';
import type { ProbeObjectsOptions } from './probe-objects.ts';
import { type BrokerProcess, ProbeObjects, probeTextOf } from './probe-objects.ts';

const ROUND_MS = 2_000;
/** How often a broker rewrites its probe (a small object that shows that it uses this store) while the store works. */
export const RENEW_MS = 300_000;
/**
 * The first interval between two writes of this broker's probe object. It then doubles. It starts short because a delayed write by this
 * broker's previous process may still overwrite the probe.
 */
const FIRST_RENEW_MS = 10_000;
/**
 * How long no other process must have written this broker's probe object, before it is assumed that no clone of this broker uses the store.
 * A running clone would overwrite the probe within this time.
 */
const WATCH_MS = 3 * RENEW_MS;
/** How long another broker may take to write its probe object to the store, before it is reported as not using this store. */
export const PROBE_GRACE_MS = 15_000;

export interface ProbeOptions extends Pick<RemoteStorage, 'clusterId' | 'buckets' | 'horizon' | 'config'> {
  readonly self: BrokerProcess;
  readonly onProbeLost: ProbeObjectsOptions['onProbeLost'];
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
}

/**
 * Periodically writes this broker's probe object and reads those of the other brokers. The results guard two dangerous steps: local records
 * are dropped only if {@link isSharedBy} holds for their replicas, and objects are deleted only while no other process overwrites this
 * broker's probe (`horizon.isSoleWriter`).
 */
export class StoreProbe {
  readonly #options: ProbeOptions;
  readonly #task: PeriodicTask;
  /**
   * For each broker: the text that its probe object in the store should have, since when this broker has looked for that object, and
   * whether it was found.
   */
  readonly #peerProbes = new Map<BrokerId, { readonly text: string; readonly sinceMs: number; isSeen: boolean }>();
  readonly #objects: ProbeObjects;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #writes = 0;
  #failure: string | undefined;
  /** The monotonic time since which no other process has been seen to write this broker's probe object. Undefined after a failed write. */
  #aloneSinceMs: number | undefined;
  /**
   * How many times another process has overwritten this broker's probe object. It is reset after WATCH_MS without an overwrite. One
   * overwrite is tolerated, because it may be a delayed write by this broker's previous process.
   */
  #overwrites = 0;

  constructor(options: ProbeOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => ROUND_MS,
      () => this.#round(),
    );
    this.#objects = new ProbeObjects(options, this.#task.signal);
  }

  /** What is wrong with the store, and what to do. Undefined if it worked when it was last tried. */
  get problem(): string | undefined {
    if (this.#overwrites < 2) return this.#failure;
    const { buckets, self } = this.#options;
    const advice = 'Stop the copy of this cluster, or give it another id with `flotilla format --from-backup`.';
    return `Another process writes to ${buckets.own.url} as broker ${self.brokerId}, so no objects are deleted. ${advice}`;
  }

  start(): void {
    this.#task.start(0);
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Whether each of these brokers is either down, or known to use this store with encryption keys that this broker has. */
  isSharedBy(brokers: readonly { readonly brokerId: BrokerId }[]): boolean {
    return brokers.every(({ brokerId }) => {
      const broker = this.#options.metadata.image.brokers.get(brokerId);
      const sought = this.#peerProbes.get(brokerId);
      return broker === undefined || broker.fenced || (sought?.isSeen === true && sought.text === probeTextOf(broker));
    });
  }

  async #round(): Promise<void> {
    const { metadata, environment, buckets, horizon, config, log } = this.#options;
    const renewMs = exponentialMs(this.#writes - 1, FIRST_RENEW_MS, RENEW_MS);
    try {
      if (this.#failure !== undefined || environment.monotonicMs() - this.#writtenMs >= renewMs) await this.#write();
      const others = [...metadata.image.brokers.values()].filter((broker) => !this.isSharedBy([broker]));
      for (const outcome of await Promise.allSettled(others.map((broker) => this.#lookFor(broker))))
        if (outcome.status === 'rejected') throw outcome.reason;
      if (this.#failure !== undefined) log.info('remote.recovered', { url: buckets.own.url });
      this.#failure = undefined;
    } catch (error) {
      if (this.#task.signal.aborted) return;
      if (this.#failure === undefined) log.error('remote.unusable', { url: buckets.own.url, error: messageOf(error) });
      this.#failure = messageOf(error);
    }
    const aloneMs = environment.monotonicMs() - (this.#aloneSinceMs ?? Number.POSITIVE_INFINITY);
    if (aloneMs >= WATCH_MS) this.#overwrites = 0;
    horizon.isSoleWriter = this.#overwrites < 2 && aloneMs >= Math.min(WATCH_MS, config().deleteDelayMs);
  }

  /** Renews this broker's probe object, and notes whether another process has written it since the last renewal. */
  async #write(): Promise<void> {
    const { buckets, environment, log } = this.#options;
    const aloneSinceMs = this.#aloneSinceMs;
    // If a request below fails, the period of watching for a clone of this broker starts over. A failing store may have blocked the clone's
    // writes too, so their absence proves nothing.
    this.#aloneSinceMs = undefined;
    const wasOverwritten = await this.#objects.renew(aloneSinceMs !== undefined);
    this.#writtenMs = environment.monotonicMs();
    this.#writes++;
    this.#aloneSinceMs = wasOverwritten ? this.#writtenMs : (aloneSinceMs ?? this.#writtenMs);
    if (!wasOverwritten) return;
    this.#overwrites++;
    if (this.#overwrites === 2) log.error('remote.unusable', { url: buckets.own.url, error: this.problem });
  }

  async #lookFor(broker: BrokerRegistration): Promise<void> {
    const { buckets, environment } = this.#options;
    const text = probeTextOf(broker);
    const known = this.#peerProbes.get(broker.brokerId);
    const sought = known?.text === text ? known : { text, sinceMs: environment.monotonicMs(), isSeen: false };
    this.#peerProbes.set(broker.brokerId, sought);
    sought.isSeen = await this.#objects.hasProbeOf(broker);
    if (sought.isSeen || environment.monotonicMs() - sought.sinceMs < PROBE_GRACE_MS) return;
    const advice = 'Give all brokers the same flotilla.remote.storage.url. A folder must be one that they all have mounted.';
    throw new RemoteStorageError('refused', `Broker ${broker.brokerId} does not write to the store ${buckets.own.url}. ${advice}`);
  }
}
