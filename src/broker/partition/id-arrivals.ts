/**
 * Admits batches whose records have job ids, by which queues detect duplicate jobs, and logs their arrival times. The ids themselves are
 * read once they are committed.
 */
import type { Inspection } from '../../base/compute.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { JobIds } from '../../queue/ids/job-ids.ts';
import { BLOCK_OFFSETS } from '../../queue/ids/offset-set.ts';
import { precisionOf } from '../../queue/ids/window.ts';
import type { Replica } from '../../raft/types.ts';
import { JOB_ID_HEADER, MAX_JOB_ID_BYTES } from '../../record/job-id.ts';
import { MAX_SCHEDULED_MS } from '../../record/schedule.ts';
import type { TopicConfig } from '../config/topic-config.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { proposeChanges } from './delayed-records.ts';
import type { PartitionState } from './partition-state.ts';

/**
 * The limit on the size, in blocks, of a partition's set of offsets that queues skip (duplicate and cancelled jobs). This many blocks use
 * 32 MiB.
 */
export const MAX_SKIPPED_BLOCKS = 32_768;
/**
 * The limit on stored arrival times of job ids in a partition's state. They accumulate while an open transaction keeps the ids from being
 * checked for duplicates.
 */
export const MAX_ARRIVALS = 20_000;

/** The topic settings that govern job ids. */
export type IdSettings = Pick<TopicConfig, 'jobIdWindowMs' | 'maxJobIds' | 'compacts'>;
/** The clock that dates the arrival of job ids. */
export type IdClock = Pick<SteadyClock, 'believedMs'>;

/** The part of a partition that the check of new job ids uses. */
interface AdmittingPartition {
  readonly topic: string;
  readonly partition: number;
  readonly replica: Replica;
  readonly state: Pick<PartitionState, 'queues'>;
  readonly idSettings: IdSettings;
}

/** Returns the current time for a job id, clamped to the range that the stored format can represent. */
export function idTimeOf(clock: IdClock): number {
  return Math.min(Math.max(0, clock.believedMs()), MAX_SCHEDULED_MS);
}

/**
 * Checks batches with job ids before a partition's leader appends them, and records when they arrived. The arrival time is a separate log
 * entry, which applies to the batches after it. A new one is proposed in each term, and whenever the time has advanced by more than the
 * precision that the deduplication window needs.
 */
export class IdArrivals {
  readonly #partition: AdmittingPartition;
  /** The last arrival time that was proposed. Later batches of its term can rely on it, because its entry commits if they do. */
  #newest: { readonly term: number; readonly atMs: number } | undefined;
  /** The end of the last batch with ids that this replica has admitted. */
  #endOffset = 0;
  /** An upper bound on the number of admitted ids that have not been checked for duplicates yet. */
  #unchecked = 0;

  constructor(partition: AdmittingPartition) {
    this.#partition = partition;
  }

  /**
   * Checks a batch's job ids against the topic's limits, and proposes its arrival time if needed. Call it just before the batch is
   * proposed.
   * @throws INVALID_RECORD, and the errors of Replica.propose.
   */
  admit(
    { jobIds = 0, hasInvalidJobId }: Pick<Inspection, 'jobIds' | 'hasInvalidJobId'>,
    recordCount: number,
    clock: IdClock | undefined,
  ): void {
    const { topic, replica, idSettings, state } = this.#partition;
    if (idSettings.jobIdWindowMs === 0) return;
    if (clock === undefined) throw refusal(`Only the records of producers can have the header ${JOB_ID_HEADER}.`);
    if (hasInvalidJobId) throw refusal(`The header ${JOB_ID_HEADER} must have 1 to ${MAX_JOB_ID_BYTES} bytes.`);
    if (idSettings.compacts) {
      const remedy = 'Alter cleanup.policy, or set flotilla.job.id.window.ms=0 to ignore ids.';
      throw refusal(`Topic ${topic} accepts no job ids, because compaction would remove a job in favour of its duplicate. ${remedy}`);
    }
    this.#checkRoom(state.queues?.ids, jobIds);
    const { nextOffset: offset, leadership } = replica;
    const atMs = idTimeOf(clock);
    if (this.#newest?.term !== leadership.term || Math.abs(atMs - this.#newest.atMs) >= precisionOf(idSettings.jobIdWindowMs)) {
      proposeChanges(replica, [{ type: 'idsArrived', offset, atMs }]);
      this.#newest = { term: leadership.term, atMs };
    }
    this.#endOffset = offset + recordCount;
    this.#unchecked += jobIds;
  }

  /**
   * Makes the last recorded arrival time apply only to records below the offset, so that the next batch with job ids proposes a new time.
   * Returns false, and changes nothing, if job ids were admitted at or after the offset.
   */
  endAt(offset: number): boolean {
    if (offset < Math.min(this.#endOffset, this.#partition.replica.nextOffset)) return false;
    this.#newest = undefined;
    this.#unchecked = 0;
    return true;
  }

  #checkRoom(ids: JobIds | undefined, more: number): void {
    const { topic, partition, idSettings } = this.#partition;
    this.#unchecked = Math.min(this.#unchecked, Math.max(0, this.#endOffset - (ids?.checkedTo ?? 0)));
    const known = (ids?.table.size ?? 0) + this.#unchecked;
    if (known + more > idSettings.maxJobIds) {
      const remedy = 'Raise that, shorten flotilla.job.id.window.ms, add workers, or delete a queue that has none.';
      throw refusal(`${topic}-${partition} has ${known} job ids, and flotilla.job.id.max.count=${idSettings.maxJobIds}. ${remedy}`);
    }
    if (ids === undefined) return;
    if (ids.skipped.blocks >= MAX_SKIPPED_BLOCKS) {
      const full = `${topic}-${partition} has duplicates or cancelled jobs among ${MAX_SKIPPED_BLOCKS * BLOCK_OFFSETS} records, which is the limit.`;
      throw refusal(`${full} Shorten its retention, or delete old records.`);
    }
    if (ids.arrivals.length >= MAX_ARRIVALS)
      throw refusal(`The job ids of ${topic}-${partition} wait for a transaction at offset ${ids.uncheckedFrom}. Commit or abort it.`);
  }
}

function refusal(message: string): FlotillaError {
  return new FlotillaError('INVALID_RECORD', message);
}
