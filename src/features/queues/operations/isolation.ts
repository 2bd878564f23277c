/**
 * Stores the isolation level that a worker names as a setting of its group, so that all partitions and all protocols use the same level.
 * Nothing here checks permissions.
 */

import { FlotillaError } from '../../../base/errors.ts';
import { ISOLATION, ISOLATION_EPOCH } from '../../../broker/config/group-settings.ts';
import type { ControllerContext } from '../../../broker/operations/decisions.ts';
import type { Isolation } from '../../../broker/partition/partition.ts';
import { MAX_CONFIGURED_GROUPS } from '../../../controller/group-configs.ts';

/**
 * The most groups for which brokers store an isolation level automatically. Any worker can create such a group, so this is only half of the
 * limit on groups with settings. The other half is left for operators.
 */
export const MAX_ISOLATED_GROUPS = MAX_CONFIGURED_GROUPS / 2;

type Context = Pick<ControllerContext, 'broker' | 'controller'>;
/** A group's settings, by configuration key. */
type Settings = Readonly<Record<string, string>>;

/** Whether the group's settings have an isolation level, as far as this broker knows. */
export function hasIsolation({ metadata }: Context['broker'], groupId: string): boolean {
  return metadata.image.groupConfigs.get(groupId)?.has(ISOLATION) ?? false;
}

/** Returns the epoch of the group's isolation setting, or undefined unless a broker stored that setting automatically. */
export function isolationEpochOf({ broker }: Context, groupId: string): string | undefined {
  return broker.metadata.image.groupConfigs.get(groupId)?.get(ISOLATION_EPOCH);
}

/**
 * Sets the group's isolation level, unless a user has set one. If too many groups have settings, it stores nothing.
 *
 * The level is stored with an epoch, and a removal applies only to the epoch that it names. A level left behind by a deleted group of the
 * same name gets a new epoch, so that a removal that is still in flight does not affect the new group.
 * @throws The errors of Controller.operate.
 */
export function storeIsolation(context: Context, groupId: string, level: Isolation, signal: AbortSignal): Promise<void> {
  const leftEpoch = isolationEpochOf(context, groupId);
  return changeSettings(context, groupId, signal, (before) => {
    const { groupConfigs, index } = context.broker.metadata.image;
    const isLeft = leftEpoch !== undefined && before[ISOLATION_EPOCH] === leftEpoch;
    if (ISOLATION in before && !isLeft) return undefined;
    if (!groupConfigs.has(groupId) && groupConfigs.size >= MAX_ISOLATED_GROUPS) return undefined;
    return { ...before, [ISOLATION]: level, [ISOLATION_EPOCH]: String(index) };
  });
}

/**
 * Removes the isolation level that {@link storeIsolation} stored, but only if the setting still has the given epoch.
 * @throws The errors of Controller.operate.
 */
export function removeIsolation(context: Context, groupId: string, epoch: string, signal: AbortSignal): Promise<void> {
  return changeSettings(context, groupId, signal, ({ [ISOLATION]: _level, [ISOLATION_EPOCH]: stored, ...others }) =>
    stored === epoch ? others : undefined,
  );
}

async function changeSettings(
  { broker: { metadata }, controller }: Context,
  groupId: string,
  signal: AbortSignal,
  changed: (before: Settings) => Settings | undefined,
): Promise<void> {
  for (;;) {
    const { groupConfigs, index } = metadata.image;
    const before = Object.fromEntries(groupConfigs.get(groupId) ?? []);
    const configs = changed(before);
    if (configs === undefined) return;
    try {
      const decision = await controller.operate({ type: 'setGroupConfigs', groupId, before, configs }, { validateOnly: false }, signal);
      await metadata.reached(decision.index, signal);
      return;
    } catch (error) {
      if (!(error instanceof FlotillaError) || error.code !== 'INVALID_UPDATE_VERSION') throw error;
    }
    // The controller has a newer change that has not reached this broker yet.
    await metadata.reached(index + 1, signal);
  }
}
