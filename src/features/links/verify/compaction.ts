/** Decides whether compaction explains the records that only one side has. */
import type { RecordDifference } from '../../../contracts/link-verification.ts';
import type { OffsetRange } from './align.ts';
import type { LogPair } from './log-pair.ts';
import { BOTH_SIDES, type Side } from './log-window.ts';
import { hashOfKey, otherSide, type Suspect, type Suspects } from './suspects.ts';

/** How often a search follows a log's end that has moved meanwhile. The record that it looks for may have been superseded there. */
const MAX_END_MOVES = 4;

/** A difference that consists of a record which one side lacks. */
export interface MissingRecord extends RecordDifference {
  readonly lacking: Side;
}

/**
 * Searches the rest of both logs for records that explain the suspects, and returns the first suspect that is a real difference. `rest`
 * runs from where the suspects were collected to the end of the comparison. If the pair's bytes are used up, it returns undefined.
 * @throws The errors of the reads.
 */
export async function findUnexplained(logs: LogPair, suspects: Suspects, rest: OffsetRange): Promise<MissingRecord | undefined> {
  await searchLaterRecords(logs, suspects, rest);
  if (logs.isExhausted) return undefined;
  // Read both logs again from here on. A cleaner may have removed a suspect, and then what explained it, since it was read.
  logs.clear();
  const unexplained = suspects.unexplained();
  const found = [await firstLostMarker(logs, suspects), await firstLostValue(logs, unexplained)];
  for (const side of BOTH_SIDES) found.push(await firstLostTombstone(logs, unexplained, side));
  return found.filter((each) => each !== undefined).sort((a, b) => a.offset - b.offset)[0];
}

async function searchLaterRecords(logs: LogPair, suspects: Suspects, rest: OffsetRange): Promise<void> {
  if (!suspects.hasUnexplained) return;
  await logs.walk(rest, (item) => {
    if (item.shared === undefined) suspects.noteAligned(item.source, item.mirror);
    else for (const record of logs.decode(item.shared)) suspects.noteAligned(record, record);
    return suspects.hasUnexplained;
  });
  // A cleaner also counts the records beyond the end of the comparison. After a promotion, the two sides have different ones there.
  for (const side of ['mirror', 'source'] as const) {
    let from = rest.to;
    for (let moves = 0; moves <= MAX_END_MOVES && suspects.hasUnexplained && !logs.isExhausted; moves++) {
      logs.clear();
      const to = Math.max(logs.endOf(side), from + 1);
      from = await logs.scan(side, { from, to }, (record) => {
        // A transaction that is open at the mirror's end may have ended at the source.
        suspects.note(record, side === 'source' && record.batch.isControl ? BOTH_SIDES : [side]);
        return suspects.hasUnexplained;
      });
      if (from >= logs.endOf(side)) break;
    }
  }
}

/** A cleaner removes a marker only after all records of its transaction. */
async function firstLostMarker(logs: LogPair, { lostMarkers }: Suspects): Promise<MissingRecord | undefined> {
  for (const { offset, holder, description, recordOffset } of lostMarkers)
    if (await logs.has(otherSide(holder), recordOffset))
      return missingRecord(offset, holder, description, `no marker, but a record of its transaction at offset ${recordOffset}`);
  return undefined;
}

/** A cleaner never removes the newest value of a key. */
async function firstLostValue(logs: LogPair, unexplained: readonly Suspect[]): Promise<MissingRecord | undefined> {
  for (const { offset, holder, isTombstone } of unexplained)
    if (!isTombstone && (await logs.has(holder, offset)))
      return missingRecord(offset, holder, 'the newest record of a key', 'no record, and no later one of that key');
  return undefined;
}

/** A cleaner removes a tombstone only after the older records of its key, so `lacking` must have none of them. */
async function firstLostTombstone(logs: LogPair, unexplained: readonly Suspect[], lacking: Side): Promise<MissingRecord | undefined> {
  const tombstones = unexplained.filter(({ isTombstone, holder }) => isTombstone && holder !== lacking);
  const byKey = new Map(tombstones.map(({ key, offset }) => [key, offset]));
  let first: MissingRecord | undefined;
  await logs.scan(lacking, { from: logs.startOffset, to: tombstones.at(-1)?.offset ?? 0 }, ({ key, value, offset, batch }) => {
    const tombstoneOffset = key === null || value === null || batch.isControl ? undefined : byKey.get(hashOfKey(key));
    if (tombstoneOffset !== undefined && offset < tombstoneOffset && tombstoneOffset < (first?.offset ?? Number.POSITIVE_INFINITY))
      first = missingRecord(tombstoneOffset, otherSide(lacking), 'a tombstone', `no tombstone, and keeps its key at offset ${offset}`);
    return true;
  });
  return first;
}

function missingRecord(offset: number, holder: Side, held: string, lacked: string): MissingRecord {
  const lacking = otherSide(holder);
  return holder === 'source' ? { offset, lacking, source: held, mirror: lacked } : { offset, lacking, source: lacked, mirror: held };
}
