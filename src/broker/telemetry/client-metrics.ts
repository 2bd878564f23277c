/**
 * The metrics that Kafka's clients push to this broker (KIP-714, ADR 51). Clients are asked for cumulative values, so each push
 * replaces the client's last one, and a client can change brokers at any time. Nothing is kept for a client that has pushed nothing, and no
 * timer runs: pushes and scrapes remove what has expired.
 */
import type { Environment } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { type MetricsSubscriptions, noMetricsSubscriptions } from '../../metadata/client-metrics.ts';
import type { MetadataView } from '../../metadata/image.ts';
import type { CompressionTable } from '../../record/compression.ts';
import { CompressionCodec, type CompressionName } from '../../record/types.ts';
import type { ClientMetricsConfig } from '../config/client-metrics.ts';
import { DROP_REASONS, type DropReason, decodeSeries, type PushedSeries, type Series } from './series.ts';
import { type ClientTraits, matchSubscriptions, type RequestedMetrics } from './subscriptions.ts';

/** The compression codecs that clients are offered for their pushes, in Kafka's order of preference. */
const COMPRESSIONS: readonly CompressionName[] = ['zstd', 'lz4', 'gzip', 'snappy'];
/** Metrics stay for at least this long, so that a scrape sees the last push of a client that has ended. */
const MIN_KEPT_MS = 60_000;
/** A connected client's metrics are kept until it has missed this many pushes. */
const KEPT_INTERVALS = 3;
/**
 * The limit on Protobuf fields per byte of telemetry.max.bytes. Real metrics have fewer, and a push of tiny fields would be four times as
 * slow to parse as the largest real one.
 */
const FIELDS_PER_BYTE = 1 / 8;
const MIN_FIELDS = 10_000;
const EXPIRY_INTERVAL_MS = 1_000;
/** How long health checks keep reporting that pushed metrics were dropped. It is longer than any push interval. */
const LOSS_REPORTED_MS = 10 * 60_000;

export const PUSH_OUTCOMES = ['accepted', 'outdated', 'too_early', 'max_clients', 'too_large', 'invalid'] as const;
/** What became of a client's push of metrics: `accepted`, or the reason for refusing it. */
type PushOutcome = (typeof PUSH_OUTCOMES)[number];

export interface ClientMetricsOptions {
  readonly metadata: Pick<MetadataView, 'image'>;
  readonly environment: Pick<Environment, 'monotonicMs'>;
  readonly compression: CompressionTable;
  readonly crc32: (bytes: Uint8Array) => number;
  /** Returns the limits, which can change at run time. */
  readonly config: () => ClientMetricsConfig;
}

/** A Kafka client that pushes its metrics to this broker. */
export interface PushingClient {
  readonly traits: ClientTraits;
  readonly principal: string;
  /** Aborts when its connection closes. */
  readonly connection: AbortSignal;
}

/** The metrics that one client is asked to push, with the id that its pushes must quote. */
export interface ClientSubscription extends RequestedMetrics {
  /**
   * A hash of the requested metrics and interval, so that it is the same on every broker and changes with them. A 32-bit signed integer.
   */
  readonly id: number;
}

/** One PushTelemetry request. */
export interface Push {
  readonly subscriptionId: number;
  /** True for the last push of a client that is closing. */
  readonly isLast: boolean;
  /** A {@link CompressionCodec}. */
  readonly compression: number;
  /** The OTLP payload, possibly compressed. It is not used after the call. */
  readonly bytes: Uint8Array;
}

/** A client, with the Prometheus series from its last push. */
export interface ClientSeries extends PushingClient {
  readonly series: readonly Series[];
}

/** A client's most recent accepted push of metrics. `isLast` is true if the client said that it is closing. */
interface LastPush extends ClientSeries {
  readonly subscription: ClientSubscription;
  readonly atMs: number;
  readonly isLast: boolean;
}

/** Keeps the last accepted push of each client, within the limits on clients and series, and counts what it refuses or drops. */
export class ClientMetrics {
  readonly pushes = new Map<PushOutcome, number>(PUSH_OUTCOMES.map((outcome) => [outcome, 0]));
  /** The number of dropped data points, by reason. */
  readonly dropped = new Map<DropReason, number>(DROP_REASONS.map((reason) => [reason, 0]));
  readonly #options: ClientMetricsOptions;
  /** The last push of each client, by instance id. */
  readonly #clients = new Map<string, LastPush>();
  /** Caches the subscription that was last matched on each connection. */
  readonly #matched = new WeakMap<AbortSignal, { all: MetricsSubscriptions; traits: string; subscription: ClientSubscription }>();
  readonly #lostAtMs = new Map<DropReason | PushOutcome, number>();
  #seriesCount = 0;
  #nextExpiryMs = 0;

  constructor(options: ClientMetricsOptions) {
    this.#options = options;
  }

  /** The codecs that clients may use, best first. */
  get compressions(): readonly number[] {
    return COMPRESSIONS.filter((name) => this.#options.compression.has(name)).map((name) => CompressionCodec[name]);
  }

  subscriptionOf({ traits, connection }: PushingClient): ClientSubscription {
    const { metadata, config, crc32 } = this.#options;
    const all = config().isEnabled ? metadata.image.metricsSubscriptions : noMetricsSubscriptions;
    const known = this.#matched.get(connection);
    const key = JSON.stringify(traits);
    if (known?.all === all && known.traits === key) return known.subscription;
    const wanted = matchSubscriptions(all, traits);
    const subscription = { ...wanted, id: crc32(new TextEncoder().encode(JSON.stringify(wanted))) | 0 };
    if (all.size > 0) this.#matched.set(connection, { all, traits: key, subscription });
    return subscription;
  }

  /**
   * Accepts a client's metrics, which replace its previous ones.
   * @throws UNKNOWN_SUBSCRIPTION_ID, UNSUPPORTED_COMPRESSION_TYPE, TELEMETRY_TOO_LARGE and THROTTLING_QUOTA_EXCEEDED, after which a client
   * continues. INVALID_REQUEST and INVALID_RECORD, after which it pushes no more.
   */
  push(client: PushingClient, push: Push): void {
    const atMs = this.#options.environment.monotonicMs();
    if (atMs >= this.#nextExpiryMs) this.#expire(atMs);
    const { client_id, client_instance_id } = client.traits;
    const before = this.#clients.get(client_instance_id);
    const subscription = this.subscriptionOf(client);
    if (before !== undefined && (before.isLast || before.principal !== client.principal))
      throw this.#refusal('invalid', new FlotillaError('INVALID_REQUEST', 'The client instance has ended, or belongs to another user.'));
    if (subscription.metrics.length === 0) this.#forget(client_instance_id);
    this.#admit(push, subscription, before, atMs);
    // Do not parse a push that no subscription asked for, so that clients cannot cause that work by themselves.
    if (subscription.metrics.length === 0) return;
    const { maxSeries, maxPointsPerPush: maxPoints, maxPushBytes } = this.#options.config();
    const maxFields = Math.max(MIN_FIELDS, Math.floor(maxPushBytes * FIELDS_PER_BYTE));
    const room = maxSeries - this.#seriesCount + (before?.series.length ?? 0);
    const rules = { metrics: subscription.metrics, identity: { client_id, client_instance_id }, maxFields, maxPoints, maxSeries: room };
    const { series, dropped } = this.#read(push, (otlp) => decodeSeries(otlp, rules));
    for (const [reason, count] of dropped) {
      this.dropped.set(reason, (this.dropped.get(reason) ?? 0) + count);
      this.#lostAtMs.set(reason, atMs);
    }
    this.#count('accepted');
    this.#forget(client_instance_id);
    this.#clients.set(client_instance_id, { ...client, series, subscription, atMs, isLast: push.isLast });
    this.#seriesCount += series.length;
  }

  /** The clients whose metrics have not expired. */
  clients(): readonly ClientSeries[] {
    this.#expire(this.#options.environment.monotonicMs());
    return [...this.#clients.values()];
  }

  /** The reasons for which pushes or points were lost lately. */
  recentLosses(): readonly string[] {
    const sinceMs = this.#options.environment.monotonicMs() - LOSS_REPORTED_MS;
    return [...this.#lostAtMs].flatMap(([reason, atMs]) => (atMs > sinceMs ? [reason] : [])).sort();
  }

  #admit({ subscriptionId, isLast }: Push, { id, intervalMs }: ClientSubscription, before: LastPush | undefined, nowMs: number): void {
    if (subscriptionId !== id)
      throw this.#refusal('outdated', new FlotillaError('UNKNOWN_SUBSCRIPTION_ID', 'The subscription has changed. Ask for it again.'));
    // Accept a push after half of the interval, which is the earliest that Java's client sends its first one for a subscription.
    if (!isLast && before?.subscription.id === id && nowMs - before.atMs < intervalMs / 2)
      throw this.#refusal('too_early', new FlotillaError('THROTTLING_QUOTA_EXCEEDED', `Push once in ${intervalMs} ms.`));
    const { maxClients } = this.#options.config();
    if (this.#clients.size - (before === undefined ? 0 : 1) >= maxClients)
      throw this.#refusal(
        'max_clients',
        new FlotillaError('THROTTLING_QUOTA_EXCEEDED', `This broker has the metrics of ${maxClients} clients.`),
      );
  }

  #read({ compression, bytes }: Push, parse: (otlp: Uint8Array) => PushedSeries): PushedSeries {
    const { maxPushBytes } = this.#options.config();
    const name = COMPRESSIONS.find((each) => CompressionCodec[each] === compression);
    if (compression !== CompressionCodec.none && !this.compressions.includes(compression))
      throw this.#refusal('invalid', new FlotillaError('UNSUPPORTED_COMPRESSION_TYPE', `Compression type ${compression} is not accepted.`));
    const tooLarge = () =>
      this.#refusal(
        'too_large',
        new FlotillaError('TELEMETRY_TOO_LARGE', `The metrics push exceeds telemetry.max.bytes (${maxPushBytes}).`),
      );
    if (bytes.length > maxPushBytes) throw tooLarge();
    try {
      return parse(name === undefined || bytes.length === 0 ? bytes : this.#options.compression.get(name).decompress(bytes, maxPushBytes));
    } catch (error) {
      if (error instanceof FlotillaError && error.code === 'MESSAGE_TOO_LARGE') throw tooLarge();
      throw this.#refusal('invalid', new FlotillaError('INVALID_RECORD', `The metrics are not valid OTLP: ${sentenceOf(error)}`));
    }
  }

  #refusal(outcome: PushOutcome, error: FlotillaError): FlotillaError {
    this.#count(outcome);
    // Outdated and early pushes do not count as losses, because the next push makes up for them.
    if (outcome !== 'outdated' && outcome !== 'too_early') this.#lostAtMs.set(outcome, this.#options.environment.monotonicMs());
    return error;
  }

  #count(outcome: PushOutcome): void {
    this.pushes.set(outcome, (this.pushes.get(outcome) ?? 0) + 1);
  }

  #expire(nowMs: number): void {
    this.#nextExpiryMs = nowMs + EXPIRY_INTERVAL_MS;
    for (const [instanceId, { atMs, isLast, connection, subscription }] of this.#clients) {
      // Keep a disconnected client's metrics only for the minimum time, because it may now push to another broker.
      const keptMs = isLast || connection.aborted ? 0 : KEPT_INTERVALS * subscription.intervalMs;
      if (nowMs - atMs >= Math.max(MIN_KEPT_MS, keptMs)) this.#forget(instanceId);
    }
  }

  #forget(instanceId: string): void {
    this.#seriesCount -= this.#clients.get(instanceId)?.series.length ?? 0;
    this.#clients.delete(instanceId);
  }
}
