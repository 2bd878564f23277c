/** Reads a cut of a link's source. A Flotilla makes an exact one. From any other source, near-cut.ts comes as close as it can. */

import { FlotillaError } from '../../../../base/errors.ts';
import type { OffsetAtCut, PartitionCut } from '../../../../metadata/link-cuts.ts';
import { callSource, type TopicAtCut } from '../../mirrors/source-call.ts';
import type { SyncRound } from '../sync.ts';

/** The state of a link's source at one moment, in the source's own names and ids. */
export interface SourceCut {
  readonly isExact: boolean;
  /** The topics that the link's user may see, by name. */
  readonly topics: ReadonlyMap<string, SourceTopicCut>;
  /** The ids of the other topics. Undefined if the source does not say which there are. */
  readonly hiddenTopicIds: ReadonlySet<string> | undefined;
  readonly groups: ReadonlyMap<string, readonly SourceOffsetAtCut[]>;
}

export interface SourceTopicCut {
  readonly topicId: string;
  /** Indexed by partition number. Undefined if some partition could not be read. */
  readonly partitions: readonly PartitionCut[] | undefined;
}

export interface SourceOffsetAtCut extends Omit<OffsetAtCut, 'topicId'> {
  /** The topic's name at the source. */
  readonly topic: string;
}

/** Asks a Flotilla for a cut. @throws The errors of LinkSource. */
export async function fetchExactCut({ source, signal }: SyncRound): Promise<SourceCut> {
  const { cut } = await callSource(source, undefined, { case: 'cut', value: {} }, signal);
  if (cut === undefined) throw new FlotillaError('LINK_SOURCE_FAILED', 'The source has answered without a cut. Upgrade it.');
  const topics = new Map(cut.topics.map((topic) => [topic.name, { topicId: topic.topicId, partitions: partitionsOf(topic) }]));
  const names = new Map(cut.topics.map(({ topicId, name }) => [topicId, name]));
  const groups = new Map<string, SourceOffsetAtCut[]>();
  for (const { groupId, offsets } of cut.groups) {
    const converted = offsets.map(({ topicId, partition, offset, metadata, acknowledged }) => {
      const ranges = acknowledged.map(({ first, last }) => ({ first: Number(first), last: Number(last) }));
      return { topic: names.get(topicId) ?? '', partition, offset, metadata, acknowledged: ranges };
    });
    groups.set(groupId, converted.filter(isValidOffset));
  }
  return { isExact: true, topics, hiddenTopicIds: new Set(cut.hiddenTopicIds), groups };
}

/** Returns true if the offsets can be those of a log. They come from another cluster, and go into this one's metadata. */
export function isValidPartitionCut({ startOffset, stableOffset, endOffset }: PartitionCut): boolean {
  return [startOffset, stableOffset, endOffset].every(isOffset) && stableOffset <= endOffset;
}

export function isValidOffset({ partition, offset, acknowledged }: SourceOffsetAtCut): boolean {
  return isOffset(partition) && isOffset(offset) && acknowledged.every(({ first, last }) => isOffset(first) && isOffset(last));
}

function isOffset(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function partitionsOf({ partitionCount, logs }: TopicAtCut): PartitionCut[] | undefined {
  const sorted = logs.toSorted((a, b) => a.partition - b.partition);
  const isWhole = sorted.length >= partitionCount && sorted.every((log, at) => log.partition === at && isValidPartitionCut(log));
  return isWhole ? sorted.map(({ startOffset, stableOffset, endOffset }) => ({ startOffset, stableOffset, endOffset })) : undefined;
}
