/** Splits a byte stream into lines. */
import { CARRIAGE_RETURN, LINE_FEED } from '../../platform/line-feeds.ts';
import { Failure } from '../failures.ts';

/** Longer lines are rejected, because no record can be that large (message.max.bytes is at most 64 MiB). */
export const MAX_LINE_BYTES = 96 * 2 ** 20;
/** The longest JSON line. A byte can take six characters in JSON, and no client sends records larger than 32 MiB. */
export const MAX_JSON_LINE_BYTES = 256 * 2 ** 20;

/**
 * Yields the lines of each chunk without their endings (LF or CR LF). A final line without an ending counts too, unless it is empty. The
 * bytes of a line are never overwritten.
 */
export async function* lineChunks(
  chunks: AsyncIterable<Uint8Array>,
  maxLineBytes: number = MAX_LINE_BYTES,
): AsyncGenerator<readonly Uint8Array[]> {
  let rest: Uint8Array[] = [];
  let restBytes = 0;
  for await (const chunk of chunks) {
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end = chunk.indexOf(LINE_FEED); end !== -1; end = chunk.indexOf(LINE_FEED, start)) {
      const line = join(rest, chunk.subarray(start, end));
      lines.push(line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line);
      rest = [];
      restBytes = 0;
      start = end + 1;
    }
    if (start < chunk.length) {
      rest.push(chunk.subarray(start));
      restBytes += chunk.length - start;
      if (restBytes > maxLineBytes)
        throw new Failure(`A line is longer than ${maxLineBytes} bytes. Check that the input has one record per line.`);
    }
    if (lines.length > 0) yield lines;
  }
  if (restBytes > 0) yield [join(rest, new Uint8Array())];
}

function join(parts: readonly Uint8Array[], last: Uint8Array): Uint8Array {
  return parts.length === 0 ? last : Buffer.concat([...parts, last]);
}
