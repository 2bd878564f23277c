/** Reads DER, the encoding of certificates and keystores. The functions throw a RangeError for invalid DER. */

export interface DerElement {
  readonly tag: number;
  readonly content: Uint8Array;
  /** The entire element, including its tag and length. */
  readonly whole: Uint8Array;
}

/** Reads the element at the start of `bytes`. */
export function readDer(bytes: Uint8Array): DerElement {
  const [tag = 0, short = 0] = bytes;
  const start = short < 0x80 ? 2 : 2 + short - 0x80;
  const end = start + (short < 0x80 ? short : unsignedOf(bytes.subarray(2, start)));
  // Refuse the length byte 0x80, which is BER's indefinite length and not allowed in DER.
  if (short === 0x80 || end > bytes.length) throw new RangeError('The data is not DER.');
  return { tag, content: bytes.subarray(start, end), whole: bytes.subarray(0, end) };
}

export function childrenOf({ content }: DerElement): DerElement[] {
  const children: DerElement[] = [];
  for (let at = 0; at < content.length;) {
    const child = readDer(content.subarray(at));
    children.push(child);
    at += child.whole.length;
  }
  return children;
}

/** Descends from `element`, taking the child at each index in `path`. */
export function childAt(element: DerElement, ...path: readonly number[]): DerElement {
  return path.reduce((parent, index) => {
    const child = childrenOf(parent)[index];
    if (child === undefined) throw new RangeError('A DER element is missing.');
    return child;
  }, element);
}

/** Returns an object identifier in dotted form, such as `2.5.4.3`. */
export function oidOf({ content }: DerElement): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of content) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  const [joined = 0n, ...rest] = arcs;
  const top = joined < 80n ? joined / 40n : 2n;
  return [top, joined - top * 40n, ...rest].join('.');
}

function unsignedOf(bytes: Uint8Array): number {
  return bytes.reduce((number, byte) => number * 256 + byte, 0);
}
