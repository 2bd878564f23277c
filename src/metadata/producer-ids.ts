/**
 * Keeps this cluster's producer ids apart from those of the clusters that it copies (ADR 50). After a switch, a producer may arrive
 * with an id of its old cluster. If a producer of this cluster has the same id, the batches of one can pass for duplicates of the other's.
 *
 * Kafka and Flotilla both count ids from about 0. So once a cluster has a link, it continues at a random, high id.
 */
import type { MetadataImage } from './image.ts';

/** The ids below this one are those that every cluster gives out. */
const FIRST_DISTINCT_ID = 2 ** 44;
/** The distance between the 2^32 ids at which a cluster may continue. The highest is about 2^52, far below the reserved ids. */
const START_STEP = 2 ** 20;

const withPromotions = new WeakMap<MetadataImage['topics'], boolean>();

/** Returns the first id of the next block of producer ids. `uint32` draws a random number. */
export function firstFreeProducerId(image: MetadataImage, uint32: () => number): number {
  const { nextProducerId, links } = image;
  if (nextProducerId >= FIRST_DISTINCT_ID) return nextProducerId;
  if (links === undefined && !hasPromotedTopics(image)) return nextProducerId;
  return FIRST_DISTINCT_ID + (uint32() >>> 0) * START_STEP;
}

/** Whether two producers may use this id here: one that got it from this cluster before its first link, and one that has moved here. */
export function mayBeSharedProducerId(image: MetadataImage, producerId: number): boolean {
  return producerId < FIRST_DISTINCT_ID && hasPromotedTopics(image);
}

function hasPromotedTopics({ topics }: MetadataImage): boolean {
  return withPromotions.getOrInsertComputed(topics, () => [...topics.values()].some(({ mirror }) => mirror?.promotion !== undefined));
}
