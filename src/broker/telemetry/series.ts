/**
 * Turns a client's push into series with Prometheus' names. All names begin with {@link SERIES_PREFIX}, and the broker adds the labels that
 * identify the client, so a client can impersonate neither the broker nor another client.
 */
import { type Attribute, type OtlpMetric, OtlpReader } from './otlp.ts';
import { ALL_METRICS } from './subscriptions.ts';

const SERIES_PREFIX = 'kafka_client_';
const MAX_NAME_LENGTH = 200;
const MAX_LABELS = 16;
/** The limit on the total length of a series' label names and values, without those that the broker adds. */
const MAX_LABELS_LENGTH = 1_024;

/** Why a data point is not shown. */
export const DROP_REASONS = ['max_series', 'max_points', 'too_long', 'duplicate', 'unsupported', 'not_subscribed'] as const;
/** Why a data point that a client has pushed is not exported. */
export type DropReason = (typeof DROP_REASONS)[number];

/** One Prometheus time series with its current value. */
export interface Series {
  /** The Prometheus name, which ends with `_total` for a counter. */
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The limits and labels that apply when a push is turned into series. */
export interface SeriesRules {
  /** The prefixes of the metric names that the client was asked to push. */
  readonly metrics: readonly string[];
  /** The labels that identify the client. */
  readonly identity: Series['labels'];
  readonly maxFields: number;
  readonly maxPoints: number;
  readonly maxSeries: number;
}

/** The Prometheus series from one push of a client's metrics, and the number of data points that were dropped for each reason. */
export interface PushedSeries {
  readonly series: readonly Series[];
  readonly dropped: ReadonlyMap<DropReason, number>;
}

/**
 * Decodes a push into series, within the limits. A point without a value is omitted, and does not count as dropped. Throws like
 * {@link OtlpReader}.
 */
export function decodeSeries(otlp: Uint8Array, { metrics, identity, maxFields, maxPoints, maxSeries }: SeriesRules): PushedSeries {
  const kept = new Map<string, Series>();
  const dropped = new Map<DropReason, number>();
  const drop = (reason: DropReason, count = 1) => count > 0 && dropped.set(reason, (dropped.get(reason) ?? 0) + count);
  let left = maxPoints;
  const reader = new OtlpReader(maxFields);
  for (const metric of reader.metrics(otlp)) {
    const points = metric.points.slice(0, left);
    left -= points.length;
    drop('max_points', metric.points.length - points.length);
    if (points.length === 0) continue;
    const refusal = refusalOf(metric, metrics);
    if (refusal !== undefined) {
      drop(refusal, points.length);
      continue;
    }
    const name = nameOf(metric);
    for (const { attributes, value } of points.map((point) => reader.point(point))) {
      if (Number.isNaN(value)) continue;
      const labels = labelsOf(metric.resource(), attributes, identity);
      const key = JSON.stringify([name, labels]);
      if (labels === undefined) drop('too_long');
      else if (kept.has(key)) drop('duplicate');
      else if (kept.size >= maxSeries) drop('max_series');
      else kept.set(key, { name, labels: { ...identity, ...labels }, value });
    }
  }
  return { series: [...kept.values()], dropped };
}

function refusalOf({ name, kind }: OtlpMetric, prefixes: readonly string[]): DropReason | undefined {
  if (name.length > MAX_NAME_LENGTH) return 'too_long';
  if (!prefixes.some((prefix) => prefix === ALL_METRICS || name.startsWith(prefix))) return 'not_subscribed';
  return kind === 'other' || name === '' ? 'unsupported' : undefined;
}

function nameOf({ name, kind }: OtlpMetric): string {
  const plain = SERIES_PREFIX + plainName(name.replace(/^org\.apache\.kafka\./, ''));
  return kind === 'counter' && !plain.endsWith('_total') ? `${plain}_total` : plain;
}

function plainName(name: string): string {
  return name.replaceAll(/\W/g, '_');
}

/** Returns the labels sorted by name, or undefined if they exceed a limit. To Prometheus, an empty label is the same as none. */
function labelsOf(resource: readonly Attribute[], own: readonly Attribute[], identity: Series['labels']): Series['labels'] | undefined {
  if (resource.length + own.length > MAX_LABELS) return undefined;
  const all = [...resource, ...own].filter(([, value]) => value !== '');
  if (all.reduce((length, [key, value]) => length + key.length + value.length, 0) > MAX_LABELS_LENGTH) return undefined;
  const named = all.map(([key, value]) => {
    const name = plainName(key);
    // Prefix a name that clashes with the broker's labels or does not begin with a letter. Prometheus reserves names that begin with `__`.
    return [/^[a-z]/i.test(name) && !Object.hasOwn(identity, name) ? name : `exported_${name}`, value] as const;
  });
  return Object.fromEntries([...new Map(named)].sort(([a], [b]) => (a < b ? -1 : 1)));
}
