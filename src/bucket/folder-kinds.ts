/** Tells whose objects a folder in a restored partition's manifest holds. That decides whether they are copied, and who deletes them. */
import type { ClusterId } from '../base/ids.ts';
import type { TopicImage } from '../metadata/image.ts';
import type { TopicSource } from '../metadata/restores.ts';
import { clusterOf, topicFolder } from './keys.ts';
import type { ObjectFolder } from './manifest.ts';

/**
 * - `own`: the topic's folder, or that of a deleted topic of this cluster which it has replaced.
 * - `inherited`: the topic's folder in a cluster that this one was restored from. Its objects are copied unless the operator keeps them
 *   in place, and are deleted only after the operator has adopted that cluster.
 * - `borrowed`: the folder of another topic, which will delete the objects in time. They are always copied, and never deleted.
 */
export type FolderKind = 'own' | 'inherited' | 'borrowed';

export function kindOfFolder({ path }: ObjectFolder, clusterId: ClusterId, topic: Pick<TopicImage, 'topicId' | 'source'>): FolderKind {
  if (path.startsWith(topicFolder(clusterId, topic.topicId))) return 'own';
  if (!topic.source?.folders.some((folder) => path.startsWith(folder.path))) return 'borrowed';
  return clusterOf(path) === clusterId ? 'own' : 'inherited';
}

/** Whether a topic was restored as a copy of another, whose objects it reads until it has its own. */
export function isCopyOfTopic(source: TopicSource | undefined): source is TopicSource {
  return source !== undefined && source.folders.length === 0;
}

/** Returns the URL below which a cluster keeps its objects, as an operator would name it to delete them. */
export function clusterUrl(storeUrl: string, clusterId: ClusterId): string {
  return `${storeUrl}/${clusterId}`;
}
