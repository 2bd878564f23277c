/** Reads Avro's binary encoding. It trusts no length or count in the body. */
import { stepText } from '../json-text.ts';
import { MAX_DEPTH } from '../types.ts';
import { type AvroType, type CollectionType, described, labelOf, type RecordType, shapes, type UnionType } from './model.ts';

/** Nulls and records take no bytes, so a few bytes can stand for any number of values. */
const FREE_VALUES = 1000;
const VALUES_PER_BYTE = 8;

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const floatBytes = new Uint8Array(8);
const floatView = new DataView(floatBytes.buffer);

class Mismatch {
  readonly reason: string;
  path = '';
  constructor(reason: string) {
    this.reason = reason;
  }
}

/** If `keeps` is false, it only checks the body and builds no value. */
export function decode(type: AvroType, body: Uint8Array, keeps: boolean): { readonly value: unknown } | { readonly mismatch: string } {
  const decoder = new Decoder(body, keeps);
  try {
    const value = decoder.value(type, 0);
    return decoder.left === 0 ? { value } : { mismatch: `$: the value ends after ${body.length - decoder.left} of ${body.length} bytes.` };
  } catch (error) {
    if (!(error instanceof Mismatch)) throw error;
    return { mismatch: `$${error.path}: ${error.reason}.` };
  }
}

class Decoder {
  readonly #bytes: Uint8Array;
  readonly #keeps: boolean;
  #at = 0;
  #valuesLeft: number;

  constructor(bytes: Uint8Array, keeps: boolean) {
    this.#bytes = bytes;
    this.#keeps = keeps;
    this.#valuesLeft = FREE_VALUES + VALUES_PER_BYTE * bytes.length;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  value(type: AvroType, depth: number): unknown {
    if (--this.#valuesLeft < 0) throw new Mismatch(`the body holds more than ${FREE_VALUES} values plus ${VALUES_PER_BYTE} for each byte`);
    if (depth > MAX_DEPTH) throw new Mismatch(`the value is nested deeper than ${MAX_DEPTH} levels`);
    switch (type.kind) {
      case 'null':
        return null;
      case 'boolean': {
        const byte = this.#byte();
        if (byte > 1) throw new Mismatch(`a boolean is 0 or 1, not ${byte}`);
        return byte === 1;
      }
      case 'int': {
        const value = this.#long();
        if (typeof value !== 'number' || (value | 0) !== value) throw new Mismatch(`${value} is out of the range of an int`);
        return value;
      }
      case 'long':
        return this.#long();
      case 'float':
        return this.#float(4);
      case 'double':
        return this.#float(8);
      case 'string':
        return this.#string();
      case 'bytes':
        return this.#latin1(this.#length());
      case 'fixed':
        return this.#latin1(type.size);
      case 'enum':
        return this.#choice(type.symbols, type);
      case 'union':
        return this.#union(type, depth);
      case 'record':
        return this.#record(type, depth + 1);
      default:
        return this.#collection(type, depth + 1);
    }
  }

  #record(type: RecordType, depth: number): unknown {
    const record = this.#keeps ? {} : undefined;
    for (const field of type.fields.values()) {
      const value = this.#member(field.name, field.type, depth);
      if (record !== undefined) put(record, field.name, value);
    }
    return record;
  }

  #collection(type: CollectionType, depth: number): unknown {
    const collection = type.kind === 'array' ? [] : {};
    let index = 0;
    for (let count = Number(this.#long()); count !== 0; count = Number(this.#long())) {
      // A negative count is followed by the size of the block, which other readers use to skip it.
      const end = count < 0 ? this.#length() + this.#at : undefined;
      for (let left = Math.abs(count); left > 0; left--) {
        const step = type.kind === 'array' ? index++ : this.#string(true);
        const value = this.#member(step, type.element, depth);
        if (this.#keeps) put(collection, step, value);
      }
      if (end !== undefined && end !== this.#at) throw new Mismatch(`a block of the ${type.kind} does not have the size that it states`);
    }
    return collection;
  }

  #member(step: string | number, type: AvroType, depth: number): unknown {
    try {
      return this.value(type, depth);
    } catch (error) {
      if (error instanceof Mismatch) error.path = stepText(step) + error.path;
      throw error;
    }
  }

  #union(union: UnionType, depth: number): unknown {
    const branch = this.#choice(union.branches, union);
    const value = this.value(branch, depth);
    return !this.#keeps || isUnambiguous(union, branch, value) ? value : { [labelOf(branch)]: value };
  }

  #choice<T>(choices: readonly T[], type: AvroType): T {
    const index = this.#long();
    const choice = choices[Number(index)];
    if (choice === undefined) throw new Mismatch(`${described(type)} has no entry number ${index}`);
    return choice;
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new Mismatch('the body ends too early');
    return byte;
  }

  /** Returns the digits as a string if a number cannot hold the value. */
  #long(): number | string {
    let low = 0;
    for (let scale = 1; scale < 2 ** 49; scale *= 128) {
      const byte = this.#byte();
      low += (byte & 127) * scale;
      if (byte < 128) return low % 2 === 0 ? low / 2 : -(low + 1) / 2;
    }
    let zigzag = BigInt(low);
    for (let shift = 49n; shift < 64n; shift += 7n) {
      const byte = this.#byte();
      zigzag |= BigInt(byte & 127) << shift;
      if (byte >= 128 || zigzag >> 64n !== 0n) continue;
      const value = (zigzag >> 1n) ^ -(zigzag & 1n);
      return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
    }
    throw new Mismatch('a number has more than 64 bits');
  }

  #length(): number {
    const length = Number(this.#long());
    if (length < 0) throw new Mismatch(`a length is negative: ${length}`);
    return length;
  }

  /** Returns where the skipped bytes begin. */
  #skip(length: number): number {
    if (length > this.left) throw new Mismatch(`the body ends too early: ${length} bytes are needed, and ${this.left} are left`);
    this.#at += length;
    return this.#at - length;
  }

  #float(size: 4 | 8): number | string {
    const start = this.#skip(size);
    if (!this.#keeps) return 0;
    floatBytes.set(this.#bytes.subarray(start, this.#at));
    const value = size === 4 ? floatView.getFloat32(0, true) : floatView.getFloat64(0, true);
    if (!Number.isFinite(value)) return String(value);
    // The float nearest to 0.1 is shown as 0.1, not as 0.10000000149011612.
    const short = size === 4 && value !== 0 ? Number(value.toPrecision(7)) : value;
    return Math.fround(short) === value ? short : value;
  }

  #string(keeps = this.#keeps): string {
    const start = this.#skip(this.#length());
    const bytes = this.#bytes;
    let at = start;
    if (!keeps) while (at < this.#at && (bytes[at] ?? 0) < 128) at++;
    if (at === this.#at) return '';
    try {
      return utf8.decode(bytes.subarray(at, this.#at));
    } catch {
      throw new Mismatch('the string is not UTF-8');
    }
  }

  #latin1(length: number): string {
    let text = '';
    for (let at = this.#skip(length); this.#keeps && at < this.#at; at += 4096)
      text += String.fromCharCode(...this.#bytes.subarray(at, Math.min(at + 4096, this.#at)));
    return text;
  }
}

/** Whether the encoder would choose this branch again for the bare value. */
function isUnambiguous(union: UnionType, branch: AvroType, value: unknown): boolean {
  if (branch.kind === 'union') return false;
  const shape = shapes[branch.kind];
  if (union.byShape.get(shape)?.length !== 1) return false;
  if (shape === 'number' && typeof value === 'string') return !union.byShape.has('string');
  if (shape !== 'object') return true;
  const [key, another] = Object.keys(value as object);
  return key === undefined || another !== undefined || !union.positions.has(key);
}

function put(target: object, key: string | number, value: unknown): void {
  if (key === '__proto__') Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true });
  else (target as Record<string | number, unknown>)[key] = value;
}
