/**
 * The broker's own metrics about the telemetry that Kafka's clients push to it (KIP-714). src/http/metrics.ts serves the pushed
 * values.
 */
import type { Metric } from './metric.ts';

export const clientMetrics: readonly Metric[] = [
  {
    name: 'flotilla_client_info',
    type: 'gauge',
    help: 'Always 1, for each client whose own metrics this broker shows. There are at most `flotilla.client.metrics.max.clients`.',
    labels: ['client_id', 'client_instance_id', 'software', 'version', 'address', 'principal'],
    read: ({ components }) =>
      (components?.clients ?? []).map(({ traits, principal }) => {
        const { client_id, client_instance_id, client_software_name: software, client_software_version: version } = traits;
        return { labels: { client_id, client_instance_id, software, version, address: traits.client_source_address, principal }, value: 1 };
      }),
  },
  {
    name: 'flotilla_client_series',
    type: 'gauge',
    help: 'Series of clients that this broker shows. There are at most `flotilla.client.metrics.max.series`.',
    labels: [],
    read: ({ components }) =>
      components === undefined ? [] : [{ labels: {}, value: components.clients.reduce((sum, { series }) => sum + series.length, 0) }],
  },
  {
    name: 'flotilla_client_pushes_total',
    type: 'counter',
    help: "Pushes of clients' metrics: `accepted`, or refused as `outdated` (the subscription has changed), `too_early`, `max_clients`, `too_large` or `invalid`.",
    labels: ['outcome'],
    read: ({ components }) =>
      Array.from(components?.context.clientMetrics.pushes ?? [], ([outcome, value]) => ({ labels: { outcome }, value })),
  },
  {
    name: 'flotilla_client_points_dropped_total',
    type: 'counter',
    help: 'Data points of accepted pushes that are not shown, by reason: `max_series`, `max_points`, `too_long`, `duplicate`, `unsupported` or `not_subscribed`.',
    labels: ['reason'],
    read: ({ components }) =>
      Array.from(components?.context.clientMetrics.dropped ?? [], ([reason, value]) => ({ labels: { reason }, value })),
  },
];
