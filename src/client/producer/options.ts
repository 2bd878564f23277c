/** What a producer may be told, and what it takes for granted otherwise. */
import { FlotillaError } from '../../base/errors.ts';
import { Acks } from '../../gen/flotilla/v1/data_pb.ts';
import { CompressionCodec, type CompressionName } from '../../record/types.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callback, filledText, flag, listOf, type Read, type Reads, readOptions, refused, whole } from '../options/values.ts';
import type { Observer } from '../telemetry/observer.ts';
import { AutoCompression } from './auto-compression.ts';
import type { SendInterceptor } from './interceptors.ts';
import { MAX_IN_FLIGHT, type QueueSettings } from './partition-queue.ts';
import type { Partitioner } from './partitioner.ts';
import type { ProduceStreamOptions } from './produce-stream.ts';

export interface ProducerOptions {
  /**
   * When a record counts as acknowledged: `quorum` (default): synced on a majority of replicas; `leader`: synced by the leader alone,
   * may be lost at a failover; `none`: on arrival. Kafka's `all` and -1 are `quorum`, its 1 is `leader`, its 0 `none`.
   */
  readonly acks?: 'quorum' | 'leader' | 'none' | 'all' | -1 | 1 | 0 | undefined;
  /** No duplicates and no reordering by retries. Default: true with `acks: 'quorum'`; other acks exclude it (INVALID_REQUIRED_ACKS). */
  readonly idempotent?: boolean | undefined;
  /**
   * Default: none. `auto` compresses where that pays, for each topic: batches from 4 KiB on that shrink by a fifth, with zstd (gzip before Node 22.15),
   * large ones on Node's thread pool. Data that does not shrink is sent as it is, and tried again now and then.
   * A codec by its name compresses every batch; one that is not at hand is refused here (UNSUPPORTED_COMPRESSION_TYPE).
   */
  readonly compression?: CompressionName | 'auto' | undefined;
  /** Default: Kafka's murmur2 of the key; records without a key stay with a partition for 16 KiB (with a backlog, for up to one batch), then go to the next. */
  readonly partitioner?: Partitioner | undefined;
  /** Milliseconds from `send` to REQUEST_TIMED_OUT, retries included. Default 120,000. */
  readonly deliveryTimeoutMs?: number | undefined;
  /** Milliseconds that a broker may take to acknowledge before the batch is sent again. Default 30,000. */
  readonly requestTimeoutMs?: number | undefined;
  /** Bytes of records that are not yet acknowledged; beyond it `send` waits. Default 64 MiB. */
  readonly maxBufferedBytes?: number | undefined;
  /** Bytes of a batch before compression, at most; batches are as large as the load makes them. Default 524,288. */
  readonly maxBatchBytes?: number | undefined;
  /** Batches in flight for each partition: 1 to 5. Default 5. Without idempotence, more than 1 lets retries change the order. */
  readonly maxInFlight?: number | undefined;
  /** Code around each record that is sent, the first one outermost. */
  readonly interceptors?: readonly SendInterceptor[] | undefined;
  /**
   * The name under which {@link Producer.transaction} runs. A producer that starts with it fences the former one with that name, and aborts its open
   * transaction. Default: `flotilla-` and 32 random hex digits, which fences nobody.
   */
  readonly transactionalId?: string | undefined;
  /** Milliseconds that a transaction may take before it is aborted: at most the brokers' transaction.max.timeout.ms. Default 60,000. */
  readonly transactionTimeoutMs?: number | undefined;
}

export const DEFAULT_DELIVERY_TIMEOUT_MS = 120_000;
export const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;
export const DEFAULT_TRANSACTION_TIMEOUT_MS = 60_000;
export const DEFAULT_MAX_BUFFERED_BYTES = 64 << 20;
/** Half of Kafka's default max.message.bytes: larger batches are no faster, and take memory in every broker. */
export const DEFAULT_MAX_BATCH_BYTES = 1 << 19;
/** The largest record, and the largest batch: the most that message.max.bytes can be, and well within gRPC's limit of 64 MiB. */
export const MAX_RECORD_BYTES = 32 << 20;
/** 24.8 days: the most that a timer takes, and well within what the wire takes. */
const MAX_REQUEST_TIMEOUT_MS = 2 ** 31 - 1;

/** Nobody wants a broker to answer within so few milliseconds, but many write seconds like this. */
const LIKE_SECONDS = 300;

export interface ProducerSettings {
  readonly queues: QueueSettings;
  readonly streams: ProduceStreamOptions;
  readonly maxBufferedBytes: number;
  readonly partitioner: Partitioner | undefined;
  readonly interceptors: readonly SendInterceptor[];
  readonly transactionalId: string | undefined;
  readonly transactionTimeoutMs: number;
}

/** @throws FlotillaError INVALID_REQUIRED_ACKS, INVALID_REQUEST, UNSUPPORTED_COMPRESSION_TYPE */
export function checkOptions(observer: Pick<Observer, 'warnOnce'>, options: unknown, codecs: Cluster['codecs']): ProducerSettings {
  const read = readOptions<ProducerOptions>(observer, 'producer', options, producerReads);
  const acks = (read.acks ?? 'quorum') as keyof typeof onWire;
  const { idempotent = acks === 'quorum', compression: codec = 'none', partitioner, interceptors = [] } = read;
  const { deliveryTimeoutMs = DEFAULT_DELIVERY_TIMEOUT_MS, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS } = read;
  if (idempotent && acks !== 'quorum') {
    throw new FlotillaError('INVALID_REQUIRED_ACKS', `idempotent needs acks 'quorum', not '${acks}': leave out one of the two`);
  }
  const { transactionalId, transactionTimeoutMs = DEFAULT_TRANSACTION_TIMEOUT_MS, maxBufferedBytes = DEFAULT_MAX_BUFFERED_BYTES } = read;
  if (transactionalId !== undefined && !idempotent) throw notIdempotent();
  for (const [name, value] of Object.entries({ deliveryTimeoutMs, requestTimeoutMs, transactionTimeoutMs })) {
    if (value <= LIKE_SECONDS) observer.warnOnce(`${name} is ${value} milliseconds: if seconds are meant, give ${value * 1_000}`);
  }
  const queues: QueueSettings = {
    idempotent,
    maxInFlight: read.maxInFlight ?? MAX_IN_FLIGHT,
    maxBatchBytes: Math.min(read.maxBatchBytes ?? DEFAULT_MAX_BATCH_BYTES, MAX_RECORD_BYTES),
    deliveryTimeoutMs,
    compression: codec === 'none' || codec === 'auto' ? undefined : codecs.compression.get(codec),
    auto: codec === 'auto' ? autoCompression(codecs) : undefined,
    crc32c: codecs.crc32c,
    builders: [],
  };
  const streams = { acks: onWire[acks], requestTimeoutMs: Math.ceil(Math.min(requestTimeoutMs, MAX_REQUEST_TIMEOUT_MS)) };
  return { queues, streams, maxBufferedBytes, partitioner, interceptors, transactionalId, transactionTimeoutMs };
}

/** Only codecs that every consumer of the SDK reads without a package. Undefined: this platform has neither. */
function autoCompression({ autoCodec, compression }: Cluster['codecs']): AutoCompression | undefined {
  const name = (['zstd', 'gzip'] as const).find((each) => compression.has(each));
  const codec = autoCodec ?? (name && compression.get(name));
  return codec && new AutoCompression(codec);
}

export function notIdempotent(): FlotillaError {
  return new FlotillaError('INVALID_REQUIRED_ACKS', "transactions need acks 'quorum' and idempotence: leave out acks and idempotent");
}

const onWire = { quorum: Acks.QUORUM, leader: Acks.LEADER, none: Acks.NONE };

/** Kafka's words beside ours. Its digits count as numbers alone: in a text they would turn idempotence off where hardly anyone sees it. */
const acksByName = new Map<unknown, keyof typeof onWire>([
  ...(['quorum', 'all', '-1', -1] as const).map((name) => [name, 'quorum'] as const),
  ...(['leader', 1] as const).map((name) => [name, 'leader'] as const),
  ...(['none', 0] as const).map((name) => [name, 'none'] as const),
]);

const acks: Read<ProducerOptions['acks']> = (value, name) => {
  const found = acksByName.get(typeof value === 'string' ? value.trim().toLowerCase() : value);
  if (found !== undefined) return found;
  throw refused(name, "'quorum' (or 'all', -1), 'leader' (or 1) or 'none' (or 0)", value, 'INVALID_REQUIRED_ACKS');
};

const compression: Read<ProducerOptions['compression']> = (value, name) => {
  const names = [...(Object.keys(CompressionCodec) as CompressionName[]), 'auto' as const];
  const found = names.find((each) => typeof value === 'string' && each === value.trim().toLowerCase());
  if (found !== undefined) return found;
  throw refused(name, `one of ${names.map((each) => `'${each}'`).join(', ')}`, value, 'UNSUPPORTED_COMPRESSION_TYPE');
};

/** NaN and the like would be compared with for ever: no record would expire, no batch be full. */
const positive: Read<number> = (value, name) => {
  if (typeof value === 'number' && value > 0) return value;
  throw refused(name, 'a number above 0', value);
};

export const producerReads: Reads<ProducerOptions> = {
  acks,
  idempotent: flag,
  compression,
  partitioner: callback,
  deliveryTimeoutMs: positive,
  requestTimeoutMs: positive,
  maxBufferedBytes: positive,
  maxBatchBytes: positive,
  maxInFlight: whole(1, MAX_IN_FLIGHT),
  interceptors: listOf<SendInterceptor>(callback, 'functions'),
  transactionalId: filledText,
  transactionTimeoutMs: whole(1, MAX_REQUEST_TIMEOUT_MS, ' of milliseconds'),
};
