/** Checks and runs an expression on one row, with a few functions that exist only here. */
import { InvariantError } from '../../../src/base/assert.ts';
import { RowError, SqlError } from '../../../src/sql/errors.ts';
import { check } from '../../../src/sql/expressions/check.ts';
import type { Checked, Runtime, Scope } from '../../../src/sql/expressions/checked.ts';
import { compileItem } from '../../../src/sql/expressions/compile.ts';
import { textOf } from '../../../src/sql/expressions/text.ts';
import { resolveType } from '../../../src/sql/expressions/type-names.ts';
import { overload, perCall, scalarsOf, withNulls } from '../../../src/sql/functions/declare.ts';
import type { SqlFunction } from '../../../src/sql/functions/definition.ts';
import { parseExpression, parseType } from '../../../src/sql/syntax/parser.ts';
import { type SqlType, STRING, typeText, type Value } from '../../../src/sql/types.ts';
import { Decimal } from '../../../src/values/decimal.ts';

export function typeOf(text: string): SqlType {
  return resolveType(parseType(text), new Map());
}

/** Each column also has a twin that is null, with `NO_` before its name. */
const VALUES: [name: string, type: string, value: Value][] = [
  ['I', 'INT', 7],
  ['L', 'BIGINT', 5],
  ['D', 'DOUBLE', 2.5],
  ['M', 'DECIMAL(4, 2)', new Decimal(1050n, 2)],
  ['S', 'STRING', 'abc'],
  ['B', 'BOOLEAN', true],
  ['Y', 'BYTES', Uint8Array.of(1, 2)],
  ['DT', 'DATE', 10],
  ['TM', 'TIME', 5000],
  ['TS', 'TIMESTAMP', 864_000_001],
  ['A', 'ARRAY<INT>', [1, null, 3]],
  ['MP', 'MAP<STRING, INT>', new Map([['a', 1]])],
  ['ST', 'STRUCT<X INT, NAME STRING>', { X: 1, NAME: null }],
  ['ROWTIME', 'BIGINT', 1000],
];
const COLUMNS = VALUES.flatMap(([name, text, value]) => [
  { name, type: typeOf(text), value },
  { name: `NO_${name}`, type: typeOf(text), value: null },
]);
export const ROW = COLUMNS.map(({ value }) => value);

const scalar = scalarsOf('Tests');
const fail = (error: Error) => () => {
  throw error;
};
/** It returns its signature and its arguments. */
const echo = (parameters: string) =>
  perCall(`(${parameters}) => STRING`, ({ types }) => (...args: Value[]) => {
    return `${parameters}: ${args.map((arg, at) => textOf(types[at] as SqlType)(arg)).join(' ')}`;
  });

const FUNCTIONS: SqlFunction[] = [
  scalar('NUMBER', '', echo('DOUBLE'), echo('BIGINT')),
  scalar('EXACT', '', echo('DECIMAL'), echo('ARRAY<DECIMAL>'), echo('STRUCT'), echo('DECIMAL(3, 1), STRUCT<K STRING, `v` T>')),
  scalar('ECHO', '', echo(''), echo('ANY, STRING..., INT')),
  scalar('SHIFT', '', echo('UNIT, DATE'), echo('UNIT, TIMESTAMP')),
  scalar('SAME', '', echo('T, T'), echo('MAP<T, U>, T, U')),
  scalar('EITHER', '', withNulls(overload('(T, T...) => T', (...values: Value[]) => values.find((value) => value !== null) ?? null))),
  scalar(
    'EACH',
    '',
    overload('(MAP<T, U>, (T, U) => V) => ARRAY<V>', (map: Map<Value, Value>, run: (...args: Value[]) => Value) =>
      Array.from(map, ([key, value]) => run(key, value)),
    ),
    overload('(ARRAY<T>, (T) => U) => ARRAY<U>', (items: Value[], run: (item: Value) => Value) => items.map((item) => run(item))),
  ),
  scalar(
    'FOLD',
    '',
    overload('(ARRAY<T>, U, (U, T) => U) => U', (items: Value[], first: Value, run: (...args: Value[]) => Value) =>
      items.reduce((state, item) => run(state, item), first),
    ),
  ),
  scalar(
    'ZEROS',
    '',
    overload('(INT) => ARRAY<INT>', (count: number) => new Array(count).fill(0)),
  ),
  scalar(
    'SPACES',
    '',
    overload('(INT) => STRING', (count: number) => ' '.repeat(count)),
  ),
  scalar(
    'CONSTANT',
    '',
    perCall(
      '(ANY) => ?',
      (site) => () => String(site.constants[0]),
      ({ constants }) => (constants[0] === undefined ? fail(new SqlError('Write a literal.'))() : STRING),
    ),
  ),
  scalar('FAIL', '', overload('() => INT', fail(new RowError('It failed.')))),
  scalar('CRASH', '', overload('() => INT', fail(new TypeError('It crashed.')))),
  scalar('BROKEN', '', overload('() => INT', fail(new InvariantError('broken')))),
  {
    kind: 'table',
    name: 'TWICE',
    doc: '',
    category: '',
    overloads: [{ signature: '(BIGINT) => BIGINT', create: () => (value: Value) => [value, value] }],
  },
];

export const SCOPE: Scope = {
  dialect: {
    name: 'ksqldb',
    functions: new Map(FUNCTIONS.map((fn) => [fn.name, fn])),
    types: new Map([['TAGS', typeOf('ARRAY<STRING>')]]),
    settings: {},
  },
  column(reference) {
    const index = COLUMNS.findIndex(({ name }) => name === reference.name);
    const column = COLUMNS[index];
    if (column === undefined) throw new SqlError(`There is no column ${reference.name}.`, reference);
    return { kind: 'column', type: column.type, index, isTime: column.name === 'ROWTIME' };
  },
};

export function runtimeOf(reports: unknown[] = []): Runtime {
  const unused = fail(new Error('No function here uses the host.'));
  const host = { wallMs: unused, uint32: unused, md5: unused };
  return { functions: SCOPE.dialect.functions, settings: {}, host, report: (error) => reports.push(error) };
}

export function checked(text: string): Checked {
  return check(parseExpression(text), SCOPE);
}

/** Runs what a stored plan would hold. */
export function resultOf(expression: Checked, reports: unknown[] = []): Value {
  return compileItem(JSON.parse(JSON.stringify(expression)), runtimeOf(reports))(ROW);
}

/** Such as `3.0 DOUBLE`, with a `!` for each failure that was reported. */
export function shown(expression: Checked): string {
  const reports: unknown[] = [];
  const value = resultOf(expression, reports);
  return `${Object.is(value, -0) ? '-0.0' : textOf(expression.type)(value)} ${typeText(expression.type)}${'!'.repeat(reports.length)}`;
}

/** Returns the marked text and the message. */
export function refusalOf(text: string, attempt: (text: string) => unknown = checked): string {
  try {
    attempt(text);
  } catch (error) {
    if (!(error instanceof SqlError) || error.place === undefined) throw error;
    return `${text.slice(error.place.start, error.place.end)}: ${error.message}`;
  }
  return 'accepted';
}

/** Reads lines such as `1 + 1  →  2 INTEGER`. */
export function table(text: string): [string, string][] {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return lines.map((line) => line.split('→').map((part) => part.trim()) as [string, string]);
}
