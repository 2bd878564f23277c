/** The state that all operations of a broker share. */

import type { Environment, Logger } from '../../base/environment.ts';
import type { MetadataView } from '../../metadata/image.ts';
import type { CompressionTable } from '../../record/compression.ts';
import type { Crc32c } from '../../record/types.ts';
import type { Audit } from '../access/authorization/audit.ts';
import type { BrokerAuthorizer } from '../access/authorization/broker-authorizer.ts';
import type { Quotas } from '../access/quotas/quotas.ts';
import type { BrokerConfig } from '../config/config.ts';
import type { GroupCoordinators } from '../coordinators/groups/coordinators.ts';
import type { TransactionRouter } from '../coordinators/transactions/router.ts';
import type { PartialRetention } from '../maintenance/partial-retention.ts';
import type { AssignedReplicas } from '../partition/assigned-replicas.ts';
import type { HotKeys } from '../partition/hot-keys.ts';
import type { Partition } from '../partition/partition.ts';
import type { Partitions } from '../partition/partitions.ts';
import type { ClientMetrics } from '../telemetry/client-metrics.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { ProduceLoad } from './fetch/catch-up-reads.ts';
import type { FetchLoad } from './fetch/fetch-load.ts';
import type { RequestCounts } from './health/request-counts.ts';
import type { LateModules } from './late-modules.ts';
import type { Admission } from './produce/admission.ts';
import type { BatchValidator } from './produce/batch-validator.ts';
import type { RemoteStorage } from './remote-storage.ts';

export interface BrokerContext {
  /** The current configuration. Read it again on each use. */
  readonly config: BrokerConfig;
  /** The configuration from the broker's own file, without the settings that change at run time. */
  readonly fileConfig: BrokerConfig;
  readonly partitions: Partitions;
  readonly assignedReplicas: AssignedReplicas;
  /** Asks a transaction's coordinator before a log accepts the transaction's first write. */
  readonly transactions: Pick<TransactionRouter, 'enlist'>;
  readonly validator: BatchValidator;
  /** Access to the bucket. Undefined if this broker has no object store. */
  readonly remote: RemoteStorage | undefined;
  /** This broker's group coordinators. When this cluster is a link's source, the link reads its groups through them. */
  readonly coordinators: Pick<GroupCoordinators, 'readLed'>;
  /** The modules that are built after this context, because they need it. */
  readonly late: LateModules;
  /** Says whether retention may now delete a part of one of the partition's segments. */
  readonly partialRetention: (partition: Partition) => PartialRetention;
  readonly metadata: MetadataView;
  /** Checks the caller's rights. Every operation asks it before it changes or returns anything. */
  readonly authorizer: BrokerAuthorizer;
  readonly audit: Audit;
  readonly quotas: Quotas;
  readonly environment: Environment;
  /** The clock of queues and job ids. */
  readonly steadyClock: SteadyClock;
  readonly admission: Admission;
  readonly produceLoad: ProduceLoad;
  readonly fetchLoad: FetchLoad;
  readonly hotKeys: HotKeys;
  readonly requests: RequestCounts;
  readonly clientMetrics: ClientMetrics;
  /** Automatic topic creations in progress, by topic name. */
  readonly autoCreated: Map<string, Promise<unknown>>;
  readonly compression: CompressionTable;
  readonly crc32: (bytes: Uint8Array) => number;
  readonly crc32c: Crc32c;
  readonly log: Logger;
  /** Ends the process after a broken invariant or a disk failure. */
  readonly fatal: (error: Error) => void;
}
