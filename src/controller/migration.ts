/**
 * Migrates the metadata that an older release has left, before a new controller decides anything else (ADR 60). The migration raises the
 * feature level to MIN_FEATURE_LEVEL, so that no other code needs to handle a lower one. It cannot be undone.
 */

import { FlotillaError } from '../base/errors.ts';
import { domainsOf, type FailureDomains } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';
import { TRANSACTIONS_TOPIC } from '../base/internal-topics.ts';
import { BALANCER_MODE } from '../contracts/balancer-status.ts';
import { FEATURE_LEVEL, isBelowFloor, MIN_FEATURE_LEVEL, SAFE_DEFAULTS_LEVEL } from '../metadata/feature-levels.ts';
import { domainsIn, type MetadataImage } from '../metadata/image.ts';
import type { PinPartitionsRecord } from '../metadata/placements.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { MAX_OPERATION_BYTES } from '../rsm/runtime.ts';
import type { DirectoryIdentity } from './formation.ts';

/** Below this feature level, a user's topic could have the name of the transaction coordinators' log. */
const TRANSACTIONS_TOPIC_RESERVED_LEVEL = 6;
/** Upper bounds on the encoded size of a pinPartitions record: its fixed part, and each partition in it. */
const PIN_RECORD_BYTES = 32;
const PINNED_PARTITION_BYTES = 3;
/** The most bytes of one metadata entry for the records that pin partitions. The migration's other records need the rest. */
const MAX_PIN_BYTES = MAX_OPERATION_BYTES / 2;

/** Whether the broker that gave this answer runs an earlier release than this one. */
export function runsEarlierRelease({ maxFeatureLevel = 0 }: DirectoryIdentity): boolean {
  return maxFeatureLevel < FEATURE_LEVEL;
}

/** The error with which a broker exits if it meets an earlier release in a cluster below the floor. `who` names the other broker. */
export function cannotJoinError(who: string, featureLevel: number): FlotillaError {
  const sentences = [
    `${who} runs an earlier release, and the cluster is at feature level ${featureLevel}. A rolling upgrade needs level ${MIN_FEATURE_LEVEL}.`,
    'Stop all brokers and workers, and then start this release on each. The cluster migrates by itself, and cannot go back.',
    `If flotilla feature list shows that all brokers support level ${MIN_FEATURE_LEVEL}, you can instead start the earlier release here again, run flotilla feature upgrade, and then roll.`,
  ];
  return new FlotillaError('UNSUPPORTED_VERSION', sentences.join(' '));
}

/**
 * Returns why a cluster below the floor must not be migrated, or undefined if nothing forbids it. `running` has the answers of the
 * cluster's brokers that run now.
 */
export function migrationRefusal(image: MetadataImage, running: readonly DirectoryIdentity[]): FlotillaError | undefined {
  const earlier = running.find(runsEarlierRelease);
  if (earlier !== undefined) return cannotJoinError(`Broker ${earlier.brokerId}`, image.featureLevel);
  if (image.featureLevel >= TRANSACTIONS_TOPIC_RESERVED_LEVEL || !image.topicIds.has(TRANSACTIONS_TOPIC)) return undefined;
  return new FlotillaError(
    'UNSUPPORTED_VERSION',
    `The cluster has a topic named ${TRANSACTIONS_TOPIC}, and this release reserves that name. Nothing was migrated. Stop all brokers, start the earlier release again, copy the topic's records to another topic, and delete it. Then upgrade again.`,
  );
}

/**
 * Whether most of the voters are among the `upgraded` brokers. A silent voter may still run an earlier release, and would acknowledge
 * the migration without being able to apply it. If such voters were the majority, one upgraded broker could stop a running cluster.
 */
export function isMajorityUpgraded(voters: readonly { readonly brokerId: BrokerId }[], upgraded: readonly BrokerId[]): boolean {
  return voters.filter(({ brokerId }) => upgraded.includes(brokerId)).length > voters.length / 2;
}

/**
 * Returns the next entry of the migration, or no records if nothing is left to do. One entry holds it all, unless the pins do not fit.
 * The level is always the last record, so a controller that takes over after a crash finds either all of the migration or the old level.
 * `isModeSet` says whether the cluster's settings or this controller's file set flotilla.balancer.mode.
 */
export function migrationRecords(image: MetadataImage, isModeSet: boolean): MetadataRecord[] {
  const settings = balancerModeRecords(image, isModeSet);
  if (!isBelowFloor(image)) return settings;
  const pins: PinPartitionsRecord[] = [];
  let bytes = 0;
  for (const pin of narrowPlacementPins(image)) {
    bytes += PIN_RECORD_BYTES + PINNED_PARTITION_BYTES * pin.partitions.length;
    if (bytes > MAX_PIN_BYTES) return pins;
    pins.push(pin);
  }
  return [...pins, ...settings, { type: 'featureLevel', level: MIN_FEATURE_LEVEL }];
}

/**
 * Keeps the balancer of a cluster that is older than the balancer to repairs, so that an upgrade does not start to rebalance it. The
 * previous release did so without a setting, also at the floor. Once that release is gone, an operator may remove the setting for good.
 */
function balancerModeRecords({ featureLevel, isFormedWithBalancer }: MetadataImage, isModeSet: boolean): MetadataRecord[] {
  if (featureLevel === 0 || featureLevel >= SAFE_DEFAULTS_LEVEL || isFormedWithBalancer || isModeSet) return [];
  return [{ type: 'brokerConfig', brokerId: undefined, key: BALANCER_MODE, value: 'repair' }];
}

/**
 * Yields the records that pin each partition that uses fewer racks or machines than it could. Earlier levels did not record whether an
 * operator placed a partition, so it may be there on purpose. The health report shows it if the placement is unsafe.
 */
function* narrowPlacementPins(image: MetadataImage): Iterable<PinPartitionsRecord> {
  const countOf = (level: keyof FailureDomains, all: readonly FailureDomains[]) => new Set(all.map((domains) => domains[level])).size;
  const brokers = [...image.brokers.values()].filter((broker) => broker.roles.broker).map(domainsOf);
  const available = { rack: countOf('rack', brokers), machine: countOf('machine', brokers) };
  for (const { topicId, partitions: all } of image.topics.values()) {
    const partitions: number[] = [];
    for (const { partition, replicas, target, pinned } of all) {
      const used = (target?.replicas ?? replicas).map(({ brokerId }) => domainsIn(image, brokerId));
      const usesTooFew = (level: keyof FailureDomains) => countOf(level, used) < Math.min(used.length, available[level]);
      if (!pinned && (usesTooFew('rack') || usesTooFew('machine'))) partitions.push(partition);
    }
    if (partitions.length > 0) yield { type: 'pinPartitions', topicId, pinned: true, partitions };
  }
}
