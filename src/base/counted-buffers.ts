/**
 * Reference counts for the buffers that records arrive in, so that a broker frees them as soon as it is done. They live too long for V8's young
 * generation, and V8 would mark its whole heap after every 70 MB of them. docs/adr/0024-counted-buffers.md lists who holds a reference.
 *
 * Each function takes any view of a buffer, and ignores a buffer that is not counted. A missing {@link release} is harmless: the collector then frees
 * the buffer. A missing {@link retain} is a bug. Freeing detaches the buffer, so its views become empty and never show other bytes.
 */
import { assert } from './assert.ts';

/** Sockets count the buffers of messages from this size on. Smaller ones cost the collector less than counting does. */
export const MIN_COUNTED_BYTES = 8192;

const counts = new WeakMap<ArrayBufferLike, number>();

/** Starts to count a buffer that holds one received message and nothing else. The first reference belongs to the message's handler. */
export function countReferences(bytes: Uint8Array): void {
  counts.set(bytes.buffer, 1);
}

/** Keeps the buffer until a matching {@link release}. */
export function retain(bytes: Uint8Array): void {
  const count = counts.get(bytes.buffer);
  if (count === undefined) return;
  assert(count > 0, 'a buffer is not used after it was freed');
  counts.set(bytes.buffer, count + 1);
}

/** Gives up one reference. The last one frees the buffer. */
export function release(bytes: Uint8Array): void {
  const count = counts.get(bytes.buffer);
  if (count === undefined) return;
  assert(count > 0, 'a buffer is freed once');
  counts.set(bytes.buffer, count - 1);
  if (count === 1) (bytes.buffer as ArrayBuffer).transfer(0);
}

/** Leaves the buffer to the collector. For a holder that can't tell when it is done. */
export function pin(bytes: Uint8Array): void {
  assertNotFreed(bytes);
  counts.delete(bytes.buffer);
}

export function assertNotFreed(bytes: Uint8Array): void {
  assert(counts.get(bytes.buffer) !== 0, 'a buffer is not used after it was freed');
}
