/** Which entries from a peer are accepted as this replica's own, judged by what remains of the originals and their neighbours. */
import { describe, expect, it } from 'vitest';
import { writeInt64 } from '../../../src/base/big-endian.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { type EntryEvidence, matchesRow, verifyEntries } from '../../../src/storage/repair/verify-entries.ts';
import { type IndexRow, putIndexRow, readIndexRow } from '../../../src/storage/segment/rows.ts';
import { chainOf, checksums, nextEntry } from '../fixture.ts';

const log = chainOf(5, { records: 2 });
log.push(nextEntry(log.at(-1), { kind: EntryKind.noop, term: 2 }));
log.push(...chainOf(3, { after: log.at(-1), records: 2 }));
const at = (index: number) => log[index - 1] as Entry;

function rowOf(entry: Entry): IndexRow {
  const bytes = new Uint8Array(72);
  putIndexRow(bytes, 0, entry, { position: 0, timestampBefore: -1 });
  return readIndexRow(bytes, 0) as IndexRow;
}

const nothing: EntryEvidence = { rows: new Map(), previous: undefined, following: undefined, next: undefined, end: at(9) };
const verify = (entries: readonly Entry[], left: Partial<EntryEvidence>) => () =>
  verifyEntries(entries, { ...nothing, ...left }, checksums);
const sent = log.slice(3, 7);

describe('entries that a peer sent', () => {
  it.each<[string, readonly Entry[], Partial<EntryEvidence>]>([
    ['the preceding entry', sent, { previous: at(3) }],
    ['the following entry', sent, { following: rowOf(at(8)) }],
    ['both neighbours', sent, { previous: at(3), following: rowOf(at(8)) }],
    ['the end of the log', log.slice(6), {}],
    ['the row of one of them', sent, { rows: new Map([[6, rowOf(at(6))]]) }],
    ['the preceding entry and the start of the next segment', sent, { previous: at(3), next: { index: 8, offset: at(7).nextOffset } }],
  ])('are accepted if they match %s', (_what, entries, left) => {
    expect(verify(entries, left)).not.toThrow();
  });

  const other = { ...at(9), chainLow: at(9).chainLow ^ 1 };
  const stamped = { ...at(5), payload: at(5).payload.slice() };
  writeInt64(stamped.payload, 0, 100);
  const longer = { ...at(5), payload: at(5).payload.slice() };
  // Add one record. The checksum is recomputed below.
  longer.payload[26] = 2;
  new DataView(longer.payload.buffer).setUint32(17, checksums.crc32c(longer.payload.subarray(21)));

  it.each<[string, number, readonly Entry[], Partial<EntryEvidence>]>([
    ['the entry before it', 4, sent, { previous: at(2) }],
    ['the entry before it', 4, sent, { previous: { ...at(3), chainHigh: at(3).chainHigh ^ 1 } }],
    ['the entry before it', 7, [at(4), at(5), at(7)], { previous: at(3) }],
    ['its own checksum', 5, [at(4), { ...at(5), payload: at(5).payload.with(70, 0) }], { previous: at(3) }],
    ['its own checksum', 6, [{ ...at(6), payload: Uint8Array.of(1) }], { previous: at(5) }],
    ['its own checksum', 5, [stamped], { previous: at(4) }],
    ['its own checksum', 5, [{ ...longer, payloadChecksum: new DataView(longer.payload.buffer).getUint32(17) }], {}],
    ['the entry after it', 7, sent, { previous: at(3), following: rowOf(at(9)) }],
    ['the end of the log', 9, log.slice(6), { previous: at(6), end: other }],
    ['the end of the log', 9, log.slice(6), { end: { ...at(9), chainHigh: at(9).chainHigh ^ 1 } }],
    ['the end of the log', 9, log.slice(6), { end: { ...at(9), nextOffset: 1 } }],
    ['the next segment', 7, sent, { previous: at(3), next: { index: 8, offset: at(7).nextOffset + 1 } }],
    ['anything that is left here', 4, sent, {}],
    ['anything that is left here', 4, sent, { rows: new Map([[6, rowOf(at(7))]]), next: { index: 9, offset: 0 } }],
  ])('are refused if one does not match %s: entry %i', (what, index, entries, left) => {
    const message = `Entry ${index} that a peer sent does not match ${what}.`;
    expect(verify(entries, left)).toThrow(expect.objectContaining({ code: 'CORRUPT_MESSAGE', message }));
  });

  it('match a row only if it is exactly their own', () => {
    expect([matchesRow(rowOf(at(4)), at(4)), matchesRow(rowOf(at(4)), at(5)), matchesRow(undefined, at(4))]).toEqual([true, false, false]);
  });
});
