/** The cluster's features and their levels, as Kafka clients and tools know them. */

import { FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '../metadata/feature-levels.ts';
import type { MetadataImage } from '../metadata/image.ts';

/** The name of Flotilla's feature level, which determines the records and requests that brokers write. It is raised after an upgrade. */
export const CLUSTER_FEATURE = 'flotilla.version';

/** Kafka's feature for groups in which the coordinator assigns partitions (KIP-848). */
const GROUPS = 'group.version';

/**
 * Kafka's feature for transactions. At level 2, clients that support KIP-890 add a partition to a transaction just by writing to it, and
 * get a new producer epoch for each transaction.
 */
export const TRANSACTIONS_FEATURE = 'transaction.version';

/** Kafka's feature for share groups, which its tools check. At 1, share groups work. */
const SHARE_FEATURE = 'share.version';

/** Kafka's feature for streams groups. At 1, streams groups work. */
const STREAMS_FEATURE = 'streams.version';

/** A cluster feature as ApiVersions reports it: its name, the levels that this broker supports, and the current level. */
export interface Feature {
  readonly name: string;
  /** The lowest level that this broker supports. */
  readonly least: number;
  /** The highest level that this broker supports. */
  readonly highest: number;
  /** The level in effect in the cluster. */
  readonly now: number;
}

export function featuresOf({ featureLevel }: Pick<MetadataImage, 'featureLevel'>): readonly Feature[] {
  return [
    { name: CLUSTER_FEATURE, least: MIN_FEATURE_LEVEL, highest: FEATURE_LEVEL, now: featureLevel },
    { name: GROUPS, least: 0, highest: 1, now: 1 },
    { name: TRANSACTIONS_FEATURE, least: 0, highest: 2, now: 2 },
    { name: SHARE_FEATURE, least: 0, highest: 1, now: 1 },
    { name: STREAMS_FEATURE, least: 0, highest: 1, now: 1 },
  ];
}
