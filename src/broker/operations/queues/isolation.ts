/** Stores the isolation of a new group as its setting, so that all partitions and all protocols agree on it. */
import { FlotillaError } from '../../../base/errors.ts';
import { MAX_CONFIGURED_GROUPS } from '../../../controller/group-configs.ts';
import type { ControllerContext } from '../decisions.ts';

export const ISOLATION = 'share.isolation.level';
/** Workers need no right to change settings, so they must leave room for those who have it. */
const MAX_GROUPS = MAX_CONFIGURED_GROUPS / 2;

/** Keeps a value that the group has. It checks no rights. Errors: INVALID_REQUEST, those of Controller.operate. */
export async function storeReadCommitted(
  { broker: { metadata }, controller }: Pick<ControllerContext, 'broker' | 'controller'>,
  groupId: string,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const { groupConfigs, index } = metadata.image;
    const settings = groupConfigs.get(groupId);
    if (settings?.has(ISOLATION)) return;
    if (settings === undefined && groupConfigs.size >= MAX_GROUPS) {
      const advice = `Remove the settings of groups that you do not use, or set ${ISOLATION} of this group yourself.`;
      throw new FlotillaError('INVALID_REQUEST', `Group ${groupId} cannot be created while ${MAX_GROUPS} groups have settings. ${advice}`);
    }
    const before = Object.fromEntries(settings ?? []);
    const change = { type: 'setGroupConfigs', groupId, before, configs: { ...before, [ISOLATION]: 'read_committed' } } as const;
    try {
      const decision = await controller.operate(change, { validateOnly: false }, signal);
      await metadata.reached(decision.index, signal);
      return;
    } catch (error) {
      if (!(error instanceof FlotillaError) || error.code !== 'INVALID_UPDATE_VERSION') throw error;
    }
    // The controller has a newer change that has not reached this broker yet.
    await metadata.reached(index + 1, signal);
  }
}
