/** Reads the start offsets of the share groups in the cluster that a link copies from. */
import type { ItemOutcome, ShareStart, SourceGroup } from '../../features/links/mirrors/source.ts';
import { describeShareGroupOffsets } from '../api/describe-share-group-offsets.ts';
import { NO_ERROR } from '../errors.ts';
import type { Read } from '../wire/codec.ts';
import type { SourceCluster } from './cluster.ts';
import { isSourceFailure, itemError, missingError } from './errors.ts';

/** Requests are kept small, because Kafka must ask a share coordinator about every partition of every group. */
const GROUPS_PER_REQUEST = 50;

/** The start offsets of one share group, or the error that prevented reading them. */
type ShareStartsOutcome = ItemOutcome<readonly ShareStart[]>;

export async function readShareStarts(
  cluster: SourceCluster,
  groups: readonly SourceGroup[],
  signal: AbortSignal,
): Promise<ShareStartsOutcome[]> {
  const results = new Map<string, ShareStartsOutcome>();
  const readAt = async (broker: number, own: readonly SourceGroup[]) => {
    const connection = await cluster.broker(broker, signal);
    for (let at = 0; at < own.length; at += GROUPS_PER_REQUEST) {
      const asked = own.slice(at, at + GROUPS_PER_REQUEST).map(({ groupId }) => ({ groupId, topics: null }));
      const response = await connection.send(describeShareGroupOffsets, { groups: asked }, signal);
      for (const group of response.groups) results.set(group.groupId, parseShareStarts(group));
    }
  };
  const byCoordinator = Map.groupBy(groups, ({ coordinator }) => coordinator);
  const asked = Array.from(byCoordinator, ([broker, own]) =>
    readAt(broker, own).catch((error: unknown) => {
      if (!isSourceFailure(error)) throw error;
      for (const { groupId } of own) results.getOrInsert(groupId, error);
    }),
  );
  await Promise.all(asked);
  return groups.map(({ groupId }) => results.get(groupId) ?? missingError('the offsets of a share group'));
}

function parseShareStarts(group: Read<typeof describeShareGroupOffsets.response>['groups'][number]): ShareStartsOutcome {
  const partitions = group.topics.flatMap(({ topicName: topic, partitions: all }) => all.map((each) => ({ ...each, topic })));
  const refusal = [group, ...partitions].find(({ errorCode }) => errorCode !== NO_ERROR);
  if (refusal !== undefined) return itemError("to give a share group's offsets", refusal);
  // The start offset is -1 in a partition that the group has not read yet.
  const begun = partitions.filter(({ startOffset }) => startOffset >= 0);
  return begun.map(({ topic, partitionIndex: partition, startOffset: offset, lag }) => ({
    topic,
    partition,
    offset,
    isDrained: lag === 0,
  }));
}
