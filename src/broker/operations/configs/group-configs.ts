/** Describes and validates the settings of individual groups. */

import { FlotillaError } from '../../../base/errors.ts';
import type { SetGroupConfigs } from '../../../controller/types.ts';
import { groupConfigWith, validateGroupSettings } from '../../config/group-settings.ts';
import type { GroupConfig } from '../../config/groups.ts';
import type { BrokerContext } from '../context.ts';
import { checkGroupId } from '../groups/group-input.ts';

/** The settings that apply to the group now. */
export function configOfGroup({ config, metadata }: Pick<BrokerContext, 'config' | 'metadata'>, groupId: string): GroupConfig {
  return groupConfigWith(config.groups, metadata.image.groupConfigs.get(groupId));
}

/** Checks the id of a group whose settings are requested. @throws INVALID_REQUEST, INVALID_GROUP_ID. */
export function checkConfiguredGroup(groupId: string): void {
  if (groupId === '') throw new FlotillaError('INVALID_REQUEST', 'The name of the group is empty. Use broker settings for all groups.');
  checkGroupId(groupId);
}

/** Validates a group's new settings. @throws INVALID_REQUEST, INVALID_GROUP_ID, INVALID_CONFIG. */
export function checkGroupConfigs({ config }: BrokerContext, { groupId, configs, before }: SetGroupConfigs): void {
  checkConfiguredGroup(groupId);
  validateGroupSettings(new Map(Object.entries(configs)), new Map(Object.entries(before)), config.groups, config.queues);
}
