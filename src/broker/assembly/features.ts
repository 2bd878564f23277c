/** How the features start and stop with a broker. */
import type { SamplesByMetric } from '../metrics/sample.ts';
import type { BrokerOperations } from '../operations/broker-operations.ts';
import type { FeatureHooks } from '../operations/feature-hooks.ts';

/** The features of one broker. The core calls the first three methods once each, in this order. */
export interface Features {
  readonly hooks: FeatureHooks;
  /** Registers the services that run on partitions. They stop only after the broker has handed its leaderships over. */
  addParts(): void;
  /** Registers the services that need all others, and so stop first. */
  addLastParts(): void;
  /** Serves clients, once the broker has joined its cluster. */
  serve(operations: BrokerOperations): void;
  /** Reads the features' metrics. */
  observe(): SamplesByMetric;
}
