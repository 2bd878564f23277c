/** Warns when records keep being refused or get no response. Their callers would hear nothing until `deliveryTimeoutMs` has passed. */
import type { Cluster } from '../cluster/cluster.ts';
import { LONG_MS, LongWaits } from '../telemetry/long-waits.ts';
import type { PartitionQueue } from './partition-queue.ts';

export class StallWarnings {
  /** Keyed by partition, or by the name of a topic that is being looked up. */
  readonly #waits: LongWaits<PartitionQueue | string>;
  #topics: readonly string[] = [];

  constructor({ environment, observer }: Cluster) {
    const nameOf = (key: PartitionQueue | string) => `writing to ${typeof key === 'string' ? key : `${key.topic}-${key.partition}`}`;
    this.#waits = new LongWaits(environment, observer.log, nameOf);
  }

  /** Call this periodically, and once more when no record is left. */
  check(nowMs: number, queues: readonly PartitionQueue[], unresolved: ReadonlyMap<string, { readonly failure?: Error }>): void {
    for (const queue of queues) {
      const batch = queue.oldest;
      if (batch?.refusal !== undefined) this.#waits.failed(queue, batch.refusal);
      else if (batch?.inFlight && nowMs - batch.sentAtMs >= LONG_MS)
        this.#waits.failed(queue, 'The leader does not respond.', batch.sentAtMs);
      else this.#waits.over(queue);
    }
    for (const topic of this.#topics) if (!unresolved.has(topic)) this.#waits.over(topic);
    this.#topics = [...unresolved.keys()];
    for (const [topic, { failure }] of unresolved) if (failure !== undefined) this.#waits.failed(topic, failure);
  }
}
