/**
 * What workers have said about failed records. Records with the same text share it. All replicas must use the same bounds.
 *
 * Section 1 of the snapshot has for each group the reasons of its open records, and then those of its dead ones: varint records, and for
 * each by offset: varint offset - previous offset, varint number of its text, and a string if that is the next new number, from 0 on.
 */
import { assert, must } from '../base/assert.ts';
import type { ByteReader, ByteWriter } from '../rsm/codec.ts';

/** Once the distinct error texts take this many bytes in total, each new text is shortened to {@link SHORT_TEXT_BYTES}. */
export const FULL_TEXT_BYTES = 1 << 20;
export const SHORT_TEXT_BYTES = 64;

/** Marks a shortened text. It is ASCII, because a single wider character would double the string's memory. */
const ELLIPSIS = '...';
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** An error text that is stored once, with its UTF-8 size and the number of records that have it. */
interface SharedText {
  readonly text: string;
  readonly bytes: number;
  records: number;
}

/** Maps offsets to error texts, for a bounded number of records. Equal texts are stored once, and freed with their last record. */
export class Reasons {
  readonly #maxRecords: number;
  readonly #byOffset = new Map<number, SharedText>();
  readonly #texts = new Map<string, SharedText>();
  #bytes = 0;

  /** Once `maxRecords` records have a text, texts for further records are dropped. */
  constructor(maxRecords: number) {
    this.#maxRecords = maxRecords;
  }

  get size(): number {
    return this.#byOffset.size;
  }

  /** The UTF-8 size of the different texts. */
  get bytes(): number {
    return this.#bytes;
  }

  get(offset: number): string | undefined {
    return this.#byOffset.get(offset)?.text;
  }

  set(offset: number, text: string): void {
    this.delete(offset);
    if (this.size >= this.#maxRecords) return;
    const kept = this.#texts.has(text) ? text : this.fitted(text);
    if (kept !== undefined) this.#add(offset, kept);
  }

  /**
   * Applies the size limit to a new text, which is not stored yet. Returns the text to store, which may be shortened, or undefined to drop
   * it.
   */
  protected fitted(text: string): string | undefined {
    return this.#bytes < FULL_TEXT_BYTES ? text : shortened(text);
  }

  delete(offset: number): void {
    const shared = this.#byOffset.get(offset);
    if (shared === undefined) return;
    this.#byOffset.delete(offset);
    if (--shared.records > 0) return;
    this.#texts.delete(shared.text);
    this.#bytes -= shared.bytes;
    assert(this.size > 0 || this.#bytes === 0, 'a text ends with its last record', offset);
  }

  write(w: ByteWriter): void {
    const numbers = new Map<SharedText, number>();
    let previous = 0;
    w.varint(this.size);
    for (const [offset, shared] of [...this.#byOffset].sort(([a], [b]) => a - b)) {
      w.varint(offset - previous).varint(numbers.get(shared) ?? numbers.size);
      previous = offset;
      if (numbers.has(shared)) continue;
      numbers.set(shared, numbers.size);
      w.string(shared.text);
    }
  }

  read(r: ByteReader): void {
    const texts: string[] = [];
    let offset = 0;
    for (let left = r.count(2); left > 0; left--) {
      offset += r.varint();
      const number = r.varint();
      if (number === texts.length) texts.push(r.string());
      this.#add(offset, must(texts[number], 'a reason names a known text', number));
    }
  }

  #add(offset: number, text: string): void {
    const shared = this.#texts.get(text) ?? { text, bytes: encoder.encode(text).length, records: 0 };
    if (shared.records++ === 0) {
      this.#texts.set(text, shared);
      this.#bytes += shared.bytes;
    }
    this.#byOffset.set(offset, shared);
  }
}

const scratch = new Uint8Array(SHORT_TEXT_BYTES);

/** Shortens a text to {@link SHORT_TEXT_BYTES}. Builds a new string, because a slice would keep the whole text in memory. */
function shortened(text: string): string {
  const { read, written } = encoder.encodeInto(text, scratch);
  return read === text.length ? text : decoder.decode(scratch.subarray(0, written)) + ELLIPSIS;
}
