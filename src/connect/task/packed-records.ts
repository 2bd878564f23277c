import { ConnectorError } from '../api/errors.ts';
import type { Outgoing } from './pipeline.ts';

export interface PackedRecord extends Outgoing {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

type Envelope = Omit<Outgoing, 'key' | 'value'>;

const NULL = -1;
/** What a record costs in the lists, besides its bytes. */
const ENTRY_BYTES = 24;
const ENVELOPE_BYTES = 64;
const encoder = new TextEncoder();

/**
 * Converted records that wait for their transaction. Their keys and values are in one buffer. As objects they would outlive several
 * collections of the young generation, and copying them there would cost more than all other work of a source.
 */
export class PackedRecords implements Iterable<PackedRecord> {
  readonly topics = new Set<string>();
  #bytes: Uint8Array<ArrayBuffer>;
  #used = 0;
  #envelopeBytes = 0;
  /** Two for each record: of its key, and of its value. */
  readonly #lengths: number[] = [];
  /** One for each record. Neighbours share theirs if it is the same. */
  readonly #envelopes: Envelope[] = [];

  /** @param capacity the bytes that are expected. The buffer grows if there are more. */
  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
  }

  /** The bytes of all keys and values. */
  get size(): number {
    return this.#used;
  }

  /** About how much memory the records hold, in bytes. */
  get weight(): number {
    return this.#bytes.length + this.#envelopeBytes + ENTRY_BYTES * this.#envelopes.length;
  }

  add({ topic, partition, timestamp, headers, key, value }: Outgoing): void {
    this.#lengths.push(this.#pack(key), this.#pack(value));
    let envelope = this.#envelopes.at(-1);
    if (envelope?.topic !== topic || envelope.partition !== partition || envelope.timestamp !== timestamp || envelope.headers !== headers) {
      envelope = { topic, partition, timestamp, headers };
      this.topics.add(topic);
      this.#envelopeBytes += ENVELOPE_BYTES * (1 + headers.length) + headerBytes(headers);
    }
    this.#envelopes.push(envelope);
  }

  *[Symbol.iterator](): Iterator<PackedRecord> {
    const { buffer } = this.#bytes;
    let [start, at] = [0, 0];
    const next = () => {
      const length = this.#lengths[at++] as number;
      if (length === NULL) return null;
      start += length;
      return new Uint8Array(buffer, start - length, length);
    };
    for (const { topic, partition, timestamp, headers } of this.#envelopes)
      yield { topic, key: next(), value: next(), headers, timestamp, partition };
  }

  /** Returns the number of bytes. */
  #pack(data: Outgoing['value']): number {
    if (data === null) return NULL;
    if (typeof data !== 'string' && !(data instanceof Uint8Array))
      throw new ConnectorError('A converter returned neither bytes, nor a string, nor null.');
    this.#reserve(data.length);
    const length = typeof data === 'string' ? this.#encode(data) : data.length;
    if (typeof data !== 'string') this.#bytes.set(data, this.#used);
    this.#used += length;
    return length;
  }

  #encode(text: string): number {
    const { read, written } = encoder.encodeInto(text, this.#bytes.subarray(this.#used));
    if (read === text.length) return written;
    // A UTF-16 unit takes at most three bytes.
    this.#reserve(written + 3 * (text.length - read));
    return this.#encode(text);
  }

  #reserve(bytes: number): void {
    if (this.#used + bytes <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(this.#used + bytes, 2 * this.#bytes.length));
    larger.set(this.#bytes.subarray(0, this.#used));
    this.#bytes = larger;
  }
}

/** A string counts with its length. */
export function headerBytes(headers: Outgoing['headers']): number {
  let bytes = 0;
  for (const { key, value } of headers) bytes += key.length + (value?.length ?? 0);
  return bytes;
}
