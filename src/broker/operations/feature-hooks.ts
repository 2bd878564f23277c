/**
 * All that the core asks of the features: queues, schedules, links, tiers and backups. They build on the core, and it imports none of them.
 * `src/features/assembly.ts` implements this.
 */

import type { BrokerId } from '../../base/ids.ts';
import type { HorizonOptions } from '../../bucket/horizon.ts';
import type { LinkProblem } from '../../contracts/link-health.ts';
import type { PartitionTiers, StoreReport } from '../../contracts/tiers.ts';
import type { RecoverPartition, RestartSurvey, SetGroupConfigs } from '../../controller/types.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { StoredAcl } from '../../security/acl.ts';
import type { Partition } from '../partition/partition.ts';
import type { ReplicaSeeder } from '../partition/seeding.ts';
import type { Call, CallLimits } from './call.ts';

export interface FeatureHooks {
  // Partitions
  /** Writes the first log of a replica that is restored, or that restarts empty. */
  readonly seeder: ReplicaSeeder;
  leadershipChanged(partition: Partition): void;
  /** Describes a led partition's records on disk and in the bucket. Undefined if it does not use the bucket. */
  tiersOf(partition: Partition): PartitionTiers | undefined;
  /** Asks all brokers what remains of a partition that has lost its replicas, before it is restarted empty. */
  surveyPartition(call: Call, request: RecoverPartition): Promise<RestartSurvey>;

  // Retention and compaction
  /** Returns the first offset that retention by age must keep. Infinity if there is none. */
  keptFrom(partition: Partition): number;
  /** Whether a feature decides alone when the partition's records are deleted. */
  isKept(partition: Partition): boolean;
  /** Returns the offset from which compaction must leave the records as they are. */
  uncompactedFrom(partition: Partition): number;
  /** Lists the topics of the queues that a broker coordinates, whose jobs a deletion may affect. */
  queueTopics(brokerId: BrokerId, limits: CallLimits): Promise<readonly string[]>;
  /** Reads which objects in the bucket these backups need, so that nothing deletes them. */
  readonly readHeldObjects: HorizonOptions['readHeldObjects'];

  // Changes
  /**
   * Checks a change of a group's settings, and returns it as it is to be stored. `namedKeys` are those that the request sets.
   */
  reviewGroupConfigs(call: Call, change: SetGroupConfigs, namedKeys: readonly string[] | undefined): Promise<SetGroupConfigs>;
  /** @throws INVALID_REQUEST if a feature would add the ACL again. */
  checkAclDeletion(image: MetadataImage, acl: StoredAcl): void;

  // Health
  /** The queues whose dead letters nobody has the rights to copy. */
  queuesWithoutOwner(): readonly string[];
  /** Undefined if the broker has no store and needs none. */
  storeReport(isVisible: (topic: string) => boolean): StoreReport | undefined;
  /** Set `showsNames` only for a caller who may describe links. */
  linkProblems(showsNames: boolean): readonly LinkProblem[];
}
