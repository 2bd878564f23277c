/**
 * Every object in the bucket is a series of blocks, which are read and checked one by one. A block is, big-endian:
 *
 *    0  u32  magic 'FLOB'
 *    4  u32  checksum   crc32 of the bytes from 8 to the block's end
 *    8  u16  version 1
 *   10  u16  flags      1: the body is encrypted (platform/object-store/cipher.ts), with `KEY POSITION` as its context
 *   12  u32  the body's length
 *   16  the body
 *
 * A reference to a block is: varint position, varint length, u32 checksum. The checksum catches a read that returns another intact block.
 */
import { lengthOf, viewOf } from '../base/bytes.ts';
import { type BlockCipher, type ByteRange, RemoteStorageError } from '../base/object-store.ts';
import type { ByteReader, ByteWriter } from '../rsm/codec.ts';
import type { Crc32 } from '../storage/wal/frame.ts';

const MAGIC = 0x464c4f42;
const VERSION = 1;
const CHECKED_FROM = 8;
const HEADER_BYTES = 16;
const ENCRYPTED = 1;
/** The size of the shortest encrypted block. This much of any block tells which key it needs. */
export const KEY_CHECK_BYTES = 64;

/** What is needed to write and read blocks: the checksum function, and the cipher, which is undefined if objects are not encrypted. */
export interface BlockCodec {
  readonly crc32: Crc32;
  readonly cipher: BlockCipher | undefined;
}

/** Where a block is in its object, and the checksum that it must have. */
export interface BlockReference extends ByteRange {
  readonly checksum: number;
}

export function writeReference(w: ByteWriter, { position, length, checksum }: BlockReference): ByteWriter {
  return w.varint(position).varint(length).u32(checksum);
}

export function readReference(r: ByteReader): BlockReference {
  return { position: r.varint(), length: r.varint(), checksum: r.u32() };
}

/** Collects the blocks of a new object. */
export class ObjectWriter {
  readonly key: string;
  readonly parts: Uint8Array[] = [];
  bytes = 0;
  readonly #codec: BlockCodec;

  constructor(key: string, codec: BlockCodec) {
    this.key = key;
    this.#codec = codec;
  }

  /** Adds a block. The body is not copied, so it must not change until the object is stored. */
  add(body: Uint8Array): BlockReference {
    const { crc32, cipher } = this.#codec;
    const position = this.bytes;
    const stored = (cipher?.encrypt(body, `${this.key} ${position}`) ?? [body]).filter(({ length }) => length > 0);
    const header = new Uint8Array(HEADER_BYTES);
    const view = viewOf(header);
    view.setUint32(0, MAGIC);
    view.setUint16(8, VERSION);
    view.setUint16(10, cipher === undefined ? 0 : ENCRYPTED);
    view.setUint32(12, lengthOf(stored));
    const checksum = stored.reduce((before, part) => crc32(part, before), crc32(header.subarray(CHECKED_FROM))) >>> 0;
    view.setUint32(4, checksum);
    this.parts.push(header, ...stored);
    this.bytes += HEADER_BYTES + lengthOf(stored);
    return { position, length: this.bytes - position, checksum };
  }
}

/** Returns the body of the block that was read at the reference. @throws RemoteStorageError (`damaged`, `undecryptable`, `refused`). */
export function openBlock(key: string, block: Uint8Array, { position, length, checksum }: BlockReference, codec: BlockCodec): Uint8Array {
  if (block.length < HEADER_BYTES || block.length !== length) throw damagedObjectError(key, 'it is cut short');
  const view = viewOf(block);
  const isIntact = view.getUint32(0) === MAGIC && view.getUint32(4) === checksum;
  if (!isIntact || codec.crc32(block.subarray(CHECKED_FROM)) >>> 0 !== checksum)
    throw new DamagedBlockError(key, { position, length, checksum }, 'has a wrong checksum');
  if (view.getUint16(8) !== VERSION) throw newerObjectError(key);
  const body = block.subarray(HEADER_BYTES);
  if (view.getUint16(10) !== ENCRYPTED) return body;
  const plain = codec.cipher?.decrypt(body, `${key} ${position}`) ?? 'unknown-key';
  if (plain === 'forged') throw new DamagedBlockError(key, { position, length, checksum }, 'was changed or moved after its encryption');
  if (plain !== 'unknown-key') return plain;
  throw undecryptableObjectError(key);
}

/** Whether a block is encrypted with a key that the codec lacks, judging by its first {@link KEY_CHECK_BYTES}, which are not checked. */
export function hasUnknownKey(start: Uint8Array, { cipher }: BlockCodec): boolean {
  if (start.length < HEADER_BYTES || viewOf(start).getUint16(10) !== ENCRYPTED) return false;
  return cipher === undefined || cipher.decrypt(start.subarray(HEADER_BYTES), '') === 'unknown-key';
}

/** Returns the bodies of a whole object's blocks. @throws The errors of {@link openBlock}. */
export function openBlocks(key: string, object: Uint8Array, codec: BlockCodec): Uint8Array[] {
  const view = viewOf(object);
  const bodies: Uint8Array[] = [];
  for (let position = 0; position === 0 || position < object.length;) {
    if (position + HEADER_BYTES > object.length) throw damagedObjectError(key, 'it is cut short');
    const length = HEADER_BYTES + view.getUint32(position + 12);
    const checksum = view.getUint32(position + 4);
    bodies.push(openBlock(key, object.subarray(position, position + length), { position, length, checksum }, codec));
    position += length;
  }
  return bodies;
}

export function newerObjectError(key: string): RemoteStorageError {
  return new RemoteStorageError('refused', `A newer release wrote the object ${key}. Upgrade Flotilla.`);
}

export function damagedObjectError(key: string, how: string): RemoteStorageError {
  return new RemoteStorageError('damaged', `The object ${key} is damaged: ${how}. Put it back from a copy or an older version.`);
}

export function missingObjectError(key: string): RemoteStorageError {
  const advice = "Check the store's URL and lifecycle rules, and put it back from a copy or an older version.";
  return new RemoteStorageError('missing', `The object ${key} is missing. ${advice}`);
}

export function undecryptableObjectError(key: string): RemoteStorageError {
  return new RemoteStorageError(
    'undecryptable',
    `The object ${key} is encrypted with a key that is not in flotilla.remote.storage.encryption.keys. Add that key.`,
  );
}

/** One block of an object has other bytes than were written. */
export class DamagedBlockError extends RemoteStorageError {
  readonly block: BlockReference;

  constructor(key: string, block: BlockReference, how: string) {
    super('damaged', damagedObjectError(key, `the block at byte ${block.position} ${how}`).message);
    this.block = block;
  }
}
