/**
 * A cursor: a direction, and a place in each partition. It is `n` (newer) or `o` (older), the start of the topic's id, and `partition-offset`
 * for each partition, all joined by dots. The place lies just before that offset.
 */
import { FlotillaError } from '../../../base/errors.ts';

export interface Cursor {
  readonly isBackward: boolean;
  readonly offsets: ReadonlyMap<number, number>;
}

const CURSOR = /^[no]\.[\da-f]{8}(?:\.\d{1,9}-\d{1,15})*$/;
/** More than ten thousand partitions take. */
const MAX_LENGTH = 300_000;

export function writeCursor(topicId: string, { isBackward, offsets }: Cursor): string {
  return [isBackward ? 'o' : 'n', topicId.slice(0, 8), ...Array.from(offsets, (place) => place.join('-'))].join('.');
}

/** Errors: INVALID_REQUEST. */
export function readCursor(topicId: string, text: string): Cursor {
  if (text.length > MAX_LENGTH || !CURSOR.test(text))
    throw new FlotillaError('INVALID_REQUEST', 'The cursor is damaged. Give it exactly as an answer had it.');
  const [direction, id, ...places] = text.split('.');
  if (id !== topicId.slice(0, 8))
    throw new FlotillaError('INVALID_REQUEST', 'The cursor is of another topic, or the topic was deleted and created again. Start anew.');
  return { isBackward: direction === 'o', offsets: new Map(places.map((place) => place.split('-').map(Number) as [number, number])) };
}
