/** Validates the settings of a subscription to Kafka clients' metrics (KIP-714). */
import { FlotillaError } from '../../../base/errors.ts';
import type { SetMetricsSubscription } from '../../../controller/types.ts';
import { checkSubscription } from '../../telemetry/subscriptions.ts';
import type { BrokerContext } from '../context.ts';

/** Validates a subscription's new settings. @throws INVALID_REQUEST, INVALID_CONFIG. */
export function checkMetricsSubscription({ config, metadata }: BrokerContext, { name, configs }: SetMetricsSubscription): void {
  const settings = new Map(Object.entries(configs));
  checkSubscription(metadata.image.metricsSubscriptions, name, settings);
  if (settings.size > 0 && !config.clientMetrics.isEnabled)
    throw new FlotillaError('INVALID_REQUEST', 'A subscription would have no effect. Set flotilla.client.metrics.enable=true first.');
}
