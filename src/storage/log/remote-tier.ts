/**
 * The payload of a remoteTier entry, which says what the bucket has of a log. Each such entry replaces the one before. Big-endian:
 *
 *    0  u8   version 1
 *    1  u64  localStartOffset
 *    9  u64  endOffset
 *   17  the manifest (src/bucket/manifest.ts), which storage only keeps
 */
import { assert } from '../../base/assert.ts';
import { readUint64, writeInt64 } from '../../base/big-endian.ts';
import { copyOf } from '../../base/bytes.ts';

const VERSION = 1;
const HEADER_BYTES = 17;

/** Which of a log's records are in the bucket, and which may leave the local disks. */
export interface RemoteTier {
  /** Replicas may drop the records below this offset from their disks. */
  readonly localStartOffset: number;
  /** The bucket has the log's records below this offset. */
  readonly endOffset: number;
  /** The encoded list of the log's objects in the bucket. */
  readonly manifest: Uint8Array;
}

export function encodeRemoteTier({ localStartOffset, endOffset, manifest }: RemoteTier): Uint8Array {
  const payload = new Uint8Array(HEADER_BYTES + manifest.length);
  payload[0] = VERSION;
  writeInt64(payload, 1, localStartOffset);
  writeInt64(payload, 9, endOffset);
  payload.set(manifest, HEADER_BYTES);
  return payload;
}

/**
 * Decodes the payload, and copies the manifest out of it. An unknown version stops the replica, which could not tell where its records are.
 */
export function decodeRemoteTier(payload: Uint8Array): RemoteTier {
  assert(payload.length >= HEADER_BYTES && payload[0] === VERSION, 'the remote tier must have a version that this release knows', payload);
  return { localStartOffset: readUint64(payload, 1), endOffset: readUint64(payload, 9), manifest: copyOf(payload.subarray(HEADER_BYTES)) };
}
