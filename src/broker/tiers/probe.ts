/**
 * Checks that the store works, and that all brokers use the same one. A folder that each broker has on its own disk would otherwise hold
 * the only copy of old records. Each broker writes an object of one block, with its directory id, a space and its incarnation as text.
 */
import { isSameBytes } from '../../base/bytes.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import { isObjectLost, RemoteStorageError } from '../../base/object-store.ts';
import type { BrokerRegistration, MetadataView } from '../../metadata/image.ts';
import { probeKey, probesFolder } from '../remote/keys.ts';
import type { RemoteStorage } from '../remote/remote-storage.ts';
import { PeriodicTask } from '../time/periodic-task.ts';

const ROUND_MS = 2_000;
/** How often a store that works is tried again. */
const RENEW_MS = 300_000;
/** How long another broker has to write its probe. */
export const PROBE_GRACE_MS = 15_000;

export type BrokerProcess = Pick<BrokerRegistration, 'brokerId' | 'directoryId' | 'incarnation'>;

export interface ProbeOptions extends Pick<RemoteStorage, 'clusterId' | 'buckets'> {
  readonly self: BrokerProcess;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
}

export class StoreProbe {
  /** What is wrong with the store, and what to do. Undefined if it worked when it was last tried. */
  problem: string | undefined;
  readonly #options: ProbeOptions;
  readonly #task: PeriodicTask;
  /** The process of each broker that was last looked for. */
  readonly #sought = new Map<BrokerId, { readonly text: string; readonly sinceMs: number; isSeen: boolean }>();
  #writtenMs = Number.NEGATIVE_INFINITY;

  constructor(options: ProbeOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => ROUND_MS,
      () => this.#round(),
    );
  }

  start(): void {
    this.#task.start(0);
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Whether each of these brokers that runs is known to use this store, with keys that this broker has. */
  isSharedBy(brokers: readonly { readonly brokerId: BrokerId }[]): boolean {
    return brokers.every(({ brokerId }) => {
      const [broker, sought] = [this.#options.metadata.image.brokers.get(brokerId), this.#sought.get(brokerId)];
      return broker === undefined || broker.fenced || (sought?.isSeen === true && sought.text === textOf(broker));
    });
  }

  async #round(): Promise<void> {
    const { metadata, environment, buckets, log } = this.#options;
    try {
      if (this.problem !== undefined || environment.monotonicMs() - this.#writtenMs >= RENEW_MS) await this.#write();
      const others = [...metadata.image.brokers.values()].filter((broker) => !this.isSharedBy([broker]));
      for (const outcome of await Promise.allSettled(others.map((broker) => this.#lookFor(broker))))
        if (outcome.status === 'rejected') throw outcome.reason;
      if (this.problem !== undefined) log.info('remote.recovered', { url: buckets.own.url });
      this.problem = undefined;
    } catch (error) {
      if (this.#task.signal.aborted) return;
      if (this.problem === undefined) log.error('remote.unusable', { url: buckets.own.url, error: messageOf(error) });
      this.problem = messageOf(error);
    }
  }

  /** Makes each kind of request, so that a missing right shows before it is needed. */
  async #write(): Promise<void> {
    const { clusterId, buckets, self, environment } = this.#options;
    const { signal } = this.#task;
    const object = buckets.own.writer(probeKey(clusterId, self.brokerId));
    object.add(new TextEncoder().encode(textOf(self)));
    await buckets.own.put(object, signal);
    await buckets.own.readAll(object.key, signal);
    await buckets.own.objects(probesFolder(clusterId), signal).next();
    await buckets.own.delete([`${object.key}.none`], signal);
    this.#writtenMs = environment.monotonicMs();
  }

  async #lookFor(broker: BrokerRegistration): Promise<void> {
    const { clusterId, buckets, environment } = this.#options;
    const [text, known] = [textOf(broker), this.#sought.get(broker.brokerId)];
    const sought = known?.text === text ? known : { text, sinceMs: environment.monotonicMs(), isSeen: false };
    this.#sought.set(broker.brokerId, sought);
    const [found] = await buckets.own.readAll(probeKey(clusterId, broker.brokerId), this.#task.signal).catch(unlessLost);
    sought.isSeen = isSameBytes(found, new TextEncoder().encode(text));
    if (sought.isSeen || environment.monotonicMs() - sought.sinceMs < PROBE_GRACE_MS) return;
    const advice = 'Give all brokers the same flotilla.remote.storage.url. A folder must be one that they all have mounted.';
    throw new RemoteStorageError('refused', `Broker ${broker.brokerId} does not write to the store ${buckets.own.url}. ${advice}`);
  }
}

function textOf({ directoryId, incarnation }: BrokerProcess): string {
  return `${directoryId} ${incarnation}`;
}

function unlessLost(error: unknown): Uint8Array[] {
  if (isObjectLost(error)) return [];
  throw error;
}
