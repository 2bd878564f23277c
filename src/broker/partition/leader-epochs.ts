/**
 * Finds where leader epochs end in a partition's log. A consumer that has read past the end of an epoch has read records that were lost.
 */
import { FlotillaError } from '../../base/errors.ts';
import { MachinePartition } from './machine-partition.ts';
import type { Partition } from './partition.ts';

export interface EpochEnd {
  readonly leaderEpoch: number;
  /** The offset after the epoch's last record. */
  readonly endOffset: number;
}

/**
 * Returns the end of the newest leader epoch that is not above the given one, from the leader's log. Undefined if the given epoch is newer
 * than the leader's.
 * Errors: NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, OFFSET_NOT_AVAILABLE (the leader was just elected).
 */
export async function endOfEpoch(partition: Partition, leaderEpoch: number, expectedEpoch: number): Promise<EpochEnd | undefined> {
  partition.checkReader(expectedEpoch, true);
  partition.checkReady();
  if (leaderEpoch > partition.leaderEpoch) return undefined;
  // Readers see only committed records there, which every later leader has.
  if (partition instanceof MachinePartition) return { leaderEpoch, endOffset: partition.logEndOffset };
  const { terms } = partition.replica.log;
  const next = terms.findIndex(({ term }) => term > leaderEpoch);
  const last = next === -1 ? terms.at(-1) : terms[next - 1];
  const started = terms[next];
  const known = last?.term ?? leaderEpoch;
  if (started === undefined) return { leaderEpoch: known, endOffset: partition.logEndOffset };
  return { leaderEpoch: known, endOffset: await startOfEntry(partition, started.index) };
}

/** Returns the log start offset if the entry was deleted. A consumer below that offset finds out on its next read. */
async function startOfEntry({ replica, logStartOffset }: Partition, index: number): Promise<number> {
  try {
    const [entry] = await replica.log.readEntries(index, 1);
    return entry === undefined ? logStartOffset : entry.nextOffset - entry.recordCount;
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'OFFSET_OUT_OF_RANGE') return logStartOffset;
    throw error;
  }
}
