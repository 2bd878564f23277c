/** The limits on the metrics that Kafka's clients push (KIP-714), and the settings of a subscription to them. */
import type { Fields } from './fields.ts';
import type { ConfigKey } from './value.ts';

const MIB = 1024 * 1024;

export const clientMetricsKeys = [
  {
    key: 'flotilla.client.metrics.enable',
    field: 'isEnabled',
    type: 'boolean',
    default: 'true',
    dynamic: true,
    doc: "Whether the broker offers to take the metrics of Kafka's clients. They push none without a subscription. A Java client that has found this off does not ask again until it restarts.",
  },
  {
    key: 'flotilla.client.metrics.max.clients',
    field: 'maxClients',
    type: 'int',
    default: '1000',
    min: 1,
    max: 100_000,
    dynamic: true,
    doc: 'How many clients can have their metrics on one broker. The pushes of further clients are refused.',
  },
  {
    key: 'flotilla.client.metrics.max.series',
    field: 'maxSeries',
    type: 'int',
    default: '20000',
    min: 1,
    max: 200_000,
    dynamic: true,
    doc: 'How many series of all clients together one broker shows at /metrics. Further ones are dropped.',
  },
  {
    key: 'flotilla.client.metrics.max.points.per.push',
    field: 'maxPointsPerPush',
    type: 'int',
    default: '2000',
    min: 1,
    max: 200_000,
    dynamic: true,
    doc: 'How many data points the broker reads from one push, and so how many series one client can have. Further ones are dropped.',
  },
  {
    key: 'telemetry.max.bytes',
    field: 'maxPushBytes',
    type: 'bytes',
    default: '1MiB',
    min: 1,
    max: 16 * MIB,
    dynamic: true,
    doc: "The largest push of a client's metrics, in bytes, both before and after decompression.",
  },
] as const satisfies readonly ConfigKey[];

export type ClientMetricsConfig = Fields<(typeof clientMetricsKeys)[number]>;

/** The default interval between pushes, and also the longest that a client is told to wait, as in Kafka. */
export const DEFAULT_PUSH_INTERVAL_MS = 300_000;

/** The settings of a subscription. */
export const subscriptionKeys = {
  metrics: {
    key: 'metrics',
    type: 'list',
    default: '',
    dynamic: true,
    doc: 'Prefixes of the names of the metrics that clients push, or * for all.',
  },
  interval: {
    key: 'interval.ms',
    type: 'duration',
    default: String(DEFAULT_PUSH_INTERVAL_MS),
    min: 100,
    max: 3_600_000,
    dynamic: true,
    doc: 'The time between two pushes. More than 5 minutes counts as 5 minutes.',
  },
  match: {
    key: 'match',
    type: 'list',
    default: '',
    dynamic: true,
    doc: 'Selectors such as client_id=billing-.*, all of which a client must match. Without any, every client matches.',
  },
} as const satisfies Record<string, ConfigKey>;
