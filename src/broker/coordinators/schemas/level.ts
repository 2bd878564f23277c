import { FlotillaError } from '../../../base/errors.ts';
import { SCHEMAS_LEVEL } from '../../../metadata/feature-levels.ts';
import type { MetadataImage } from '../../../metadata/image.ts';

/** Checks that the cluster's feature level supports schemas. `what` is the subject of the error message. @throws UNSUPPORTED_VERSION. */
export function checkSchemasLevel({ featureLevel }: Pick<MetadataImage, 'featureLevel'>, what: string): void {
  if (featureLevel >= SCHEMAS_LEVEL) return;
  throw new FlotillaError(
    'UNSUPPORTED_VERSION',
    `${what} needs feature level ${SCHEMAS_LEVEL}, and the cluster is at ${featureLevel}. When all brokers are upgraded, run flotilla feature upgrade.`,
  );
}
