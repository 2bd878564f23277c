/** Bounds the work of everything that looks at all groups again and again: health, metrics and the console. */
import { OFFSETS_TOPIC } from '../../../base/internal-topics.ts';
import { type Group, type GroupsImage, lastActiveMs, sizeOf } from '../../../coordinator/group/state/image.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';

/** The number of groups without members that count as recent, over all coordinators. */
export const MAX_RECENT_GROUPS = 10_000;
const MIN_RECENT_OF_COORDINATOR = 50;

/** Returns a coordinator's groups that have members, and its share of the others that were active last. */
export function recentGroups({ groups }: GroupsImage, metadata: MetadataImage): Group[] {
  const coordinators = imageOfTopic(metadata, OFFSETS_TOPIC)?.partitions.length ?? 1;
  const limit = Math.max(MIN_RECENT_OF_COORDINATOR, Math.ceil(MAX_RECENT_GROUPS / coordinators));
  const { busy = [], idle = [] } = Object.groupBy(groups.loose(), (group) => (sizeOf(group) > 0 ? 'busy' : 'idle'));
  const end = idle.length + limit;
  for (const group of groups.latestPacked()) if (idle.push(group) === end) break;
  const timed = idle.map((group) => ({ group, activeMs: lastActiveMs(group) }));
  const latest = timed.length > limit ? timed.sort((a, b) => b.activeMs - a.activeMs).slice(0, limit) : timed;
  return [...busy, ...latest.map(({ group }) => group)];
}
