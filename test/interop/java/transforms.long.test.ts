/** Compares the transforms, and Java's patterns, dates and numbers, with the originals in one JVM. It needs no broker. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { DataError } from '../../../src/connect/api/errors.ts';
import { compilePattern, compileRenaming } from '../../../src/connect/api/pattern.ts';
import type { ConnectRecord } from '../../../src/connect/api/record.ts';
import { transforms } from '../../../src/connect/transforms/index.ts';
import { compileDatePattern, datePatternProblem, formatDate } from '../../../src/java/date-format.ts';
import { parseDate } from '../../../src/java/date-parse.ts';
import { doubleText, floatText, parseFloating } from '../../../src/java/numbers.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { configured, NOW_MS, problemsOf } from '../../connect/transforms/configured.ts';
import { SEED } from '../../seeds.ts';
import { askTransforms } from './transforms/ask.ts';
import { type Answer, DIFFERENCES } from './transforms/differences.ts';
import { comparable, encodeRecord } from './transforms/encoding.ts';
import { damaged, randomDatePattern, randomMatch, randomTime } from './transforms/random-patterns.ts';
import { type Case, RandomRecords } from './transforms/random-records.ts';

const random = new SeededRandom(SEED);
const times = <Item>(count: number, make: () => Item) => Array.from({ length: count }, make);
/** Debezium's other transforms have tests of their own. */
const compared = transforms.filter(({ classes }) => /^org\.apache\.|ExtractNewRecordState$/.test(classes?.[0] ?? ''));
const classes = compared.map((each) => each.classes?.[0] ?? '');
const records = new RandomRecords(random.fork());
const cases = classes.flatMap((name) => times(/Cast|Converter|State/.test(name) ? 2_000 : 400, () => records.case(name)));
const matches = [
  ...times(5_000, () => randomMatch(random)).flat(),
  { pattern: String.raw`.*(?<=\x{1F600})`, replacement: '<$0>', text: 'a😀' },
  { pattern: '.*(?<=a.{0,2})', replacement: '<$0>', text: 'a😀😀' },
];
/** Whether Java's meaning of the pattern is ours. The manual lists the other patterns, and the dates that Java takes as Julian. */
function isAlike({ pattern, ms }: { pattern: string; ms: number }): boolean {
  const hasOtherMeaning = /(?<!S)(?:SS?|S{4,})(?!S)/.test(pattern) || (pattern.includes('Y') && !pattern.includes('w'));
  return ms >= Date.UTC(1584, 0) && !hasOtherMeaning && !/Write HH|write dd/.test(datePatternProblem(pattern) ?? '');
}
const formats = [
  ...times(10_000, () => ({ pattern: randomDatePattern(random), ms: randomTime(random) })),
  ...[...'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'].flatMap((letter) =>
    [1, 2, 3, 4, 5].flatMap((count) => times(8, () => ({ pattern: `'era'${letter.repeat(count)}`, ms: randomTime(random) }))),
  ),
].filter(isAlike);
const centuryStartMs = new Date(NOW_MS).setUTCFullYear(new Date(NOW_MS).getUTCFullYear() - 80);
const ZONES = ['EST', 'EDT', 'CST', 'CDT', 'MST', 'MDT', 'PST', 'PDT', 'CET', 'CEST', 'EET', 'EEST', 'JST'];
const written = formats
  .filter(({ pattern }) => datePatternProblem(pattern) === undefined)
  .map(({ pattern, ms }) => ({ pattern, text: formatDate(compileDatePattern(pattern), ms) }));
const parses = [
  ...written,
  ...written.map(({ pattern, text }) => ({ pattern, text: damaged(random, text) })),
  ...ZONES.flatMap((zone) => ['2024-01', '2024-07'].map((month) => ({ pattern: 'yyyy-MM z', text: `${month} ${zone}` }))),
];
const bits = () => Uint32Array.of(random.uint32(), random.uint32()).buffer;
const numbers = [
  ...times(5_000, () => ({ ask: 'float', text: String(new Float32Array(bits())[0]) })),
  ...times(5_000, () => ({ ask: 'double', text: String(new Float64Array(bits())[0]) })),
  ...Array.from({ length: 2_100 }, (_, at) => ['float', 'double'].map((ask) => ({ ask, text: String(2 ** (at - 1_075)) }))).flat(),
];

const questions = {
  version: [{ ask: 'version' }],
  keys: classes.map((className) => ({ ask: 'keys', className })),
  cases: cases.map(({ className, config, record }) => ({ ask: 'transform', className, config, record: encodeRecord(record) })),
  matches: matches.map((each) => ({ ask: 'match', ...each })),
  formats: formats.map((each) => ({ ask: 'format', ...each })),
  parses: parses.map((each) => ({ ask: 'parse', centuryStartMs, ...each })),
  numbers,
};
let answers: Record<keyof typeof questions, Answer[]>;

beforeAll(async () => {
  const all = await askTransforms(Object.values(questions).flat());
  const taken = Object.entries(questions).map(([name, each]) => [name, all.splice(0, each.length)]);
  answers = Object.fromEntries(taken);
});

function attempt(kind: new (message: string) => Error, work: () => unknown): Answer {
  try {
    return { result: work() };
  } catch (error) {
    if (error instanceof kind) return { failed: error.message };
    throw error;
  }
}

function kafkaDefaultsOf(className: string) {
  const hasKey = 'replace.null.with.default' in compared[classes.indexOf(className)]!.config;
  return hasKey ? { 'replace.null.with.default': 'true' } : {};
}

function answerTo({ className, config, record }: Case): Answer {
  const [problem] = problemsOf(className, config);
  if (problem !== undefined) return { refused: `${problem.key}: ${problem.message}` };
  return attempt(DataError, () => {
    const result = configured<ConnectRecord | boolean | null>(className, { ...kafkaDefaultsOf(className), ...config })(record);
    return result !== null && typeof result === 'object' ? encodeRecord(result) : result;
  });
}

const outcomeOf = ({ result, refused, failed }: Answer) => (refused ? 'refused' : failed ? 'failed' : { result: comparable(result) });

/** Expects the same outcomes but for the known differences, and that a fair share of them are results. */
function compare<Given>(
  all: readonly Given[],
  java: readonly Answer[],
  ours: (given: Given) => Answer,
  isKnown?: (given: Given, java: Answer, ours: Answer) => boolean,
) {
  const outcomes = all.map((given, at) => ({ given, java: java[at]!, ours: ours(given) }));
  const different = outcomes.filter((each) => !isDeepStrictEqual(outcomeOf(each.java), outcomeOf(each.ours)));
  const unknown = different.filter((each) => !isKnown?.(each.given, each.java, each.ours));
  const shown = unknown.map((each) => JSON.stringify(each, (_, part) => (typeof part === 'bigint' ? `${part}n` : part)));
  expect(shown.sort((a, b) => a.length - b.length).slice(0, 3), `${unknown.length} differences`).toEqual([]);
  expect(different.length).toBeLessThan(all.length / 3);
  expect(java.filter(({ failed, refused }) => !failed && !refused).length).toBeGreaterThan(all.length / 5);
}

test.each(classes)('%s declares all keys of the original, and gives the same answers', (className) => {
  const declared = Object.keys(compared[classes.indexOf(className)]!.config);
  expect(declared).toEqual(expect.arrayContaining(answers.keys[classes.indexOf(className)]!.result as string[]));
  const own = <Item>(items: readonly Item[]) => items.filter((_, at) => cases[at]!.className === className);
  compare(own(cases), own(answers.cases), answerTo, (...outcome) => DIFFERENCES.some(({ explains }) => explains(...outcome)));
});

test('the manual lists each difference that this test accepts', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/connect/transforms.md'), 'utf8');
  expect(DIFFERENCES.map(({ row }) => row).filter((row) => !page.includes(`\n| ${row}`))).toEqual([]);
});

test('regular expressions match and replace as in Java', () => {
  // The manual lists this.
  const looksBehindTooLittle = ({ pattern, text }: (typeof matches)[number]) =>
    text.includes('😀') && /\(\?<[=!](\\x\{1F600\}|[^)]*\.\{0,2\}\))/.test(pattern);
  compare(
    matches,
    answers.matches,
    ({ pattern, text, replacement }) =>
      attempt(SyntaxError, () => (compilePattern(pattern).matches(text) ? compileRenaming(pattern, replacement)(text) : null)),
    (given, _, ours) => /backreference that ignores/.test(ours.failed ?? '') || looksBehindTooLittle(given),
  );
});

test('dates are written as in Java', () => {
  const format = (pattern: string, ms: number) => formatDate(compileDatePattern(pattern), ms);
  compare(formats, answers.formats, ({ pattern, ms }) => attempt(SyntaxError, () => format(pattern, ms)));
});

test('the dates that are accepted are read as in Java', () => {
  const read = ({ pattern, text }: (typeof parses)[number]) => parseDate(compileDatePattern(pattern), text, NOW_MS)?.ms;
  const accepted = parses.flatMap((given, at) => (read(given) === undefined ? [] : { ...given, java: answers.parses[at]! }));
  expect(written.filter((given) => read(given) !== undefined).length).toBeGreaterThan(written.length / 2);
  // The manual lists these.
  const isKnown = (given: (typeof parses)[number]) => {
    const { pattern, text } = given;
    const saysTwice = /[zZX][^zZX]+[zZX]|z[ZX]|[ZX]z|y.*Y|Y.*y/.test(pattern);
    const hasOtherFraction = pattern.includes('S') && !written.some((each) => each.pattern === pattern && each.text === text);
    return saysTwice || hasOtherFraction || / {2}gmt[+-]/i.test(text) || read(given)! < Date.UTC(1584, 0);
  };
  const theirs = accepted.map(({ java }) => java);
  compare(accepted, theirs, (given) => ({ result: read(given) }), isKnown);
});

test('floats and doubles are printed as in Java', () => {
  const parsed = (ask: string, text: unknown) => parseFloating(String(text), ask === 'float' ? 32 : 64)!;
  const ours = ({ ask, text }: (typeof numbers)[number]) => ({ result: (ask === 'float' ? floatText : doubleText)(parsed(ask, text)) });
  // Before release 19, Java sometimes prints other digits for the same number.
  const isOld = Number(answers.version[0]!.result) < 19;
  compare(numbers, answers.numbers, ours, ({ ask }, java, { result }) => isOld && parsed(ask, java.result) === parsed(ask, result));
});
