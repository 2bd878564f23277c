/** Runs on the group coordinators, and stores the offsets that the controller has read from a link's source cluster. */

import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { mapInSlices } from '../../../base/slices.ts';
import type { GroupCoordinators } from '../../../broker/coordinators/groups/coordinators.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { checkGroupId, validateOffsets } from '../../../broker/operations/groups/group-input.ts';
import { orRefusal } from '../../../broker/operations/security/change.ts';
import { type CopiedGroup, copyGroup, groupsOfLink, type MirroredTopic } from '../../../coordinator/group/offsets/copies.ts';
import type { GroupsImage } from '../../../coordinator/group/state/image.ts';
import { partitionKey } from '../../../coordinator/group/state/partition-key.ts';
import { isMirroring } from '../../../metadata/links.ts';

/** The most coordinators that one request writes to at a time. */
const SLICE_COORDINATORS = 100;

/**
 * Offsets of the source's groups, for the coordinators on one broker. It and the types below mirror LinkPeers.CopyOffsets in link.proto.
 */
export interface CopyOffsetsRequest {
  readonly readAtMs: number;
  readonly topics: { readonly topicId: string; readonly generation: number; readonly endOffsets: number[] }[];
  readonly coordinators: CoordinatorCopy[];
  readonly validateOnly: boolean;
}

/** The copied groups for the coordinator of one partition of `__consumer_offsets`. */
export interface CoordinatorCopy {
  readonly partition: number;
  readonly groups: GroupCopy[];
  readonly listsOthers: boolean;
}

/** All of one group's offsets at the source, for the mirrored topics. */
export interface GroupCopy {
  readonly groupId: string;
  readonly hasMembers: boolean;
  readonly offsets: OffsetCopy[];
}

/** One committed offset from the source. `topic` is an index into the request's `topics`. */
export interface OffsetCopy {
  readonly topic: number;
  readonly partition: number;
  readonly offset: bigint;
  readonly metadata: string;
  readonly acknowledged: { readonly first: bigint; readonly last: bigint }[];
}

/** The coordinators' answer: the groups that were not copied, and the other groups that have offsets from the link. */
export interface OffsetsWritten {
  readonly uncopied: { readonly groupId: string; readonly reason: string; readonly message: string }[];
  readonly others: string[];
}

/**
 * Writes copied offsets, with at most one entry for each coordinator.
 * @throws The errors of GroupCoordinator.run, COORDINATOR_LOAD_IN_PROGRESS.
 */
export async function writeOffsets(
  broker: BrokerContext,
  coordinators: GroupCoordinators,
  request: CopyOffsetsRequest,
): Promise<OffsetsWritten> {
  const answers = await mapInSlices(request.coordinators, broker.environment, SLICE_COORDINATORS, (part) =>
    writeAt(broker, coordinators, request, part),
  );
  return { uncopied: answers.flatMap(({ uncopied }) => uncopied), others: answers.flatMap(({ others }) => others) };
}

async function writeAt(broker: BrokerContext, coordinators: GroupCoordinators, request: CopyOffsetsRequest, part: CoordinatorCopy) {
  const coordinator = coordinators.at(part.partition);
  const checked = part.groups.map((group) => [group.groupId, orRefusal(() => checkGroup(broker, request, group))] as const);
  const sent = new Set(part.groups.map(({ groupId }) => groupId));
  return coordinator.run((image: GroupsImage) => {
    const copy = { topics: stillMirrored(broker, request), readAtMs: request.readAtMs };
    const uncopied: OffsetsWritten['uncopied'] = [];
    const records = checked.flatMap(([groupId, group]) => {
      if (group instanceof FlotillaError) {
        uncopied.push({ groupId, reason: 'refused', message: group.message });
        return [];
      }
      const { records: own, reason } = copyGroup(image, copy, group, coordinator.classic);
      if (reason !== undefined) uncopied.push({ groupId, reason, message: '' });
      return request.validateOnly ? [] : own;
    });
    const others = part.listsOthers ? groupsOfLink(image, copy).filter((groupId) => !sent.has(groupId)) : [];
    return { records, response: { uncopied, others } };
  });
}

/**
 * Validates a group's offsets against the limits of a client's commit, because its members will make the same commits here after a move.
 */
function checkGroup({ config }: BrokerContext, { topics }: CopyOffsetsRequest, group: GroupCopy): CopiedGroup {
  const { groupId, hasMembers } = group;
  checkGroupId(groupId);
  const offsets = group.offsets.map(({ topic, partition, ...position }) => {
    return { ...position, key: partitionKey(topics[topic]?.topicId as TopicId, partition), leaderEpoch: -1, rewind: true };
  });
  return { groupId, hasMembers, offsets: new Map(validateOffsets(offsets, config.groups)) };
}

/** Returns the request's topics that are still mirrors of the same generation. One may have been promoted since the controller sent it. */
function stillMirrored({ metadata }: BrokerContext, { topics }: CopyOffsetsRequest): Map<TopicId, MirroredTopic> {
  const mirrored = new Map<TopicId, MirroredTopic>();
  for (const { topicId, generation, endOffsets } of topics) {
    const topic = metadata.image.topics.get(topicId as TopicId);
    if (isMirroring(topic) && topic.mirror.generation === generation)
      mirrored.set(topic.topicId, { endOffsets, reversedAtMs: topic.mirror.isReversed ? topic.mirror.sinceMs : 0 });
  }
  return mirrored;
}
