/**
 * The modules that operations need, and that are themselves built from the operations' context. The assembly binds each of them, and checks
 * that none is missing before the broker serves clients.
 */

import { Late } from '../../base/late.ts';
import type { FindingItem } from '../../contracts/flows.ts';
import type { LinkFinding } from '../../contracts/links.ts';
import type { SetGroupConfigs } from '../../controller/types.ts';
import type { BackupStatus } from '../../features/backups/backup/status.ts';
import type { MirrorHost } from '../../features/links/mirrors/host.ts';
import type { QueueAnswers } from '../../features/links/mirrors/queues/answers.ts';
import type { CutAnswer } from '../../features/links/mirrors/source-call.ts';
import type { StoreProbe } from '../../features/tiers/probe.ts';
import type { Tiers } from '../../features/tiers/tiers.ts';
import type { Caller } from '../access/caller.ts';
import type { SchemaIds } from '../coordinators/schemas/ids.ts';
import type { RecordChecks } from '../coordinators/schemas/record-checks.ts';
import type { BeforeDeletion } from '../maintenance/retention.ts';

/** Records which groups lose unread records to a deletion. Each method returns what to call once the deletion has happened. */
interface LossDetector {
  beforeDeletion: BeforeDeletion;
  beforeTopicDeletion(topic: string): Promise<(topicId: string) => Promise<void>>;
}

/** Makes a consistent cut for a caller that may see it. */
interface CutMaker {
  answer(call: { readonly caller: Caller; readonly signal: AbortSignal | undefined }): Promise<CutAnswer>;
}

/**
 * The modules that operations need, but that are built after the operations' context. Each is assigned once during the broker's assembly.
 */
export interface LateModules {
  readonly schemaIds: Late<Pick<SchemaIds, 'keepAll' | 'ambiguous'>>;
  /** Checks the records of a topic that validates schemas. */
  readonly recordChecks: Late<Pick<RecordChecks, 'refusalOf'>>;
  readonly mirrors: Late<Pick<MirrorHost, 'led' | 'context'>>;

  // These four are bound to undefined if the broker has no store.
  readonly tiers: Late<Pick<Tiers, 'statusOf' | 'auditorOf' | 'oldStoresOf' | 'runNow'> | undefined>;
  readonly storeProbe: Late<Pick<StoreProbe, 'problem'> | undefined>;
  /** The task that deletes the objects of deleted topics from the store. `problem` says why it has failed on this controller. */
  readonly topicPurge: Late<{ readonly problem: string | undefined } | undefined>;
  /** The backup schedule. Its status is defined only on the active controller, while backups are on. */
  readonly backups: Late<{ status(): BackupStatus | undefined } | undefined>;

  // The rest is bound when the broker begins to serve clients. Health, metrics and retention also run before that.
  /** The supervisor of cluster links. `errors` returns each link's errors, and is empty unless this broker is the active controller. */
  readonly links: Late<{ errors(): ReadonlyMap<string, readonly LinkFinding[]> }>;
  /** Refuses a change of queues' settings that a link would undo. */
  readonly checkQueueSettings: Late<(change: SetGroupConfigs, signal: AbortSignal | undefined) => Promise<void>>;
  /** Answers the questions that other clusters' links ask about queues. */
  readonly queueAnswers: Late<Pick<QueueAnswers, 'answer'>>;
  /** Makes the consistent cuts that other clusters' links ask for. */
  readonly linkCuts: Late<CutMaker>;
  /** These two are bound to undefined if the broker was built without findings. */
  readonly findings: Late<{ scrape(): readonly FindingItem[] | undefined } | undefined>;
  readonly lossDetector: Late<LossDetector | undefined>;
}

export function createLateModules(): LateModules {
  return {
    schemaIds: new Late('schemaIds'),
    recordChecks: new Late('recordChecks'),
    mirrors: new Late('mirrors'),
    tiers: new Late('tiers'),
    storeProbe: new Late('storeProbe'),
    topicPurge: new Late('topicPurge'),
    backups: new Late('backups'),
    links: new Late('links'),
    checkQueueSettings: new Late('checkQueueSettings'),
    queueAnswers: new Late('queueAnswers'),
    linkCuts: new Late('linkCuts'),
    findings: new Late('findings'),
    lossDetector: new Late('lossDetector'),
  };
}
