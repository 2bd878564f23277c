/** Manages a producer's streams, one per broker. It keeps their batches about equally large, and handles silent brokers. */
import type { Cluster } from '../cluster/cluster.ts';
import { ProduceStream, type ProduceStreamOptions } from './produce-stream.ts';

/** If a broker with pending responses is silent for this long, the metadata is checked for new leaders. */
const SILENCE_MS = 750;
/** How much longer than the broker's own timeout a response may take. */
const REQUEST_GRACE_MS = 2_000;
/** Every kind of failover is over by then. Later checks for new leaders get rarer, because they add to the load of a busy cluster. */
const FAILOVER_MS = 5_000;
/**
 * A backlog gathers at the slowest broker. The others would get tiny batches, which the slowest must then replicate as their follower. So
 * their small batches are held for this share of the backlog's wait. It is below 1, so the oldest backlog is never held.
 */
const HOLD_SHARE = 0.75;
const MAX_HOLD_MS = 2_000;

export class ProduceStreams {
  readonly #cluster: Cluster;
  readonly #options: ProduceStreamOptions;
  /** Keyed by address. */
  readonly #streams = new Map<string, ProduceStream>();
  readonly #maxHoldMs: number;
  #probing = false;
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: Cluster, options: ProduceStreamOptions, deliveryTimeoutMs: number) {
    this.#cluster = cluster;
    this.#maxHoldMs = Math.min(MAX_HOLD_MS, deliveryTimeoutMs / 4);
    const { observer, environment } = cluster;
    this.#options = {
      ...options,
      holdMs: (nowMs) => this.#holdMs(nowMs),
      throttled: (broker, ms) => observer.throttled('produce', broker, ms, environment.monotonicMs()),
    };
  }

  to(address: string): ProduceStream {
    const known = this.#streams.get(address);
    if (known) return known;
    const { environment, channels } = this.#cluster;
    const stream = new ProduceStream(environment, channels.get(address), this.#options, (closed) => {
      if (this.#streams.get(address) === closed) this.#streams.delete(address);
    });
    if (!stream.closed) this.#streams.set(address, stream);
    return stream;
  }

  /** Call this periodically while responses are pending. */
  check(nowMs: number): void {
    for (const stream of [...this.#streams.values()]) {
      const silentMs = stream.silentMs(nowMs);
      if (Math.max(silentMs, stream.overdueMs(nowMs)) > this.#options.requestTimeoutMs + REQUEST_GRACE_MS) stream.cancel();
      else if (silentMs > SILENCE_MS && nowMs - this.#probedMs >= (silentMs - FAILOVER_MS) / 4) void this.#probe(nowMs);
    }
  }

  cancel(): void {
    for (const stream of [...this.#streams.values()]) stream.cancel();
  }

  #holdMs(nowMs: number): number {
    let backlogMs = 0;
    for (const stream of this.#streams.values()) backlogMs = Math.max(backlogMs, stream.backlogMs(nowMs));
    return Math.min(HOLD_SHARE * backlogMs, this.#maxHoldMs);
  }

  /** A silent broker may be frozen, or cut off from the cluster. If other brokers know a newer leader, the batches go there. */
  async #probe(nowMs: number): Promise<void> {
    if (this.#probing) return;
    this.#probing = true;
    this.#probedMs = nowMs;
    const { metadata, environment } = this.#cluster;
    await metadata.refresh().catch(() => {});
    // A broker that responds says by itself that it no longer leads.
    for (const stream of [...this.#streams.values()]) if (stream.silentMs(environment.monotonicMs()) > SILENCE_MS) stream.leaveMisrouted();
    this.#probing = false;
  }
}
