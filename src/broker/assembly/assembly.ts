/** Assembles a broker's modules (its `Rooms`) once its cluster is known. Each module depends only on earlier ones. */

import { CallerChannels } from '../access/brokers/on-behalf.ts';
import type { Logins } from '../access/logins/logins.ts';
import type { Readiness } from '../membership/readiness.ts';
import type { ObservedRooms } from '../metrics/observation.ts';
import type { ServedOperations } from '../operations/served.ts';
import { type AssemblyOptions, openGround } from './ground.ts';
import { takePart } from './membership.ts';
import { holdPartitions } from './partitions.ts';
import { joinQuorum } from './quorum.ts';
import { keepSchemas } from './schemas.ts';
import { keepSecurity } from './security.ts';
import { observeRooms, type Rooms, readinessOfRooms, serveClients, serveHealth } from './services.ts';
import { keepUp } from './upkeep.ts';

/** The running modules of a broker. */
export interface Assembly extends Rooms {
  readonly readiness: () => Readiness;
  readonly observe: () => Promise<ObservedRooms>;
  /** Starts serving clients over gRPC, and returns the operations that the other protocols use. */
  serveClients(logins: Logins, stopping: AbortSignal): ServedOperations;
}

export async function assemble(options: AssemblyOptions): Promise<Assembly> {
  const ground = await openGround(options);
  const { parts } = ground;
  const held = holdPartitions(ground);
  const quorum = joinQuorum(ground, held);
  parts.add('channels to brokers', { stop: () => held.others.close() });
  parts.add('channel to the controller', { stop: () => quorum.controller.close() });
  parts.add('controller', quorum.quorum);
  await parts.start();

  const membership = takePart(ground, held, quorum);
  const upkeep = keepUp(ground, held);
  const security = keepSecurity(ground, held, quorum);
  const schemas = keepSchemas(ground, held, quorum);
  const callerChannels = new CallerChannels({ ...ground.options, metadata: ground.metadata });
  const rooms = { ground, held, quorum, membership, upkeep, security, schemas, callerChannels };
  const readiness = readinessOfRooms(rooms);
  serveHealth(rooms, readiness);
  followSettings(rooms);
  addParts(rooms);
  await parts.start();
  return {
    ...rooms,
    readiness,
    observe: () => observeRooms(rooms),
    serveClients: (logins, stopping) => serveClients(rooms, logins, stopping),
  };
}

/** The parts start in this order and stop in reverse order. */
function addParts({ ground, held, membership, upkeep, security, schemas, callerChannels }: Rooms): void {
  const { parts, options } = ground;
  parts.add('partitions', held.broker.assignedReplicas);
  parts.add('disk room', held.diskRoom);
  parts.add('tombstone floors', upkeep.tombstoneFloors);
  parts.add('compute', { stop: () => options.compute.close() });
  parts.add('cleaner', upkeep.cleaner);
  parts.add('scrubber', upkeep.scrubber);
  parts.add('groups', held.coordinators);
  parts.add("the groups' topic", membership.offsetsTopic);
  parts.add('transaction coordinators', held.transactionCoordinators);
  parts.add("the transactions' topic", membership.transactionsTopic);
  parts.add('orphaned transactions', held.orphans);
  parts.add('calls to transaction coordinators', held.router);
  parts.add("the schemas' topic", schemas);
  parts.add('retention', upkeep.retention);
  parts.add('expired producers', upkeep.producerExpiry);
  parts.add('initial users', security.initialUsers);
  parts.add('expired tokens', security.tokenSweeper);
  parts.add('warnings about ACLs', security.aclWarnings);
  parts.add('reassignments', membership.reassignments);
  parts.add('lag reports', membership.lagReports);
  parts.add('registration', membership.registration);
  parts.add('leaderships', membership.leaderships);
  parts.add('drain', membership.drain);
  parts.add('channels for HTTP callers', callerChannels);
}

/** Notifies the parts that cache a setting or wait on a timer. The other parts read settings at each use. */
function followSettings({ ground, held }: Rooms): void {
  const { dynamic, options, parts } = ground;
  dynamic.watch(() => {
    options.setLogLevel?.(dynamic.now.logLevel);
    held.broker.assignedReplicas.reconfigure();
    parts.retime();
  });
}
