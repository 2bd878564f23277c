/** Maps the partitions of a queue's topic to their leaders. A partition that has failed backs off briefly, while the others continue. */

import type { Timer } from '../../base/environment.ts';
import type { FlotillaError } from '../../base/errors.ts';
import type { LeaderHint } from '../../gen/flotilla/v1/common_pb.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicState } from '../cluster/metadata-cache.ts';
import { isFinalRefusal } from '../cluster/refusals.ts';
import { LongWaits } from '../telemetry/long-waits.ts';
import { retryDelayMs } from '../wait.ts';

/** The longest back-off of a failed partition. It is short because it adds to the duration of a failover. */
const MAX_BACKOFF_MS = 200;

/** The partitions that one broker leads, and the state of the worker's calls to that broker. */
export interface Route {
  readonly address: string;
  partitions: number[];
  /** True if the broker's last answer had no more records for this worker, and it has not reported new ones since. */
  isDrained: boolean;
  /**
   * True if the broker had no more records at its last answer. Unlike `isDrained`, it is false if one of the group's limits withheld some.
   */
  isEmpty: boolean;
  /** True once a Receive call has listed these partitions, which gives the group a position in them. */
  hasBegun: boolean;
  /** The number of Receive calls in flight. */
  calls: number;
  /** Cancels the AwaitRecords call in flight. */
  wait: AbortController | undefined;
  /** Until this monotonic time, the broker sends no records because of a quota. */
  throttledUntilMs: number;
}

/** The callbacks of {@link Routes}. `changed` reports that leaders may have moved, and `fail` reports an error that retries cannot fix. */
export interface RoutesOwner {
  changed(): void;
  fail(error: unknown): void;
}

/**
 * Groups the partitions of one topic by their leader. Each group is a {@link Route}: one broker and the partitions that it leads. A
 * partition is in no route while it backs off or has no leader.
 *
 * A metadata update or a failure marks the routes as stale, and the next read of {@link topic} rebuilds them.
 */
export class Routes {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #owner: RoutesOwner;
  readonly #byAddress = new Map<string, Route>();
  readonly #byPartition = new Map<number, Route>();
  readonly #failures = new Map<number, { count: number; backoff: Timer | undefined }>();
  readonly #waits: LongWaits<number>;
  readonly #unsubscribe: () => void;
  #topic: TopicState | undefined;
  #isStale = true;
  #isClosed = false;

  constructor(cluster: Cluster, topic: string, owner: RoutesOwner) {
    this.#cluster = cluster;
    this.#name = topic;
    this.#owner = owner;
    this.#waits = new LongWaits(cluster.environment, cluster.observer.log, (partition) => `receiving from ${topic}-${partition}`);
    this.#unsubscribe = cluster.metadata.subscribe(() => this.#invalidate());
  }

  /** The topic's metadata, or undefined if the topic is not known. Reading it first regroups the partitions by leader if necessary. */
  get topic(): TopicState | undefined {
    if (this.#isStale) this.#update();
    return this.#topic;
  }

  get all(): Route[] {
    return [...this.#byAddress.values()].filter(({ partitions }) => partitions.length > 0);
  }

  /** True while some partition has not answered its last request. */
  get hasFailures(): boolean {
    return this.#failures.size > 0;
  }

  /** Describes an operation that keeps failing, in one sentence. Undefined if there is none. */
  get trouble(): string | undefined {
    return this.#waits.trouble;
  }

  of(partition: number): Route | undefined {
    return this.#byPartition.get(partition);
  }

  answered(partitions: Iterable<number>): void {
    if (this.#failures.size === 0) return;
    for (const partition of partitions) {
      if (this.#failures.get(partition)?.backoff === undefined && this.#failures.delete(partition)) this.#waits.over(partition);
    }
  }

  /**
   * Records that a call for these partitions failed. They back off and the metadata is refreshed, unless `hint` names their new leader.
   * `error` must be retriable, or a login or TLS failure. An undefined `error` means that the partitions have no leader.
   */
  failed(partitions: Iterable<number>, error: FlotillaError | undefined, hint?: LeaderHint): void {
    const { metadata, environment } = this.#cluster;
    if (this.#isClosed) return;
    let needsRefresh = false;
    for (const partition of partitions) {
      if (hint !== undefined && metadata.applyHint(this.#name, partition, hint)) continue;
      const failures = this.#failures.getOrInsertComputed(partition, () => ({ count: 0, backoff: undefined }));
      this.#waits.failed(partition, error ?? 'The partition has no leader.');
      if (isFinalRefusal(error, failures.count)) this.#owner.fail(error);
      needsRefresh = true;
      failures.backoff ??= environment.after(Math.min(retryDelayMs(++failures.count, environment), MAX_BACKOFF_MS), () => {
        failures.backoff = undefined;
        this.#invalidate();
      });
    }
    if (needsRefresh) metadata.refresh().catch(() => undefined);
    this.#invalidate();
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    for (const { backoff } of this.#failures.values()) backoff?.cancel();
    for (const { wait } of this.#byAddress.values()) wait?.abort();
  }

  #invalidate(): void {
    this.#isStale = true;
    this.#owner.changed();
  }

  #update(): void {
    const { metadata } = this.#cluster;
    this.#isStale = false;
    this.#topic = metadata.cached(this.#name);
    const available = Array.from(this.#topic?.partitions ?? [], (_, partition) => partition).filter(
      (each) => !this.#failures.get(each)?.backoff,
    );
    const led = Map.groupBy(available, (partition) => metadata.leader(this.#name, partition)?.address);
    for (const address of led.keys()) {
      if (address === undefined || this.#byAddress.has(address)) continue;
      this.#byAddress.set(address, {
        address,
        partitions: [],
        isDrained: false,
        isEmpty: false,
        hasBegun: false,
        calls: 0,
        wait: undefined,
        throttledUntilMs: 0,
      });
    }
    this.#byPartition.clear();
    for (const route of this.#byAddress.values()) {
      const partitions = led.get(route.address) ?? [];
      for (const partition of partitions) this.#byPartition.set(partition, route);
      if (partitions.length === route.partitions.length && route.partitions.every((each) => this.#byPartition.get(each) === route))
        continue;
      route.wait?.abort();
      Object.assign(route, { partitions, isDrained: false, isEmpty: false, hasBegun: false, wait: undefined });
    }
    const leaderless = led.get(undefined);
    if (leaderless !== undefined) this.failed(leaderless, undefined);
  }
}
