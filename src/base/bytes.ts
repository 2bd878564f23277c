/** Bytes of all parts together. */
export function lengthOf(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (const part of parts) length += part.length;
  return length;
}

/** The parts as one. A single part is returned itself, not a copy. */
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

const digitsOf: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** Two lower-case digits a byte. */
export function hex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += digitsOf[byte];
  return text;
}

/** Bytes of their own, which nothing else changes or keeps in memory: `slice()` of a Buffer is a view of the same ones. */
export function copyOf(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Uint8Array(bytes);
}

/** Zeros that start on a page of memory, so that a disk can take them without a copy. V8 maps whole pages for a buffer that is resizable. */
export function pageAligned(length: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }), 0, length);
}

/** Whether the bytes start where a buffer from {@link pageAligned} starts. */
export function isPageAligned({ buffer, byteOffset }: Uint8Array): boolean {
  return byteOffset === 0 && buffer instanceof ArrayBuffer && buffer.resizable;
}
