import type { CallerChannels } from '../access/brokers/on-behalf.ts';
import type { AssemblyContext } from './context.ts';
import type { Maintenance } from './maintenance.ts';
import type { Membership } from './membership.ts';
import type { HostedPartitions } from './partitions.ts';
import type { Quorum } from './quorum.ts';
import type { SchemaComponents } from './schemas.ts';
import type { SecurityComponents } from './security.ts';

/** A broker's assembled modules. */
export interface BrokerComponents {
  readonly assemblyContext: AssemblyContext;
  /** This broker's partitions, with the coordinators that run on them. */
  readonly hosted: HostedPartitions;
  readonly quorum: Quorum;
  readonly membership: Membership;
  readonly maintenance: Maintenance;
  readonly security: SecurityComponents;
  readonly schemas: SchemaComponents;
  /** The connections to other brokers that are used on behalf of HTTP callers. */
  readonly callerChannels: CallerChannels;
}
