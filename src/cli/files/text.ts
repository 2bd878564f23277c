/** Decodes text files. They are UTF-8, unless a byte order mark names UTF-16, as Windows PowerShell and spreadsheets write it. */
import { isUtf8 } from 'node:buffer';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { Failure } from '../failures.ts';

/** The length of UTF-8's byte order mark, which is the longest one. */
const MARK_BYTES = 3;

/** Ends the message about a text with NUL. UTF-16 without a mark is often valid UTF-8, so decoding does not refuse it. */
export const HAS_NUL = 'has NUL characters, as binary data and UTF-16 without a byte order mark do. Save the file as UTF-8.';

/** Decodes a whole file. `name` is its name in errors. @throws Failure if it is not text in its encoding */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const place = encoding === 'utf-8' ? `${name}, line ${firstInvalidLine(bytes)},` : name;
    throw new Failure(`${place} is not ${encoding.toUpperCase()} text. Save the file as UTF-8.`);
  }
  if (text.includes('\0')) throw new Failure(`${name} ${HAS_NUL}`);
  return text;
}

/** Returns the number of the first line that is not UTF-8. */
function firstInvalidLine(bytes: Uint8Array): number {
  const lines = Buffer.from(bytes).toString('latin1').split('\n');
  return lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1'))) + 1;
}

/**
 * Converts a stream to UTF-8 and drops its byte order mark. UTF-8 is not checked here, so that the reader can name the invalid line.
 * @throws Failure for invalid UTF-16
 */
export async function* recodeToUtf8(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const stream = withWholeMark(chunks);
  const { value: start = Buffer.alloc(0) } = await stream.next();
  const encoding = getBOMEncoding(start);
  try {
    if (encoding === null || encoding === 'utf-8') {
      yield start.subarray(encoding === null ? 0 : MARK_BYTES);
      return yield* stream;
    }
    const recode = recoder(encoding);
    yield recode(start);
    for await (const chunk of stream) yield recode(chunk);
    yield recode();
  } finally {
    await stream.return(undefined);
  }
}

/** Joins the first chunks, so that a byte order mark is not split. A shorter line, as a user types it, does not wait for more. */
async function* withWholeMark(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, undefined> {
  let start: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (start === undefined) yield chunk;
    else {
      start = Buffer.concat([start, chunk]);
      if (start.length < MARK_BYTES && !start.includes('\n')) continue;
      yield start;
      start = undefined;
    }
  }
  if (start !== undefined) yield start;
}

/** Returns a function that converts each chunk to UTF-8. Call it without a chunk at the end. */
function recoder(encoding: string): (chunk?: Uint8Array) => Buffer {
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (chunk) => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw new Failure(`The input starts as ${encoding.toUpperCase()} text, but is invalid from here on. Save the file as UTF-8.`);
    }
  };
}
