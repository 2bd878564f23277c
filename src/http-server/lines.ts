/** Splits a request body of any length into lines. */

import { isUtf8 } from 'node:buffer';
import { FlotillaError } from '../base/errors.ts';
import { LINE_FEED, withLineFeeds } from '../platform/line-feeds.ts';

const MAX_LINE_BYTES = 4 * 1024 * 1024;
/** A large chunk is split in slices of this size, so that it does not block the event loop. */
const SLICE_BYTES = 256 * 1024;

/**
 * Yields the complete lines of each chunk, without their line feeds. The last line is whatever follows the last line end, so it may be
 * empty. {@link withLineFeeds} says when a carriage return ends a line.
 * @throws INVALID_REQUEST or MESSAGE_TOO_LARGE, after all lines before the invalid one have been yielded.
 */
export async function* splitLines(body: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<string[]> {
  const chunks = withLineFeeds(body);
  let held: Buffer[] = [];
  let heldBytes = 0;
  let count = 0;
  function* split(bytes: Buffer): Generator<string[]> {
    if (count === 0 && /^(?:fffe|feff)$/.test(bytes.toString('hex', 0, 2)))
      throw new FlotillaError('INVALID_REQUEST', 'The body is UTF-16. Send it as UTF-8.');
    const lines = bytes.toString().split('\n');
    if (count === 0) lines[0] = lines[0]?.replace(/^\ufeff/, '') ?? '';
    const wrong = isUtf8(bytes)
      ? -1
      : bytes
          .toString('latin1')
          .split('\n')
          .findIndex((line) => !isUtf8(Buffer.from(line, 'latin1')));
    yield wrong < 0 ? lines : lines.slice(0, wrong);
    if (wrong >= 0) throw new FlotillaError('INVALID_REQUEST', `Line ${count + wrong + 1} is not valid UTF-8. Send the body as UTF-8.`);
    count += lines.length;
  }
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += SLICE_BYTES) {
      const slice = chunk.subarray(at, at + SLICE_BYTES);
      const end = slice.lastIndexOf(LINE_FEED);
      if (heldBytes + (end < 0 ? slice.length : slice.indexOf(LINE_FEED)) > MAX_LINE_BYTES)
        throw new FlotillaError(
          'MESSAGE_TOO_LARGE',
          `Line ${count + 1} has more than ${MAX_LINE_BYTES} bytes. Put each record on its own line.`,
        );
      if (end >= 0) {
        yield* split(Buffer.concat([...held, slice.subarray(0, end)]));
        held = [];
        heldBytes = 0;
      }
      // Join the pieces periodically, because a client may send one byte at a time.
      if (held.length >= 1_024) held = [Buffer.concat(held)];
      held.push(slice.subarray(end + 1));
      heldBytes += slice.length - end - 1;
    }
  }
  yield* split(Buffer.concat(held));
}
