/**
 * Converted records that wait for their transaction. Their keys and values lie in slabs that are used again. As objects they would outlive
 * several collections of the young generation, and each new buffer would bring the next full collection nearer.
 */
import { ConnectorError } from '../api/errors.ts';
import type { Outgoing } from './pipeline.ts';

export interface PackedRecord extends Outgoing {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

type Envelope = Omit<Outgoing, 'key' | 'value'>;
type Slab = Uint8Array<ArrayBuffer>;

const SLAB_BYTES = 128 << 10;
/** In place of a length: the part is null, or the next one is at the start of the next slab. */
const NULL = -1;
const NEXT_SLAB = -2;
/** What a record costs in the lists, besides its bytes. */
const ENTRY_BYTES = 24;
const ENVELOPE_BYTES = 64;
const encoder = new TextEncoder();

/** The memory of one task. Each batch goes on in the slab where the one before it ended. */
export class Slabs {
  current: Slab = new Uint8Array(0);
  used = 0;
  readonly #slabBytes: number;
  #free: Slab[] = [];

  constructor(slabBytes = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
  }

  /** Goes on in an empty slab of at least this size. */
  advance(bytes: number): void {
    this.current = (bytes <= this.#slabBytes ? this.#free.pop() : undefined) ?? new Uint8Array(Math.max(bytes, this.#slabBytes));
    this.used = 0;
  }

  /** Call it when these batches, and all before them, are no longer read. The free slabs follow the load, and shrink with it. */
  release(batches: readonly PackedRecords[]): void {
    const freed = batches.flatMap(({ filled }) => filled.filter(({ length }) => length === this.#slabBytes));
    this.#free = [...this.#free.slice(0, freed.length), ...freed];
  }
}

/** Only the newest batch of its slabs may grow. */
export class PackedRecords implements Iterable<PackedRecord> {
  readonly topics = new Set<string>();
  /** About how much memory the records hold, in bytes. */
  weight = 0;
  readonly #memory: Slabs;
  readonly #slabs: Slab[];
  readonly #start: number;
  /** Two for each record: of its key, and of its value. */
  readonly #lengths: number[] = [];
  /** One for each record. Neighbours share theirs if it is the same. */
  readonly #envelopes: Envelope[] = [];

  constructor(memory: Slabs) {
    this.#memory = memory;
    this.#slabs = [memory.current];
    this.#start = memory.used;
  }

  /** The slabs in which no later batch has records. */
  get filled(): readonly Slab[] {
    return this.#slabs.slice(0, -1);
  }

  add({ topic, partition, timestamp, headers, key, value }: Outgoing): void {
    this.#pack(key);
    this.#pack(value);
    let envelope = this.#envelopes.at(-1);
    if (envelope?.topic !== topic || envelope.partition !== partition || envelope.timestamp !== timestamp || envelope.headers !== headers) {
      envelope = { topic, partition, timestamp, headers };
      this.topics.add(topic);
      this.weight += ENVELOPE_BYTES * (1 + headers.length) + headerBytes(headers);
    }
    this.#envelopes.push(envelope);
    this.weight += ENTRY_BYTES;
  }

  *[Symbol.iterator](): Iterator<PackedRecord> {
    let [slab, start, at] = [0, this.#start, 0];
    let { buffer } = this.#slabs[slab] as Slab;
    const next = (): Uint8Array | null => {
      const length = this.#lengths[at++] as number;
      if (length === NULL) return null;
      if (length === NEXT_SLAB) {
        ({ buffer } = this.#slabs[++slab] as Slab);
        start = 0;
        return next();
      }
      start += length;
      return new Uint8Array(buffer, start - length, length);
    };
    for (const { topic, partition, timestamp, headers } of this.#envelopes)
      yield { topic, key: next(), value: next(), headers, timestamp, partition };
  }

  #pack(data: Outgoing['value']): void {
    if (data !== null && typeof data !== 'string' && !(data instanceof Uint8Array))
      throw new ConnectorError('A converter returned neither bytes, nor a string, nor null.');
    const length = data === null ? NULL : this.#copy(data);
    this.#lengths.push(length);
    this.#memory.used += Math.max(0, length);
    this.weight += Math.max(0, length);
  }

  /** Returns the number of bytes. */
  #copy(data: Uint8Array | string): number {
    const memory = this.#memory;
    if (memory.used + data.length > memory.current.length) this.#advance(data.length);
    if (typeof data !== 'string') {
      memory.current.set(data, memory.used);
      return data.length;
    }
    const { read, written } = encoder.encodeInto(data, new Uint8Array(memory.current.buffer, memory.used));
    // It does not fit if enough characters take more than one byte.
    return read === data.length ? written : this.#copy(encoder.encode(data));
  }

  #advance(bytes: number): void {
    this.#memory.advance(bytes);
    this.#slabs.push(this.#memory.current);
    this.#lengths.push(NEXT_SLAB);
  }
}

/** A string counts with its length. */
export function headerBytes(headers: Outgoing['headers']): number {
  let bytes = 0;
  for (const { key, value } of headers) bytes += key.length + (value?.length ?? 0);
  return bytes;
}
