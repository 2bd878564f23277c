/** A file of named parts, each with a checksum. It is replaced by a rename, so a process that has it open keeps reading the old version. */
import { closeSync, fstatSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';

/** Where one of an archive's named parts is stored: its offset from the end of the archive's index, its length, and its checksum. */
type ArchiveEntry = readonly [number, number, number];

/** The size of the file's first field, which is the length of its index. */
const HEAD_BYTES = 4;
const PIECE_BYTES = 128 * 1024;

export function checksum(bytes: Uint8Array): number {
  return crc32(bytes);
}

export function writeArchive(path: string, parts: ReadonlyMap<string, Uint8Array>): void {
  const entries: [string, ArchiveEntry][] = [];
  let offset = 0;
  for (const [name, bytes] of parts) {
    entries.push([name, [offset, bytes.length, checksum(bytes)]]);
    offset += bytes.length;
  }
  const index = Buffer.from(JSON.stringify(entries));
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32LE(index.length);
  // Name the temporary file at random, because containers that share a directory may have the same process id.
  const temporary = `${path}.${crypto.randomUUID()}`;
  try {
    writeFileSync(temporary, Buffer.concat([head, index, ...parts.values()]), { flag: 'wx', mode: 0o644 });
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}

/** An open archive. It reads the index at once, and each part on demand. It keeps the file open until {@link close}. */
export class Archive {
  /** The checksum of the index, which differs between archives with other contents. */
  readonly id: number;
  readonly #path: string;
  readonly #descriptor: number;
  readonly #start: number;
  readonly #entries: ReadonlyMap<string, ArchiveEntry>;

  private constructor(path: string, descriptor: number, owner: number | undefined) {
    this.#path = path;
    this.#descriptor = descriptor;
    const { uid, size } = fstatSync(descriptor);
    const length = this.#bytes(0, HEAD_BYTES).readUInt32LE();
    if (uid !== (owner ?? uid) || length > size) throw new Error(`${path} is damaged or belongs to another user.`);
    const index = this.#bytes(HEAD_BYTES, length);
    this.id = checksum(index);
    this.#start = HEAD_BYTES + length;
    this.#entries = new Map(JSON.parse(index.toString()) as [string, ArchiveEntry][]);
    if ([...this.#entries.values()].some(([offset, bytes]) => this.#start + offset + bytes > size))
      throw new Error(`${path} is truncated.`);
  }

  /** Opens an archive. Returns undefined if the file is missing or truncated, or if `owner` is given and does not own it. */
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

  isIntact(): boolean {
    const piece = Buffer.allocUnsafe(PIECE_BYTES);
    return [...this.#entries.values()].every(([offset, length, expected]) => {
      let sum = 0;
      for (let at = 0; at < length; at += PIECE_BYTES) {
        const read = readSync(this.#descriptor, piece, 0, Math.min(PIECE_BYTES, length - at), this.#start + offset + at);
        sum = crc32(piece.subarray(0, read), sum);
      }
      return sum === expected;
    });
  }

  /** Reads a part. Returns undefined if it is missing or damaged. */
  find(name: string): Buffer | undefined {
    const entry = this.#entries.get(name);
    if (entry === undefined) return undefined;
    const bytes = this.#bytes(this.#start + entry[0], entry[1]);
    return checksum(bytes) === entry[2] ? bytes : undefined;
  }

  /** Reads a part. @throws Error if there is no such part, or it is damaged. */
  read(name: string): Buffer {
    const bytes = this.find(name);
    if (bytes === undefined) throw new Error(`${this.#path} is damaged in part ${name}. Delete the file and start again.`);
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
