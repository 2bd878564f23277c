/** Dynamic settings of brokers and of the cluster. Corresponds to Kafka's IncrementalAlterConfigs for brokers (KIP-226, KIP-339). */

import { FlotillaError } from '../base/errors.ts';
import { BALANCER_MODE } from '../contracts/balancer-status.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { checkBefore } from './topics.ts';
import type { AlterBrokerConfigs } from './types.ts';

/** Throws INVALID_CONFIG unless the new values are valid together with `after`, the settings of all brokers after the change. */
export type ValidateBrokerConfigs = (image: MetadataImage, set: AlterBrokerConfigs['set'], after: MetadataImage['brokerConfigs']) => void;

/**
 * Returns a record for each setting that the request changes, for one broker or for the whole cluster.
 * @throws INVALID_CONFIG or INVALID_UPDATE_VERSION.
 * @throws INVALID_REQUEST if the broker does not exist, unless the request only removes settings that the broker left behind.
 */
export function brokerConfigRecords(
  image: MetadataImage,
  { brokerId, set, remove, before: expected }: AlterBrokerConfigs,
  validate: ValidateBrokerConfigs,
): MetadataRecord[] {
  const isKnown = brokerId === undefined || image.brokers.has(brokerId);
  if (!isKnown && (Object.keys(set).length > 0 || !image.brokerConfigs.has(brokerId))) {
    const all = [...image.brokers.keys()].sort((a, b) => a - b).join(', ');
    throw new FlotillaError('INVALID_REQUEST', `Broker ${brokerId} does not exist. The brokers are ${all}.`);
  }
  if (brokerId !== undefined && BALANCER_MODE in set) {
    const reason = 'because it would apply only while that broker is the controller';
    throw new FlotillaError('INVALID_CONFIG', `${BALANCER_MODE} cannot be set for one broker, ${reason}. Set it for the cluster.`);
  }
  const before = image.brokerConfigs.get(brokerId) ?? new Map<string, string>();
  checkBefore(expected === undefined ? undefined : new Map(Object.entries(expected)), before);
  const configs = new Map(before);
  for (const key of remove) configs.delete(key);
  for (const [key, value] of Object.entries(set)) configs.set(key, value);
  validate(image, set, new Map(image.brokerConfigs).set(brokerId, configs));
  const changed = [...new Set([...before.keys(), ...configs.keys()])].filter((key) => before.get(key) !== configs.get(key));
  return changed.map((key) => ({ type: 'brokerConfig', brokerId, key, value: configs.get(key) }));
}
