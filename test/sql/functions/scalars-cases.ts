/** Runs tables of SQL expressions and their results. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { RowError, SqlError } from '../../../src/sql/errors.ts';
import { check } from '../../../src/sql/expressions/check.ts';
import type { Scope } from '../../../src/sql/expressions/checked.ts';
import { compileItem } from '../../../src/sql/expressions/compile.ts';
import { textOf } from '../../../src/sql/expressions/text.ts';
import type { Host } from '../../../src/sql/functions/definition.ts';
import { BUILT_IN } from '../../../src/sql/functions/index.ts';
import { parseExpression } from '../../../src/sql/syntax/parser.ts';
import { STRING, typeText, type Value } from '../../../src/sql/types.ts';

const host: Host = { wallMs: () => 0, uint32: () => 0xffff_ffff, md5: (bytes) => createHash('md5').update(bytes).digest() };
const scope: Scope = {
  dialect: { name: 'ksqldb', functions: BUILT_IN, types: new Map(), settings: {} },
  column: ({ name }) => ({ kind: 'column', type: STRING, index: 'ABC'.indexOf(name) }),
};

/** The expression may use the strings A, B and C. `errors` gets each reported failure. */
export function compiled(sql: string) {
  const checked = check(parseExpression(sql), scope);
  const errors: unknown[] = [];
  const evaluate = compileItem(checked, { functions: BUILT_IN, settings: {}, host, report: (error) => errors.push(error) });
  return { type: checked.type, errors, run: (...row: Value[]) => evaluate(row) };
}

/** Each case has the result as CAST to STRING writes it, or null, and perhaps its type. */
export function gives(cases: readonly (readonly [sql: string, result: string | null, type?: string])[]): void {
  test.each(cases.map(([sql, result, type]) => [sql, result, type] as const))('%s gives %j', (sql, result, wantedType) => {
    const { type, errors, run } = compiled(sql);
    const value = run();
    expect(errors).toEqual([]);
    expect(value === null ? null : textOf(type)(value)).toBe(result);
    if (wantedType !== undefined) expect(typeText(type)).toBe(wantedType);
    // The text would hide -0, and a small bigint.
    if (value !== null && (type.kind === 'INTEGER' || type.kind === 'BIGINT'))
      expect(value).toBe(Number.isSafeInteger(Number(result)) ? Number(result) : BigInt(result as string));
  });
}

/** Each case gives null, and reports one failure with this in its message. */
export function fails(cases: readonly (readonly [sql: string, message: string])[]): void {
  test.each(cases)('%s fails on the row', (sql, message) => {
    const { errors, run } = compiled(sql);
    expect(run()).toBe(null);
    expect(errors).toEqual([expect.any(RowError)]);
    expect((errors[0] as RowError).message).toContain(message);
  });
}

export function isRefused(cases: readonly (readonly [sql: string, message: string])[]): void {
  test.each(cases)('%s is refused', (sql, message) => {
    expect(() => compiled(sql)).toThrow(SqlError);
    expect(() => compiled(sql)).toThrow(message);
  });
}
