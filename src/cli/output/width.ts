/** Measures and cuts text by the columns that it takes on a terminal. */
import { createRequire } from 'node:module';
import { stripVTControlCharacters } from 'node:util';

const require = createRequire(import.meta.url);
const NOT_ASCII = /[^ -~]/;

let stringWidth: typeof import('string-width').default | undefined;
let segmenter: Intl.Segmenter | undefined;

/** Colours take no columns. */
export function widthOf(text: string): number {
  const plain = stripVTControlCharacters(text);
  if (!NOT_ASCII.test(plain)) return plain.length;
  // Loading the package takes 100 ms, which a command that prints only ASCII should not pay.
  stringWidth ??= (require('string-width') as typeof import('string-width')).default;
  return stringWidth(plain);
}

/** Wraps the text to `width`, and yields at least one line. With `atSpaces`, a line ends after its last space if it has one. */
export function* wrapText(text: string, width: number, atSpaces = true): Generator<string, undefined> {
  if (widthOf(text) <= width) {
    yield text;
    return;
  }
  segmenter ??= new Intl.Segmenter();
  let start = 0;
  let used = 0;
  for (const { segment, index } of segmenter.segment(text)) {
    const glyphWidth = widthOf(segment);
    while (used > 0 && used + glyphWidth > width) {
      const line = text.slice(start, index);
      const length = (atSpaces && line.lastIndexOf(' ') + 1) || line.length;
      yield line.slice(0, length);
      start = start + length;
      used = widthOf(line.slice(length));
    }
    used += glyphWidth;
  }
  yield text.slice(start);
}

/** Ends the text with … if it is too wide. */
export function shorten(text: string, width: number): string {
  return widthOf(text) <= width ? text : `${wrapText(text, width - 1, false).next().value}…`;
}
