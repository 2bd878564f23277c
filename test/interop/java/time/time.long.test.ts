/** Compares `src/java/time` with java.time in one JVM. It needs no broker. */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { DAY_MS } from '../../../../src/java/calendar.ts';
import { formatInstant, formatLocalDate, formatLocalTime } from '../../../../src/java/time/format.ts';
import { parseTemporal } from '../../../../src/java/time/parse.ts';
import { compileTimePattern } from '../../../../src/java/time/pattern.ts';
import { instantOf, zoneOf } from '../../../../src/java/time/zones.ts';
import { SeededRandom } from '../../../../src/testing/world/random.ts';
import { SEED } from '../../../seeds.ts';
import { Running } from '../../running.ts';
import { JAVA } from '../jvm.ts';

type Question = readonly [kind: string, subject: string, value: string | number, zone?: string];

const random = new SeededRandom(SEED);
const times = <Item>(count: number, make: () => Item) => Array.from({ length: count }, make);
const words = (text: string) => text.split(' ');

/** Their rules and names are the same in the data of Java and of Node. */
const NAMED = words('America/New_York America/Los_Angeles America/St_Johns Europe/London Europe/Paris Asia/Tokyo Australia/Adelaide');
const REGIONS = [...NAMED, ...words('Australia/Lord_Howe Pacific/Apia Asia/Kathmandu America/Sao_Paulo Etc/GMT+5')];
const FIXED = words('UTC GMT UT Z +02:00 -0330 +5 -11 +010203 -01:02:03 UTC+1 GMT-08:00 UT+0530 GMT+0 +18:00');
const NO_ZONES = words('PST PDT EST Mars/Olympus +19:00 +18:01 +1:00 +01:0203 +01:60 UTC+ 0200');
const DATES = words(
  'yyyy-MM-dd uuuu-MM-dd yyyyMMdd yyMMdd d/M/y dd-MMM-yy yyyy-DDD uuuuD YYYY-ww-e YYwwe yyyy-MM-W-E y.M.d.G EEEE,MMMM.d,u yyyy[-MM[-dd]]',
);
const CLOCKS = words('HH:mm:ss HHmmssSSS H:m:s.n hh:mma K:mm:ssa kk:mm HH[:mm[:ss[.SSSSSS]]] HH:mm:ss[.SSS][.S] Hmm A N ha');
const OFFSETS = words('X XX XXX XXXX XXXXX x xx xxx xxxx xxxxx Z ZZZZ ZZZZZ O OOOO VV [XXX] XXX[VV]');
const LITERALS = ['-', ' ', ':', '/', ', ', "'T'", "''", "'o''clock'", '[', ']', "'", '#', '1', 'b'];

function randomToken(): string {
  if (random.chance(0.3)) return random.pick(LITERALS.slice(0, random.chance(0.9) ? 9 : undefined));
  return random.pick([...'GuyYQqMLwWDdEecHkKhmsSAnNVOXxZ']).repeat(random.pick([1, 1, 1, 2, 2, 2, 2, 3, 4, 5, 6]));
}

function randomPattern(): string {
  if (random.chance(0.4)) return times(1 + random.below(4), randomToken).join('');
  const parts = [DATES, CLOCKS, OFFSETS].filter(() => random.chance(0.75)).map((each) => random.pick(each));
  if (random.chance(0.3)) parts.push(randomToken());
  if (random.chance(0.05)) parts.unshift(random.pick(['ppd', 'pH', 'ppppMMMM']));
  return parts.join(random.pick([' ', "'T'", '_']));
}

const between = (fromYear: number, toYear: number) => Math.floor(random.between(Date.UTC(fromYear, 0), Date.UTC(toYear, 0)));

function randomMs(): number {
  const ms = random.chance(0.8) ? between(1880, 2100) : between(-3_000, 12_000);
  return random.chance(0.2) ? ms - (ms % 3_600_000) : ms;
}

function damaged(text: string): string {
  const at = random.below(text.length + 1);
  if (random.chance(0.1)) return text.toUpperCase();
  if (random.chance(0.3)) return text.slice(0, at) + text.slice(at).replace(/\d\d/, random.pick(words('00 12 13 24 29 30 31 53 60')));
  return text.slice(0, at) + random.pick(['', ...'01239+- :']) + text.slice(at + random.below(2));
}

function answer([kind, subject, value, id = '']: Question): string | undefined {
  const zone = zoneOf(kind === 'local' ? subject : id);
  if (kind === 'local') return zone && String(instantOf(zone, Number(value)));
  const pattern = compileTimePattern(subject);
  if (kind === 'date') return formatLocalDate(pattern, Number(value));
  if (kind === 'time') return formatLocalTime(pattern, Number(value));
  if (kind === 'instant') return zone && formatInstant(pattern, Number(value), zone);
  const parsed = parseTemporal(pattern, String(value));
  return parsed && [parsed.day, parsed.nanos, parsed.zone?.offsetAt(Date.UTC(2024, 6))].map((each) => each ?? '-').join(' ');
}

function ours(question: Question): string {
  try {
    return answer(question) ?? 'error';
  } catch (error) {
    if (error instanceof SyntaxError) return 'error';
    throw error;
  }
}

/** The local times, a quarter of an hour apart, around each change of a zone's offset in a year. */
function aroundChanges(id: string, year: number): Question[] {
  const days = Array.from({ length: 366 }, (_, at) => Date.UTC(year, 0, at));
  const changes = days.filter((ms) => zoneOf(id)?.offsetAt(ms) !== zoneOf(id)?.offsetAt(ms + DAY_MS));
  return changes.flatMap((ms) => Array.from({ length: 288 }, (_, at): Question => ['local', id, ms - DAY_MS + at * 900_000]));
}

const instants = [
  ...times(15_000, (): Question => ['instant', randomPattern(), randomMs(), random.pick(random.chance(0.5) ? REGIONS : FIXED)]),
  ...times(500, (): Question => ['instant', random.pick(['z', 'zzzz']), between(1990, 2030), random.pick([...NAMED, ...FIXED])]),
];
const written = instants.map((each) => [each[1], ours(each)] as const).filter(([, text]) => text !== 'error');
const questions: Record<string, Question[]> = {
  instants,
  dates: times(3_000, () => ['date', randomPattern(), Math.floor(randomMs() / DAY_MS)]),
  times: times(3_000, () => ['time', randomPattern(), random.below(DAY_MS)]),
  texts: written.map(([pattern, text]) => ['parse', pattern, text]),
  'damaged texts': [
    ...written.filter(([pattern]) => !pattern.includes('z')).map(([pattern, text]): Question => ['parse', pattern, damaged(text)]),
    ['parse', 'ceeee', '3Monday'],
  ],
  'local times': [
    ...[...FIXED, ...NO_ZONES].map((id): Question => ['local', id, 0]),
    ...REGIONS.flatMap((id) => [2011, 1970 + random.below(60)].flatMap((year) => aroundChanges(id, year))),
  ],
};
/** Where parsing differs on purpose. Each is matched with a question's text. */
const DIFFERENCES = [
  // One letter is the name of several days or months. Java picks one by the order of a hash table.
  /^parse .*([EecML])\1{4}.* \|/,
  // Java takes 60 minutes or seconds and more after GMT.
  /^parse .*GMT[+-][\d:]*:[6-9]\d/,
  // Java takes these names for other regions, such as Acre and Bougainville.
  /^parse \| z+ \| (?:ACST|BST|British)/,
  // If a weekday's number contradicts its name, Java ignores the name. We refuse the text.
  /^parse \| (?=[^|]*(?:E|eee|ccc))[^|]*(?:(?<!e)ee?(?!e)|(?<!c)c(?!c))[^|]* \|/,
  // Java has a zone GMT0.
  /^parse .*GMT0/,
];
const answers = new Map<Question, string | undefined>();

beforeAll(async () => {
  const [java, ...options] = [...JAVA, join(import.meta.dirname, 'Times.java')];
  const all = Object.values(questions).flat();
  const { code, out, err } = await new Running(java, options, all.map((each) => `${each.join('\t')}\n`).join('')).finished;
  expect(code, err).toBe(0);
  const lines = out.split('\n');
  expect(lines).toHaveLength(all.length + 1);
  for (const [at, question] of all.entries()) answers.set(question, lines[at]);
});

test.each(Object.entries(questions))('%s agree with Java', (_, asked) => {
  const both = asked.map((question) => ({ question: question.join(' | '), java: answers.get(question), ours: ours(question) }));
  expect(both.filter(({ java }) => java !== 'error').length).toBeGreaterThan(asked.length / 10);
  const different = both.filter((each) => each.java !== each.ours && each.java !== 'crash');
  expect(different.filter(({ question }) => !DIFFERENCES.some((each) => each.test(question))).slice(0, 25)).toEqual([]);
});
