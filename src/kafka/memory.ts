/** The memory that all of a broker's Kafka connections share. Unsent responses may use as much as the requests of all protocols. */

import type { RequestMemory } from '../base/request-memory.ts';
import type { BrokerContext } from '../broker/operations/context.ts';

export class KafkaMemory {
  readonly requests: RequestMemory;
  /** The bytes of responses that wait for their clients to read them. */
  unsentBytes = 0;
  readonly #maxBytes: () => number;

  constructor(broker: Pick<BrokerContext, 'config' | 'admission'>) {
    this.#maxBytes = () => broker.config.connections.memoryBytes;
    this.requests = broker.admission.memory;
  }

  get isFullOfResponses(): boolean {
    return this.unsentBytes >= this.#maxBytes();
  }
}
