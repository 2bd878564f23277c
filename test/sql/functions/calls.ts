/** Checks and binds one call of a built-in function, over the columns A, B, C and so on. */
import { checkCall } from '../../../src/sql/expressions/check.ts';
import { withClause } from '../../../src/sql/expressions/check-aggregates.ts';
import type { Runtime, Scope } from '../../../src/sql/expressions/checked.ts';
import { bind, compile } from '../../../src/sql/expressions/compile.ts';
import { functionNamed } from '../../../src/sql/expressions/overloads.ts';
import type { AggregateBody, TableBody } from '../../../src/sql/functions/definition.ts';
import { BUILT_IN } from '../../../src/sql/functions/index.ts';
import { parseExpression } from '../../../src/sql/syntax/parser.ts';
import type { Call } from '../../../src/sql/syntax/tree.ts';
import { type DialectName, type Row, type SqlType, typeText } from '../../../src/sql/types.ts';

export const NOW_MS = Date.UTC(2024, 1, 29, 23, 59);

export function callOf(
  text: string,
  types: readonly SqlType[] = [],
  settings: Record<string, string> = {},
  dialect: DialectName = 'ksqldb',
) {
  const scope: Scope = {
    dialect: { name: dialect, functions: BUILT_IN, types: new Map(), settings },
    column: ({ name }) => {
      const index = 'ABCDEF'.indexOf(name);
      return { kind: 'column', index, type: types[index] as SqlType };
    },
  };
  const host = { wallMs: () => NOW_MS, uint32: () => 0, md5: (bytes: Uint8Array) => bytes };
  const report = (error: unknown) => {
    throw error;
  };
  const runtime: Runtime = { functions: BUILT_IN, settings, host, report };
  const call = parseExpression(text) as Call;
  const plain = checkCall(call, functionNamed(BUILT_IN, call.name), scope);
  const checked = call.isDistinct ? withClause(plain, { isDistinct: true }) : plain;
  const args = checked.args.map((arg) => compile(arg, runtime));
  return {
    type: typeText(checked.type),
    result: checked.type,
    argsOf: (row: Row) => args.map((arg) => arg(row)),
    scalar: () => compile(checked, runtime),
    aggregate: () => bind<AggregateBody>(checked, runtime),
    table: () => bind<TableBody>(checked, runtime),
  };
}
