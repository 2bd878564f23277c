/** The feature levels that queues need. */
import { FlotillaError } from '../../../base/errors.ts';
import { JOBS_LEVEL, QUEUES_LEVEL } from '../../../metadata/feature-levels.ts';
import type { BrokerContext } from '../../operations/context.ts';

/** @throws UNSUPPORTED_VERSION. */
export function checkQueuesLevel(broker: Pick<BrokerContext, 'metadata'>): void {
  checkLevel(broker, QUEUES_LEVEL, 'Queues');
}

/**
 * Checks that the cluster's feature level supports the job features. `features` names the feature in the error message, as a capitalized
 * plural such as "Job ids".
 * @throws UNSUPPORTED_VERSION.
 */
export function checkJobsLevel(broker: Pick<BrokerContext, 'metadata'>, features: string): void {
  checkLevel(broker, JOBS_LEVEL, features);
}

function checkLevel({ metadata }: Pick<BrokerContext, 'metadata'>, level: number, features: string): void {
  const { featureLevel } = metadata.image;
  if (featureLevel >= level) return;
  throw new FlotillaError(
    'UNSUPPORTED_VERSION',
    `${features} need feature level ${level}, but the cluster is at ${featureLevel}. When all brokers are upgraded, raise it with flotilla feature upgrade.`,
  );
}
