/**
 * The modules that operations need, and that are themselves built from the operations' context. The assembly binds each of them, and checks
 * that none is missing before the broker serves clients.
 */

import { Late } from '../../base/late.ts';
import type { FindingItem } from '../../contracts/flows.ts';
import type { SchemaIds } from '../coordinators/schemas/ids.ts';
import type { RecordChecks } from '../coordinators/schemas/record-checks.ts';
import type { BeforeDeletion } from '../maintenance/retention.ts';
import type { FeatureHooks } from './feature-hooks.ts';

/** Records which groups lose unread records to a deletion. Each method returns what to call once the deletion has happened. */
interface LossDetector {
  beforeDeletion: BeforeDeletion;
  beforeTopicDeletion(topic: string): Promise<(topicId: string) => Promise<void>>;
}

/**
 * The modules that operations need, but that are built after the operations' context. Each is assigned once during the broker's assembly.
 */
export interface LateModules {
  readonly schemaIds: Late<Pick<SchemaIds, 'keepAll' | 'ambiguous'>>;
  /** Checks the records of a topic that validates schemas. */
  readonly recordChecks: Late<Pick<RecordChecks, 'refusalOf'>>;
  readonly features: Late<FeatureHooks>;

  // The rest is bound when the broker begins to serve clients. Health, metrics and retention also run before that.
  /** These two are bound to undefined if the broker was built without findings. */
  readonly findings: Late<{ scrape(): readonly FindingItem[] | undefined } | undefined>;
  readonly lossDetector: Late<LossDetector | undefined>;
}

export function createLateModules(): LateModules {
  return {
    schemaIds: new Late('schemaIds'),
    recordChecks: new Late('recordChecks'),
    features: new Late('features'),
    findings: new Late('findings'),
    lossDetector: new Late('lossDetector'),
  };
}
