/** All local stores of an instance. It saves them when their changes fill their share of the memory, and deletes what nobody uses. */
import type { Clock } from '../../base/environment.ts';
import type { StateDisk } from '../state/disk.ts';
import { LocalStore } from '../state/local-store.ts';

/** How long an unused store stays on the disk. A task that has moved away may come back soon, as in a rolling restart. */
const KEEP_UNUSED_MS = 600_000;
/** The longest time between two purges. It is the time after which brokers compact a topic that sets none. */
const MAX_PURGE_INTERVAL_MS = 7 * 86_400_000;
/** After a purge, the next one waits this many times as long as it took, so that a large state is not rewritten all the time. */
const PURGE_REST = 10;
/** The disk's key for the time of the last purge, or of the disk's first use. */
const PURGED_AT = 'p';

/** Owns the instance's local stores. A store has one user at a time: {@link use} queues the others. */
export class LocalState {
  readonly #disk: StateDisk;
  readonly #clock: Clock;
  readonly #maxUnsavedBytes: number;
  readonly #stores = new Map<string, LocalStore>();
  /** The stores that nothing uses, and since when. */
  readonly #unusedSinceMs = new Map<string, number>();
  readonly #turns = new Map<string, Promise<unknown>>();
  #purging: Promise<void> | undefined;
  #restsUntilMs = 0;
  /** The stores' checkpoints at the last purge, as a text. */
  #purgedCheckpoints: string | undefined;

  static async open(disk: StateDisk, clock: Clock, maxUnsavedBytes: number): Promise<LocalState> {
    const state = new LocalState(disk, clock, maxUnsavedBytes);
    for (const name of await LocalStore.list(disk)) {
      state.#stores.set(name, new LocalStore(disk, name));
      state.#unusedSinceMs.set(name, clock.monotonicMs());
    }
    return state;
  }

  private constructor(disk: StateDisk, clock: Clock, maxUnsavedBytes: number) {
    this.#disk = disk;
    this.#clock = clock;
    this.#maxUnsavedBytes = maxUnsavedBytes;
  }

  /** Whether there is a copy of the store here, however old. */
  has(name: string): boolean {
    return this.#stores.get(name)?.checkpoint !== undefined;
  }

  /** Runs `work` with the stores, once every earlier user of one of them has ended. */
  use<Result>(names: readonly string[], work: (stores: LocalStore[]) => Promise<Result>): Promise<Result> {
    const run = async () => {
      const stores = names.map((name) => this.#stores.get(name) ?? new LocalStore(this.#disk, name));
      for (const store of stores) {
        this.#stores.set(store.name, store);
        this.#unusedSinceMs.delete(store.name);
      }
      try {
        return await work(stores);
      } finally {
        for (const name of names) this.#unusedSinceMs.set(name, this.#clock.monotonicMs());
      }
    };
    const turn = Promise.allSettled(names.map((name) => this.#turns.get(name))).then(run);
    for (const name of names) this.#turns.set(name, turn);
    return turn;
  }

  /** Saves the stores if their unsaved changes use too much memory, and then returns a promise. Call it after applying changes. */
  relieve(): Promise<void> | undefined {
    let bytes = 0;
    for (const store of this.#stores.values()) bytes += store.unsavedBytes;
    // Saves at half the budget, so that the other half can fill while this one is being written.
    return bytes > this.#maxUnsavedBytes / 2 ? this.save() : undefined;
  }

  async save(): Promise<void> {
    await Promise.all(Array.from(this.#stores.values(), (store) => store.save()));
  }

  async deleteUnused(): Promise<void> {
    for (const name of [...this.#unusedSinceMs.keys()]) {
      const sinceMs = this.#unusedSinceMs.get(name);
      if (sinceMs === undefined || !this.has(name) || this.#clock.monotonicMs() < sinceMs + KEEP_UNUSED_MS) continue;
      await this.use([name], ([store]) => (store as LocalStore).clear());
    }
  }

  /** Removes deleted and replaced values from the files, if the stores have changed and the last purge is `deadlineMs` ago. */
  purge(deadlineMs: number): Promise<void> {
    this.#purging ??= this.#purgeIfDue(deadlineMs).finally(() => {
      this.#purging = undefined;
    });
    return this.#purging;
  }

  async #purgeIfDue(deadlineMs: number): Promise<void> {
    if (this.#disk.purge === undefined) return;
    const nowMs = Math.floor(this.#clock.wallMs());
    const startedMs = this.#clock.monotonicMs();
    const purgedAt = this.#disk.get(PURGED_AT);
    if (purgedAt === undefined) return this.#disk.write([[PURGED_AT, String(nowMs)]]);
    const elapsedMs = Math.abs(nowMs - Number(purgedAt));
    if (elapsedMs < Math.min(deadlineMs, MAX_PURGE_INTERVAL_MS) || startedMs < this.#restsUntilMs) return;
    const checkpoints = JSON.stringify(Array.from(this.#stores.values(), ({ checkpoint }) => checkpoint));
    if (checkpoints === this.#purgedCheckpoints) return;
    await this.save();
    await this.#disk.purge();
    await this.#disk.write([[PURGED_AT, String(nowMs)]]);
    const endedMs = this.#clock.monotonicMs();
    this.#restsUntilMs = endedMs + PURGE_REST * (endedMs - startedMs);
    this.#purgedCheckpoints = checkpoints;
  }

  /** Waits for all users of the stores, saves the stores and closes the disk. Stop the users first. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#turns.values(), this.#purging]);
    await this.save().finally(() => this.#disk.close());
  }
}

export function localNameOf(store: string, partition: number): string {
  return `${store}/${partition}`;
}
