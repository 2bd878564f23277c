/** What a client tells of itself: to the application's logger, and to whoever listens on `node:diagnostics_channel`. */
import type { LogFields, Logger } from '../../base/environment.ts';
import { Counts } from './statistics.ts';

/** Messages by channel. Times are in milliseconds. */
export interface ClientEvents {
  /** A batch was acknowledged, or failed (`error`). */
  readonly 'flotilla:produce': {
    readonly topic: string;
    readonly partition: number;
    readonly records: number;
    readonly bytes: number;
    readonly attempts: number;
    readonly durationMs: number;
    readonly error?: Error | undefined;
  };
  /** Record batches arrived from a broker. */
  readonly 'flotilla:fetch': { readonly topic: string; readonly partition: number; readonly bytes: number; readonly broker: string };
  /** A broker holds this client back for `durationMs`, because it is over a quota. */
  readonly 'flotilla:throttle': { readonly kind: 'produce' | 'fetch'; readonly broker: string; readonly durationMs: number };
  readonly 'flotilla:commit': {
    readonly group: string;
    readonly partitions: number;
    readonly durationMs: number;
    readonly error?: Error | undefined;
  };
  /** A transaction has ended. */
  readonly 'flotilla:transaction': {
    readonly transactionalId: string;
    readonly outcome: 'committed' | 'aborted' | 'unknown';
    readonly durationMs: number;
    readonly error?: unknown;
  };
  readonly 'flotilla:rebalance': {
    readonly group: string;
    readonly kind: 'assigned' | 'revoking' | 'lost';
    readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
  };
  /** A handler of `run` failed. */
  readonly 'flotilla:failure': {
    readonly group: string;
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
    readonly attempt: number;
    readonly outcome: 'retry' | 'skip' | 'dead-letter' | 'stop';
    readonly error: unknown;
  };
}

/** As `node:diagnostics_channel` has it. */
export interface DiagnosticsChannel {
  readonly hasSubscribers: boolean;
  publish(message: unknown): void;
}

export type OpenChannel = (name: string) => DiagnosticsChannel;

const deaf: DiagnosticsChannel = { hasSubscribers: false, publish() {} };

/** `console`, or anything like it. */
export type ClientLogger = Omit<Logger, 'child'>;

/** A batch of a producer, once it was acknowledged or has failed. */
interface SentBatch {
  /** Records. */
  readonly count: number;
  /** Undefined: it was never built. */
  readonly bytes: Uint8Array | undefined;
  readonly attempts: number;
  readonly createdAtMs: number;
}

/** Warnings remembered, so that each is given once. */
const MAX_WARNINGS = 1_000;

export class Observer {
  readonly log: ClientLogger;
  readonly counts = new Counts();
  readonly #open: OpenChannel;
  readonly #channels = new Map<string, DiagnosticsChannel>();
  readonly #warnings = new Set<string>();

  constructor(log: ClientLogger, open: OpenChannel = () => deaf) {
    this.log = log;
    this.#open = open;
  }

  /** Warns, unless it did so with the same words before: what a program does wrong, it may do at each call. */
  warnOnce(event: string, fields?: LogFields): void {
    if (this.#warnings.has(event) || this.#warnings.size >= MAX_WARNINGS) return;
    this.#warnings.add(event);
    this.log.warn(event, fields);
  }

  /** Whether anybody listens: for messages that cost something to make. */
  hears(name: keyof ClientEvents): boolean {
    return this.#channel(name).hasSubscribers;
  }

  publish<Name extends keyof ClientEvents>(name: Name, message: ClientEvents[Name]): void {
    this.#channel(name).publish(message);
  }

  produced(batch: SentBatch, topic: string, partition: number, error: Error | undefined, nowMs: number): void {
    const { counts } = this;
    const bytes = batch.bytes?.length ?? 0;
    if (error) counts.failedRecords += batch.count;
    else {
      counts.sentRecords += batch.count;
      counts.sentBatches++;
      counts.sentBytes += bytes;
    }
    counts.retries += Math.max(0, batch.attempts - 1);
    if (!this.hears('flotilla:produce')) return;
    const { count: records, attempts, createdAtMs } = batch;
    this.publish('flotilla:produce', { topic, partition, records, bytes, attempts, durationMs: nowMs - createdAtMs, error });
  }

  fetched({ topic, partition }: { readonly topic: string; readonly partition: number }, bytes: number, broker: string): void {
    this.counts.receivedBytes += bytes;
    if (bytes > 0 && this.hears('flotilla:fetch')) this.publish('flotilla:fetch', { topic, partition, bytes, broker });
  }

  throttled(kind: 'produce' | 'fetch', broker: string, durationMs: number, nowMs: number): void {
    this.counts.throttled(durationMs, nowMs);
    this.warnOnce(`brokers slow down this client's ${kind === 'produce' ? 'writes' : 'reads'}: it is over a quota (flotilla quota list)`);
    this.publish('flotilla:throttle', { kind, broker, durationMs });
  }

  #channel(name: string): DiagnosticsChannel {
    let channel = this.#channels.get(name);
    if (channel === undefined) {
      channel = this.#open(name);
      this.#channels.set(name, channel);
    }
    return channel;
  }
}
