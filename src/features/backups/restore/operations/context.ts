/** The dependencies of the restore operations, which run on the controller. */

import { FlotillaError } from '../../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../../base/ids.ts';
import type { GroupCoordinators } from '../../../../broker/coordinators/groups/coordinators.ts';
import type { CallLimits } from '../../../../broker/operations/call.ts';
import type { QuorumController } from '../../../../controller/controller.ts';
import type { BackupName } from '../../../../metadata/restores.ts';
import type { SchemaRegistry } from '../../../../registry/types.ts';
import type { QueueOperations } from '../../../queues/operations/served.ts';
import type { BackupCache } from '../backup-cache.ts';
import type { TopicIdAndName } from '../coordinators.ts';
import type { BrokerDefaults } from '../defaults-plan.ts';

/** A request to one group coordinator: copy its groups' offsets in a deleted topic from the backup to the restored topic `to`. */
export interface CarryOffsetsRequest extends BackupName {
  readonly partition: number;
  readonly topicId: TopicId;
  readonly to: TopicIdAndName;
}

/** A request to one broker: which defaults would it have with these dynamic settings on top of its file? */
export interface DefaultsRequest {
  readonly clusterSettings: Record<string, string>;
  readonly brokerSettings: Record<string, string>;
}

export interface RestoreContext {
  readonly operations: QueueOperations;
  readonly sources: BackupCache;
  readonly coordinators: GroupCoordinators;
  /** Opens the schema registry, even if this broker does not serve its API. */
  readonly registry: () => Promise<Pick<SchemaRegistry, 'restoreSchemas'>>;
  /** Returns undefined unless this broker is the active controller. */
  readonly controller: () => Pick<QuorumController, 'commit'> | undefined;
  readonly carryAt: (broker: BrokerId, request: CarryOffsetsRequest, limits: CallLimits) => Promise<void>;
  readonly defaultsAt: (broker: BrokerId, request: DefaultsRequest, limits: CallLimits) => Promise<BrokerDefaults>;
}

/** Resolves with the controller, once this broker's metadata has all earlier decisions. @throws NOT_CONTROLLER. */
export async function currentController(context: RestoreContext, signal: AbortSignal): Promise<Pick<QuorumController, 'commit'>> {
  const controller = context.controller();
  if (controller === undefined) throw new FlotillaError('NOT_CONTROLLER', 'This broker does not lead the metadata quorum. Try again.');
  await controller.commit(() => [], signal);
  return controller;
}
