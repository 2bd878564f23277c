/** A deleted topic leaves a tombstone in the metadata, which names the folders that may still have its objects. */
import { must } from '../base/assert.ts';
import type { MetadataImage, TopicImage } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { TopicFolder } from '../metadata/restores.ts';
import { topicFolder } from './keys.ts';

/** All folders that may have objects of the topic. */
export function foldersOf({ clusterId }: MetadataImage, { topicId, source }: TopicImage): TopicFolder[] {
  return [{ origin: '', path: topicFolder(must(clusterId, 'a cluster with topics has an id'), topicId) }, ...(source?.folders ?? [])];
}

/** Returns the metadata records that leave a tombstone for a topic that is being deleted. For a cluster that has a store. */
export function tombstoneRecords(image: MetadataImage, topic: TopicImage, atMs: number): MetadataRecord[] {
  const { topicId, name, source } = topic;
  return [
    {
      type: 'setTombstone',
      tombstone: { topicId, name, atMs, isPurging: false, folders: foldersOf(image, topic), ...(source && { source }) },
    },
  ];
}
