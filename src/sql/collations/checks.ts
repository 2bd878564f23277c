/** Makes a query's expressions follow the rules of its captured texts. Each function throws a SqlError if SQL does not have those rules. */
import type { NativeText } from '../../values/native-text.ts';
import { type Place, RowError, SqlError } from '../errors.ts';
import type { Checked, CheckedCall, Dialect } from '../expressions/checked.ts';
import { literalOf, stringOf } from '../expressions/literals.ts';
import { standardCall } from '../expressions/overloads.ts';
import { parametersFor, parseSignature } from '../expressions/signatures.ts';
import { retyped } from '../expressions/standard/nodes.ts';
import { quoted } from '../expressions/text.ts';
import { arrayOf, type SqlType, STRING, typeText } from '../types.ts';
import { mysqlCollation } from './mysql.ts';
import { collationName, commonNative, MYSQL, nativeOf, rulesOf, takesCollation, withoutMysqlLabels } from './rules.ts';

/** The functions that compare all their texts with each other. */
const COMPARING =
  /^(?:MIN|MAX|GREATEST|LEAST|NULLIF|MODE|TOPK\w*|\w+_DISTINCT|COLLECT_SET|ARRAY_?(?:CONTAINS|OVERLAP|POSITIONS?|REMOVE|REPLACE|EXCEPT|INTERSECT|UNION|MIN|MAX|SORT))$/;
/** The functions that search a text. With a collation that ignores letter case, the database's own would ignore it too. */
const SEARCHING = /^(?:REGEXP_\w+|STRPOS|POSITION|INSTR|STARTS_WITH)$/;

/** Returns how a text, or the texts in an array, compare. */
export function innerNativeOf(type: SqlType): NativeText | undefined {
  return type.kind === 'ARRAY' ? innerNativeOf(type.element) : nativeOf(type);
}

/** Gives a text, or the texts in an array, other rules. Other types stay as they are. */
function withNative(type: SqlType, native: NativeText | undefined): SqlType {
  if (type.kind === 'ARRAY') return arrayOf(withNative(type.element, native));
  return type.kind === 'STRING' && type.holds === undefined ? { kind: 'STRING', native } : type;
}

/** Changes a value's type if the two compare differently. */
export function withRulesOf(checked: Checked, type: SqlType): Checked {
  const native = innerNativeOf(type);
  return JSON.stringify(innerNativeOf(checked.type)) === JSON.stringify(native)
    ? checked
    : retyped(checked, withNative(checked.type, native));
}

/** Refuses a type whose values SQL cannot compare as their database does. */
export function requireRules(type: SqlType, needs: 'equality' | 'order', place?: Place): void {
  if (type.kind === 'ARRAY') requireRules(type.element, needs, place);
  if (type.kind === 'STRUCT') for (const field of type.fields) requireRules(field.type, needs, place);
  const { lacks } = rulesOf(type);
  if (lacks !== 'equality' && lacks !== needs) return;
  const { type: name, labels, collation = '' } = nativeOf(type) as NativeText;
  const problem = `SQL cannot ${needs === 'order' ? 'order' : 'compare'} this text as its database does`;
  if (labels === undefined && !takesCollation(name)) {
    const cast = name === 'numeric' ? 'x::numeric' : 'x::text to compare the texts';
    throw new SqlError(`${problem}, because it has the type ${name} there. Write ${cast}.`, place);
  }
  const chosen = 'x COLLATE "C" to compare code points, or x COLLATE "utf8mb4_0900_ai_ci" to ignore letter case and accents';
  if (collation !== MYSQL)
    throw new SqlError(`${problem}, because it lacks the collation ${collationName(collation)}. Write ${chosen}.`, place);
  const resync = "If Flotilla's connector captures the table, run `flotilla connect resync`.";
  throw new SqlError(`${problem}, because its change events do not name its collation. ${resync} Or write ${chosen}.`, place);
}

/** Gives the operands of a comparison the same rules, and writes its literals as the database would. */
export function withCommonRules(parts: readonly Checked[], needs: 'equality' | 'order', place: Place): Checked[] {
  if (parts.every(({ type }) => innerNativeOf(type) === undefined)) return [...parts];
  let native = parts.map(({ type }) => innerNativeOf(type)).reduce(commonNative, undefined);
  // PostgreSQL compares a citext with a text as texts. Only a literal takes the type of the other operand.
  const hasText = parts.some(({ kind, type }) => kind !== 'literal' && type.kind === 'STRING' && type.native?.type === undefined);
  if (hasText && native?.type?.endsWith('citext')) native = { collation: native.collation };
  const type = withNative(STRING, native);
  requireRules(type, needs, place);
  const { identity, fold } = rulesOf(type);
  return parts.map((given) => {
    const part = asWritten(given, type, needs, place);
    // An operand that is left alone can still be a key.
    const isAlike =
      needs === 'equality' && part.type.kind === 'STRING' && rulesOf(part.type).identity === identity && rulesOf(part.type).fold === fold;
    return isAlike ? part : withRulesOf(part, type);
  });
}

/** Rewrites a literal as the database writes that value of the type. */
function asWritten(part: Checked, type: SqlType, needs: 'equality' | 'order', place: Place): Checked {
  const text = stringOf(part);
  if (text === undefined) return part;
  const { literal = String, sortKey } = rulesOf(type);
  const written = literal(text);
  const refusal = () => new SqlError(`${quoted(text)} is not a value of the ${nativeOf(type)?.type} that it is compared with.`, place);
  if (written === undefined) throw refusal();
  try {
    if (needs === 'order') sortKey?.(written);
  } catch (error) {
    throw error instanceof RowError ? refusal() : error;
  }
  return written === text ? part : literalOf(written, part.type);
}

/** Gives the text and the pattern of LIKE the same rules. An enum or an address matches by its text. */
export function withPatternRules(parts: readonly Checked[], place: Place): Checked[] {
  const texts = parts.map((part) => {
    const native = nativeOf(part.type);
    return takesCollation(native?.type) ? part : withRulesOf(part, withNative(STRING, { collation: native?.collation }));
  });
  return withCommonRules(texts, 'equality', place);
}

/** Checks `operand COLLATE "name"`. */
export function checkCollate(operand: Checked, name: string, place: Place): Checked {
  const { type } = operand;
  if (name !== 'C' && mysqlCollation(name) === undefined)
    throw new SqlError(
      `There is no collation ${quoted(name)}. Write "C" for code points, or "utf8mb4_0900_ai_ci" to ignore letter case.`,
      place,
    );
  if (type.kind !== 'STRING' || type.holds !== undefined) {
    if (name === 'C') return operand;
    throw new SqlError(`COLLATE takes a text, not ${typeText(type)}.`, place);
  }
  const own = takesCollation(type.native?.type) ? type.native?.type : undefined;
  return withRulesOf(operand, withNative(STRING, { type: own, collation: name === 'C' ? name : MYSQL + name }));
}

/** Applies the rules to the arguments of a call, and to its result. */
export function withCallRules(call: CheckedCall, dialect: Dialect, place: Place): CheckedCall {
  if (call.args.every(({ type }) => innerNativeOf(type) === undefined)) return call;
  if (SEARCHING.test(call.name) && call.args.some(({ type }) => rulesOf(type).fold !== undefined))
    throw new SqlError(
      `${call.name} heeds letter case, which the database ignores in this text. Use LIKE, or write x::text COLLATE "C".`,
      place,
    );
  if (COMPARING.test(call.name)) {
    const native = call.args.map(({ type }) => innerNativeOf(type)).reduce(commonNative, undefined);
    const type = withNative(STRING, native);
    const args = withCommonRules(call.args, 'equality', place).map((arg) => withRulesOf(arg, type));
    return { ...call, args, type: withNative(call.type, native) };
  }
  const parameters = parametersFor(parseSignature(call.signature), call.args.length) ?? [];
  const args = call.args.map((arg, at) => (parameters[at]?.kind === 'type' ? asText(arg, dialect, place) : arg));
  const own = innerNativeOf(call.type);
  const type = own === undefined ? withCollationOf(call.type, call.args) : withNative(call.type, withoutMysqlLabels(own));
  return { ...call, args, type };
}

/** Applies the rules to a concatenation, or to a cast to text. Returns other nodes as they are. */
export function withTextRules(checked: Checked, dialect: Dialect, place: Place): Checked {
  if (checked.kind !== 'standard' || (checked.operator !== '||' && checked.operator !== 'cast')) return checked;
  if (checked.args.every(({ type }) => innerNativeOf(type) === undefined)) return checked;
  const args = checked.args.map((arg) => asText(arg, dialect, place));
  return { ...checked, args, type: withCollationOf(checked.type, checked.args) };
}

/** A computed text has the collation of the texts that it is made from, but not their type. */
function withCollationOf(type: SqlType, args: readonly Checked[]): SqlType {
  const collation = args.map((arg) => innerNativeOf(arg.type)).reduce(commonNative, undefined)?.collation;
  return collation === undefined ? type : withNative(type, { collation });
}

/** PostgreSQL removes the padding of a `char(n)` wherever it takes a text. */
function asText(checked: Checked, dialect: Dialect, place: Place): Checked {
  return nativeOf(checked.type)?.type === 'bpchar' ? standardCall('RTRIM', [checked], dialect, place) : checked;
}
