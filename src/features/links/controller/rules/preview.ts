/** Lets a check try out a sync's changes to the metadata, so that it meets the same refusals as the sync would. */
import { applyRecords } from '../../../../metadata/apply.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { controllerOf, type LinkController } from '../context.ts';
import type { SyncRound } from '../sync.ts';

/**
 * Returns the function with which a round commits its changes. In a check, it commits nothing and resolves with no records. Each decision
 * then sees a private image that has the link, and the records of the earlier decisions.
 */
export function committerOf({ context, link, purpose }: SyncRound): LinkController['commit'] {
  if (purpose !== 'check') return (decide, signal) => controllerOf(context).commit(decide, signal);
  let previewed: MetadataImage | undefined;
  return (decide, signal) =>
    controllerOf(context).commit((image, atMs, limitsOf) => {
      const before = previewed ?? applyRecords(image, image.index, [{ type: 'setLink', link }]).image;
      previewed = applyRecords(before, before.index, decide(before, atMs, limitsOf)).image;
      return [];
    }, signal);
}
