import type { BrokerOperations } from '../../../broker/operations/broker-operations.ts';
import type { CommandContext } from './commands.ts';
import type { Deliveries } from './deliveries.ts';
import type { JobOperations } from './jobs.ts';
import type { ShareGroupOperations } from './share-groups.ts';

/** What a broker with queues does for clients. */
export interface QueueOperations extends BrokerOperations {
  readonly shareGroups: ShareGroupOperations;
  readonly deliveries: Deliveries;
  readonly jobs: JobOperations;
  /** The context for an operator's commands, such as a retry of dead jobs. */
  readonly queues: CommandContext;
}
