/**
 * Keeps the topic lists of the share groups that this broker coordinates up to date, as a link copies the groups' positions to its mirrors.
 */
import { FlotillaError } from '../../../../base/errors.ts';
import type { GroupCoordinators } from '../../../../broker/coordinators/groups/coordinators.ts';
import type { ShareCoordinator } from '../../../../coordinator/group/share/coordinator.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { isMirroring, type LinkImage } from '../../../../metadata/links.ts';
import type { GroupList, QueueRegistration, RegisterRequest } from '../../mirrors/queues/protocol.ts';

/**
 * The links whose requests have said that they copy groups' settings. The coordinator's answers report this, so that guard.ts can refuse
 * changes of those settings.
 */
const withSettings = new WeakSet<LinkImage>();

/**
 * Registers the groups on the link's mirrors, and unregisters those that the source no longer has. A group that cannot be changed at the
 * moment is left out of the result.
 */
export async function registerQueues(
  coordinators: GroupCoordinators,
  metadata: { readonly image: MetadataImage },
  { link, groups, completeTopics, copiesSettings }: RegisterRequest,
): Promise<QueueRegistration> {
  const image = metadata.image.links?.get(link);
  if (image !== undefined && copiesSettings) withSettings.add(image);
  const done: Record<GroupList, string[]> = { followed: [], own: [], taken: [], removed: [], idle: [] };
  const topicOf = (name: string) => {
    const topicId = metadata.image.topicIds.get(name);
    return topicId && metadata.image.topics.get(topicId);
  };
  const isMirror = (name: string) => isMirroring(topicOf(name)) && topicOf(name)?.mirror?.link === link;
  const register = async (groupId: string, topics: readonly string[]) => {
    const { share } = coordinators.of(groupId);
    const added = topics.filter((name) => isMirror(name) && !share.topicsOf(groupId).includes(name));
    if (added.length > 0) await share.register(groupId, added, false);
    const read = share.topicsOf(groupId).filter((name) => topicOf(name) !== undefined);
    if (read.length === 0) done.idle.push(groupId);
    else done[read.every(isMirror) ? 'followed' : 'own'].push(groupId);
  };
  const wanted = new Map(groups.map(({ groupId, topics }) => [groupId, topics]));
  const complete = new Set(completeTopics.filter(isMirror));
  const forget = async (share: ShareCoordinator, groupId: string) => {
    const gone = share.topicsOf(groupId).filter((name) => complete.has(name) && !wanted.get(groupId)?.includes(name));
    if (gone.length > 0 && (await share.forget(groupId, gone, true))) done.removed.push(groupId);
  };
  const failed = (groupId: string) => (error: unknown) => {
    if (!(error instanceof FlotillaError)) throw error;
    if (error.code === 'GROUP_ID_NOT_FOUND') done.taken.push(groupId);
  };
  await Promise.all(groups.map(({ groupId, topics }) => register(groupId, topics).catch(failed(groupId))));
  const known = [...coordinators.active()].flatMap(({ share }) => share.groupIds().map((groupId) => ({ share, groupId })));
  await Promise.all(known.map(({ share, groupId }) => forget(share, groupId).catch(failed(groupId))));
  return { ...done, copiesSettings: image !== undefined && withSettings.has(image) };
}
