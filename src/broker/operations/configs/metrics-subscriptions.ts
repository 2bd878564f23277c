/** Validates the settings of a subscription to Kafka clients' metrics (KIP-714). */
import { FlotillaError } from '../../../base/errors.ts';
import { checkLevel } from '../../../controller/operations.ts';
import type { SetMetricsSubscription } from '../../../controller/types.ts';
import { MIGRATION_LEVEL } from '../../../metadata/feature-levels.ts';
import { checkSubscription } from '../../metrics/clients/subscriptions.ts';
import type { BrokerContext } from '../context.ts';

/** Validates a subscription's new settings. @throws INVALID_REQUEST, INVALID_CONFIG, UNSUPPORTED_VERSION. */
export function checkMetricsSubscription({ config, metadata }: BrokerContext, { name, configs }: SetMetricsSubscription): void {
  // Check the feature level here, because a controller of an earlier release would refuse without saying why.
  checkLevel(metadata.image, MIGRATION_LEVEL);
  const settings = new Map(Object.entries(configs));
  checkSubscription(metadata.image.metricsSubscriptions, name, settings);
  if (settings.size > 0 && !config.clientMetrics.isEnabled)
    throw new FlotillaError('INVALID_REQUEST', 'A subscription would have no effect. Set flotilla.client.metrics.enable=true first.');
}
