/**
 * Decodes text files: UTF-8 with or without a byte order mark, or UTF-16, which Windows PowerShell and spreadsheets ("Unicode text") write.
 */
import { Failure } from '../failures.ts';

export type TextEncodingName = 'utf-8' | 'utf-16le' | 'utf-16be';

/**
 * Detects the encoding from the first bytes, and returns it with the length of the byte order mark. UTF-16 without a mark is recognized by
 * the NUL next to each ASCII character. `start` needs at most 4 bytes.
 */
export function encodingOf(start: Uint8Array): { readonly encoding: TextEncodingName; readonly mark: number } {
  const [a, b, c, d] = start;
  if (a === 0xef && b === 0xbb && c === 0xbf) return { encoding: 'utf-8', mark: 3 };
  if (a === 0xff && b === 0xfe) return { encoding: 'utf-16le', mark: 2 };
  if (a === 0xfe && b === 0xff) return { encoding: 'utf-16be', mark: 2 };
  if (isAscii(a) && b === 0 && isAscii(c) && d === 0) return { encoding: 'utf-16le', mark: 0 };
  if (a === 0 && isAscii(b) && c === 0 && isAscii(d)) return { encoding: 'utf-16be', mark: 0 };
  return { encoding: 'utf-8', mark: 0 };
}

/** Reports whether the byte is printable ASCII, a tab or a line ending. */
function isAscii(byte = 0): boolean {
  return (byte >= 0x20 && byte < 0x7f) || byte === 0x09 || byte === 0x0a || byte === 0x0d;
}

/** Decodes a whole file. `name` is its name in errors. @throws Failure if it is neither UTF-8 nor UTF-16, with the line number if known */
export function decodeText(bytes: Uint8Array, name: string): string {
  const { encoding, mark } = encodingOf(bytes);
  const text = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  try {
    return text.decode(bytes.subarray(mark));
  } catch {
    throw new Failure(`${name}${lineOfDamage(bytes, encoding)} is not ${encoding.toUpperCase()} text. Save the file as UTF-8.`);
  }
}

/**
 * Converts a stream to UTF-8 and drops its byte order mark. Anything that is not UTF-16 passes through unchanged, since it may be binary.
 * @throws Failure for invalid UTF-16
 */
export async function* recodeToUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let start: Uint8Array | undefined = new Uint8Array();
  let recode: (chunk?: Uint8Array) => Uint8Array = (chunk = new Uint8Array()) => chunk;
  const begun = (bytes: Uint8Array): Uint8Array => {
    const { encoding, mark } = encodingOf(bytes);
    if (encoding !== 'utf-8') recode = recoder(encoding);
    start = undefined;
    return recode(bytes.subarray(mark));
  };
  for await (const chunk of chunks) {
    if (start === undefined) yield recode(chunk);
    else {
      start = start.length === 0 ? chunk : Buffer.concat([start, chunk]);
      if (canDetectEncoding(start)) yield begun(start);
    }
  }
  if (start !== undefined) yield begun(start);
  yield recode();
}

/** Reports whether there are enough bytes for {@link encodingOf} to give its final answer. */
function canDetectEncoding(start: Uint8Array): boolean {
  const [a, b] = start;
  if (a === 0xef && b === 0xbb) return start.length >= 3;
  const oneIsNul = (a === 0) !== (b === 0);
  return start.length >= (oneIsNul ? 4 : 2);
}

/** Returns a function that converts each chunk to UTF-8. Call it without a chunk at the end. */
function recoder(encoding: TextEncodingName): (chunk?: Uint8Array) => Uint8Array {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  return (chunk) => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw new Failure(`The input starts as ${encoding.toUpperCase()} text, but is invalid from here on. Save the file as UTF-8.`);
    }
  };
}

/** Returns the first line that does not decode, as a message fragment such as `, line 3,`. */
function lineOfDamage(bytes: Uint8Array, encoding: TextEncodingName): string {
  if (encoding !== 'utf-8') return '';
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let line = 1;
  for (let start = 0; start < bytes.length; line++) {
    const end = bytes.indexOf(0x0a, start);
    const stop = end === -1 ? bytes.length : end + 1;
    try {
      decoder.decode(bytes.subarray(start, stop));
    } catch {
      return `, line ${line},`;
    }
    start = stop;
  }
  return '';
}
