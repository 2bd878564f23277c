/** Splits a file of text into lines. */

import { DataError } from '../../api/errors.ts';
import { markedEncoding } from '../../api/text.ts';

const MAX_LINE = 64 << 20;
const NO_TEXT = { '504b0304': 'a ZIP archive or an Excel workbook', d0cf11e0: 'an Excel workbook', '1f8b': 'compressed with gzip' };

export function encodingOf(head: Uint8Array, fallback: string): string {
  const start = head.subarray(0, 4).toHex();
  const [, kind] = Object.entries(NO_TEXT).find(([magic]) => start.startsWith(magic)) ?? [];
  if (kind !== undefined) throw new DataError(`The file is ${kind}. Save it as CSV, JSON or XML.`);
  return markedEncoding(head) ?? fallback;
}

export async function* linesOf(chunks: AsyncIterable<Uint8Array>, encoding: string): AsyncGenerator<string[]> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Uint8Array) => {
    let text: string;
    try {
      text = decoder.decode(chunk, { stream: chunk !== undefined });
    } catch {
      throw new DataError(
        `The file is not text in ${decoder.encoding}. Save it as UTF-8, or set file.charset, for example to windows-1252.`,
      );
    }
    // Refuses NUL, the sign of UTF-16 without a byte order mark. Such a file is often valid UTF-8, so decoding does not detect it.
    if (text.includes('\0')) throw new DataError('The file has the character NUL. Remove it, or set file.charset if the file is UTF-16.');
    return text;
  };
  let rest = '';
  let endsInCr = false;
  for await (const chunk of chunks) {
    const text: string = decode(chunk);
    const lines = (endsInCr && text.startsWith('\n') ? text.slice(1) : text).split(/\r\n?|\n/);
    endsInCr = text.endsWith('\r');
    lines[0] = rest + lines[0];
    rest = lines.pop() as string;
    if (rest.length > MAX_LINE) throw new DataError(`A line has more than ${MAX_LINE} characters. Put each record on a line of its own.`);
    yield lines;
  }
  rest += decode();
  if (rest !== '') yield [rest];
}
