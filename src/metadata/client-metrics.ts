/** The subscriptions to clients' metrics (KIP-714). As in Kafka, a subscription is a name with settings, and exists while it has any. */
import { map, type RecordOf, record, settings, string } from '../rsm/layout.ts';

/** The settings of each subscription, by its name. */
export type MetricsSubscriptions = ReadonlyMap<string, ReadonlyMap<string, string>>;

export const noMetricsSubscriptions: MetricsSubscriptions = new Map();

/** From feature level 16. The record replaces the subscription's settings. */
export const metricsSubscriptionRecords = { metricsSubscription: record(49, { name: string, configs: settings }) };
export type MetricsSubscriptionRecord = RecordOf<typeof metricsSubscriptionRecords>;

export function withMetricsSubscription(all: MetricsSubscriptions, { name, configs }: MetricsSubscriptionRecord): MetricsSubscriptions {
  const next = new Map(all).set(name, configs);
  if (configs.size === 0) next.delete(name);
  return next;
}

/** The subscriptions' part of a checkpoint. */
export const storedMetricsSubscriptions = map(string, settings);
