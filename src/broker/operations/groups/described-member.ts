/** A group member of any protocol, as operators and clients see it. */
import type { Member } from '../../../coordinator/group/state/image.ts';
import type { PartitionKey } from '../../../coordinator/group/state/partition-key.ts';

export interface DescribedMember {
  readonly member: Member;
  /** True if the member uses Kafka's classic protocol. */
  readonly isClassic: boolean;
  /** True if the member is connected to the coordinator. If false, its session timeout is running. */
  readonly connected: boolean;
  /** The partitions that the member may process. */
  readonly assigned: readonly PartitionKey[];
  /** The partitions that the member must release. */
  readonly revoked: readonly PartitionKey[];
}
