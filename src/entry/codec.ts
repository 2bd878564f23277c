/** Creates and decodes entries. The layout is specified in entry.ts. */
import { assert } from '../base/assert.ts';
import { readUint32, readUint64, writeInt32, writeInt64 } from '../base/big-endian.ts';
import { copyOf } from '../base/bytes.ts';
import { crc32 } from '../base/crc32.ts';
import { FlotillaError } from '../base/errors.ts';
import { type Chain, type ChainResult, chainAfter } from './chain.ts';
import { ENTRY_HEADER_BYTES, ENTRY_VERSION, type Entry, EntryKind } from './entry.ts';
import type { LogPosition, Proposal } from './types.ts';

/** The values from which a Raft entry is created. */
export interface EntryFields extends Pick<Entry, 'index' | 'term' | 'kind' | 'nextOffset' | 'recordCount' | 'payloadChecksum' | 'payload'> {
  /** The log's running hash up to the entry before this one. The new entry's hash continues it. */
  readonly previous: Chain;
}

const LAST_KIND = Math.max(...Object.values(EntryKind));
const NOTHING = new Uint8Array(0);
const chain: ChainResult = { chainHigh: 0, chainLow: 0 };

/** Returns the size of an entry in the log, on disk and on the wire. */
export function entrySize(entry: Entry): number {
  return ENTRY_HEADER_BYTES + entry.payload.length;
}

/** Creates a leader's next entry. */
export function entryOf(proposal: Proposal, term: number, previous: LogPosition): Entry {
  const { kind, payload, recordCount, payloadChecksum } = proposal;
  const { index, nextOffset } = previous;
  return makeEntry({
    index: index + 1,
    nextOffset: nextOffset + recordCount,
    term,
    kind,
    recordCount,
    payloadChecksum,
    payload,
    previous,
  });
}

/** Creates an entry, computing its chain and encoding its header. The payload is not copied and must not change afterwards. */
export function makeEntry(fields: EntryFields): Entry {
  const { index, term, kind, nextOffset, recordCount, payloadChecksum, payload } = fields;
  assert(
    index > 0 && Number.isSafeInteger(index) && Number.isSafeInteger(nextOffset) && nextOffset >= recordCount,
    'entry position',
    index,
  );
  assert(term > 0 && term < 2 ** 31, 'a term is a leader epoch, below 2^31', term);
  chainAfter(fields.previous, index, term, kind, payloadChecksum, chain);
  const { chainHigh, chainLow } = chain;
  const header = new Uint8Array(ENTRY_HEADER_BYTES);
  writeInt32(header, 4, payload.length);
  writeInt64(header, 8, index);
  writeInt32(header, 16, term);
  header[20] = kind;
  header[21] = ENTRY_VERSION;
  writeInt64(header, 24, nextOffset);
  writeInt32(header, 32, payloadChecksum);
  writeInt32(header, 36, recordCount);
  writeInt32(header, 40, chainHigh);
  writeInt32(header, 44, chainLow);
  writeInt32(header, 0, crc32(header, 4));
  return { index, term, kind, nextOffset, recordCount, payloadChecksum, chainHigh, chainLow, header, payload };
}

/**
 * Decodes the entry at `at`. The header and payload are views of `bytes`. Only the header's checksum is verified. The payload's is a
 * CRC32C, which storage and the transport verify. Throws CORRUPT_MESSAGE, or UNSUPPORTED_VERSION if a newer release wrote the entry.
 */
export function decodeEntry(bytes: Uint8Array, at: number): Entry {
  const payloadAt = at + ENTRY_HEADER_BYTES;
  if (payloadAt > bytes.length) throw corrupt(`The entry header at byte ${at} of ${bytes.length} is cut off.`);
  if (readUint32(bytes, at) !== crc32(bytes, at + 4, payloadAt)) throw corrupt(`The entry header checksum does not match at byte ${at}.`);
  const version = bytes[at + 21];
  const kind = bytes[at + 20] as number;
  if (version !== ENTRY_VERSION || kind > LAST_KIND) {
    throw new FlotillaError(
      'UNSUPPORTED_VERSION',
      `An entry of version ${version}, kind ${kind}, was written by a newer release. Upgrade this broker.`,
    );
  }
  const end = payloadAt + readUint32(bytes, at + 4);
  if (end > bytes.length) throw corrupt(`The entry payload is cut off: it ends at byte ${end} of ${bytes.length}.`);
  return {
    index: readUint64(bytes, at + 8),
    term: readUint32(bytes, at + 16),
    kind: kind as EntryKind,
    nextOffset: readUint64(bytes, at + 24),
    recordCount: readUint32(bytes, at + 36),
    payloadChecksum: readUint32(bytes, at + 32),
    chainHigh: readUint32(bytes, at + 40),
    chainLow: readUint32(bytes, at + 44),
    // Copy the header of an empty entry. Thousands of groups keep one as their last entry, and a view would retain the whole buffer.
    header: end === payloadAt ? copyOf(bytes.subarray(at, payloadAt)) : bytes.subarray(at, payloadAt),
    payload: end === payloadAt ? NOTHING : bytes.subarray(payloadAt, end),
  };
}

function corrupt(message: string): FlotillaError {
  return new FlotillaError('CORRUPT_MESSAGE', message);
}
