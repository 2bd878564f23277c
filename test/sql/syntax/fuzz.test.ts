import { expect, test } from 'vitest';
import { SqlError } from '../../../src/sql/errors.ts';
import { KEYWORDS, tokensOf } from '../../../src/sql/syntax/lexer.ts';
import { parseStatement, splitScript } from '../../../src/sql/syntax/parser.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { QUERIES, STATEMENTS } from './examples.ts';
import { withoutPlaces } from './trees.ts';

const EXAMPLES = [...STATEMENTS, ...QUERIES].map(([text]) => tokensOf(text).map((token) => token.text));
const ODD = ["'", '`', '"', '/*', '*/', '--', '\n', ';', '’', '\ud800', '$', `\${a}`, `'\${a}'`, '1e', '.5', '-', '::', '__proto__'];
const SOUPS = [KEYWORDS, EXAMPLES.flat(), ODD];

function scriptOf(random: SeededRandom): string {
  const token = () => random.pick(random.pick(SOUPS));
  const tokens = random.chance(0.2) ? Array.from({ length: random.below(12) }, token) : [...random.pick(EXAMPLES)];
  for (let edits = random.below(3); edits > 0; edits--) {
    tokens.splice(random.below(tokens.length + 1), random.below(2), ...Array.from({ length: random.below(3) }, token));
  }
  return tokens.map((text) => (random.chance(0.95) ? `${text} ` : text)).join('');
}

test.each(seeds([1], 2))('any text gives a tree that its own text gives again, or a refusal with a place (seed %i)', (seed) => {
  const random = new SeededRandom(seed);
  const counts = { parsed: 0, refused: 0 };
  for (let round = 0; round < 500; round++) {
    const script = scriptOf(random);
    const variables = new Map([['a', random.pick(random.pick(SOUPS))]]);
    for (const place of splitScript(script)) {
      let statement: ReturnType<typeof parseStatement>;
      try {
        statement = parseStatement(script, { place, variables });
      } catch (error) {
        const marked = error instanceof SqlError ? error.place : undefined;
        const isInside = marked !== undefined && place.start <= marked.start && marked.start <= marked.end && marked.end <= place.end;
        expect(isInside, `${script}: ${error}`).toBe(true);
        counts.refused++;
        continue;
      }
      expect(withoutPlaces(parseStatement(statement.text)), script).toEqual(withoutPlaces(statement));
      counts.parsed++;
    }
  }
  expect(Math.min(counts.parsed, counts.refused)).toBeGreaterThan(50);
});
