/**
 * A broker's /metrics in Prometheus' text format: its own metrics (src/broker/metrics/metrics.ts), some process metrics from
 * prom-client, and what Kafka's clients have pushed.
 */

import { setImmediate } from 'node:timers/promises';
import { collectDefaultMetrics, type Metric as PromMetric, Registry } from 'prom-client';
import { must } from '../base/assert.ts';
import { LATENCY_BOUNDS_MS, type LatencyHistogram } from '../base/latency-histogram.ts';
import type { Broker } from '../broker/broker.ts';
import type { Metric, Sample } from '../broker/metrics/metrics.ts';
import type { Observation } from '../broker/metrics/observation.ts';
import type { ClientSeries } from '../broker/telemetry/client-metrics.ts';
import type { Series } from '../broker/telemetry/series.ts';
import { metrics } from '../features/catalog.ts';
import type { HttpReply } from '../http-server/routes.ts';

/** How many series to write before yielding to the event loop, which prom-client could not do. This many take a few milliseconds. */
const SERIES_PER_TURN = 1_000;

/** The prom-client process metrics that matter for a broker, with their descriptions. */
export const processMetrics: Readonly<Record<string, string>> = {
  process_cpu_user_seconds_total: 'User CPU time of the process.',
  process_cpu_system_seconds_total: 'System CPU time of the process.',
  process_cpu_seconds_total: 'User and system CPU time together.',
  process_resident_memory_bytes: 'Resident memory.',
  process_open_fds: 'Open files and sockets. Linux only.',
  process_max_fds: 'The limit on open files and sockets. Linux only.',
  process_start_time_seconds: 'Start time of the process, in seconds since the epoch.',
  nodejs_eventloop_lag_seconds: 'Event loop lag at this scrape.',
  nodejs_eventloop_lag_p50_seconds: 'Median event loop lag between two scrapes.',
  nodejs_eventloop_lag_p99_seconds: '99th percentile of the event loop lag between two scrapes.',
  nodejs_eventloop_lag_max_seconds: 'Maximum event loop lag between two scrapes.',
  nodejs_heap_size_total_bytes: "Total size of V8's heap.",
  nodejs_heap_size_used_bytes: "Used size of V8's heap.",
  nodejs_external_memory_bytes: "Buffer memory outside V8's heap.",
  nodejs_gc_duration_seconds: 'Duration of garbage collections, by kind.',
};

/** The event loop sampling interval. It is short enough to catch lags that matter, and adds no visible CPU time to an idle broker. */
const LAG_RESOLUTION_MS = 20;

/** The event loop lag metrics that Node measures with a timer, and that therefore include the timer's interval. */
const sampledLags = ['nodejs_eventloop_lag_p50_seconds', 'nodejs_eventloop_lag_p99_seconds', 'nodejs_eventloop_lag_max_seconds'];

/** Subtracts the sampling interval. Otherwise an idle loop would appear to lag by that interval. */
export function withoutResolution(metric: PromMetric): void {
  const read = metric.get.bind(metric) as () => Promise<{ readonly values: readonly { readonly value: number }[] }>;
  const get = async () => {
    const measured = await read();
    return { ...measured, values: measured.values.map((each) => ({ ...each, value: Math.max(0, each.value - LAG_RESOLUTION_MS / 1000) })) };
  };
  Object.assign(metric, { get });
}

/** Renders /metrics. Each scrape takes one observation of the broker, from which all of the broker's metrics are read. */
export class MetricsPage {
  readonly #registry = new Registry();
  #now: Observation | undefined;

  constructor() {
    collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: LAG_RESOLUTION_MS });
    for (const { name } of this.#registry.getMetricsAsArray())
      if (!Object.hasOwn(processMetrics, name)) this.#registry.removeSingleMetric(name);
    for (const name of sampledLags) withoutResolution(must(this.#registry.getSingleMetric(name), 'prom-client has the metric', name));
    for (const metric of metrics) this.#registry.registerMetric(this.#reading(metric));
  }

  /** Returns the page for one scrape. If `broker` is undefined, it has not started yet, and only the process metrics are reported. */
  async render(broker: Pick<Broker, 'observe'> | undefined): Promise<HttpReply> {
    this.#now = await broker?.observe();
    const parts = await Promise.all([this.#registry.metrics(), clientSeriesText(this.#now?.components?.clients ?? [])]);
    return { status: 200, content: { type: this.#registry.contentType, data: parts.join('') } };
  }

  /**
   * Adapts a broker's metric to prom-client. That library's own classes keep their own counts, but the broker has already counted these.
   */
  #reading({ name, type, help, read }: Metric): PromMetric {
    const get = async () => ({
      name,
      type,
      help,
      values: this.#now === undefined ? [] : read(this.#now).flatMap((sample) => lines(name, sample)),
    });
    return { name, help, type, get } as unknown as PromMetric;
  }
}

/** One sample line of Prometheus' text format. */
interface Line {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

function lines(name: string, { labels, value }: Sample): Line[] {
  return typeof value === 'number' ? [{ metricName: name, labels, value }] : histogram(name, labels, value);
}

/** Converts a latency histogram to Prometheus' form, in which buckets are cumulative and their bounds are in seconds. */
function histogram(name: string, labels: Line['labels'], { counts, sumMs }: LatencyHistogram): Line[] {
  let count = 0;
  const buckets = Array.from(counts, (more, at) => {
    const boundMs = LATENCY_BOUNDS_MS[at];
    count += more;
    const le = boundMs === undefined ? '+Inf' : String(boundMs / 1000);
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
  });
  return [...buckets, { metricName: `${name}_sum`, labels, value: sumMs / 1000 }, { metricName: `${name}_count`, labels, value: count }];
}

/**
 * The part of /metrics that Kafka's clients have pushed. Its names are already valid (src/broker/telemetry/series.ts).
 *
 * Formats the clients' series for Prometheus. A metric's type follows from its name, so clients cannot disagree about it.
 */
async function clientSeriesText(clients: readonly ClientSeries[]): Promise<string> {
  const all = clients.flatMap(({ series }) => series);
  let text = '';
  let written = 0;
  for (const [name, series] of Map.groupBy(all, (each) => each.name)) {
    text += `\n# HELP ${name} Pushed by clients.\n# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}\n`;
    for (const each of series) {
      text += lineOf(each);
      if (++written % SERIES_PER_TURN === 0) await setImmediate();
    }
  }
  return text;
}

function lineOf({ name, labels, value }: Series): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeLabel(text)}"`);
  return `${name}{${pairs.join(',')}} ${Number.isFinite(value) ? value : value > 0 ? '+Inf' : '-Inf'}\n`;
}

function escapeLabel(text: string): string {
  return /[\\"\n]/.test(text) ? text.replaceAll(/[\\"]/g, '\\$&').replaceAll('\n', '\\n') : text;
}
