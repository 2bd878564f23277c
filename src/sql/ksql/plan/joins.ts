/** Plans a join of two streams or tables. */

import { conjunctsOf } from '../../binding/conditions.ts';
import { columnAt, type Field, FieldScope, shiftColumns, shiftFields } from '../../binding/fields.ts';
import { NameGenerator } from '../../binding/selection.ts';
import { SqlError } from '../../errors.ts';
import { check } from '../../expressions/check.ts';
import type { Checked } from '../../expressions/checked.ts';
import { columnsOf } from '../../expressions/walk.ts';
import type { Expression, Join } from '../../syntax/tree.ts';
import { containsKind, heldTime, isGuessedJson, type SqlType, typeText } from '../../types.ts';
import { keepMsOf } from './expiry.ts';
import { adaptKey, canonicalKey, commonKeyType } from './key-types.ts';
import { isCapturedKey } from './lookup-tables.ts';
import { hasKey, isEqualTo, type KeyColumn, OWN_PLACEMENT, type Placement, type Planner, type Relation } from './relation.ts';
import { computesNullGroups, hasNullGroups, type JoinSide, type JoinStep, kindOf } from './steps.ts';
import { hasKsqldbTimes, planJoinWindow } from './windows.ts';

/** One equality of ON. Each side is an expression over its own row. */
interface JoinKeyPair {
  readonly left: Checked;
  readonly right: Checked;
}

/**
 * Converts the join key at index `at` to the type in which both sides are compared, and to the form in which equal values have equal bytes.
 */
type KeyConversion = (key: Checked, at: number) => Checked;

/** Where a condition can go instead of ON. In an outer join, WHERE would also drop the rows that must be kept without a partner. */
const CONDITION_ADVICE: Readonly<Record<Join['type'], string>> = {
  inner: ' Put other conditions into WHERE.',
  left: ' Filter the right side in a subquery.',
  right: ' Filter the left side in a subquery.',
  outer: '',
};

const VIEW_ADVICE = 'To join on other columns, write CREATE MATERIALIZED VIEW.';

export function planJoin(left: Relation, right: Relation, join: Join, planner: Planner): Relation {
  const fields = [...left.fields, ...shiftFields(right.fields, left.width)];
  const pairs = sortByKeyOrder(checkKeyPairs(join, new FieldScope(planner.dialect, fields), left.width), left, right);
  const leftGiven = pairs.map((pair) => pair.left);
  const rightGiven = pairs.map((pair) => pair.right);
  const isOnKeys = [hasKey(left, leftGiven), hasKey(right, rightGiven)] as const;
  const isForeign = kindOf(left.step) === 'TABLE' && !isOnKeys[0];
  const isOnPrimaryKey = kindOf(left.step) === 'STREAM' && isCapturedKey(right.step, rightGiven);
  checkKinds(left, right, join, isForeign, [isOnKeys[0], isOnKeys[1] || isOnPrimaryKey]);
  const isLookup = isForeign || kindOf(left.step) !== kindOf(right.step);
  const types = pairs.map((pair) => commonKeyType(pair.left.type, pair.right.type, isLookup) as SqlType);
  const convert: KeyConversion = (key, at) => {
    const typed = adaptKey(key, types[at] as SqlType);
    const leftType = (leftGiven[at] as Checked).type;
    // A string key that holds times is normally rewritten to one canonical spelling. If the left key is a plain string, the keys are
    // compared as text instead, so they are left as they are.
    const isText = leftType.kind === 'STRING' && leftType.holds === undefined;
    const { type } = adaptKey(rightGiven[at] as Checked, types[at] as SqlType);
    return isText ? typed : canonicalKey(typed, join.on, type);
  };
  // In a foreign-key join, the right key is only converted, not rewritten to a canonical spelling. A table whose key has an inferred type
  // is the result of a query, which has already written its keys in canonical form.
  const convertRight: KeyConversion = (key, at) =>
    isForeign && (heldTime(key.type) || isGuessedJson(key.type)) ? adaptKey(key, types[at] as SqlType) : convert(key, at);
  const leftKeys = leftGiven.map(convert);
  const rightKeys = rightGiven.map(convertRight);
  if (isForeign && !hasKey(right, rightKeys))
    throw new SqlError("The right table's key has no fixed type. CAST it in the query that makes the table.", join.on);
  const [movesLeft, movesRight, placement] = isForeign
    ? [false, false, left.placement]
    : chooseRepartitions(left, right, leftKeys, rightKeys);
  const spans = [left, right].flatMap((side) => (side.window && keepMsOf(side.step)) ?? []);
  const step: JoinStep = {
    kind: 'join',
    name: planner.nameOf('join'),
    type: join.type,
    isForeign,
    window: left.window,
    within: planJoinWindow(join, planner.dialect),
    keepsVersions: (isLookup && !isForeign && !hasKsqldbTimes(planner.dialect)) || undefined,
    left: joinSideOf(left, leftKeys, isOnKeys[0], movesLeft, convert),
    right: joinSideOf(right, rightKeys, isOnKeys[1], movesRight, convert),
    keepMs: spans.length === 0 ? undefined : Math.max(...spans),
  };
  const width = left.width + right.width;
  if (isForeign) return { step, width, fields, key: left.key, window: undefined, placement };
  const key = pairs.map((pair, at): KeyColumn => {
    const earlier = isOnKeys[0] ? (left.key[at]?.equals ?? []) : [];
    const type = types[at] as SqlType;
    const own = columnAt(width + at, type);
    const equals = join.type === 'outer' ? [own] : [...earlier, pair.left, shiftColumns(pair.right, left.width), own];
    const names = fields.filter(({ index }) => equals.some((each) => each.kind === 'column' && each.index === index));
    return { type, equals, label: names.map(({ source, name }) => `${source}.${name}`).join(' or ') };
  });
  return { step, width: width + pairs.length, fields, key, window: left.window, placement };
}

function joinSideOf(side: Relation, keys: readonly Checked[], isOnKey: boolean, moves: boolean, convert: KeyConversion): JoinSide {
  const converted = isOnKey && !hasKey(side, keys) ? side.key.map(({ type }, at) => convert(columnAt(at, type), at)) : undefined;
  return { input: side.step, width: side.width, keys, isOnKey, moves, converted };
}

/**
 * Adds a field ROWKEY for each key of the last join that is not a plain column. A persistent query must select its key, so the key needs a
 * name.
 */
export function withNamedKey(joined: Relation, scope: FieldScope): Relation {
  const aliases = new NameGenerator(scope);
  const places = new Set(joined.fields.map(({ index }) => index));
  const made: Field[] = [];
  const key = joined.key.map((column) => {
    const equals = column.equals.filter((each) => each.kind === 'column' && places.has(each.index));
    const own = column.equals.at(-1);
    if (equals.length > 0 || own?.kind !== 'column') return { ...column, equals };
    const name = aliases.after('ROWKEY');
    made.push({ name, type: own.type, source: undefined, index: own.index, role: 'column' });
    return { ...column, equals: [own], label: name };
  });
  return { ...joined, key, fields: [...made, ...joined.fields] };
}

function checkKeyPairs({ on, type }: Join, scope: FieldScope, leftWidth: number): JoinKeyPair[] {
  const sideOf = (expression: Expression) => {
    const checked = check(expression, scope);
    const indexes = columnsOf(checked);
    const fields = scope.fields.filter(({ index }) => indexes.has(index));
    if (new Set(fields.map(({ source }) => source)).size !== 1)
      throw new SqlError('Each side of = in ON must use the columns of exactly one source.', expression);
    return { checked, isRight: fields.some(({ index }) => index >= leftWidth) };
  };
  return conjunctsOf(on).map((part) => {
    if (part.kind !== 'comparison' || part.operator !== '=')
      throw new SqlError(`In a streaming query, ON takes only = and AND.${CONDITION_ADVICE[type]}`, part);
    const first = sideOf(part.left);
    const second = sideOf(part.right);
    if (first.isRight === second.isRight)
      throw new SqlError('One side of = in ON must use the source that is joined, and the other an earlier one.', part);
    const [left, right] = first.isRight ? [second.checked, first.checked] : [first.checked, second.checked];
    if (commonKeyType(left.type, right.type, false) === undefined) {
      const types = [first, second].map(({ checked }) => typeText(checked.type)).join(' and ');
      throw new SqlError(`The sides of = in ON must have one type, and these are ${types}. CAST one of them.`, part);
    }
    if (containsKind(left.type, 'MAP')) throw new SqlError('A join cannot have a map in its key.', part);
    return { left, right: shiftColumns(right, -leftWidth) };
  });
}

/** Puts the pairs into the order of the right side's key, or else of the left side's. */
function sortByKeyOrder(pairs: readonly JoinKeyPair[], left: Relation, right: Relation): readonly JoinKeyPair[] {
  for (const [side, { key }] of [['right', right] as const, ['left', left] as const]) {
    const found = key.flatMap((column) => pairs.find((pair) => isEqualTo(column, pair[side])) ?? []);
    if (found.length === key.length && new Set(found).size === pairs.length) return found;
  }
  return pairs;
}

function checkKinds(left: Relation, right: Relation, join: Join, isForeign: boolean, isOnKeys: readonly boolean[]): void {
  const refuse = (isWrong: boolean, message: string, place: SqlError['place'] = join) => {
    if (isWrong) throw new SqlError(message, place);
  };
  const isLeftTable = kindOf(left.step) === 'TABLE';
  const isRightTable = kindOf(right.step) === 'TABLE';
  const swapAdvice = { inner: ' Name the stream first.', right: ' Name the stream first, with LEFT JOIN.', left: '', outer: '' };
  const keepsRight = join.type === 'right' || join.type === 'outer';
  refuse(isLeftTable && !isRightTable, `A table cannot be joined with a stream.${swapAdvice[join.type]}`);
  refuse(!isRightTable && join.within === undefined, 'A join of two streams needs a span of time before ON, such as WITHIN 1 HOUR.');
  refuse(isRightTable && join.within !== undefined, 'WITHIN is only for a join of two streams. Leave it out.');
  refuse(!isLeftTable && isRightTable && keepsRight, 'A stream and a table have only JOIN and LEFT JOIN.');
  const labels = right.key.map(({ label }) => label).join(' and ');
  refuse(
    isRightTable && !isOnKeys[1],
    `A table must be joined on its whole key, and on nothing else. Its key is ${labels}. ${VIEW_ADVICE}`,
    join.on,
  );
  refuse(isForeign && keepsRight, "A join on something other than the left table's key has only JOIN and LEFT JOIN.");
  const onKey = "A later join of tables must be on the key of the joins before it, which after FULL JOIN is no source's column.";
  refuse(isForeign && left.step.kind === 'join', `${onKey} Put those joins into a subquery.`, join.on);
  if (left.window === undefined && right.window === undefined) return;
  refuse(left.window === undefined || right.window === undefined, 'A windowed source can be joined only with another windowed one.');
  refuse((left.window?.kind === 'SESSION') !== (right.window?.kind === 'SESSION'), 'Sessions can be joined only with sessions.');
  const [leftZone, rightZone] = [left, right].map(({ window }) => window?.calendar?.timeZone.toUpperCase() ?? 'UTC');
  refuse(leftZone !== rightZone, 'Windows meet only if they start together, so both sides need the same TIME ZONE.');
  refuse(isOnKeys.includes(false), 'Windowed sources must be joined on their keys.', join.on);
}

/**
 * Returns whether to repartition the left side, whether to repartition the right side, and how the result is then partitioned. As few sides
 * as possible are repartitioned: a stream rather than a table, and the right side rather than the left.
 */
function chooseRepartitions(left: Relation, right: Relation, leftKeys: Checked[], rightKeys: Checked[]): [boolean, boolean, Placement] {
  const isLookup = kindOf(left.step) !== kindOf(right.step);
  // If a side has a GROUP BY group whose key is null, both sides must use the query's internal key format, because a topic's format may be
  // unable to write that key. In a join of a stream with a table, only groups that this query computes count.
  const needsOwn = [left.step, right.step].some(isLookup ? computesNullGroups : hasNullGroups);
  const mayStay = ({ window, placement }: Relation) => window === undefined && (!needsOwn || placement?.bytes === OWN_PLACEMENT.bytes);
  const placementOf = (side: Relation, keys: Checked[]) => (hasKey(side, keys) && mayStay(side) ? side.placement : undefined);
  const first = placementOf(left, leftKeys);
  const second = placementOf(right, rightKeys);
  if (first !== undefined && first.bytes === second?.bytes) {
    const partitions = first.partitions ?? second.partitions;
    if (partitions === (second.partitions ?? partitions)) return [false, false, { ...first, partitions }];
  }
  if (first !== undefined && !isLookup) return [false, true, first];
  return [true, second === undefined, second ?? OWN_PLACEMENT];
}
