/** The newest consistent cut of each link's source that its mirrors have reached (ADR 55). It is stored from feature level 17. */

import type { TopicId } from '../base/ids.ts';
import {
  array,
  boolean,
  converted,
  ids,
  type Layout,
  map,
  names,
  type RecordOf,
  record,
  string,
  struct,
  u8,
  varint,
} from '../rsm/layout.ts';

const IS_COMPLETE = 1;
const IS_EXACT = 2;

/** Where a partition of the source stood at a cut. */
export interface PartitionCut {
  readonly startOffset: number;
  /** The first offset of the oldest transaction that was open, or `endOffset` if none was. */
  readonly stableOffset: number;
  /** A transaction belongs to the cut if its commit marker lies below this offset. */
  readonly endOffset: number;
}

/** The cut of a partition that the source did not have yet. */
export const EMPTY_PARTITION_CUT: PartitionCut = { startOffset: 0, stableOffset: 0, endOffset: 0 };

export interface TopicCut {
  /**
   * True if the mirror has all records of the cut, so that a failover can return to it. Otherwise the offsets only limit compaction and
   * uploads, so that a later cut can cover the mirror. An uncovered mirror without any offsets has no limits.
   */
  readonly isCovered: boolean;
  /** Indexed by partition number. Later partitions did not exist at the cut. */
  readonly partitions: readonly PartitionCut[];
}

/** A group's committed offset in one partition of a mirror. */
export interface OffsetAtCut {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly offset: number;
  readonly metadata: string;
  /** The ranges above the offset that the group has processed. Both ends are included. */
  readonly acknowledged: readonly { readonly first: number; readonly last: number }[];
}

/** The part of a cut that concerns a link as a whole. */
export interface LinkCut {
  /** When the cut was requested, in milliseconds since the epoch by the controller's clock. */
  readonly takenAtMs: number;
  /** False between the records of a cut that needs several. A failover cannot use the cut then. */
  readonly isComplete: boolean;
  /** False for a source that makes no cuts. The link has then read its offsets as close together as it could. */
  readonly isExact: boolean;
  /** The source's names of the topics that the link should copy, but has no mirror of. */
  readonly uncopied: readonly string[];
  /** The groups' offsets in the covered topics, sorted by topic id and partition. */
  readonly groups: ReadonlyMap<string, readonly OffsetAtCut[]>;
}

/** The topics are stored apart from their links, because a leader may finish a failover after the link was deleted. */
export interface LinkCuts {
  readonly links: ReadonlyMap<string, LinkCut>;
  readonly topics: ReadonlyMap<TopicId, TopicCut>;
}

const partitionCut = converted(
  struct({ endOffset: varint, unstable: varint, startOffset: varint }),
  ({ startOffset, stableOffset, endOffset }: PartitionCut) => ({ endOffset, unstable: endOffset - stableOffset, startOffset }),
  ({ endOffset, unstable, startOffset }) => ({ startOffset, stableOffset: endOffset - unstable, endOffset }),
);
const topicCut: Layout<TopicCut> = struct({ isCovered: boolean, partitions: array(partitionCut) });

const position = struct({
  partition: varint,
  offset: varint,
  metadata: string,
  acknowledged: array(struct({ first: varint, last: varint })),
});

/** A group's offsets are stored by topic. */
const groupOffsets = converted(
  array(struct({ topicId: ids.topic, positions: array(position) })),
  (offsets: readonly OffsetAtCut[]) =>
    [...Map.groupBy(offsets, ({ topicId }) => topicId)].map(([topicId, positions]) => ({ topicId, positions })),
  (topics) => topics.flatMap(({ topicId, positions }) => positions.map((each) => ({ topicId, ...each }))),
);

/** A change of a link's cut. `groups` and `topics` hold only those that have changed. A group without offsets is removed. */
export interface CutChange extends LinkCut {
  readonly link: string;
  readonly topics: ReadonlyMap<TopicId, TopicCut>;
}

const cutChange = converted(
  struct({
    link: string,
    takenAtMs: varint,
    flags: u8,
    uncopied: names,
    topics: map(ids.topic, topicCut),
    groups: map(string, groupOffsets),
  }),
  (change: CutChange) => ({ ...change, flags: (change.isComplete ? IS_COMPLETE : 0) | (change.isExact ? IS_EXACT : 0) }),
  ({ flags, ...change }) => ({ ...change, isComplete: (flags & IS_COMPLETE) !== 0, isExact: (flags & IS_EXACT) !== 0 }),
);

export const linkCutRecords = {
  linkCut: { number: 67, body: cutChange },
  /** Removes a link's cut, and those of the named topics. */
  dropCut: record(68, { link: string, topicIds: array(ids.topic) }),
};
export type LinkCutRecord = RecordOf<typeof linkCutRecords, 'linkCut'>;

export function applyCutRecord(before: LinkCuts | undefined, record: RecordOf<typeof linkCutRecords>): LinkCuts | undefined {
  const links = new Map(before?.links);
  const topics = new Map(before?.topics);
  if (record.type === 'dropCut') {
    links.delete(record.link);
    for (const topicId of record.topicIds) topics.delete(topicId);
    return links.size + topics.size === 0 ? undefined : { links, topics };
  }

  for (const [topicId, cut] of record.topics) topics.set(topicId, cut);
  const groups = new Map(links.get(record.link)?.groups);
  for (const [groupId, offsets] of record.groups) {
    if (offsets.length === 0) groups.delete(groupId);
    else groups.set(groupId, offsets);
  }
  const { takenAtMs, isComplete, isExact, uncopied } = record;
  if (record.link !== '') links.set(record.link, { takenAtMs, isComplete, isExact, uncopied, groups });
  return { links, topics };
}

export function withoutTopicCut(cuts: LinkCuts | undefined, topicId: TopicId): LinkCuts | undefined {
  return cuts?.topics.has(topicId) ? applyCutRecord(cuts, { type: 'dropCut', link: '', topicIds: [topicId] }) : cuts;
}

export function withoutLinkCut(cuts: LinkCuts | undefined, link: string): LinkCuts | undefined {
  return cuts?.links.has(link) ? applyCutRecord(cuts, { type: 'dropCut', link, topicIds: [] }) : cuts;
}

const NO_LINK = { link: '', takenAtMs: 0, isComplete: false, isExact: false, uncopied: [], groups: new Map() };

/** The cuts' part of a checkpoint: a change without a link that has all topics, and then one for each link, by name. */
export const storedLinkCuts = converted(
  array(cutChange),
  (cuts: LinkCuts | undefined) => [
    { ...NO_LINK, topics: cuts?.topics ?? new Map() },
    ...[...(cuts?.links ?? [])].sort(([a], [b]) => (a < b ? -1 : 1)).map(([link, cut]) => ({ link, ...cut, topics: new Map() })),
  ],
  (changes) => changes.reduce<LinkCuts | undefined>((cuts, change) => applyCutRecord(cuts, { type: 'linkCut', ...change }), undefined),
);
