/** The subject of a certificate as Java's `X500Principal.getName()` writes it (RFC 2253), so that Kafka's ACLs and mapping rules fit. */

interface Element {
  readonly tag: number;
  readonly content: Uint8Array;
  /** With its tag and length. */
  readonly whole: Uint8Array;
}

const KEYWORDS: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
};
const Tag = { utf8: 0x0c, printable: 0x13, teletex: 0x14, ia5: 0x16, general: 0x1b, bmp: 0x1e, version: 0xa0 } as const;
/** The serial number, the algorithm, the issuer and the dates stand before the subject. */
const SUBJECT_AT = 4;

/** `der`: a whole certificate. Undefined: the bytes are not DER, or the subject is empty. */
export function subjectOf(der: Uint8Array): string | undefined {
  try {
    const fields = elementsOf(first(first(der).content).content);
    const name = fields[SUBJECT_AT + (fields[0]?.tag === Tag.version ? 1 : 0)];
    const parts = name === undefined ? [] : elementsOf(name.content);
    const written = parts.map(({ content }) => elementsOf(content).map(attribute).join('+'));
    return written.reverse().join(',') || undefined;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function attribute({ content }: Element): string {
  const type = first(content);
  const value = first(content.subarray(type.whole.length));
  const oid = oidOf(type.content);
  const keyword = KEYWORDS[oid];
  const text = keyword === undefined ? undefined : textOf(value);
  if (text !== undefined) return `${keyword}=${escaped(text)}`;
  return `${keyword ?? oid}=#${Array.from(value.whole, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

/** Java 17 reads all of these as UTF-8, which gives different subjects the same name. Here each type is read in its own encoding. */
function textOf({ tag, content }: Element): string | undefined {
  if (tag === Tag.bmp) return decoded(content, 'utf-16be');
  if (tag === Tag.teletex) return decoded(content, 'utf-8') ?? Array.from(content, (byte) => String.fromCharCode(byte)).join('');
  return tag === Tag.utf8 || tag === Tag.printable || tag === Tag.ia5 || tag === Tag.general ? decoded(content, 'utf-8') : undefined;
}

function decoded(bytes: Uint8Array, encoding: string): string | undefined {
  try {
    return new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

function escaped(text: string): string {
  return text
    .replaceAll(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replaceAll(/^[ \r]+|[ \r]+$/g, (blanks) => blanks.replaceAll(/[ \r]/g, '\\$&'));
}

function oidOf(bytes: Uint8Array): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of bytes) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  const [joined = 0n, ...rest] = arcs;
  const top = joined < 80n ? joined / 40n : 2n;
  return [top, joined - top * 40n, ...rest].join('.');
}

function elementsOf(bytes: Uint8Array): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length; ) {
    const element = first(bytes.subarray(at));
    elements.push(element);
    at += element.whole.length;
  }
  return elements;
}

function first(bytes: Uint8Array): Element {
  const [tag = 0, short = 0] = bytes;
  const start = short < 0x80 ? 2 : 2 + short - 0x80;
  const end = start + (short < 0x80 ? short : bytes.subarray(2, start).reduce((length, byte) => length * 256 + byte, 0));
  // 0x80 is BER's "length unknown".
  if (short === 0x80 || end > bytes.length) throw new RangeError('not DER');
  return { tag, content: bytes.subarray(start, end), whole: bytes.subarray(0, end) };
}
