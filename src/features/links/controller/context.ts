/** The dependencies of the link operations, which run on the controller. */

import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import type { OffsetsTopic } from '../../../broker/coordinators/groups/offsets-topic.ts';
import type { CallLimits } from '../../../broker/operations/call.ts';
import type { SettingsContext } from '../../../broker/operations/configs/describe-configs.ts';
import type { PartitionDescription } from '../../../broker/operations/other-brokers.ts';
import type { MirrorPartition } from '../../../contracts/links.ts';
import type { QuorumController } from '../../../controller/controller.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import type { LinkImage, MirrorImage } from '../../../metadata/links.ts';
import type { QueuePeerAt } from '../mirrors/queues/protocol.ts';
import type { OpenSource } from '../mirrors/source.ts';
import type { VerifyPeer } from '../verify/protocol.ts';
import type { CopyOffsetsRequest, OffsetsWritten } from './offset-writes.ts';
import { belongsTo } from './ownership.ts';

/** A group, and those of the asked topics in which it has offsets. */
export interface TopicReader {
  readonly groupId: string;
  readonly topicIds: string[];
}

export type LinkController = Pick<QuorumController, 'commit' | 'alterTopicConfigs' | 'deleteTopic'>;

/** What the controller needs to manage cluster links: clients for source clusters, and calls to this cluster's brokers. */
export interface LinkContext extends Pick<SettingsContext, 'broker' | 'dynamic'> {
  readonly openSource: OpenSource;
  /** Returns undefined unless this broker is the active controller. */
  readonly activeController: () => LinkController | undefined;
  /** Returns the client for calls about mirrored queues to one broker of this cluster. */
  readonly queuePeerAt: QueuePeerAt;
  /** Returns the client for the calls of a verification to one broker of this cluster. */
  readonly verifyPeerAt: (broker: BrokerId) => VerifyPeer;
  /** Asks a broker, which may be this one, for the link's partitions that it leads. */
  readonly ledMirrors: (broker: BrokerId, link: string, limits: CallLimits) => Promise<readonly LeaderMirrorStatus[]>;
  /** Asks a topic's leaders where its logs begin and end. The results are in the order of the partitions. */
  readonly describeLogs: (topic: string, limits: CallLimits) => Promise<readonly PartitionDescription[]>;
  readonly offsetsTopic: Pick<OffsetsTopic, 'ready'>;
  /** Asks a broker, which may be this one, to write copied offsets into the groups that it coordinates. */
  readonly copyOffsets: (broker: BrokerId, request: CopyOffsetsRequest, limits: CallLimits) => Promise<OffsetsWritten>;
  /** Asks a broker, which may be this one, for those of its groups that have offsets in the topics. */
  readonly listReaders: (broker: BrokerId, topicIds: string[], limits: CallLimits) => Promise<readonly TopicReader[]>;
}

/** The status of a mirror partition, as its leader reports it to the controller. */
export interface LeaderMirrorStatus {
  readonly topicId: string;
  readonly leaderEpoch: number;
  readonly status: MirrorPartition;
  readonly startOffset: number;
  readonly hasTransactions: boolean;
  /** How long ago the mirror last copied a range from which the source may have removed records. Undefined if it never has. */
  readonly gapAgeMs?: number | undefined;
}

/** The metadata of a topic that a link mirrors, or has promoted. */
export type MirrorTopicImage = TopicImage & { readonly mirror: MirrorImage };

/** @throws NOT_CONTROLLER. */
export function controllerOf({ activeController }: LinkContext): LinkController {
  const controller = activeController();
  if (controller === undefined) throw notController();
  return controller;
}

export function notController(): FlotillaError {
  return new FlotillaError('NOT_CONTROLLER', 'This broker does not lead the metadata quorum. Try again.');
}

/** @throws RESOURCE_NOT_FOUND. */
export function findLink({ links }: MetadataImage, name: string): LinkImage {
  const link = links?.get(name);
  if (link === undefined) throw new FlotillaError('RESOURCE_NOT_FOUND', `There is no link ${name}. flotilla link list shows the links.`);
  return link;
}

/** Returns the link's topics, promoted or not, sorted by name. The topics of an earlier link of the same name are not among them. */
export function topicsOf({ topics }: MetadataImage, link: LinkImage): MirrorTopicImage[] {
  const isOwn = (topic: TopicImage): topic is MirrorTopicImage => belongsTo(topic.mirror, link);
  return [...topics.values()].filter(isOwn).sort((a, b) => (a.name < b.name ? -1 : 1));
}
