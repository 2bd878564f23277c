/** One file of named parts, each with a checksum. It is replaced by a rename, and who has opened it goes on reading what it opened. */
import { closeSync, fstatSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
// Not by name: Node has `crc32` since 22.2, and older ones must be able to load this file.
import zlib from 'node:zlib';

/** Offset behind the index, length, and checksum. */
type Place = readonly [number, number, number];

/** The file begins with the length of its index. */
const HEAD_BYTES = 4;
const PIECE_BYTES = 128 * 1024;

export function checksum(bytes: Uint8Array): number {
  return zlib.crc32(bytes);
}

export function writeArchive(path: string, parts: ReadonlyMap<string, Uint8Array>): void {
  const places: [string, Place][] = [];
  let offset = 0;
  for (const [name, bytes] of parts) {
    places.push([name, [offset, bytes.length, checksum(bytes)]]);
    offset += bytes.length;
  }
  const index = Buffer.from(JSON.stringify(places));
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32LE(index.length);
  // Containers that share a directory may have the same process id.
  const temporary = `${path}.${crypto.randomUUID()}`;
  try {
    writeFileSync(temporary, Buffer.concat([head, index, ...parts.values()]), { flag: 'wx', mode: 0o644 });
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}

export class Archive {
  /** The checksum of the index, which differs between archives with other contents. */
  readonly id: number;
  readonly #path: string;
  readonly #descriptor: number;
  readonly #start: number;
  readonly #places: ReadonlyMap<string, Place>;

  private constructor(path: string, descriptor: number, owner: number | undefined) {
    this.#path = path;
    this.#descriptor = descriptor;
    const { uid, size } = fstatSync(descriptor);
    const length = this.#bytes(0, HEAD_BYTES).readUInt32LE();
    if (uid !== (owner ?? uid) || length > size) throw new Error(`${path} is damaged or another user's.`);
    const index = this.#bytes(HEAD_BYTES, length);
    this.id = checksum(index);
    this.#start = HEAD_BYTES + length;
    this.#places = new Map(JSON.parse(index.toString()) as [string, Place][]);
    if ([...this.#places.values()].some(([offset, bytes]) => this.#start + offset + bytes > size)) throw new Error(`${path} is cut off.`);
  }

  /** Undefined: the file is missing, is cut off, or does not belong to the user `owner`, if that is given. */
  static open(path: string, owner?: number): Archive | undefined {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(path, 'r');
      return new Archive(path, descriptor, owner);
    } catch {
      if (descriptor !== undefined) closeSync(descriptor);
      return undefined;
    }
  }

  isWhole(): boolean {
    const piece = Buffer.allocUnsafe(PIECE_BYTES);
    return [...this.#places.values()].every(([offset, length, expected]) => {
      let sum = 0;
      for (let at = 0; at < length; at += PIECE_BYTES) {
        const read = readSync(this.#descriptor, piece, 0, Math.min(PIECE_BYTES, length - at), this.#start + offset + at);
        sum = zlib.crc32(piece.subarray(0, read), sum);
      }
      return sum === expected;
    });
  }

  /** Undefined: there is no such part, or it is damaged. */
  find(name: string): Buffer | undefined {
    const place = this.#places.get(name);
    if (place === undefined) return undefined;
    const bytes = this.#bytes(this.#start + place[0], place[1]);
    return checksum(bytes) === place[2] ? bytes : undefined;
  }

  /** @throws Error if there is no such part, or it is damaged. */
  read(name: string): Buffer {
    const bytes = this.find(name);
    if (bytes === undefined) throw new Error(`${this.#path} is damaged in its part ${name}. Delete that file, and start again.`);
    return bytes;
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #bytes(position: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, readSync(this.#descriptor, bytes, 0, length, position));
  }
}
