/** The lines that differ between two texts, as `diff` shows them. */
import { diffArrays } from 'diff';

/** Unchanged lines that are shown around a change. */
const CONTEXT = 3;
/** The search takes time quadratic in the number of changed lines. With more than this many, all lines count as changed. */
const MAX_CHANGED_LINES = 4_000;

/** Each returned line begins with `-`, `+` or a space, and `…` stands for omitted unchanged lines. Equal texts give an empty list. */
export function lineDiff(before: readonly string[], after: readonly string[]): string[] {
  const lines = allLines(before, after);
  const isChanged = (line: string) => !line.startsWith(' ');
  if (!lines.some(isChanged)) return [];
  const isShown = lines.map((_, at) => lines.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(isChanged));
  return lines.flatMap((line, at) => (isShown[at] ? [line] : at === 0 || isShown[at - 1] ? ['…'] : []));
}

function allLines(before: readonly string[], after: readonly string[]): string[] {
  const signed = (sign: string, lines: readonly string[]) => lines.map((line) => sign + line);
  const changes = diffArrays([...before], [...after], { maxEditLength: MAX_CHANGED_LINES });
  if (changes === undefined) return [...signed('-', before), ...signed('+', after)];
  return changes.flatMap(({ added, removed, value }) => signed(added ? '+' : removed ? '-' : ' ', value));
}
