/** The line ends of the records that users send as a file. */

export const LINE_FEED = 0x0a;
export const CARRIAGE_RETURN = 0x0d;

/**
 * Replaces carriage returns with line feeds if the first line ends with a lone carriage return, as in files from Excel on a Mac. In any
 * other file, they are kept.
 */
export async function* withLineFeeds(chunks: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<Buffer> {
  let hasReturns: boolean | undefined;
  /** Whether the first line has ended with a carriage return, and the byte after it has not come yet. */
  let isAfterReturn = false;
  for await (const chunk of chunks) {
    if (hasReturns !== undefined) {
      yield hasReturns ? swapped(chunk) : chunk;
      continue;
    }
    const end: number = isAfterReturn ? 0 : chunk.findIndex((byte) => byte === LINE_FEED || byte === CARRIAGE_RETURN);
    const next = end < 0 ? undefined : chunk.subarray(end).find((byte) => byte !== CARRIAGE_RETURN);
    if (next === undefined) {
      isAfterReturn = end >= 0;
      yield end < 0 ? chunk : chunk.subarray(0, end);
      continue;
    }
    hasReturns = next !== LINE_FEED;
    const whole = isAfterReturn ? Buffer.concat([Buffer.of(CARRIAGE_RETURN), chunk]) : chunk;
    yield hasReturns ? swapped(whole) : whole;
  }
  if (hasReturns === undefined && isAfterReturn) yield Buffer.of(LINE_FEED);
}

function swapped(chunk: Buffer): Buffer {
  return chunk.map((byte) => (byte === CARRIAGE_RETURN ? LINE_FEED : byte)) as Buffer;
}
