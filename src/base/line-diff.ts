/** The lines that differ between two texts, as `diff` shows them. */

/** Unchanged lines that are shown around a change. */
const CONTEXT = 3;
/** The most pairs of lines to compare. Above it, everything between the common prefix and the common suffix counts as changed. */
const MAX_PAIRS = 16_000_000;

/** Each returned line begins with `-`, `+` or a space, and `…` stands for omitted unchanged lines. Equal texts give an empty list. */
export function lineDiff(before: readonly string[], after: readonly string[]): string[] {
  const lines = allLines(before, after);
  const isChanged = (line: string) => !line.startsWith(' ');
  if (!lines.some(isChanged)) return [];
  const isShown = lines.map((_, at) => lines.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(isChanged));
  return lines.flatMap((line, at) => (isShown[at] ? [line] : at === 0 || isShown[at - 1] ? ['…'] : []));
}

function allLines(before: readonly string[], after: readonly string[]): string[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const same = (line: string) => ` ${line}`;
  const middle = changes(before.slice(head, before.length - tail), after.slice(head, after.length - tail));
  return [...before.slice(0, head).map(same), ...middle, ...before.slice(before.length - tail).map(same)];
}

/** Computes the changes from the longest common subsequence. */
function changes(before: readonly string[], after: readonly string[]): string[] {
  if (before.length * after.length > MAX_PAIRS) return [...before.map((line) => `-${line}`), ...after.map((line) => `+${line}`)];
  const width = after.length + 1;
  const common = new Uint16Array((before.length + 1) * width);
  const from = (i: number, j: number) => common[i * width + j] ?? 0;
  for (let i = before.length - 1; i >= 0; i--) {
    for (let j = after.length - 1; j >= 0; j--)
      common[i * width + j] = before[i] === after[j] ? from(i + 1, j + 1) + 1 : Math.max(from(i + 1, j), from(i, j + 1));
  }
  const lines: string[] = [];
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    if (before[i] === after[j]) {
      lines.push(` ${before[i++]}`);
      j++;
    } else if (j === after.length || (i < before.length && from(i + 1, j) >= from(i, j + 1))) lines.push(`-${before[i++]}`);
    else lines.push(`+${after[j++]}`);
  }
  return lines;
}
