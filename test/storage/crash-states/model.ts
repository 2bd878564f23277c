/** After a power cut, a directory must hold everything that was acknowledged, whatever was in flight. */
import { must } from '../../../src/base/assert.ts';
import type { GroupKey, ReplicaId } from '../../../src/base/ids.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import { decodeLogStart } from '../../../src/storage/log/start.ts';
import type { BrokerStorage } from '../../../src/storage/storage.ts';
import type { PartitionLog } from '../../../src/storage/types.ts';
import { batchesIn, bytesOf, cleaned, fateOf, hex } from '../fixture.ts';

/** The acknowledged state of one replica at one moment. */
export interface Acknowledged {
  readonly group: GroupKey;
  readonly replicaId: ReplicaId;
  /** All entries from the first, including those that the log may have dropped since. */
  readonly entries: readonly Entry[];
  readonly term: number;
  readonly vote: number;
  /** The highest log start that was requested. Data below it may be gone. */
  readonly furthestStart: number;
  /** The highest entry that any cleaning was asked to reach. Up to it, segments may hold only what {@link fateOf} leaves. */
  readonly furthestCleaned: number;
}

export const LOG_SETTINGS = { segmentBytes: 6_000 };

/**
 * Opens every replica and compares it with what was acknowledged.
 * @throws an error that names the missing data.
 */
export async function verify(storage: BrokerStorage, promises: readonly Acknowledged[]): Promise<void> {
  for (const promise of promises) await verifyReplica(storage, promise);
}

async function verifyReplica(
  storage: BrokerStorage,
  { group, replicaId, entries, term, vote, furthestStart, furthestCleaned }: Acknowledged,
): Promise<void> {
  const { log, tail, whole, hardState } = await storage.openLog(group, LOG_SETTINGS, replicaId);
  require(whole, 'is not whole: it could not be elected');
  require(hardState.term >= term, `has forgotten term ${term}: it is in ${hardState.term}`);
  require(hardState.term > term || vote === 0 || hardState.vote === vote, `has forgotten its vote for ${vote} in term ${term}`);
  const first = log.firstReplicableIndex;
  require(entries
    .slice(0, first - 1)
    .every(
      ({ index, nextOffset }) => nextOffset <= furthestStart || index <= furthestCleaned,
    ), `begins at entry ${first}, which nobody asked for`);
  const found: Entry[] = [];
  while (first + found.length <= log.lastIndex) found.push(...(await log.readEntries(first + found.length, 50_000)));
  found.push(...tail);
  const got = bytesOf(found);
  const wanted = bytesOf(entries.slice(first - 1));
  const missing = wanted.findIndex((entry, at) => got[at] !== entry);
  require(missing < 0, `has not entry ${first + missing} as it was acknowledged`);
  const start = startOf(entries.slice(0, log.lastIndex));
  require(log.logStartOffset >= start, `starts at offset ${log.logStartOffset}, and ${start} was acknowledged`);
  require(log.logStartOffset <= furthestStart, `starts at offset ${log.logStartOffset}, and ${furthestStart} was asked for`);
  const lost = await firstLost(log, entries);
  require(lost === undefined, `serves batch ${lost?.index} neither as it was nor as it will be`);

  function require(holds: boolean, what: string): void {
    must(holds || undefined, `a replica ${what}`, { group: Buffer.from(group, 'latin1').toString('hex'), replicaId });
  }
}

/** Returns the first batch that a reader does not get. Below the start of the Raft log, a batch may be in its cleaned form. */
async function firstLost(log: PartitionLog, entries: readonly Entry[]): Promise<Entry | undefined> {
  const read: Uint8Array[] = [];
  for (let offset = log.logStartOffset; offset < log.nextOffset;) {
    const { chunks, nextOffset } = await log.read(offset, log.nextOffset, 50_000);
    if (nextOffset === offset) break;
    for (const chunk of chunks) read.push(...batchesIn(chunk).map((batch) => batch.slice()));
    offset = nextOffset;
  }
  let at = 0;
  const isBatch = ({ recordCount, nextOffset, index }: Entry) =>
    recordCount > 0 && nextOffset > log.logStartOffset && index <= log.lastIndex;
  return entries.filter(isBatch).find(({ index, payload, nextOffset, recordCount }) => {
    const stored = hex(read[at] ?? new Uint8Array(0));
    const left = index < log.firstReplicableIndex ? cleaned(payload, fateOf(nextOffset - recordCount)) : payload;
    if (stored === hex(payload) || (left !== undefined && stored === hex(left))) at++;
    else return left !== undefined;
    return false;
  });
}

export function startOf(entries: readonly Entry[]): number {
  return entries.reduce(
    (start, { kind, payload }) => (kind === EntryKind.setLogStart ? Math.max(start, decodeLogStart(payload)) : start),
    0,
  );
}
