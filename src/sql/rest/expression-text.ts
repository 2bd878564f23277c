/** Writes a checked expression for people to read. */
import type { Checked, CheckedOperation } from '../expressions/checked.ts';
import { typeText } from '../types.ts';

/** A step may use each column of the one before it many times, so whole texts could double with each step. */
const MAX_CHARS = 200;
const INFIX = /^(?:and|or|like|distinct|\W+)$/;

/** `names` has a text for each place of the row. */
export function expressionText(checked: Checked, names: readonly string[], parameters: readonly string[] = []): string {
  const text = wholeText(checked, names, parameters);
  return text.length > MAX_CHARS ? `${text.slice(0, MAX_CHARS)}…` : text;
}

function wholeText(checked: Checked, names: readonly string[], parameters: readonly string[]): string {
  switch (checked.kind) {
    case 'column':
      return names[checked.index] ?? '?';
    case 'parameter':
      return parameters[checked.index] ?? '?';
    case 'literal':
      if (checked.type.kind === 'STRING' && checked.value !== null) return `'${String(checked.value).replaceAll("'", "''")}'`;
      return typeof checked.value === 'string' ? checked.value : String(checked.value).toUpperCase();
    case 'lambda': {
      const own = Array.from({ length: checked.parameterCount }, (_, at) => `x${parameters.length + at + 1}`);
      return `(${own.join(', ')}) => ${expressionText(checked.args[0] as Checked, names, [...own, ...parameters])}`;
    }
    case 'coerce':
      return expressionText(checked.args[0] as Checked, names, parameters);
    default: {
      const texts = checked.args.map((arg) => expressionText(arg, names, parameters));
      return checked.kind === 'call' ? `${checked.name}(${texts.join(', ')})` : operationText(checked, texts);
    }
  }
}

function isInfix(checked: Checked): boolean {
  return checked.kind === 'coerce' ? isInfix(checked.args[0] as Checked) : INFIX.test(checked.kind);
}

function operationText({ kind, type, args }: CheckedOperation, texts: readonly string[]): string {
  const operands = args.map((arg, at) => (isInfix(arg) ? `(${texts[at]})` : texts[at]));
  const [first, second, third] = operands;
  const pairs = (from: number, write: (left?: string, right?: string) => string) =>
    texts.slice(from, -1).flatMap((text, at) => (at % 2 === 0 ? write(text, texts[from + at + 1]) : []));
  const branches = (from: number) => `${pairs(from, (when, then) => `WHEN ${when} THEN ${then} `).join('')}ELSE ${texts.at(-1)} END`;
  const special: Partial<Record<typeof kind, () => string>> = {
    not: () => `NOT ${first}`,
    minus: () => `-${first}`,
    isNull: () => `${first} IS NULL`,
    distinct: () => `${first} IS DISTINCT FROM ${second}`,
    between: () => `${first} BETWEEN ${second} AND ${third}`,
    in: () => `${first} IN (${texts.slice(1).join(', ')})`,
    like: () => `${first} LIKE ${second}${third === undefined ? '' : ` ESCAPE ${third}`}`,
    cast: () => `CAST(${texts[0]} AS ${typeText(type)})`,
    subscript: () => `${first}[${texts[1]}]`,
    field: () => `${first}->${second?.slice(1, -1)}`,
    case: () => `CASE ${branches(0)}`,
    match: () => `CASE ${first} ${branches(1)}`,
    array: () => `ARRAY[${texts.join(', ')}]`,
    map: () => `MAP(${pairs(0, (key, value) => `${key} := ${value}`).join(', ')})`,
    struct: () => `STRUCT(${texts.map((text, at) => `${type.kind === 'STRUCT' && type.fields[at]?.name} := ${text}`).join(', ')})`,
  };
  return special[kind]?.() ?? operands.join(` ${kind.toUpperCase()} `);
}
