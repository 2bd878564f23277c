/**
 * A checkpoint in the StateStore: u8 format (1), varint index of the last applied entry, then the state as its machine encodes it. Both are
 * stored in one value, so the index and the state always match (hazard B28).
 */
import { concat } from '../base/bytes.ts';
import { ByteReader, ByteWriter, MalformedRecordError } from './codec.ts';

const FORMAT = 1;

export function encodeCheckpoint(index: number, state: Uint8Array): Uint8Array {
  return concat([new ByteWriter().u8(FORMAT).varint(index).finish(), state]);
}

export function decodeCheckpoint(bytes: Uint8Array): { readonly index: number; readonly state: Uint8Array } {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format !== FORMAT)
    throw new MalformedRecordError(
      `Checkpoint format ${format} is not supported. This broker is older than the data directory. Upgrade it.`,
    );
  const index = reader.varint();
  return { index, state: reader.bytes(reader.remaining) };
}
