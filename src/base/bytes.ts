/** Returns the total length of the parts in bytes. */
export function lengthOf(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (const part of parts) length += part.length;
  return length;
}

/** Concatenates the parts. A single part is returned without a copy. */
export function concat(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1 && parts[0] !== undefined) return parts[0];
  const bytes = new Uint8Array(lengthOf(parts));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Returns a copy that shares no memory with the input. `slice()` is not enough, because on a Buffer it returns a view. */
export function copyOf(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Uint8Array(bytes);
}

/** Returns views of the bytes from `start` to `end` of the buffers, counted as if they stood back to back. */
export function rangeOf(buffers: readonly Uint8Array[], start: number, end: number): Uint8Array[] {
  const parts: Uint8Array[] = [];
  let at = 0;
  for (const buffer of buffers) {
    if (at >= end) break;
    const part = buffer.subarray(Math.max(0, start - at), end - at);
    if (part.length > 0) parts.push(part);
    at += buffer.length;
  }
  return parts;
}

/** The size of a page of memory, and the alignment that a write needs to bypass the page cache. */
export const PAGE_BYTES = 4096;

/**
 * Returns a zero-filled buffer that starts on a memory page, so that a disk can write it without a copy. V8 maps whole pages for a
 * resizable buffer.
 */
export function pageAligned(length: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }), 0, length);
}

/** Whether the bytes start where a buffer from {@link pageAligned} starts. */
export function isPageAligned({ buffer, byteOffset }: Uint8Array): boolean {
  return byteOffset === 0 && buffer instanceof ArrayBuffer && buffer.resizable;
}

/** Whether both hold the same bytes. Undefined counts as empty. */
export function isSameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === b) return true;
  const length = a?.length ?? 0;
  if (length !== (b?.length ?? 0)) return false;
  for (let at = 0; at < length; at++) if (a?.[at] !== b?.[at]) return false;
  return true;
}
