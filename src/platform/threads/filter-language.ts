/**
 * Evaluates CEL filters on records. Only the worker thread loads this module.
 *
 * V8 ends the whole process if one allocation goes far past a worker's memory limit, so no expression may build a huge value in one step.
 * The result of `+` is limited, and functions that multiply their input are refused.
 */
import { type ASTNode, Environment, type ParseResult, serialize } from '@marcbachmann/cel-js';
import { messageOf } from '../../base/errors.ts';
import type { FilterJob, FilterResponse } from './filter-messages.ts';

const MAX_SUM_LENGTH = 1_000_000;
const REFUSED = new Set(['join', 'split', 'bytes', 'hex', 'base64', 'json']);
const MAX_REASON = 300;

const environment = new Environment({ homogeneousAggregateLiterals: false, enableOptionalTypes: true })
  .registerVariable('key', 'dyn')
  .registerVariable('value', 'dyn')
  .registerVariable('headers', 'map')
  .registerVariable('partition', 'int')
  .registerVariable('offset', 'int')
  .registerVariable('timestamp', 'int')
  .registerFunction('bounded(dyn): dyn', (sum: { readonly length?: number }) => {
    if ((sum.length ?? 0) > MAX_SUM_LENGTH) throw new Error(`The result of + is longer than ${MAX_SUM_LENGTH}.`);
    return sum;
  });

// JSON numbers are doubles, so plain CEL would refuse `value.total * 2`.
const arithmetic: Readonly<Record<string, (a: number, b: number) => number>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '%': (a, b) => a % b,
};
for (const [sign, compute] of Object.entries(arithmetic)) {
  for (const signature of [`double ${sign} int: double`, `int ${sign} double: double`])
    environment.registerOperator(signature, (a: number | bigint, b: number | bigint) => compute(Number(a), Number(b)));
}

interface FilteredRecord {
  readonly key: unknown;
  readonly value: unknown;
  readonly headers: readonly { readonly key: string; readonly value: string | null }[];
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
}

export function runFilter({ expression, records }: FilterJob): FilterResponse {
  let program: ParseResult;
  try {
    program = compile(expression);
  } catch (error) {
    const at = (error as { readonly range?: { readonly start: number } }).range?.start;
    return { invalid: `The filter is invalid${at === undefined ? '' : ` at character ${at + 1}`}: ${reasonOf(error)}` };
  }
  let errors = 0;
  let firstError: string | undefined;
  const matches = parseRecords(records).map(({ key, value, headers, partition, offset, timestamp }) => {
    const place = { partition: BigInt(partition), offset: BigInt(offset), timestamp: BigInt(timestamp) };
    try {
      const result: unknown = program({ key, value, headers: new Map(headers.map((header) => [header.key, header.value])), ...place });
      if (typeof result !== 'boolean') throw new Error('The filter returns neither true nor false.');
      return result;
    } catch (error) {
      errors++;
      firstError ??= `Partition ${partition}, offset ${offset}: ${reasonOf(error)}`;
      return false;
    }
  });
  return { matches, errors, firstError };
}

function compile(expression: string): ParseResult {
  const program = environment.parse(expression);
  const { error, type } = program.check();
  if (error !== undefined) throw error;
  if (type !== 'bool' && type !== 'dyn') throw new Error(`It returns ${type}. Write a condition, such as value.total > 100.`);
  const sums: ASTNode[] = [];
  const bounded = withBounds(program.ast, sums) as ASTNode;
  return sums.length === 0 ? program : environment.parse(serialize(bounded));
}

/** Copies part of the syntax tree and wraps each sum in `bounded(…)`. Also appends each sum to `sums`. */
function withBounds(part: unknown, sums: ASTNode[]): unknown {
  if (Array.isArray(part)) return part.map((each) => withBounds(each, sums));
  const node = part as ASTNode;
  if (typeof part === 'string') return part;
  // `serialize` would round fractions.
  if (node.op === 'value') return { op: 'id', args: node.input.slice(node.start, node.end) };
  if ((node.op === 'call' || node.op === 'rcall') && REFUSED.has(node.args[0])) throw new Error(`Filters can't use ${node.args[0]}().`);
  const copy = { op: node.op, args: withBounds(node.args, sums) };
  // A call without a name is a pair of parentheses.
  if (node.op !== '+') return /^[-*/%<>=!&|?]|^in$/.test(node.op) ? { op: 'call', args: ['', [copy]] } : copy;
  sums.push(node);
  return { op: 'call', args: ['bounded', [copy]] };
}

/** An integer that a double cannot represent exactly becomes a CEL int. */
function parseRecords(text: string): FilteredRecord[] {
  if (!/[:,[]-?\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, { source = '' }: { readonly source?: string } = {}) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d{16,19}$/.test(source) ? BigInt(source) : value,
  );
}

function reasonOf(error: unknown): string {
  const { summary = messageOf(error) } = error as { readonly summary?: string };
  return summary.slice(0, MAX_REASON).replace(/\.?$/, '.');
}
