/**
 * Reading partitions for one caller: it names partitions, positions and how many bytes it will take; batches come as they commit. Any replica serves what it knows
 * to be committed. Nothing runs while there is nothing to tell.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { Caller } from '../access/caller.ts';
import { readableBytes, Throttle } from '../access/quotas/throttle.ts';
import type { Isolation } from '../partition/partition.ts';
import type { TransactionalRun } from '../partition/transactional-run.ts';
import type { BrokerContext } from './context.ts';
import type { FetchesInHand } from './fetch-load.ts';
import { checkLosses } from './losses.ts';
import { NearestReplicas } from './nearest-replica.ts';
import { bytesBehind, OLD_DATA_BYTES, OldReads } from './old-reads.ts';
import { Reader, type ReadPosition } from './reader.ts';

/** Partitions that one session may read. */
export const MAX_READ_PARTITIONS = 10_000;

/** Reads of one session that wait for the disk at a time. */
export const MAX_CONCURRENT_READS = 4;

/** Bytes of one read when the caller does not say. */
export const DEFAULT_PARTITION_BYTES = 1024 * 1024;

/** Bytes of one read at most. */
export const MAX_PARTITION_BYTES = 2 * 1024 * 1024;

/** Who is told what a session reads, as it comes. */
export interface ReadReceiver {
  /** False: it takes nothing more just now. {@link ReadSession.resume} follows. */
  readonly writable: boolean;
  /** Committed batches from the reader's offset on; none: only how far the partition is. `run.release` is to be called when its bytes are not looked at any more. */
  read(reader: Reader, run: TransactionalRun): void;
  /** From now on the partition is to be read at that broker. It gets nothing here until it is set again. */
  readElsewhere(reader: Reader, broker: BrokerId): void;
  /** The partition is not read any more. A RecordsLostError (losses.ts) says what is left of what was read. */
  failed(position: ReadPosition, error: unknown): void;
  /** What came in this turn may leave. */
  turned(): void;
}

export class ReadSession implements FetchesInHand {
  readonly caller: Caller;
  /** Nothing is read while it holds. */
  readonly throttle: Throttle;
  readonly #context: BrokerContext;
  readonly #receiver: ReadReceiver;
  readonly #readers = new Map<number, Reader>();
  /** Readers with something to tell: round robin. A set, so that one that is removed leaves at once. */
  readonly #queue = new Set<Reader>();
  readonly #oldReads: OldReads<Reader>;
  readonly #unwatch: () => void;
  /** Of a caller that says where it is. */
  #nearest: NearestReplicas<Reader> | undefined;
  #credit = 0;
  /** Credit that the caller gave, without what it took for it. */
  #granted = 0;
  #maxBytes = DEFAULT_PARTITION_BYTES;
  #isolation: Isolation = 'read_uncommitted';
  #reads = 0;
  #closed = false;
  #turnQueued = false;

  constructor(context: BrokerContext, caller: Caller, receiver: ReadReceiver) {
    this.caller = caller;
    this.throttle = new Throttle(context);
    this.throttle.join(caller, 'consumer_byte_rate');
    this.#context = context;
    this.#receiver = receiver;
    this.#oldReads = new OldReads(context.environment, context.produceLoad, (readers) => {
      for (const reader of readers) this.#queue.add(reader);
      this.resume();
    });
    context.fetchLoad.streams.add(this);
    this.#unwatch = context.rights.watch(() => this.#checkRights());
  }

  get reads(): number {
    return this.#reads;
  }

  get pendingBytes(): number {
    return this.#granted - this.#credit;
  }

  /** From now on. 0 bytes: as before. */
  configure({ maxPartitionBytes, isolation }: { readonly maxPartitionBytes: number; readonly isolation: Isolation | undefined }): void {
    if (maxPartitionBytes > 0) this.#maxBytes = Math.min(maxPartitionBytes, MAX_PARTITION_BYTES);
    if (isolation !== undefined) this.#isolation = isolation;
  }

  /** The caller is on this rack, and is sent to replicas there (nearest-replica.ts). */
  near(rack: string): void {
    this.#nearest ??= new NearestReplicas(this.#context, rack, {
      send: (reader, to) => this.#send(reader, to),
      leave: (reader) => {
        const { state, topic, partition } = reader.partition;
        this.fail(reader, state.notLeader(`this broker does not lead ${topic}-${partition} any more`));
      },
    });
  }

  /** The caller takes so many bytes more. */
  grant(bytes: number): void {
    const credit = Math.min(Number.MAX_SAFE_INTEGER, this.#credit + bytes);
    this.#granted += credit - this.#credit;
    this.#credit = credit;
    this.resume();
  }

  /** So many bytes of what was read are on their way to the caller. */
  sent(bytes: number): void {
    this.#granted -= bytes;
  }

  /** Reads a partition from here on, in the place of what was read under this handle. */
  set(position: ReadPosition): void {
    this.#drop(position.handle);
    try {
      const reader = this.#open(position);
      this.#readers.set(reader.handle, reader);
      this.#nearest?.add(reader);
      this.wake(reader);
      // Nothing to read yet: say so once, with the high watermark.
      if (reader.state === 'waiting' && !reader.removed) this.#receiver.read(reader, nothingAt(reader.offset));
    } catch (error) {
      this.#nearest?.remove(position.handle);
      this.#receiver.failed(position, error);
    }
  }

  remove(handle: number): void {
    this.#nearest?.remove(handle);
    this.#drop(handle);
  }

  /** Goes on at the end of this turn, in which everything that comes is read and told together. */
  resume(): void {
    if (this.#turnQueued || this.#closed) return;
    this.#turnQueued = true;
    this.#context.environment.soon(() => {
      this.#turnQueued = false;
      if (this.#closed) return;
      this.#receiver.turned();
      this.#pump();
    });
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const reader of this.#readers.values()) reader.remove();
    this.#readers.clear();
    this.#queue.clear();
    this.#oldReads.close();
    this.#nearest?.close();
    this.#unwatch();
    this.throttle.close();
    this.#context.fetchLoad.streams.delete(this);
  }

  /** The reader's partition moved: queue it if it has something to tell. */
  wake(reader: Reader): void {
    if (reader.removed || reader.state !== 'waiting') return;
    try {
      reader.partition.checkReadable(reader.offset);
    } catch (error) {
      this.fail(reader, error);
      return;
    }
    if (reader.offset >= reader.partition.readableTo(this.#isolation)) return;
    reader.state = 'queued';
    this.#queue.add(reader);
    this.resume();
  }

  /** Tells the caller and forgets the partition. */
  fail(reader: Reader, error: unknown): void {
    if (reader.removed) return;
    this.remove(reader.handle);
    this.#receiver.failed(reader.position, error);
  }

  /** The reader goes on at another broker, whose records take the place of those here. */
  #send(reader: Reader, to: BrokerId): void {
    this.#queue.delete(reader);
    this.#oldReads.remove(reader);
    reader.state = 'elsewhere';
    this.#receiver.readElsewhere(reader, to);
  }

  #checkRights(): void {
    for (const reader of this.#readers.values()) {
      try {
        this.#context.rights.check(this.caller, 'fetch', reader.position);
      } catch (error) {
        this.fail(reader, error);
      }
    }
  }

  #open(position: ReadPosition): Reader {
    this.#context.rights.require(this.caller, 'fetch', position);
    if (this.#readers.size >= MAX_READ_PARTITIONS) {
      throw new FlotillaError('INVALID_REQUEST', `A stream reads at most ${MAX_READ_PARTITIONS} partitions. Open another one.`);
    }
    const partition = this.#context.partitions.find(position.topicId, position.partition);
    checkLosses(this.#context.metadata.image, position);
    return new Reader(this, position, partition);
  }

  #drop(handle: number): void {
    const reader = this.#readers.get(handle);
    if (reader === undefined) return;
    reader.remove();
    this.#queue.delete(reader);
    this.#oldReads.remove(reader);
    this.#readers.delete(handle);
  }

  #pump(): void {
    while (this.#receiver.writable && !this.#closed && this.#credit > 0 && this.#reads < MAX_CONCURRENT_READS) {
      const [reader] = this.#queue;
      if (reader === undefined || this.throttle.holds(() => this.resume())) return;
      this.#queue.delete(reader);
      const bytes = readableBytes(this.#context.quotas, this.caller, Math.min(this.#maxBytes, this.#credit));
      const isOld = bytesBehind(reader.partition.replica.log, reader.offset) > OLD_DATA_BYTES;
      if (!isOld || this.#oldReads.begin(reader, bytes)) void this.#read(reader, bytes, isOld);
    }
  }

  async #read(reader: Reader, reserved: number, isOld: boolean): Promise<void> {
    // Credit is taken before the read, so that reads at the same time don't spend it twice.
    this.#credit -= reserved;
    this.#reads++;
    reader.state = 'reading';
    let spent = 0;
    const end = reader.partition.readableTo(this.#isolation);
    try {
      const run = await reader.partition.read(reader.offset, reserved, this.#isolation);
      if (reader.removed || this.#closed || run.bytes === 0) run.release?.();
      if (!reader.removed && !this.#closed) {
        const advanced = run.nextOffset > reader.offset || reader.partition.readableTo(this.#isolation) > end;
        // Without bytes the caller learns where it goes on: what was there is compacted away.
        if (run.bytes > 0 || run.nextOffset > reader.offset) {
          spent = run.bytes;
          this.throttle.take(this.caller, 'consumer_byte_rate', spent);
          this.#receiver.read(reader, run);
        }
        reader.offset = run.nextOffset;
        reader.state = 'waiting';
        // A read that got nowhere waits for the next commit instead of spinning.
        if (advanced) this.wake(reader);
      }
    } catch (error) {
      this.fail(reader, error);
    } finally {
      this.#reads--;
      this.#credit += reserved - spent;
      if (isOld) this.#oldReads.giveBack(reserved - spent);
      this.resume();
    }
  }
}

function nothingAt(offset: number): TransactionalRun {
  return { chunks: [], bytes: 0, nextOffset: offset };
}
