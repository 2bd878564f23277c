/** Measures and cuts text by the columns that it takes on a terminal. The text has no control characters. */

const ASCII = /^[ -~]*$/;
/** A character with the marks and modifiers that are drawn on it. */
const GLYPH = /.[\p{Mn}\p{Me}\p{Emoji_Modifier}\u1160-\u11ff]*/gsu;
/** Matches characters that take two columns: Unicode's East Asian widths W and F. */
const WIDE =
  /^[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]/u;
/** Matches emoji, which take two columns. A regional indicator is excluded, because two of them make one flag. */
const EMOJI = /^(?:(?!\p{RI})\p{Emoji_Presentation}|.\ufe0f)/u;

const glyphWidth = (glyph: string) => (WIDE.test(glyph) || EMOJI.test(glyph) ? 2 : 1);

export function widthOf(text: string): number {
  if (ASCII.test(text)) return text.length;
  let width = 0;
  for (const [glyph] of text.matchAll(GLYPH)) width += glyphWidth(glyph);
  return width;
}

/** Wraps the text to `width`, and yields at least one line. With `atSpaces`, a line ends after its last space if it has one. */
export function* wrapText(text: string, width: number, atSpaces = true): Generator<string, undefined> {
  let start = 0;
  let used = 0;
  for (const { 0: glyph, index } of text.matchAll(GLYPH)) {
    while (used > 0 && used + glyphWidth(glyph) > width) {
      const line = text.slice(start, index);
      const length = (atSpaces && line.lastIndexOf(' ') + 1) || line.length;
      yield line.slice(0, length);
      start = start + length;
      used = widthOf(line.slice(length));
    }
    used += glyphWidth(glyph);
  }
  yield text.slice(start);
}

/** Ends the text with … if it is too wide. */
export function shorten(text: string, width: number): string {
  return widthOf(text) <= width ? text : `${wrapText(text, width - 1, false).next().value}…`;
}
