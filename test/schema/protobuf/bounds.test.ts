import { expect, test } from 'vitest';
import { MAX_SCHEMA_LENGTH, type SchemaSource } from '../../../src/schema/types.ts';
import { converting } from '../../values/converting.ts';
import { P2, P3, parse, refusal, source } from './schemas.ts';

const times = (count: number, part: (at: number) => string) => Array.from({ length: count }, (_, at) => part(at)).join('');
const fields = (count: number, type: string) => times(count, (at) => `${type} f${at.toString(36)}=${at + 20_000};`);

test.each([
  ['a long text', ' '.repeat(MAX_SCHEMA_LENGTH + 1), 'the limit is 1000000'],
  ['deep messages', 'message M {'.repeat(50_000), 'more than 100 levels'],
  ['a deep option', `option (a) = ${'{a:'.repeat(50_000)}`, 'more than 100 levels'],
  ['a long name of an option', `option ${'a.'.repeat(50_000)}a = 1;`, 'more than 100 parts'],
  ['a long package', `package ${'a.'.repeat(50_000)}a;`, 'more than 100 parts'],
  ['a long name', `message ${'M'.repeat(2_000)} {}`, 'longer than 1000'],
  ['an enum of very many values', `enum E { ${times(60_000, (at) => `V${at}=${at};`)} }`, 'more than 60000 names'],
  ['a long number', `${P3}message M { bool a = ${'9'.repeat(500_000)}; }`, 'expected the number'],
  ['a long package that many fields repeat', `${P3}package ${'p'.repeat(990)}; message M { ${fields(4_100, 'M')} }`, 'types in use'],
  [
    'options that many ranges repeat',
    `message M { extensions ${times(99, (at) => `${at + 2},`)}1 [(a) = "${'a'.repeat(20_000)}"]; }`,
    'canonical text',
  ],
])('%s is refused', (_, text, reason) => {
  expect(refusal(() => parse(text))).toContain(reason);
});

test('messages may be 100 levels deep', () => {
  const schema = parse(`${'message M {'.repeat(100)}${'}'.repeat(100)}`);
  expect(converting(schema, `${'M.'.repeat(99)}M`).fromJson({})).toHaveLength(102);
});

test('a schema whose full names would make it too long is its own normalized text', () => {
  const schema = parse(`${P3}package ${'p'.repeat(990)}; message M { ${fields(1_100, 'M')} }`);
  expect(schema.normalized).toBe(schema.canonical);
});

test('a wide message is compared and checked, and JSON of very many of them is refused', () => {
  const wide = (type: string) => parse(`${P3}message M { repeated M all = 1; ${fields(2_000, type)} }`);
  const schema = wide('bool');
  expect(schema.differences(wide('float'))).toHaveLength(2_000);
  const body = Buffer.from(`00${'0a00'.repeat(100_000)}`, 'hex');
  expect(schema.codec().mismatch(body)).toBeUndefined();
  expect(refusal(() => converting(schema).toJson(body))).toContain('too large for JSON');
  expect(refusal(() => converting(schema).fromJson({ all: Array(1_000).fill({}) }))).toContain('too large for JSON');
});

test('a long chain of types is compared and checked, and has no JSON form', () => {
  const schema = parse(`${P3}${times(600, (at) => `message M${at} { M${at + 1} next = 1; }`)} message M600 {}`);
  expect(schema.differences(schema)).toEqual([]);
  expect(schema.codec().mismatch(Uint8Array.of(0, 10, 0))).toBeUndefined();
  expect(refusal(() => converting(schema).toJson(Uint8Array.of(0)))).toContain('500 types in a row');
});

function diamonds(levels: number): Record<string, SchemaSource> {
  let below: Record<string, SchemaSource> = {};
  for (let level = 0; level < levels; level++) {
    const names = Object.keys(below);
    const text = (own: string) =>
      `${P2}${names.map((name) => `import public "${name}";`).join('')} message ${own} { ${names.map((name, at) => `optional ${name} f${at} = ${at + 1};`).join('')} }`;
    below = Object.fromEntries([`A${level}`, `B${level}`].map((name) => [name, source(text(name), below)]));
  }
  return below;
}

test('references in diamonds are read and compared once each', () => {
  const schema = parse('import "A59"; message M { optional A59 top = 1; optional B0 bottom = 2; }', diamonds(60));
  expect(schema.differences(schema)).toEqual([]);
  expect(refusal(() => parse('import "A100";', diamonds(101)))).toContain('100 imports away');
});

test('imports are bounded in number and in length', () => {
  const importing = (count: number, text: string) => {
    const references = Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, text]));
    return refusal(() =>
      parse(
        times(count, (at) => `import "f${at}";`),
        references,
      ),
    );
  };
  expect(importing(1_001, P3)).toContain('exceeds the limit of 1000 imported files');
  expect(importing(3, P3 + ' '.repeat(900_000))).toContain('characters in all');
});
