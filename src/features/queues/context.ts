/** The dependencies and counters that queues share: across the whole broker, and within one partition that it leads. */

import type { Cryptography } from '../../base/cryptography.ts';
import type { DecisionHold } from '../../base/decision-hold.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import type { QueueSettings } from '../../broker/config/queue-settings.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { SteadyClock } from '../../broker/time/steady-clock.ts';
import type { Crc32c } from '../../record/types.ts';
import type { PartitionBatches } from './batch-cache.ts';
import type { ChangeWriter } from './change-writer.ts';
import type { IdChecker } from './ids/checker.ts';
import type { PermitClients } from './limits/permit-clients.ts';

/** Counts records by outcome, over all queues that this broker has led since it started. The field names are the metric's label values. */
export class QueueCounts {
  delivered = 0;
  accepted = 0;
  released = 0;
  timed_out = 0;
  died = 0;
  duplicate = 0;
  cancelled = 0;
}

/** Where a batch of dead letters comes from, and where it goes. */
export interface DeadLetterRoute {
  readonly groupId: string;
  /** The topic and the partition of the dead records. */
  readonly source: string;
  readonly partition: number;
  readonly target: string;
  /** True if the dead letters in the batch include the keys, values and headers of the original records. */
  readonly hasContent: boolean;
}

/** What all queues of a broker share. */
export interface BrokerQueueContext {
  readonly environment: Environment;
  readonly decisionHold: DecisionHold;
  readonly clock: SteadyClock;
  readonly crc32c: Crc32c;
  readonly cryptography: Cryptography;
  readonly log: Logger;
  readonly counts: QueueCounts;
  readonly permitClients: PermitClients;
  /** Returns the group's current settings. */
  readonly settingsOf: (groupId: string) => QueueSettings;
  /** True if the cluster's feature level allows the queue state to remember discarded records (change type 70). */
  readonly notesDiscards: () => boolean;
  /** Returns this broker's index in the list of brokers sorted by id, and the length of that list. */
  readonly rankAmongBrokers: () => { readonly rank: number; readonly brokers: number };
  readonly partitionCountOf: (topic: string) => number;
  /** Appends a batch to a dead letter topic. Resolves once it is committed. */
  readonly appendDeadLetters: (route: DeadLetterRoute, batch: Uint8Array, signal: AbortSignal) => Promise<void>;
}

/** What the queues of one partition share during one term of its leader. */
export interface QueueContext extends BrokerQueueContext {
  readonly partition: Partition;
  readonly writer: ChangeWriter;
  readonly batches: PartitionBatches;
  readonly ids: IdChecker;
}
