/** Refuses a change of a queue's settings that a link would undo when it next copies the settings from its source. */
import { FlotillaError } from '../../../../base/errors.ts';
import { linkSettingsOf } from '../../../../broker/config/links.ts';
import { isQueueKey } from '../../../../broker/config/queue-settings.ts';
import type { GroupCoordinators } from '../../../../broker/coordinators/groups/coordinators.ts';
import { withCallTimeout } from '../../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../../broker/operations/context.ts';
import type { SetGroupConfigs } from '../../../../controller/types.ts';
import type { QueuePeerAt } from '../../mirrors/queues/protocol.ts';

const COORDINATOR_MS = 2_000;

/** What is needed to check whether a cluster link would overwrite a change of a queue's settings. */
interface GuardContext {
  /** Returns the client for calls about mirrored queues to one broker of this cluster. */
  readonly at: QueuePeerAt;
  readonly broker: BrokerContext;
  readonly coordinators: GroupCoordinators;
}

/**
 * Asks the group's coordinator whether the group reads only a link's mirrors, and refuses the change if so. If the coordinator does not
 * answer, the change is allowed.
 * @throws INVALID_REQUEST.
 */
export async function refuseFollowedSettings(
  { broker, coordinators, at }: GuardContext,
  { groupId, before, configs }: SetGroupConfigs,
  signal: AbortSignal | undefined,
): Promise<void> {
  const coordinator = coordinators.coordinatorOf(groupId);
  const changesQueue = Object.keys({ ...before, ...configs }).some((key) => isQueueKey(key) && before[key] !== configs[key]);
  if (coordinator === undefined || !changesQueue) return;
  for (const link of broker.metadata.image.links?.values() ?? []) {
    const { copiesGroups, groups } = linkSettingsOf(link);
    if (link.isSwitched || !copiesGroups || !groups(groupId)) continue;
    const request = { link: link.name, groups: [{ groupId, topics: [] }], completeTopics: [] };
    const answer = await withCallTimeout(broker, { signal, timeoutMs: COORDINATOR_MS }, `looking up group ${groupId}`, (limits) =>
      at(coordinator.brokerId, limits).register(request),
    ).catch((error: unknown) => (error instanceof FlotillaError ? undefined : Promise.reject(error)));
    if (!answer?.copiesSettings || !answer.followed.includes(groupId)) continue;
    const remedy = `Change them there, or run flotilla link promote ${link.name} first.`;
    throw new FlotillaError('INVALID_REQUEST', `Group ${groupId} reads only mirrors, so its settings follow the link's source. ${remedy}`);
  }
}
