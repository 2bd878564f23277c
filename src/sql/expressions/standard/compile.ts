/** Compiles the nodes of PostgreSQL's operators. */

import { must } from '../../../base/assert.ts';
import { type JsonNode, printJson } from '../../../base/json/tree.ts';
import { exactInterval, exactTime } from '../../collations/durations.ts';
import { RowError, SqlError } from '../../errors.ts';
import { NUMERIC, type SqlType, type Value } from '../../types.ts';
import { concatenate } from '../arithmetic.ts';
import { canonicalizerFor } from '../canonical.ts';
import { castOf, parserOf } from '../casts.ts';
import type { Checked, CheckedStandard, Evaluate } from '../checked.ts';
import { exactIsoTime } from '../iso-times.ts';
import { jsonWriterFor } from '../json-casts.ts';
import { jsonbText, keyOrderOf, parseJsonTree, type TextOrder } from '../json-values.ts';
import type { OnRetries } from '../like.ts';
import { stringOf } from '../literals.ts';
import { bitOperationOf, standardArithmeticOf, standardNegationOf } from './arithmetic.ts';
import { standardCastOf } from './casts.ts';
import {
  compileQuantified,
  compileRows,
  compileStandardBetween,
  compileStandardChain,
  compileStandardIn,
  likeTestOf,
  standardTestOf,
} from './compile-conditions.ts';
import { documentWriterFor } from './documents.ts';
import { shortestFloat, sixDigitsOf } from './reals.ts';

/** Compiles a node, given its compiled operands in `parts`. The result may throw a RowError. */
export function compileStandard(node: CheckedStandard, parts: readonly Evaluate[], onRetries: OnRetries | undefined): Evaluate {
  const { operator, args } = node;
  const first = parts[0] as Evaluate;
  switch (operator) {
    case 'value':
      return first;
    case 'exact':
      return strict((node.type.kind === 'TIME' ? exactTime : exactInterval) as (value: Value) => Value, parts);
    case 'canonical':
      return strict(canonicalizerFor(node.type) as (value: Value) => Value, parts);
    case 'isTrue':
      return (row) => first(row) === true;
    case 'isFalse':
      return (row) => first(row) === false;
    case 'and':
    case 'or':
      return compileStandardChain(operator, parts);
    case 'between':
    case 'symmetric':
      return compileStandardBetween(operator === 'symmetric', (args[0] as Checked).type, parts);
    case 'in':
      return compileStandardIn(args, parts);
    case 'any':
    case 'all':
      return compileQuantified(operator === 'any', args, parts, onRetries);
    case 'rows':
      return compileRows(args, parts);
    case 'like':
    case 'ilike':
      return strict(likeTestOf(operator, (args[0] as Checked).type, stringOf(args[2] as Checked) as string, onRetries), parts.slice(0, 2));
    default:
      return strict(operatorBody(node) as (...values: Value[]) => Value, parts);
  }
}

/** Applies `body` to the operands, or gives null if any of them is null. */
function strict(body: (...values: Value[]) => Value, parts: readonly Evaluate[]): Evaluate {
  const [first, second] = parts as [Evaluate, Evaluate];
  if (parts.length === 1) {
    return (row) => {
      const a = first(row);
      return a === null ? null : body(a);
    };
  }
  if (parts.length === 2) {
    return (row) => {
      const a = first(row);
      const b = second(row);
      return a === null || b === null ? null : body(a, b);
    };
  }
  return (row) => {
    const values = parts.map((part) => part(row));
    return values.includes(null) ? null : body(...values);
  };
}

function operatorBody({ operator, type, args }: CheckedStandard): (...values: never[]) => Value {
  const [left, right] = args.map((arg) => arg.type) as [SqlType, SqlType];
  switch (operator) {
    case 'not':
      return (truth: boolean) => !truth;
    case '=':
    case '<>':
    case '<':
    case '<=':
    case '>':
    case '>=':
      return standardTestOf(operator, left);
    case '+':
    case '-':
    case '*':
    case '/':
    case '%':
      return standardArithmeticOf(operator, left, right);
    case '&':
    case '|':
    case '#':
    case '<<':
    case '>>':
      return bitOperationOf(operator, type);
    case 'minus':
      return standardNegationOf(type);
    case '||':
      return concatenate;
    case 'cast':
      return must(standardCastOf(left, type), 'a plan has a cast that does not exist', type);
    case 'matchKey':
      return matchKeyOf(left, type);
    case 'widen':
      return Math.fround;
    case 'narrow':
      return shortestFloat;
    case 'sixDigits':
      return sixDigitsOf;
    case 'instant':
      return parserOf({ kind: 'TIMESTAMP' }, exactIsoTime);
    case 'document':
      return documentWriterFor(left);
    case 'json':
      return jsonWriterFor(left);
    case '->':
    case '->>':
    case '#>':
    case '#>>':
      return pathReaderOf(operator.startsWith('#'), operator.endsWith('>>'), keyOrderOf(left));
    case 'without':
      return without;
    case 'position':
      return position;
    case 'item':
      return (items: Value[], at: number) => items.at(at) ?? null;
    case 'slice':
      return (items: Value[], from: number, to: number) => items.slice(Math.max(from, 1) - 1, Math.max(to, 0));
    default:
      throw new SqlError(`The plan has the operator ${operator}, which this version does not know.`);
  }
}

/** Returns the function that follows steps into JSON. A string such as '1' counts as an array index only for `#>` and `#>>` (`isPath`). */
function pathReaderOf(isPath: boolean, givesText: boolean, keyOrder: TextOrder): (json: string, ...steps: (string | number)[]) => Value {
  const follow = (node: JsonNode | undefined, step: string | number) => {
    if (node === undefined || node instanceof Map) return typeof step === 'string' ? node?.get(step) : undefined;
    if (isPath) return Array.isArray(node) && /^[+-]?\d+$/.test(String(step)) ? node.at(Number(step)) : undefined;
    // For jsonb, a scalar is an array of one item.
    return typeof step === 'number' ? (Array.isArray(node) ? node : [node]).at(step) : undefined;
  };
  return (json, ...steps) => {
    const node = steps.reduce<JsonNode | undefined>(follow, parseJsonTree(json));
    if (node === undefined) return null;
    if (!givesText) return printJson(node);
    return node === null || typeof node === 'string' ? node : jsonbText(node, keyOrder);
  };
}

function without(json: string, key: string | number): string {
  const tree = parseJsonTree(json);
  if (Array.isArray(tree)) return printJson(tree.filter((item, at) => item !== key && at !== key && at - tree.length !== key));
  if (!(tree instanceof Map) || typeof key !== 'string') throw new RowError('- takes a key out of an object, or an item out of an array.');
  tree.delete(key);
  return printJson(tree);
}

/** Rejects a negative array index. PostgreSQL would silently give null, but ksqlDB counts from the end, so its users need an error. */
function position(at: number): number {
  if (at < 0) throw new RowError("In PostgreSQL's dialect, a position cannot be negative. The last item of a is a[CARDINALITY(a)].");
  return at;
}

/** Returns the conversion of a guessed join key to a type of numbers. It still fails for a key that is no number. */
function matchKeyOf(from: SqlType, to: SqlType): (value: Value) => Value {
  const toNumber = must(castOf(from, NUMERIC), 'a guessed key converts to a number', from);
  const narrow = must(castOf(NUMERIC, to), 'a number converts to the type of the key', to);
  return (value) => {
    const number = toNumber(value);
    try {
      return narrow(number);
    } catch (error) {
      if (error instanceof RowError) return null;
      throw error;
    }
  };
}
