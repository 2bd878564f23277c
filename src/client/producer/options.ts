/** Producer options and their defaults. */
import { FlotillaError } from '../../base/errors.ts';
import { Acks } from '../../gen/flotilla/v1/data_pb.ts';
import { CompressionCodec, type CompressionName } from '../../record/types.ts';
import type { Cluster } from '../cluster/cluster.ts';
import {
  callback,
  flag,
  integer,
  invalidOption,
  listOf,
  nonEmptyText,
  type OptionReader,
  type OptionReaders,
  readOptions,
  warnIfLikelySeconds,
} from '../options/values.ts';
import type { Observer } from '../telemetry/observer.ts';
import { AutoCompression } from './auto-compression.ts';
import type { SendInterceptor } from './interceptors.ts';
import { MAX_IN_FLIGHT, type QueueSettings } from './partition-queue.ts';
import type { Partitioner } from './partitioner.ts';
import type { ProduceStreamOptions } from './produce-stream.ts';

export interface ProducerOptions {
  /**
   * When a record counts as acknowledged:
   * - `quorum` (default; also Kafka's `all` and -1): when a majority of replicas has synced it to disk.
   * - `leader` (also 1): the same, but the topic's `min.insync.replicas` does not apply, and a retry can store a record twice.
   * - `none` (also 0): when it arrives at the broker.
   */
  readonly acks?: 'quorum' | 'leader' | 'none' | 'all' | -1 | 1 | 0 | undefined;
  /**
   * Prevents retries from duplicating or reordering records. Default: true with `acks: 'quorum'`. Enabling it with other acks throws
   * INVALID_REQUIRED_ACKS.
   */
  readonly idempotent?: boolean | undefined;
  /**
   * How batches are compressed. Default: none.
   *
   * `auto` decides per topic. It compresses batches of at least 4 KiB that shrink by at least a fifth, with zstd, and uses Node's thread
   * pool for large ones. Data that does not shrink is sent uncompressed and tried again occasionally.
   *
   * A codec name compresses every batch. If the codec's package does not load, sends reject with UNSUPPORTED_COMPRESSION_TYPE.
   */
  readonly compression?: CompressionName | 'auto' | undefined;
  /**
   * Chooses each record's partition. Default: Kafka's murmur2 hash of the key. Records without a key go to one partition for 16 KiB (or up
   * to one batch if there is a backlog), and then to the next.
   */
  readonly partitioner?: Partitioner | undefined;
  /** Milliseconds after `send` at which a record fails with REQUEST_TIMED_OUT, including retries. Default: 120,000. */
  readonly deliveryTimeoutMs?: number | undefined;
  /** Milliseconds that a broker may take to acknowledge a batch before it is sent again. Default: 30,000. */
  readonly requestTimeoutMs?: number | undefined;
  /** The maximum bytes of unacknowledged records. At the limit, `send` waits. Default: 64 MiB. */
  readonly maxBufferedBytes?: number | undefined;
  /** The maximum size of a batch in bytes, before compression. Below it, the batch size follows the load. Default: 524,288. */
  readonly maxBatchBytes?: number | undefined;
  /**
   * The maximum number of batches in flight per partition, from 1 to 5. Without idempotence, a value above 1 lets retries reorder records.
   * Default: 5.
   */
  readonly maxInFlight?: number | undefined;
  /** Functions that wrap the sending of each record. The first one is outermost. */
  readonly interceptors?: readonly SendInterceptor[] | undefined;
  /**
   * The id under which {@link Producer.transaction} runs. A new producer with the same id fences the previous one and aborts its open
   * transaction. Default: `flotilla-` followed by 32 random hex digits, which fences no other producer.
   */
  readonly transactionalId?: string | undefined;
  /** Milliseconds after which an open transaction is aborted. Must not exceed the brokers' transaction.max.timeout.ms. Default: 60,000. */
  readonly transactionTimeoutMs?: number | undefined;
}

export const DEFAULT_DELIVERY_TIMEOUT_MS = 120_000;
export const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;
export const DEFAULT_TRANSACTION_TIMEOUT_MS = 60_000;
export const DEFAULT_MAX_BUFFERED_BYTES = 64 << 20;
/** Half of Kafka's default max.message.bytes. Larger batches are no faster and use more memory on every broker. */
export const DEFAULT_MAX_BATCH_BYTES = 1 << 19;
/** The maximum size of a record or a batch. It is the upper limit of message.max.bytes, and well within gRPC's limit of 64 MiB. */
export const MAX_RECORD_BYTES = 32 << 20;
/** The largest timeout, 24.8 days. It is the longest timer delay, and fits the protocol's field. */
const MAX_REQUEST_TIMEOUT_MS = 2 ** 31 - 1;

/** A timeout up to this many milliseconds was probably meant as seconds. */
const LIKE_SECONDS = 300;

/** A producer's options after validation, with the defaults filled in. */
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
    throw new FlotillaError('INVALID_REQUIRED_ACKS', `idempotent needs acks 'quorum', not '${acks}'. Remove one of the two options.`);
  }
  const { transactionalId, transactionTimeoutMs = DEFAULT_TRANSACTION_TIMEOUT_MS, maxBufferedBytes = DEFAULT_MAX_BUFFERED_BYTES } = read;
  if (transactionalId !== undefined && !idempotent) throw notIdempotent();
  for (const [name, value] of Object.entries({ deliveryTimeoutMs, requestTimeoutMs, transactionTimeoutMs })) {
    if (value <= LIKE_SECONDS) warnIfLikelySeconds(observer, name, value);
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

/** Sets up `compression: 'auto'`. Returns undefined if the platform has no zstd. */
function autoCompression({ autoCodec, compression }: Cluster['codecs']): AutoCompression | undefined {
  const codec = autoCodec ?? (compression.has('zstd') ? compression.get('zstd') : undefined);
  return codec && new AutoCompression(codec);
}

export function notIdempotent(): FlotillaError {
  return new FlotillaError(
    'INVALID_REQUIRED_ACKS',
    "Transactions need acks 'quorum' and idempotence. Remove the options acks and idempotent.",
  );
}

const onWire = { quorum: Acks.QUORUM, leader: Acks.LEADER, none: Acks.NONE };

/**
 * Maps Kafka's values and ours to acks levels. 0 and 1 are accepted only as numbers, because as strings they could turn idempotence off
 * unnoticed.
 */
const acksByName = new Map<unknown, keyof typeof onWire>([
  ...(['quorum', 'all', '-1', -1] as const).map((name) => [name, 'quorum'] as const),
  ...(['leader', 1] as const).map((name) => [name, 'leader'] as const),
  ...(['none', 0] as const).map((name) => [name, 'none'] as const),
]);

const acks: OptionReader<ProducerOptions['acks']> = (value, name) => {
  const found = acksByName.get(typeof value === 'string' ? value.trim().toLowerCase() : value);
  if (found !== undefined) return found;
  throw invalidOption(name, "'quorum' (or 'all', -1), 'leader' (or 1) or 'none' (or 0)", value, 'INVALID_REQUIRED_ACKS');
};

const compression: OptionReader<ProducerOptions['compression']> = (value, name) => {
  const names = [...(Object.keys(CompressionCodec) as CompressionName[]), 'auto' as const];
  const found = names.find((each) => typeof value === 'string' && each === value.trim().toLowerCase());
  if (found !== undefined) return found;
  throw invalidOption(name, `one of ${names.map((each) => `'${each}'`).join(', ')}`, value, 'UNSUPPORTED_COMPRESSION_TYPE');
};

/** Reads a number above 0. It rejects NaN, with which every comparison fails, so that no record would expire and no batch would fill. */
const positive: OptionReader<number> = (value, name) => {
  if (typeof value === 'number' && value > 0) return value;
  throw invalidOption(name, 'a number above 0', value);
};

export const producerReads: OptionReaders<ProducerOptions> = {
  acks,
  idempotent: flag,
  compression,
  partitioner: callback,
  deliveryTimeoutMs: positive,
  requestTimeoutMs: positive,
  maxBufferedBytes: positive,
  maxBatchBytes: positive,
  maxInFlight: integer(1, MAX_IN_FLIGHT),
  interceptors: listOf<SendInterceptor>(callback, 'functions'),
  transactionalId: nonEmptyText,
  transactionTimeoutMs: integer(1, MAX_REQUEST_TIMEOUT_MS, ' of milliseconds'),
};
