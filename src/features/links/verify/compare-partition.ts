/** One attempt of a mirror's leader to compare its partition with the source's. */
import { FlotillaError } from '../../../base/errors.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { RecordDifference } from '../../../contracts/link-verification.ts';
import type { MirrorImage } from '../../../metadata/links.ts';
import type { MirrorContext } from '../mirrors/context.ts';
import { type ComparisonResult, compareAll, compareSamples } from './compare-logs.ts';
import { LogPair } from './log-pair.ts';
import { DamagedMirrorError, readMirror } from './mirror-reader.ts';
import type { PartitionProgress } from './protocol.ts';
import type { SourceReader } from './source-reader.ts';

/** What one attempt works with. */
export interface PartitionAttempt {
  readonly context: MirrorContext;
  readonly partition: Partition;
  readonly wanted: MirrorImage;
  readonly reader: SourceReader;
  readonly isQuick: boolean;
  readonly isPaused: boolean;
  /** Returns the size of the next read of either log. */
  readonly readBytes: () => number;
  readonly signal: AbortSignal;
}

/** How far a mirror has copied its source. */
interface CopiedExtent {
  readonly endOffset: number;
  readonly isPromoted: boolean;
  /** Why it will not copy more. Undefined if it is copying. */
  readonly halt: string | undefined;
}

/**
 * Compares from `progress.settledOffset` on, and keeps `progress` current. When it resolves, the partition has its final state.
 * @throws A retriable error if a later attempt can continue, as when the mirror is behind. The errors of SourceReader.
 */
export async function comparePartition(attempt: PartitionAttempt, progress: PartitionProgress): Promise<void> {
  const { partition, reader, wanted, isQuick } = attempt;
  const original = { ...wanted, partition: partition.partition };
  const copied = copiedExtent(attempt);
  const mirrorStart = partition.logStartOffset;
  const sourceStart = await reader.bound(original, 'start');
  progress.toOffset = copied.isPromoted ? Math.min(copied.endOffset, progress.sourceEnd) : progress.sourceEnd;
  const start = Math.min(Math.max(mirrorStart, sourceStart), progress.toOffset);
  if (progress.records === 0) {
    progress.fromOffset = start;
    progress.startsLater = sourceStart < Math.min(mirrorStart, progress.toOffset);
  }
  const range = { from: Math.max(start, progress.settledOffset), to: Math.min(copied.endOffset, progress.toOffset) };
  const isBehind = range.to < progress.toOffset && range.from < progress.toOffset;
  const willCatchUp = isBehind && copied.halt === undefined;
  // Samples are spread over the whole range, so they wait until the mirror has all of it.
  const result = isQuick && willCatchUp ? undefined : await compareRange(attempt, progress, range);
  const difference = result?.difference ?? (await findSurplus(attempt, copied, progress.sourceEnd));
  if (difference !== undefined) {
    const { offset, source, mirror } = difference;
    progress.difference = { offset, source, mirror };
    progress.position = offset;
    progress.state = 'different';
    return;
  }
  progress.position = Math.max(progress.position, range.to);
  if (isBehind) {
    const behind = `The mirror ends at offset ${copied.endOffset}, and the source at ${progress.toOffset}.`;
    if (willCatchUp) throw new FlotillaError('OFFSET_NOT_AVAILABLE', `${behind} See flotilla link describe ${wanted.link}.`);
    throw new FlotillaError('INVALID_REQUEST', `${behind} ${copied.halt}`);
  }
  if (!result?.isComplete) progress.state = 'sampled';
  else progress.state = progress.records === 0 ? 'empty' : 'equal';
}

/** Reads the mirror's committed state. @throws NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE, INVALID_REQUEST for a sealed partition. */
function copiedExtent({ partition, wanted, isPaused }: PartitionAttempt): CopiedExtent {
  partition.checkReader(0, true);
  partition.checkReady();
  const state = partition.state.isCurrent ? partition.state.queues?.mirror : undefined;
  const isPromoted = state?.phase === 'promoted';
  if (state?.generation !== wanted.generation || (wanted.promotion !== undefined && !isPromoted))
    throw new FlotillaError('OFFSET_NOT_AVAILABLE', 'The partition is starting, or is being promoted.');
  if (state.phase === 'sealed') throw new FlotillaError('INVALID_REQUEST', 'The partition is sealed, and does not follow its source yet.');
  // A rollback has turned commit markers into aborts on purpose, so only the records before it can be compared.
  const hasRollback = wanted.promotion?.isAtCut === true && state.aborted.length > 0;
  if (isPromoted) return { endOffset: hasRollback ? state.stableOffset : state.offset, isPromoted, halt: 'It is promoted.' };
  const pausedText = isPaused ? `The link is paused. Run flotilla link resume ${wanted.link}.` : undefined;
  const halt = state.phase === 'copying' ? pausedText : `It no longer copies. See flotilla link describe ${wanted.link}.`;
  return { endOffset: partition.highWatermark, isPromoted, halt };
}

async function compareRange(
  { context, partition, wanted, reader, isQuick, readBytes, signal }: PartitionAttempt,
  progress: PartitionProgress,
  range: { readonly from: number; readonly to: number },
): Promise<ComparisonResult> {
  const original = { ...wanted, partition: partition.partition };
  const logs = new LogPair({
    compression: context.compression,
    nextTurn: () => new Promise((resolve) => context.environment.nextTurn(resolve)),
    read: {
      source: (offset) => reader.read(original, offset, readBytes()),
      mirror: async (offset) => {
        if (signal.aborted) throw new FlotillaError('ABORTED', 'The verification has ended.');
        return readMirror(partition, context, offset, readBytes());
      },
    },
  });
  const compacts = { source: progress.sourceCompacts, mirror: partition.compaction.compacts };
  try {
    const result = await (isQuick ? compareSamples : compareAll)({ logs, compacts, progress }, range);
    const { difference } = result;
    // After a promotion, this cluster's own clients can delete a key. Once their tombstone is gone too, nothing shows that they did.
    const mayBeDeletedHere = wanted.promotion !== undefined && partition.log.tombstoneFloor > range.to;
    if (mayBeDeletedHere && difference !== undefined && 'lacking' in difference && difference.lacking === 'mirror') {
      const message = `Only the source has the key at offset ${difference.offset}, but a client may have deleted it here since the promotion.`;
      throw new FlotillaError('INVALID_REQUEST', message);
    }
    return result;
  } catch (error) {
    if (!(error instanceof DamagedMirrorError)) throw error;
    const mirror = `data that is damaged or lost (${error.message.replace(/\.$/, '')})`;
    return { difference: { offset: error.offset, source: 'this offset', mirror }, isComplete: false };
  } finally {
    logs.clear();
  }
}

/** Finds offsets that were copied but that the source no longer reaches, as after it was restored. @throws The errors of SourceReader. */
async function findSurplus(
  { partition, wanted, reader }: PartitionAttempt,
  { endOffset }: CopiedExtent,
  earlierSourceEnd: number,
): Promise<RecordDifference | undefined> {
  if (endOffset <= earlierSourceEnd) return undefined;
  // The mirror's end was read first, so a source that only grows is at least as long by now.
  const sourceEnd = await reader.bound({ ...wanted, partition: partition.partition }, 'end');
  return endOffset <= sourceEnd ? undefined : { offset: sourceEnd, source: 'its end', mirror: `more offsets, up to ${endOffset - 1}` };
}
