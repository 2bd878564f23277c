/** The memory that all of a broker's Kafka connections share. Requests and unsent responses each have `flotilla.kafka.memory.bytes`. */
import type { BrokerContext } from '../broker/operations/context.ts';
import { RequestMemory } from '../port/request-memory.ts';

export class KafkaMemory {
  readonly requests: RequestMemory;
  /** The bytes of responses that wait for their clients to read them. */
  unsentBytes = 0;
  readonly #maxBytes: () => number;

  constructor(broker: Pick<BrokerContext, 'config' | 'environment'>) {
    this.#maxBytes = () => broker.config.connections.memoryBytes;
    this.requests = new RequestMemory(broker.environment, this.#maxBytes);
  }

  get isFullOfResponses(): boolean {
    return this.unsentBytes >= this.#maxBytes();
  }
}
