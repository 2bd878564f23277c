/**
 * Finds damage in the frames between brokers. TCP's own checksum has 16 bits and does not cover the memory of either machine.
 *
 * A frame travels with a CRC-32, and each entry has the checksum of its payload. The frame's CRC-32 leaves out what a large payload's own
 * checksum covers. So the sender does not read those bytes, and the receiver reads them once.
 */
import { FlotillaError } from '../../base/errors.ts';
import { type Checksums, payloadIntact, UNCOVERED_HEAD_BYTES } from '../../storage/payload.ts';
import type { Message } from '../core/types.ts';
import type { Lane, PeerTransport } from '../types.ts';
import { type EncodedFrame, entriesOf, type GroupMessage, PART_BYTES } from './codec.ts';

/** Returns a sender that passes each frame to the transport together with its checksum. */
export function withChecksums(transport: Pick<PeerTransport, 'send'>, { crc32 }: Checksums): Pick<PeerTransport, 'send'> {
  const checksumOf = (lane: Lane, parts: EncodedFrame) => {
    let checksum = 0;
    for (let at = 0; at < parts.length; at++) {
      const part = parts[at] as Uint8Array;
      // The codec gives each payload of PART_BYTES or more a part of its own, after the part that ends with the entry's header.
      const isPayload = lane === 'raft' && at % 2 === 1;
      checksum = crc32(isPayload ? part.subarray(0, UNCOVERED_HEAD_BYTES) : part, checksum);
    }
    return checksum >>> 0;
  };
  return { send: (to, lane, parts) => transport.send(to, lane, parts, checksumOf(lane, parts)) };
}

/**
 * Compares a received frame with its checksum, which is undefined if the sender runs the release of feature level 17. `messages` are the
 * decoded messages of a Raft frame, and are empty for the other lanes.
 * @throws FlotillaError CORRUPT_MESSAGE
 */
export function verifyFrame(
  frame: Uint8Array,
  messages: readonly GroupMessage[],
  checksum: number | undefined,
  { crc32 }: Checksums,
): void {
  if (checksum === undefined) return;
  let actual = 0;
  let from = 0;
  for (const { message } of messages) {
    for (const { payload } of entriesOf(message)) {
      if (payload.length < PART_BYTES) continue;
      const start = payload.byteOffset - frame.byteOffset;
      actual = crc32(frame.subarray(from, start + UNCOVERED_HEAD_BYTES), actual);
      from = start + payload.length;
    }
  }
  actual = crc32(from === 0 ? frame : frame.subarray(from), actual);
  if (actual >>> 0 === checksum) return;
  throw new FlotillaError('CORRUPT_MESSAGE', `Dropped a frame from a peer: it does not match its checksum. ${ADVICE}`);
}

/** Whether each of the message's entries matches its own checksum. For a batch, that is the CRC32C that its producer computed. */
export function areEntriesIntact(message: Message, checksums: Checksums): boolean {
  for (const entry of entriesOf(message)) if (!payloadIntact(entry, checksums)) return false;
  return true;
}

const ADVICE = 'If this repeats, check the network and the memory of both machines.';

/** Says why a message failed {@link areEntriesIntact}. */
export const DAMAGED_ENTRY = `Dropped a message from a peer: an entry in it does not match its checksum. ${ADVICE}`;
