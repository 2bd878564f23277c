/** Manages a producer's streams, one per broker, and handles silent brokers. */
import type { Cluster } from '../cluster/cluster.ts';
import { ProduceStream, type ProduceStreamOptions } from './produce-stream.ts';

/** If a broker with pending responses is silent for this long, the metadata is checked for new leaders. */
const SILENCE_MS = 750;
/** How much longer than the broker's own timeout a response may take. */
const REQUEST_GRACE_MS = 2_000;

export class ProduceStreams {
  readonly #cluster: Cluster;
  readonly #options: ProduceStreamOptions;
  /** Keyed by address. */
  readonly #streams = new Map<string, ProduceStream>();
  #probing = false;

  constructor(cluster: Cluster, options: ProduceStreamOptions) {
    this.#cluster = cluster;
    const { observer, environment } = cluster;
    this.#options = { ...options, throttled: (broker, ms) => observer.throttled('produce', broker, ms, environment.monotonicMs()) };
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
      else if (silentMs > SILENCE_MS) void this.#probe();
    }
  }

  cancel(): void {
    for (const stream of [...this.#streams.values()]) stream.cancel();
  }

  /** A silent broker may be cut off from the cluster. If other brokers know a newer leader, the batches go there. */
  async #probe(): Promise<void> {
    if (this.#probing) return;
    this.#probing = true;
    await this.#cluster.metadata.refresh().catch(() => {});
    for (const stream of [...this.#streams.values()]) {
      for (const queue of stream.queues) {
        if (!queue.misrouted) continue;
        stream.cancel();
        break;
      }
    }
    this.#probing = false;
  }
}
