/** The type rules of PostgreSQL's operators on texts, arrays, JSON and zones. Most are calls of its functions. */
import { withCallRules } from '../../collations/checks.ts';
import { type Place, SqlError } from '../../errors.ts';
import type { OtherOperator } from '../../syntax/tree.ts';
import { containsKind, INTEGER, isGuessedJson, JSON_TYPE, type SqlType, STRING, typeText } from '../../types.ts';
import { checkField, checkSubscript } from '../check-containers.ts';
import type { Checked, Dialect } from '../checked.ts';
import { forced } from '../coercion.ts';
import { constantOf, literalOf, stringOf } from '../literals.ts';
import { standardCall } from '../overloads.ts';
import { isWhole } from '../widening.ts';
import { checkBits } from './check-arithmetic.ts';
import { arrayIn, checkStandardCast } from './check-casts.ts';
import { asDocument, wasDocument } from './documents.ts';
import { guarded, predicate, standard } from './nodes.ts';
import { withTypedLiterals } from './untyped.ts';

const MAX_PATH_STEPS = 100;

export function checkOperator(operator: OtherOperator, left: Checked, right: Checked, dialect: Dialect, place: Place): Checked {
  const call = (name: string, ...args: Checked[]) => guarded(withCallRules(standardCall(name, args, dialect, place), dialect, place));
  switch (operator) {
    case '~':
    case '~*':
    case '!~':
    case '!~*': {
      const matches = call('REGEXP_LIKE', left, right, ...(operator.endsWith('*') ? [literalOf('i', STRING)] : []));
      return operator.startsWith('!') ? predicate('not', [matches]) : matches;
    }
    case '^':
      return call('POWER', left, right);
    case '^@':
      return call('STARTS_WITH', left, right);
    case 'AT TIME ZONE':
      return call('TIMEZONE', right, left);
    case '->':
    case '->>':
      return checkPath(left, [right], operator, place);
    case '#>':
    case '#>>': {
      const path = arrayIn(right, place);
      if (path.kind === 'array' && path.args.length <= MAX_PATH_STEPS) return checkPath(left, path.args, operator, place);
      throw new SqlError(`${operator} takes a path of up to ${MAX_PATH_STEPS} steps, such as '{a,b}' or ARRAY['a', 'b'].`, place);
    }
    case '?':
      return call('JSONB_EXISTS', asJson(left, place), right);
    case '?|':
    case '?&':
      return call(operator === '?|' ? 'JSONB_EXISTS_ANY' : 'JSONB_EXISTS_ALL', asJson(left, place), arrayIn(right, place));
    case '&&':
      return call('ARRAYOVERLAP', ...withTypedLiterals([left, right], place));
    case '@>':
    case '<@': {
      const sides = operator === '@>' ? [left, right] : [right, left];
      const areArrays = sides.some(isArray) && sides.every((side) => isArray(side) || isArrayText(side));
      if (areArrays) return call('ARRAYCONTAINS', ...withTypedLiterals(sides, place));
      return call('JSONB_CONTAINS', ...sides.map((side) => asJson(side, place)));
    }
    default:
      return checkBits(operator, [left, right], place);
  }
}

const isArray = ({ type }: Checked) => type.kind === 'ARRAY';
const isArrayText = (checked: Checked) => stringOf(checked)?.startsWith('{') === true;

function asJson(checked: Checked, place: Place): Checked {
  if (wasDocument(checked.type)) return asDocument(checked);
  if (containsKind(checked.type, 'STRUCT')) throw new SqlError('This needs JSON, but gets a STRUCT. Name one of its fields.', place);
  return checked.type.kind === 'JSON' ? checked : checkStandardCast(checked, JSON_TYPE, place);
}

/**
 * Checks a JSON path operator. Steps into a struct become field accesses for as long as possible, and the rest of the path is followed in
 * JSON.
 */
export function checkPath(operand: Checked, path: readonly Checked[], operator: '->' | '->>' | '#>' | '#>>', place: Place): Checked {
  const [step, ...rest] = path;
  const { type } = operand;
  if (step !== undefined && containsKind(type, 'STRUCT') && (!wasDocument(type) || hasPart(type, step))) {
    const part = checkPathStep(operand, step, place);
    if (!containsKind(part.type, 'STRUCT')) return checkPath(standard('json', JSON_TYPE, [asDocument(part)]), rest, operator, place);
    return rest.length === 0 && !operator.endsWith('>>') ? part : checkPath(part, rest, operator, place);
  }
  const steps = path.map((each) =>
    each.type.kind === 'STRING' || each.type.kind === 'JSON' ? forced(each, STRING, place) : checkArrayPosition(each, place),
  );
  return standard(operator, operator.endsWith('>>') ? STRING : JSON_TYPE, [asJson(operand, place), ...steps]);
}

/**
 * Whether a path's step can be applied directly to a value of this inferred type, for example because the struct has that field. If not,
 * the value must be converted to JSON first.
 */
function hasPart(type: SqlType, step: Checked): boolean {
  const key = stringOf(step);
  if (type.kind === 'STRUCT') return type.fields.some(({ name, spelling = name }) => key === spelling || key === name);
  return type.kind === 'MAP' || key === undefined || /^-?\d+$/.test(key);
}

function checkPathStep(operand: Checked, step: Checked, place: Place): Checked {
  const { type } = operand;
  const key = stringOf(step);
  if (type.kind === 'ARRAY')
    return standard('item', type.element, [operand, key === undefined ? checkArrayPosition(step, place) : forced(step, INTEGER, place)]);
  if (type.kind === 'MAP') return { kind: 'subscript', type: type.value, args: [operand, checkStandardCast(step, type.key, place)] };
  if (key === undefined) throw new SqlError('The field of a STRUCT is named by a literal string.', place);
  const isExact = type.kind === 'STRUCT' && type.fields.some(({ name }) => name === key);
  return checkField(operand, { name: isExact ? key : key.toUpperCase(), start: place.start, end: place.end });
}

function checkArrayPosition(checked: Checked, place: Place): Checked {
  const { type } = checked;
  if (isWhole(type) || ['NUMERIC', 'JSON', 'NULL'].includes(type.kind)) return forced(checked, INTEGER, place);
  throw new SqlError(`A position in an array is an INTEGER, not ${typeText(type)}.`, place);
}

export function checkStandardSubscript(operand: Checked, index: Checked, place: Place): Checked {
  const checked = checkSubscript(operand, index, place);
  if (checked.kind !== 'subscript') return checked;
  const [array, at] = checked.args as [Checked, Checked];
  return !isArray(array) || Number(constantOf(at)) >= 0 ? checked : { ...checked, args: [array, standard('position', at.type, [at])] };
}

/** Checks the array slice `a[from:to]`. A missing bound defaults to the start or the end of the array. */
export function checkSlice(operand: Checked, from: Checked | undefined, to: Checked | undefined, place: Place): Checked {
  if (!isArray(operand)) throw new SqlError(`[:] takes a part of an array, not of ${typeText(operand.type)}.`, place);
  const ends = [from ?? literalOf(1, INTEGER), to ?? literalOf(2 ** 31 - 1, INTEGER)];
  return standard('slice', operand.type, [operand, ...ends.map((end) => checkArrayPosition(end, place))]);
}

/** `||` joins arrays, JSON, or a text with any value. */
export function checkConcatenation(left: Checked, right: Checked, dialect: Dialect, place: Place): Checked {
  const sides = [left, right];
  const call = (name: string, args: readonly Checked[]) => standardCall(name, args, dialect, place);
  const isJson = ({ type }: Checked) => (type.kind === 'STRUCT' ? wasDocument(type) : type.kind === 'JSON' && !isGuessedJson(type));
  if (sides.some(isJson) && sides.every((side) => side.type.kind !== 'STRING' || side.kind === 'literal'))
    return call('JSONB_CONCAT', [asJson(left, place), asJson(right, place)]);
  if (sides.some(isArray)) {
    const areArrays = sides.every((side) => isArray(side) || isArrayText(side) || side.type.kind === 'NULL');
    return areArrays ? call('ARRAY_CAT', withTypedLiterals(sides, place)) : call(isArray(left) ? 'ARRAY_APPEND' : 'ARRAY_PREPEND', sides);
  }
  if (!sides.some(({ type }) => ['STRING', 'JSON', 'NULL'].includes(type.kind)) || sides.some(({ type }) => type.kind === 'BYTES'))
    throw new SqlError(`|| takes two strings, or a string and a value, not ${typeText(left.type)} and ${typeText(right.type)}.`, place);
  const args = sides.map((side) =>
    side.type.kind === 'STRING' || side.type.kind === 'NULL' ? forced(side, STRING, place) : checkStandardCast(side, STRING, place),
  );
  return dialect.name === 'postgresql' ? standard('||', STRING, args) : { kind: '||', type: STRING, args };
}
