import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { writeInt32 } from '../../../src/base/big-endian.ts';
import { crc32 } from '../../../src/base/crc32.ts';
import type { BrokerId, DirectoryId, ReplicaId } from '../../../src/base/ids.ts';
import { CHAIN_START } from '../../../src/entry/chain.ts';
import { decodeEntry, entryOf, entrySize, makeEntry } from '../../../src/entry/codec.ts';
import { decodeConfiguration, encodeConfiguration, membersOf, proposalOf } from '../../../src/entry/configuration.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { refusal } from '../../refusal.ts';

const ascii = (text: string) => Uint8Array.from(text, (char) => char.charCodeAt(0));
const hex = (bytes: Uint8Array) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
const stored = (entry: Entry) => Uint8Array.from([...entry.header, ...entry.payload]);

const fields = fc.record({
  index: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  term: fc.integer({ min: 1, max: 2 ** 31 - 1 }),
  kind: fc.constantFrom(...Object.values(EntryKind)),
  nextOffset: fc.integer({ min: 2 ** 32, max: Number.MAX_SAFE_INTEGER }),
  recordCount: fc.nat(),
  payloadChecksum: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  payload: fc.uint8Array({ maxLength: 100 }),
});

describe('entry codec', () => {
  test('crc32 is the IEEE variant, and can be computed incrementally', () => {
    expect(crc32(ascii('123456789'))).toBe(0xcbf43926);
    expect(crc32(ascii('6789'), 0, 4, crc32(ascii('12345')))).toBe(0xcbf43926);
  });

  test('an entry survives the round trip, as views of the bytes unless it has no payload', async () => {
    await fc.assert(
      fc.property(fields, fc.nat(20), (given, at) => {
        const entry = makeEntry({ ...given, previous: CHAIN_START });
        const bytes = Uint8Array.from([...new Uint8Array(at), ...stored(entry)]);
        const decoded = decodeEntry(bytes, at);
        expect(decoded).toEqual(entry);
        // Thousands of groups each keep a no-op. A no-op must not keep alive the frame that it arrived in.
        for (const part of [decoded.header, decoded.payload]) expect(part.buffer === bytes.buffer).toBe(given.payload.length > 0);
        expect(entrySize(decoded)).toBe(bytes.length - at);
      }),
    );
  });

  test('an empty entry outlives a Node Buffer that it was decoded from', () => {
    const entry = makeEntry({ ...GOLDEN, payload: new Uint8Array(0), previous: CHAIN_START });
    const frame = Buffer.from(stored(entry));
    const decoded = decodeEntry(frame, 0);
    frame.fill(0);
    expect(hex(decoded.header)).toBe(hex(entry.header));
  });

  test('a flipped header bit and a truncated entry are detected', () => {
    const bytes = stored(makeEntry({ ...GOLDEN, previous: CHAIN_START }));
    for (let bit = 0; bit < ENTRY_HEADER_BYTES * 8; bit++) {
      const damaged = bytes.slice();
      damaged[bit >> 3]! ^= 1 << (bit & 7);
      expect(() => decodeEntry(damaged, 0)).toThrow(/checksum/);
    }
    for (let length = 0; length < bytes.length; length++) expect(() => decodeEntry(bytes.subarray(0, length), 0)).toThrow(/cut off/);
  });

  test('golden: the on-disk bytes never change', () => {
    const first = makeEntry({ ...GOLDEN, previous: CHAIN_START });
    const second = makeEntry({
      ...GOLDEN,
      index: 2 ** 40 + 1,
      term: 7,
      kind: EntryKind.noop,
      payload: ascii(''),
      recordCount: 0,
      payloadChecksum: 0,
      previous: first,
    });
    expect(hex(stored(first))).toMatchInlineSnapshot(
      `"7fd1481100000003000001000000000000000006000100000000000200000000deadbeef0000000388ffd1698f814af6616263"`,
    );
    expect(hex(stored(second))).toMatchInlineSnapshot(
      `"7790c2a0000000000000010000000001000000070101000000000002000000000000000000000000a7f8f0a8842b8f0d"`,
    );
  });

  test('an entry from a newer release is distinguished from corruption, and the error says what to do', () => {
    const entry = makeEntry({ ...GOLDEN, previous: CHAIN_START });
    for (const [at, value] of [
      [20, Math.max(...Object.values(EntryKind)) + 1],
      [21, 2],
      [21, 0],
    ] as const) {
      const bytes = stored(entry);
      bytes[at] = value;
      writeInt32(bytes, 0, crc32(bytes, 4, ENTRY_HEADER_BYTES));
      const newer = refusal('UNSUPPORTED_VERSION', /newer release\. Upgrade/);
      expect(() => decodeEntry(bytes, 0)).toThrow(newer);
    }
    const beyond = stored(entry);
    beyond[8] = 0xff;
    writeInt32(beyond, 0, crc32(beyond, 4, ENTRY_HEADER_BYTES));
    expect(() => decodeEntry(beyond, 0)).toThrow(refusal('CORRUPT_MESSAGE', /byte 8 .*2\^53/));
  });

  test("a leader's entry continues the offsets of the previous entry", () => {
    const previous = { index: 7, term: 2, nextOffset: 100, ...CHAIN_START };
    const proposal = { kind: EntryKind.batch, payload: ascii('abc'), recordCount: 3, payloadChecksum: 5 };
    expect(entryOf(proposal, 4, previous)).toMatchObject({ ...proposal, index: 8, term: 4, nextOffset: 103 });
  });

  test('the chain hash differs if any of its inputs differs', () => {
    const chains = new Set<string>();
    const add = (change: object) => {
      const { chainHigh, chainLow } = makeEntry({ ...GOLDEN, previous: CHAIN_START, ...change });
      chains.add(`${chainHigh}:${chainLow}`);
    };
    for (let i = 1; i <= 1000; i++) {
      add({ index: 2 ** 33 + i });
      add({ term: 10 + i });
      add({ payloadChecksum: i });
      add({ previous: { chainHigh: i, chainLow: 0 } });
      add({ previous: { chainHigh: 0, chainLow: i } });
    }
    expect(chains.size).toBe(5000);
  });
});

const GOLDEN = {
  index: 2 ** 40,
  term: 6,
  kind: EntryKind.batch,
  nextOffset: 2 ** 33,
  recordCount: 3,
  payloadChecksum: 0xdeadbeef,
  payload: ascii('abc'),
};

describe('configuration codec', () => {
  const member = fc.record({
    replicaId: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }).map((id) => id as ReplicaId),
    brokerId: fc.integer({ min: 1, max: 2 ** 31 - 1 }).map((id) => id as BrokerId),
    directoryId: fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => hex(bytes) as DirectoryId),
  });
  const members = fc.array(member, { maxLength: 5 });

  test('a configuration survives the round trip', async () => {
    await fc.assert(
      fc.property(
        fc.record({ voters: fc.array(member, { minLength: 1, maxLength: 5 }), outgoing: members, learners: members }),
        (given) => {
          expect(decodeConfiguration(encodeConfiguration(given))).toEqual(given);
        },
      ),
    );
  });

  test('bytes that are not a configuration are rejected', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
        fc.pre(!(bytes[0] === 1 && bytes.length === 4 + 28 * ((bytes[1] ?? 0) + (bytes[2] ?? 0) + (bytes[3] ?? 0)) && bytes[1] !== 0));
        expect(() => decodeConfiguration(bytes)).toThrow();
      }),
    );
  });

  const one = {
    replicaId: (2 ** 33 + 5) as ReplicaId,
    brokerId: 7 as BrokerId,
    directoryId: '000102030405060708090a0b0c0d0eff' as DirectoryId,
  };

  test('golden: the bytes in the log never change, and have a checksum', () => {
    const { kind, payload, recordCount, payloadChecksum } = proposalOf({ voters: [one], outgoing: [], learners: [one] });
    const bytes = '000000020000000500000007000102030405060708090a0b0c0d0eff';
    expect([kind, hex(payload), recordCount]).toEqual([EntryKind.config, `01010001${bytes}${bytes}`, 0]);
    expect(payloadChecksum).toBe(crc32(payload));
  });

  test('allows at most 255 members of one kind', () => {
    const many = (count: number) => ({ voters: new Array(count).fill(one), outgoing: [], learners: [] });
    expect(membersOf(decodeConfiguration(encodeConfiguration(many(255))))).toHaveLength(255);
    expect(() => encodeConfiguration(many(256))).toThrow(refusal('INVALID_REQUEST', /at most 255/));
  });

  test('a configuration from a newer release is distinguished from corruption', () => {
    const bytes = encodeConfiguration({ voters: [one], outgoing: [], learners: [] });
    const codeOf = (given: Uint8Array) =>
      expect.objectContaining({
        code: given[0] === 1 ? 'CORRUPT_MESSAGE' : 'UNSUPPORTED_VERSION',
        message: expect.stringMatching(/Upgrade|1\+0\+0 members in 31 bytes/),
      });
    expect(() => decodeConfiguration(new Uint8Array([1, 0, 0, 0]))).toThrow(/0\+0\+0 members/);
    for (const other of [bytes.with(0, 2), bytes.subarray(0, 31)]) expect(() => decodeConfiguration(other)).toThrow(codeOf(other));
  });
});
