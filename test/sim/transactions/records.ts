/** The records of the transactional topics. A value begins with the record's id. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { TopicPartition } from './shape.ts';

const KEYS = 6;
const MAX_VALUE_BYTES = 150;
const text = new TextDecoder();

export interface Outgoing extends TopicPartition {
  readonly key: string;
  readonly value: string;
}

/** No two partitions of a topic share a key. */
export function drawRecord(random: SeededRandom, place: TopicPartition, id: string): Outgoing {
  return { ...place, key: `${place.partition}/${random.below(KEYS)}`, value: `${id} `.padEnd(random.below(MAX_VALUE_BYTES), '.') };
}

export function contentOf({ key, value }: { readonly key: Uint8Array | null; readonly value: Uint8Array | null }) {
  return { key: text.decode(key ?? undefined), id: text.decode(value ?? undefined).split(' ')[0] ?? '' };
}
