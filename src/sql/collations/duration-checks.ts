/** Converts the captured times and intervals of `durations.ts` to TIME and INTERVAL, where a query computes with them. */
import type { Checked } from '../expressions/checked.ts';
import { intervalText } from '../expressions/intervals.ts';
import { constantOf, literalOf } from '../expressions/literals.ts';
import { standard } from '../expressions/standard/nodes.ts';
import type { Expression } from '../syntax/tree.ts';
import { INTERVAL, type Interval, type SqlType, STRING, TIME } from '../types.ts';
import { clockText } from './durations.ts';
import { nativeOf } from './rules.ts';

/** The functions that compute with a time or an interval. */
const COMPUTING = /^(?:SUM|AVG|EXTRACT|DATE_(?:PART|TRUNC|BIN)|TO_CHAR|JUSTIFY_\w+|FORMAT_TIME|TIME(?:ADD|SUB)|GENERATE_SERIES)$/;

/** Returns the type of SQL's own that a captured time or interval stands for, and undefined for any other type. */
export function durationTypeOf(type: SqlType): SqlType | undefined {
  const name = nativeOf(type)?.type;
  return name === 'time' ? TIME : name === 'interval' ? INTERVAL : undefined;
}

/** Converts a captured time or interval, which fails for a value that would change. Returns other expressions as they are. */
export function asDuration(checked: Checked, target?: SqlType): Checked {
  const type = durationTypeOf(checked.type);
  return type === undefined ? checked : standard('exact', target?.kind === 'INTERVAL' ? INTERVAL : type, [checked]);
}

const isComputed = ({ kind }: SqlType) => kind === 'TIME' || kind === 'INTERVAL';

/** Converts the arguments of a function that computes with them, or that also gets a TIME or an INTERVAL. */
export function withDurationArguments<Argument extends object>(
  name: string,
  args: readonly (Argument | Checked)[],
): (Argument | Checked)[] {
  const isChecked = (arg: Argument | Checked): arg is Checked => 'type' in arg;
  const computes = COMPUTING.test(name) || args.some((arg) => isChecked(arg) && isComputed(arg.type));
  return args.map((arg) => (computes && isChecked(arg) ? asDuration(arg) : arg));
}

/** Prepares the operands of a comparison. A literal is compared as a text, so that no value needs to be converted. */
export function withComparedDurations(parts: Checked[], nodes: readonly Expression[]): Checked[] {
  if (!parts.some(({ type }) => durationTypeOf(type))) return parts;
  if (parts.some(({ kind, type }) => kind !== 'literal' && isComputed(type))) return parts.map((part) => asDuration(part));
  return parts.map((part, at) => {
    const value = isComputed(part.type) ? (constantOf(part) ?? null) : null;
    if (value === null) return part;
    const node = nodes[at];
    // The text that the user wrote may have more digits than the literal.
    if (node?.kind === 'cast' && node.operand.kind === 'string' && /\.\d{4}/.test(node.operand.value))
      return literalOf(node.operand.value, STRING);
    return literalOf(typeof value === 'number' ? clockText(BigInt(value) * 1_000_000n) : intervalText(value as Interval), STRING);
  });
}
