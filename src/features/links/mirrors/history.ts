/** Checks that a leader of the source still has what its mirrors have copied, before they fetch from it. */
import { FlotillaError } from '../../../base/errors.ts';
import type { BatchRules } from './batches.ts';
import type { Mirror, SourceLocation } from './mirror.ts';
import type { EpochEnd, FetchedPartition, ItemOutcome, LinkSource } from './source.ts';
import { TailComparison, type TailVerdict } from './tail-comparison.ts';

/** One broker of the source, as a fetcher uses it. */
export interface SourceLeader {
  readonly source: LinkSource;
  readonly broker: number;
  readonly signal: AbortSignal;
  readonly rules: BatchRules;
  /** Fetches over the connection that the mirrors copy from. The result may leave out targets, which must then be fetched again. */
  readonly fetch: (targets: readonly FetchTarget[]) => Promise<FetchedPartition<FetchTarget>[]>;
  /**
   * Runs `work` unless the mirror has moved on since the request for this target was sent. If `work` throws, the mirror backs off or stops.
   */
  readonly step: (target: FetchTarget, work: () => void) => void;
  /** Called when the source's broker has refused a mirror's partition. */
  readonly refused: (mirror: Mirror, error: FlotillaError) => void;
}

/** A mirror and its position when a request was sent. */
export interface FetchTarget extends SourceLocation {
  readonly mirror: Mirror;
  readonly offset: number;
  readonly maxBytes: number | undefined;
}

/** A partition's log start offset and high watermark at the source. */
interface SourceBounds {
  readonly start: number;
  readonly end: number;
}

/** How many mirrors read their own logs at the same time. */
const CONCURRENT_READS = 16;

/**
 * Takes the next step in checking that the source's leader still has what each mirror has copied. It first asks where the last copied
 * leader epoch ends. A source that was restored or created again can have the same epochs, so it then compares the last records, which may
 * take several calls. A mirror that passes is marked as verified, and any other is stopped.
 * @throws The errors of LinkSource.
 */
export async function verifyHistories(leader: SourceLeader, targets: readonly FetchTarget[]): Promise<void> {
  // Only committed records can be read, so a mirror waits for its last appends.
  const committed = targets.filter(({ mirror }) => mirror.partition.highWatermark >= mirror.log.endOffset);
  if (committed.length === 0) return;
  await checkEpochs(
    leader,
    committed.filter(({ mirror }) => mirror.comparison === undefined),
  );
  await advanceComparisons(leader, committed, (comparison) => comparison.prepare());
  const probes = committed.flatMap((target) => {
    const { comparison, fetchSize } = target.mirror;
    if (comparison === undefined) return [];
    return [{ ...target, offset: comparison.offset, maxBytes: Math.min(comparison.maxBytes, fetchSize.maxBytes ?? comparison.maxBytes) }];
  });
  if (probes.length === 0) return;
  const responses = new Map((await leader.fetch(probes)).map((response) => [response.position.mirror, response]));
  const answered = committed.filter(({ mirror }) => responses.get(mirror)?.error === undefined && responses.has(mirror));
  await advanceComparisons(leader, answered, (comparison, { mirror }) => comparison.take(responses.get(mirror) as FetchedPartition));
  const errorOf = ({ mirror }: FetchTarget) => responses.get(mirror)?.error;
  const outOfRange: FetchTarget[] = [];
  for (const target of committed) {
    const error = errorOf(target);
    if (error?.code === 'OFFSET_OUT_OF_RANGE') outOfRange.push(target);
    else if (error !== undefined) leader.step(target, () => leader.refused(target.mirror, error));
  }
  await withBounds(leader, outOfRange, (mirror, { start }) => {
    const { comparison } = mirror;
    if (comparison === undefined) return;
    if (start <= comparison.offset) return retryRefusedOffset(mirror, comparison.offset, start);
    conclude(mirror, comparison, comparison.skipTo(start));
  });
}

/** Stops the mirrors whose last leader epoch ends too early at the source, and begins a comparison for the others. */
async function checkEpochs(leader: SourceLeader, targets: readonly FetchTarget[]): Promise<void> {
  const { source, broker, signal, rules } = leader;
  const begin = (mirror: Mirror) => {
    mirror.comparison = new TailComparison(mirror, rules, () => isCompactedAtSource(leader, mirror));
  };
  // A leader that old metadata names may be out of date too, so it is not asked.
  const isAsked = ({ mirror }: FetchTarget) => mirror.log.state.sourceEpoch >= 0 && mirror.suspicion === undefined;
  const asked = targets.filter(isAsked);
  for (const target of targets) if (!isAsked(target)) begin(target.mirror);
  if (asked.length === 0) return;
  const queries = asked.map((target) => ({ ...target, epoch: target.mirror.log.state.sourceEpoch }));
  eachOutcome(leader, asked, await source.epochEnds(broker, queries, signal), (mirror, end) => {
    const lostFrom = end === undefined || end.endOffset < 0 ? undefined : findFirstLostOffset(mirror, end);
    if (lostFrom === undefined) begin(mirror);
    else mirror.stop(describeTruncation(mirror, lostFrom));
  });
}

/** Whether compaction may have removed records at the source. The mirror's own setting may be out of date, as after a pause. */
async function isCompactedAtSource({ source, signal }: SourceLeader, { partition, wanted }: Mirror): Promise<boolean> {
  if (partition.compaction.compacts) return true;
  const [settings = []] = await source.topicConfigs([wanted.sourceName], signal);
  if (settings instanceof FlotillaError) throw settings;
  return settings.some(({ key, value }) => key === 'cleanup.policy' && value.includes('compact'));
}

/** Runs one step of each mirror's comparison, and acts on its result unless the comparison was abandoned meanwhile. */
async function advanceComparisons(
  { step }: SourceLeader,
  targets: readonly FetchTarget[],
  advance: (comparison: TailComparison, target: FetchTarget) => Promise<TailVerdict | undefined>,
): Promise<void> {
  const advanceOne = async (target: FetchTarget) => {
    const { mirror } = target;
    const { comparison } = mirror;
    if (comparison === undefined) return;
    try {
      const verdict = await advance(comparison, target);
      if (mirror.comparison === comparison) step(target, () => conclude(mirror, comparison, verdict));
    } catch (error) {
      mirror.distrustSource();
      step(target, () => {
        throw error;
      });
    }
  };
  for (let at = 0; at < targets.length; at += CONCURRENT_READS) await Promise.all(targets.slice(at, at + CONCURRENT_READS).map(advanceOne));
}

function conclude(mirror: Mirror, comparison: TailComparison, verdict: TailVerdict | undefined): void {
  if (verdict === undefined) {
    const stall = mirror.fetchSize.describeStall(comparison.offset);
    if (stall !== undefined) mirror.failed(stall);
    return;
  }
  mirror.comparison = undefined;
  const { sourceName } = mirror.wanted;
  if (verdict.kind === 'different') {
    const cause = `The source's topic ${sourceName} was restored, truncated or created again.`;
    mirror.stop(`${cause} It does not have the record that was copied from offset ${verdict.offset}, and earlier ones may differ too.`);
  } else if (verdict.kind === 'uncommitted')
    mirror.failed(`The source's leader serves records only up to offset ${verdict.offset}, and the copy has more. The link waits for it.`);
  else if (verdict.kind === 'inconclusive' && mirror.hasEarlierEpoch)
    mirror.stopOnceConfirmed(
      `The source's topic ${sourceName} has an earlier leader epoch than its copy, and none of its last records. It was created again, or has lost records.`,
    );
  else {
    mirror.isVerified = true;
    mirror.sourceStart = comparison.sourceStart ?? mirror.sourceStart;
  }
}

/**
 * Handles OFFSET_OUT_OF_RANGE by fetching the source's start and end. A mirror stops if the source was truncated, and skips ahead if the
 * source has deleted the records.
 * @throws The errors of LinkSource.
 */
export function readBounds(leader: SourceLeader, targets: readonly FetchTarget[]): Promise<void> {
  return withBounds(leader, targets, (mirror, { start }) => {
    if (start <= mirror.offset) retryRefusedOffset(mirror, mirror.offset, start);
    // Take the start even if it is lower than the known one. A new Kafka leader may have an earlier start than the previous leader.
    mirror.sourceStart = Math.max(0, start);
  });
}

/** The source's log has changed between two requests. It may have been truncated and have grown again, so it is compared anew. */
function retryRefusedOffset(mirror: Mirror, offset: number, start: number): void {
  mirror.distrustSource();
  mirror.failed(`The source refuses offset ${offset}, although its log starts at ${start}.`);
}

/** Fetches the source's start and end. It stops each mirror whose source ends before it, and calls `take` for the others. */
async function withBounds(leader: SourceLeader, targets: readonly FetchTarget[], take: (mirror: Mirror, bounds: SourceBounds) => void) {
  if (targets.length === 0) return;
  const { source, broker, signal } = leader;
  const starts = await source.offsets(broker, targets, 'start', signal);
  const ends = await source.offsets(broker, targets, 'end', signal);
  const outcomes = starts.map((start, at): ItemOutcome<SourceBounds> => {
    const end = ends[at] ?? -1;
    if (start instanceof FlotillaError) return start;
    return end instanceof FlotillaError ? end : { start, end };
  });
  eachOutcome(leader, targets, outcomes, (mirror, bounds) => {
    mirror.isOutOfRange = false;
    if (bounds.end < 0 || bounds.end >= mirror.log.endOffset) return take(mirror, bounds);
    mirror.distrustSource();
    mirror.stopOnceConfirmed(describeTruncation(mirror, bounds.end));
  });
}

/**
 * Returns the first copied offset that the source no longer has, or undefined if it has them all.
 *
 * If the source answers for an older leader epoch than the last copied one, it has no record of that epoch, so the epoch's records count as
 * lost. The exception is a compacted topic. A replica learns its epochs from batches, and compaction may have removed those.
 */
function findFirstLostOffset({ log, partition }: Mirror, { epoch, endOffset }: EpochEnd): number | undefined {
  const { sourceEpoch, epochOffset } = log.state;
  const keptTo = epoch < sourceEpoch && !partition.compaction.compacts ? Math.min(endOffset, epochOffset) : endOffset;
  return keptTo < log.endOffset ? keptTo : undefined;
}

function describeTruncation({ log }: Mirror, from: number): string {
  return `The source was truncated. It has lost the records from offset ${from} to ${log.endOffset}, which are only here now.`;
}

function eachOutcome<T>(
  { step, refused }: SourceLeader,
  targets: readonly FetchTarget[],
  outcomes: readonly ItemOutcome<T>[],
  take: (mirror: Mirror, result: T) => void,
): void {
  for (const [at, target] of targets.entries()) {
    const outcome = outcomes[at] as ItemOutcome<T>;
    step(target, () => (outcome instanceof FlotillaError ? refused(target.mirror, outcome) : take(target.mirror, outcome)));
  }
}
