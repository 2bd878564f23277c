/** The feature level that queues need. */
import { FlotillaError } from '../../../base/errors.ts';
import { QUEUES_LEVEL } from '../../../metadata/feature-levels.ts';
import type { BrokerContext } from '../context.ts';

/** Errors: UNSUPPORTED_VERSION. */
export function checkQueuesLevel({ metadata }: Pick<BrokerContext, 'metadata'>): void {
  const { featureLevel } = metadata.image;
  if (featureLevel >= QUEUES_LEVEL) return;
  throw new FlotillaError(
    'UNSUPPORTED_VERSION',
    `Queues need feature level ${QUEUES_LEVEL}, but the cluster is at ${featureLevel}. When all brokers are upgraded, raise it with flotilla feature upgrade.`,
  );
}
