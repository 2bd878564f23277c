/** Assembles a broker's modules (its `BrokerComponents`) once its cluster is known. Each module depends only on earlier ones. */

import { CallerChannels } from '../access/brokers/on-behalf.ts';
import type { Logins } from '../access/logins/logins.ts';
import type { Readiness } from '../membership/readiness.ts';
import type { ObservedComponents } from '../metrics/observation.ts';
import type { BrokerComponents } from './components.ts';
import { type AssemblyOptions, openAssemblyContext } from './context.ts';
import type { Features } from './features.ts';
import { assembleMaintenance } from './maintenance.ts';
import { assembleMembership } from './membership.ts';
import { assemblePartitions } from './partitions.ts';
import { joinQuorum } from './quorum.ts';
import { assembleSchemas } from './schemas.ts';
import { assembleSecurity } from './security.ts';
import { observeComponents, readinessOfComponents, serveClients, serveHealth } from './services.ts';

/** The running modules of a broker. */
export interface Assembly extends BrokerComponents {
  readonly readiness: () => Readiness;
  readonly observe: () => Promise<ObservedComponents>;
  /** Starts serving clients. */
  serveClients(logins: Logins, stopping: AbortSignal): void;
}

/** Builds the features on the core's modules, before any partition is open. */
export type AssembleFeatures = (components: BrokerComponents) => Features;

export async function assemble(assembleFeatures: AssembleFeatures, options: AssemblyOptions): Promise<Assembly> {
  const assemblyContext = await openAssemblyContext(options);
  const { parts } = assemblyContext;
  const hosted = assemblePartitions(assemblyContext);
  const quorum = joinQuorum(assemblyContext, hosted);
  parts.add('channels to brokers', { stop: () => hosted.others.close() });
  parts.add('channel to the controller', { stop: () => quorum.controller.close() });
  parts.add('controller', quorum.quorum);
  await parts.start();

  const membership = assembleMembership(assemblyContext, hosted, quorum);
  const maintenance = assembleMaintenance(assemblyContext, hosted);
  const security = assembleSecurity(assemblyContext, hosted, quorum);
  const schemas = assembleSchemas(assemblyContext, hosted, quorum);
  const callerChannels = new CallerChannels({ ...assemblyContext.options, metadata: assemblyContext.metadata });
  const components = { assemblyContext, hosted, quorum, membership, maintenance, security, schemas, callerChannels };
  const features = assembleFeatures(components);
  hosted.broker.late.features.bind(features.hooks);
  const readiness = readinessOfComponents(components);
  serveHealth(components, readiness);
  followSettings(components);
  addParts(components, features);
  await parts.start();
  return {
    ...components,
    readiness,
    observe: () => observeComponents(components, features),
    serveClients: (logins, stopping) => serveClients(components, features, logins, stopping),
  };
}

/** Registers the background services. They start in this order and stop in reverse order. */
function addParts(components: BrokerComponents, features: Features): void {
  const { assemblyContext, hosted, membership, maintenance, security, schemas, callerChannels } = components;
  const { parts, options } = assemblyContext;
  parts.add('partitions', hosted.broker.assignedReplicas);
  parts.add('disk room', hosted.diskMonitor);
  parts.add('tombstone floors', maintenance.tombstoneFloors);
  parts.add('compute', { stop: () => options.compute.close() });
  parts.add('cleaner', maintenance.cleaner);
  parts.add('scrubber', maintenance.scrubber);
  parts.add('groups', hosted.coordinators);
  parts.add("the groups' topic", membership.offsetsTopic);
  features.addParts();
  parts.add('transaction coordinators', hosted.transactionCoordinators);
  parts.add("the transactions' topic", membership.transactionsTopic);
  parts.add('orphaned transactions', hosted.orphans);
  parts.add('calls to transaction coordinators', hosted.router);
  parts.add("the schemas' topic", schemas);
  parts.add('retention', maintenance.retention);
  parts.add('expired producers', maintenance.producerExpiry);
  parts.add('initial users', security.initialUsers);
  parts.add('expired tokens', security.tokenSweeper);
  parts.add('claims', security.claims);
  parts.add('reassignments', membership.reassignments);
  parts.add('lag reports', membership.lagReports);
  parts.add('registration', membership.registration);
  parts.add('usage reports', membership.usageReporter);
  parts.add('leaderships', membership.leaderships);
  parts.add('drain', membership.drain);
  parts.add('channels for HTTP callers', callerChannels);
  features.addLastParts();
}

/** On a change of settings, notifies the modules that cache one or wait on a timer. The others read settings at each use. */
function followSettings({ assemblyContext, hosted }: BrokerComponents): void {
  const { dynamic, options, parts } = assemblyContext;
  dynamic.watch(() => {
    options.setLogLevel?.(dynamic.now.logLevel);
    hosted.broker.assignedReplicas.reconfigure();
    parts.reschedule();
  });
}
