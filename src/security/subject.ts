/** The subject of a certificate as Java's `X500Principal.getName()` writes it (RFC 2253), so that Kafka's ACLs and mapping rules fit. */

import { childAt, childrenOf, type DerElement, oidOf, readDer } from '../base/der.ts';
import { TextDecoder } from '../base/text-codecs.ts';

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
/** The subject's index among a certificate's fields, without the optional version. It follows the serial, algorithm, issuer and dates. */
const SUBJECT_AT = 4;

/** Returns the subject of a DER-encoded certificate, or undefined if the bytes are not DER or the subject is empty. */
export function readSubject(der: Uint8Array): string | undefined {
  try {
    const fields = childAt(readDer(der), 0);
    const name = childAt(fields, SUBJECT_AT + (childAt(fields, 0).tag === Tag.version ? 1 : 0));
    const written = childrenOf(name).map((part) => childrenOf(part).map(attribute).join('+'));
    return written.reverse().join(',') || undefined;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function attribute(pair: DerElement): string {
  const oid = oidOf(childAt(pair, 0));
  const value = childAt(pair, 1);
  const keyword = KEYWORDS[oid];
  const text = keyword === undefined ? undefined : decodeText(value);
  if (text !== undefined) return `${keyword}=${escaped(text)}`;
  return `${keyword ?? oid}=#${value.whole.toHex()}`;
}

/**
 * Decodes a DER string in the encoding of its type. This differs from Java 17, which reads all types as UTF-8 and so can give different
 * subjects the same name.
 */
function decodeText({ tag, content }: DerElement): string | undefined {
  if (tag === Tag.bmp) return decode('utf-16be', content);
  if (tag === Tag.teletex) return decode('utf-8', content) ?? Array.from(content, (byte) => String.fromCharCode(byte)).join('');
  return tag === Tag.utf8 || tag === Tag.printable || tag === Tag.ia5 || tag === Tag.general ? decode('utf-8', content) : undefined;
}

/** Returns undefined for invalid bytes. */
function decode(encoding: string, bytes: Uint8Array): string | undefined {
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
