/** Everything that a broker does for clients, shared by all protocols. */

import type { CallerRoute } from '../access/brokers/on-behalf.ts';
import type { Caller } from '../access/caller.ts';
import type { Logins } from '../access/logins/logins.ts';
import type { DynamicConfig } from '../config/dynamic-config.ts';
import type { ClassicGroupOperations } from './groups/classic-groups.ts';
import type { GroupOperations } from './groups/groups.ts';
import type { HeartbeatMembers } from './groups/heartbeat-members.ts';
import type { StreamsGroupOperations } from './groups/streams-groups.ts';
import type { LogDirsContext } from './health/log-dirs.ts';
import type { ClusterContext } from './other-brokers.ts';
import type { ProducerIds } from './produce/producer-ids.ts';
import type { SchemaOperations } from './schemas.ts';
import type { SecurityContext } from './security/change.ts';
import type { DelegationTokens } from './security/delegation-tokens.ts';
import type { TransactionOperations } from './transactions/transactions.ts';

/**
 * The dependencies that a protocol handler passes to the operations: `createTopic(served, call, …)`, `served.groups.findCoordinator(…)`.
 */
export interface BrokerOperations extends ClusterContext, SecurityContext {
  readonly dynamic: DynamicConfig;
  readonly logins: Logins;
  readonly groups: GroupOperations;
  readonly streamsGroups: StreamsGroupOperations;
  readonly transactions: TransactionOperations;
  readonly schemas: SchemaOperations;
  /** Lets the code that serves a protocol, such as HTTP, call other brokers with the rights of its own caller. */
  readonly callerChannels: { of(caller: Caller): CallerRoute };
  /** Aborts when the broker begins to stop. */
  readonly stopping: AbortSignal;
  readonly producerIds: ProducerIds;
  readonly classicGroups: ClassicGroupOperations;
  readonly heartbeatMembers: HeartbeatMembers;
  readonly delegationTokens: DelegationTokens;
  readonly disk: LogDirsContext['disk'];
}
