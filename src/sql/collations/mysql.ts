/** The collations of MySQL and MariaDB that SQL has. */
import { rankedText } from '../expressions/code-points.ts';
import type { TextRules } from './text-rules.ts';
import { WeightTable } from './weight-table.ts';
import { GENERAL } from './weights/general.ts';
import { SWEDISH } from './weights/swedish.ts';
import { UCA_400 } from './weights/uca-400.ts';
import { UCA_520 } from './weights/uca-520.ts';
import { UCA_900 } from './weights/uca-900.ts';
import { UCA_1400 } from './weights/uca-1400.ts';

const UNICODE = '(?:utf8(?:mb[34])?|utf16|utf32|ucs2)';

/** Each collation's names, with the function that builds its rules. */
const COLLATIONS: readonly (readonly [RegExp, () => TextRules])[] = [
  [/^utf8mb4_(?:0900|nopad)_bin$/, () => ({})],
  [/^utf8mb4_0900_ai_ci$/, () => weighted(UCA_900, false)],
  [new RegExp(`^${UNICODE}_uca1400_ai_ci$`), () => weighted(UCA_1400, true)],
  [new RegExp(`^${UNICODE}_unicode_520_ci$`), () => weighted(UCA_520, true)],
  [new RegExp(`^${UNICODE}_unicode_ci$`), () => weighted(UCA_400, true)],
  [new RegExp(`^(?:${UNICODE}|ascii)_general_ci$`), () => weighted(GENERAL, true)],
  [/^latin1_swedish_ci$/, () => weighted(SWEDISH, true)],
  [new RegExp(`^(?:${UNICODE}|ascii)_bin$`), () => ({ identity: withoutPadding, sortKey: (text) => padded(rankedText(text), ' ') })],
  // The other character sets have their own order of bytes.
  [/(?<!_nopad)_bin$/, () => ({ identity: withoutPadding, lacks: 'order' })],
];

const built = new Map<RegExp, TextRules>();

/** Returns undefined if SQL does not have the collation. Names that differ only in their character set get the same object. */
export function mysqlCollation(name: string): TextRules | undefined {
  const [names, build] = COLLATIONS.find(([each]) => each.test(name)) ?? [];
  if (names === undefined || build === undefined) return undefined;
  return built.getOrInsertComputed(names, build);
}

/** Returns the text without the spaces at its end. */
export function withoutPadding(text: string, space = ' '): string {
  let end = text.length;
  while (text[end - 1] === space) end--;
  return text.slice(0, end);
}

function weighted(weights: string, isPadded: boolean): TextRules {
  const table = new WeightTable(weights);
  const weightsOf = (text: string) => table.weightsOf(text);
  const fold = (text: string) => table.fold(text);
  if (!isPadded) return { identity: weightsOf, sortKey: weightsOf, fold };
  const space = weightsOf(' ');
  return { identity: (text) => withoutPadding(weightsOf(text), space), sortKey: (text) => padded(weightsOf(text), space), fold };
}

/**
 * Returns a key that sorts as though the weights went on with spaces for ever, so that `a\t` comes before `a`. Each space is followed by
 * a digit that says whether the next other weight is lower (0) or higher (2). The key ends with a space and 1.
 */
function padded(weights: string, space: string): string {
  let key = '';
  let spaces = 0;
  for (let at = 0; at < weights.length; at++) {
    const weight = weights[at] as string;
    if (weight === space) {
      spaces++;
      continue;
    }
    key += `${space}${weight < space ? 0 : 2}`.repeat(spaces) + weight;
    spaces = 0;
  }
  return `${key}${space}1`;
}
