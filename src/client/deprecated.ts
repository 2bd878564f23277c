/** The earlier names of public types. */
import type { ChangeOptions, TopicChangeOptions } from './admin/operations.ts';
import type { OwnedPartition } from './group/subscription.ts';
import type { BrokerReportResult } from './health/reports.ts';
import type { NormalizedOffsetSpec, OffsetSpec } from './options/place.ts';

/** @deprecated Use {@link OffsetSpec}. */
export type Place = OffsetSpec;

/** @deprecated Use {@link NormalizedOffsetSpec}. */
export type Where = NormalizedOffsetSpec;

/** @deprecated Use {@link ChangeOptions}. */
export interface OperateOptions extends ChangeOptions {}

/** @deprecated Use {@link TopicChangeOptions}. */
export interface OperateTopicOptions extends TopicChangeOptions {}

/** @deprecated Use {@link OwnedPartition}. */
export interface HeldPartition extends Omit<OwnedPartition, 'unacknowledged'> {}

/** @deprecated Use {@link BrokerReportResult}. */
export interface BrokerAnswer extends Omit<BrokerReportResult, 'report'> {}

/** @deprecated Use {@link PartitionStatus}, in which `whole` is `healthy` and `untold` is `unknown`. */
export type PartitionCondition = 'whole' | 'under-replicated' | 'refusing' | 'untold' | 'leaderless' | 'offline';
