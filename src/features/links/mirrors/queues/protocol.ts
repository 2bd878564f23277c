/** What the controller asks its brokers about the queues of mirrors. proto/flotilla/v1/link_queues.proto describes the fields. */
import type { BrokerId } from '../../../../base/ids.ts';

/** The most partitions in one call to the source. */
export const MAX_ASKED = 1_000;

/** Asks a broker to update the queues of the link's mirrors that it leads. If `isFinal`, it answers only when that is done. */
export interface FollowRequest {
  readonly link: string;
  readonly isFinal: boolean;
  readonly topicIds: string[];
  readonly awaitsCut: boolean;
}

/** Asks the controller whether mirrors may take a state of the source's queues that was fetched `ageMs` ago. */
export interface AwaitCutRequest {
  readonly link: string;
  readonly ageMs: number;
  readonly isFirstCopy: boolean;
}

/** Calls the controller, which answers within about a second. @throws NOT_CONTROLLER, and the errors of a call to a broker. */
export type AwaitCut = (request: AwaitCutRequest, signal: AbortSignal) => Promise<boolean>;

/** Asks a broker to start the mirrors' queues at the offsets of Apache Kafka's share groups, which are given by group id. */
export interface StartRequest {
  readonly link: string;
  readonly partitions: { readonly topicId: string; readonly partition: number; readonly offsets: Record<string, number> }[];
}

/** The outcome of copying one partition's queues. `problem` is empty if there is none to report. */
export interface FollowedPartition {
  readonly topicId: string;
  readonly partition: number;
  readonly problem: string;
}

/** Asks a broker to register the share groups that it coordinates on the link's mirrors. */
export interface RegisterRequest {
  readonly link: string;
  readonly groups: { readonly groupId: string; readonly topics: string[] }[];
  /** The topics on which no group other than `groups` has a position. */
  readonly completeTopics: string[];
  readonly copiesSettings?: boolean | undefined;
}

/**
 * How a group was classified. `followed`: it reads only mirrors of the link. `own`: it also reads other topics. `taken`: a consumer group
 * has its name. `removed`: it was unregistered. `idle`: it reads no topic.
 */
export type GroupList = 'followed' | 'own' | 'taken' | 'removed' | 'idle';
/** A broker's answer to a {@link RegisterRequest}: the ids of its share groups, by how each was classified. */
export type QueueRegistration = Record<GroupList, string[]> & { readonly copiesSettings: boolean };

/** The calls about queues that the controller makes to one broker. */
export interface QueuePeer {
  follow(request: FollowRequest): Promise<FollowedPartition[]>;
  start(request: StartRequest): Promise<FollowedPartition[]>;
  register(request: RegisterRequest): Promise<QueueRegistration>;
}

/** Returns the client for a broker, which may be this one. That broker answers only once its metadata is as new as this broker's. */
export type QueuePeerAt = (broker: BrokerId, limits: { readonly signal: AbortSignal; readonly timeoutMs: number }) => QueuePeer;
