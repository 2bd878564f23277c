/**
 * Warns about expressions whose results depend on types that were guessed from a topic's sampled records. JSON does not say which column
 * types a database would have used, and a guessed value may have lost something, such as trailing zeros. Each warning says how to write the
 * expression unambiguously. The plan is not changed.
 */
import { reachable } from '../../base/reachable.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import type { Place } from '../errors.ts';
import type { Checked } from '../expressions/checked.ts';
import { parseIsoTime } from '../expressions/iso-times.ts';
import { namesMicroseconds, READS_TIME_PARTS } from '../expressions/microseconds.ts';
import { ORDERING_FUNCTIONS } from '../expressions/standard/collation.ts';
import { isPath, wasDocument } from '../expressions/standard/documents.ts';
import { operatorOf } from '../expressions/standard/nodes.ts';
import { isMixed } from '../expressions/standard/untyped.ts';
import { isWhole } from '../expressions/widening.ts';
import { hasParameter } from '../relational/correlation.ts';
import type { Expression, Ordering, Query } from '../syntax/tree.ts';
import { childrenOf, fromItemsOf, partsOf } from '../syntax/walk.ts';
import { containsKind, heldTime, NULL, type SqlType } from '../types.ts';
import type { NumberTypeAnalysis } from './number-types.ts';

const MESSAGES = {
  quotient:
    '/ keeps the fraction of guessed numbers, while PostgreSQL cuts that of integers. Write DIV(a, b) to cut it, or a::numeric / b to keep it.',
  halves: "A half is rounded away from zero, while PostgreSQL rounds a float's half to the even number. Write x::numeric or x::float8.",
  timeText:
    "A guessed time becomes the text that its record has. Write x::timestamptz::text or x::timestamp::text for PostgreSQL's text, or TRIM(x) for the record's.",
  jsonTime:
    "A guessed time goes into JSON as the text that its record has. Write x::timestamptz or x::timestamp for PostgreSQL's text, or TRIM(x) for the record's.",
  objectText: "The text of a guessed object is not that of PostgreSQL's jsonb. Write x::jsonb::text for that.",
  numberText: 'The text of a NUMERIC has no trailing zeros. Write ROUND(x, 2) for a fixed number of places, or TRIM_SCALE(x) for none.',
  textOrder:
    "A field has numbers in quotes, which go by their text, so '10' is less than '9'. Write x::numeric, or x::text if you mean that.",
  microseconds: "A time has digits beyond milliseconds, which this query drops. Write DATE_TRUNC('milliseconds', x) if you mean that.",
  zone: "CAST to TIMESTAMP heeds a zone in the text, unlike PostgreSQL's. Write x::timestamptz to heed it, or x::timestamp to ignore it.",
  json: 'The type json is jsonb here, so it keeps neither spaces nor the order of keys. Write ::jsonb.',
  equalObjects: 'Guessed objects are compared as structs, in which a missing field equals a null one. Write x::jsonb to tell them apart.',
  equalTexts: 'Values of several types are compared as text, so 5 equals "5". Write x::jsonb to tell them apart.',
  document:
    'This JSON is rebuilt from stored columns, so it lacks null fields and those that were not guessed. To keep an object whole, select x::jsonb AS x from the topic.',
  outerName:
    "A name in a subquery is taken for the outer query's column, but not all records were searched for such a field. Write its source before it.",
};
/** A way in which a result may differ from PostgreSQL's because types were inferred. Each has a warning in `MESSAGES`. */
type Ambiguity = keyof typeof MESSAGES;
/**
 * Two observations that cause a warning only together: the query puts a number into JSON (`jsonNumber`), and turns JSON into text
 * (`jsonAsText`). 1.5 and 1.50 are equal as JSON, so lost trailing zeros show only in that text.
 */
type Clue = 'jsonNumber' | 'jsonAsText';

/**
 * The warning that times lost their microseconds. It is given during planning, or at run time if records have microseconds that the sample
 * lacked.
 */
export const TRUNCATED_TIME: QueryWarning = { kind: 'ambiguous', message: MESSAGES.microseconds };

const HAS_NO_ZEROS = /^(?:TRIM_SCALE|ROUND|TRUNC|FLOOR|CEIL|CEILING|DIV|SIGN|EXTRACT)$/;
const CUTS_FRACTION = /^(?:TRUNC|FROM_UNIXTIME)$/;
const FINE_CLOCK = /:\d\d\.\d{3}0*[1-9]/;
const FINE_INTERVAL = /[1-9]0{0,2} *(?:us|micro)|\.0*[1-9]\d* *(?:ms|milli)|\.\d{3}0*[1-9]\d* *s/i;
const IS_ORDER = /^[<>]=?$/;
const WRITES_TEXT = /^(?:CONCAT|CONCAT_WS|FORMAT)$/;
const WRITES_JSON = /^(?:TO_JSONB?|JSONB?_(?:BUILD_OBJECT|BUILD_ARRAY|AGG|OBJECT_AGG))$/;

/**
 * Returns the warnings about a planned query whose column types were inferred. `checked` maps its expressions to their type-checked forms.
 * `isSearchCut` is true if only part of a topic was searched for fields, so that it may have more.
 */
export function ambiguityWarnings(
  root: Query,
  checked: ReadonlyMap<Expression, Checked>,
  integers: NumberTypeAnalysis,
  isSearchCut: boolean,
): QueryWarning[] {
  const finder = new AmbiguityFinder(checked, integers);
  const found = new Set<Ambiguity | Clue | undefined>();
  const visit = (node: Query | Expression, parent?: Expression): void => {
    for (const ambiguity of 'kind' in node ? finder.inExpression(node, parent) : finder.inQuery(node)) found.add(ambiguity);
    for (const part of partsOf(node)) visit(part, 'kind' in node ? node : undefined);
  };
  visit(root);
  if (found.has('jsonNumber') && found.has('jsonAsText')) found.add('numberText');
  if (!isSearchCut) found.delete('outerName');
  if (hasOperator(checked.values(), 'document')) found.add('document');
  return [...found].filter(isAmbiguity).map((ambiguity) => ({ kind: 'ambiguous', message: MESSAGES[ambiguity] }));
}

const isAmbiguity = (name: Ambiguity | Clue | undefined): name is Ambiguity => name !== undefined && name in MESSAGES;

function hasOperator(roots: Iterable<Checked>, operator: 'document' | 'instant'): boolean {
  return reachable(roots, (node) => ('args' in node ? node.args : [])).some((node) => operatorOf(node) === operator);
}

const functionOf = (node: Expression | undefined) => (node?.kind === 'call' || node?.kind === 'special' ? node.name : '');
const castNameOf = (node: Expression) => (node.kind === 'cast' && node.type.kind === 'named' ? node.type.name : '');

function readsFraction(call: Expression): boolean {
  return childrenOf(call).some((arg) => arg.kind === 'string' && namesMicroseconds(functionOf(call), arg.value));
}

const COMPARISONS: readonly Expression['kind'][] = ['comparison', 'between', 'symmetric', 'in', 'inQuery', 'quantified'];
const placeText = ({ start, end }: Place) => `${start}-${end}`;
const isGuessedTimestamp = (type: SqlType) => heldTime(type)?.kind === 'TIMESTAMP';
const isGuessedObject = (type: SqlType) => containsKind(type, 'STRUCT') && wasDocument(type);

function comparedBy(node: Expression): readonly Expression[] {
  if (node.kind === 'call') return node.isDistinct || node.name === 'NULLIF' ? childrenOf(node) : (node.over?.partitionBy ?? []);
  if (node.kind === 'case') return node.operand === undefined ? [] : [node.operand];
  return COMPARISONS.includes(node.kind) ? childrenOf(node) : [];
}

const argumentsOf = (node: Expression) => (node.kind === 'call' ? childrenOf(node).slice(0, node.args.length) : []);
const keysOf = (orderings: readonly Ordering[] = []) => orderings.map(({ expression }) => expression);

function orderedBy(node: Expression): readonly Expression[] {
  switch (node.kind) {
    case 'call': {
      const args = ORDERING_FUNCTIONS.has(node.name) ? argumentsOf(node) : [];
      return [...args, ...[node.orderBy, node.withinGroup, node.over?.orderBy].flatMap((orderings) => keysOf(orderings))];
    }
    case 'comparison':
    case 'quantified':
      return IS_ORDER.test(node.operator) ? childrenOf(node) : [];
    case 'inQuery':
      return IS_ORDER.test(node.quantifier?.operator ?? '') ? childrenOf(node) : [];
    default:
      return node.kind === 'between' || node.kind === 'symmetric' ? childrenOf(node) : [];
  }
}

class AmbiguityFinder {
  readonly #checked: ReadonlyMap<Expression, Checked>;
  readonly #integers: NumberTypeAnalysis;
  /**
   * The checked expressions by their position in the text. The columns that `*` or NATURAL JOIN expands to have the position of that `*` or
   * join.
   */
  readonly #byPlace: ReadonlyMap<string, readonly Expression[]>;
  readonly #hasGuessedObject: boolean;

  constructor(checked: ReadonlyMap<Expression, Checked>, integers: NumberTypeAnalysis) {
    this.#checked = checked;
    this.#integers = integers;
    this.#byPlace = Map.groupBy(checked.keys(), placeText);
    this.#hasGuessedObject = [...checked.values()].some(({ type }) => isGuessedObject(type));
  }

  *inExpression(node: Expression, parent: Expression | undefined): Generator<Ambiguity | Clue | undefined> {
    const children = childrenOf(node);
    const checked = this.#checked.get(node);
    const { kind } = this.#typeOf(node);
    const operator = node.kind === 'arithmetic' ? node.operator : undefined;
    const isCut = parent !== undefined && CUTS_FRACTION.test(functionOf(parent)) && childrenOf(parent).length === 1;
    if (operator === '/' && kind === 'NUMERIC' && !isCut && this.#integers.mayBeInteger(node)) yield 'quotient';
    const roundsToWhole = functionOf(node) === 'ROUND' ? children.length === 1 : node.kind === 'cast' && isWhole(this.#typeOf(node));
    if (roundsToWhole && this.#integers.mayBeFloat(children[0] as Expression)) yield 'halves';
    if (kind === 'JSON' && children.some((child) => this.#holdsFraction(child))) yield 'jsonNumber';
    if (kind === 'STRING' && children.some((child) => this.#typeOf(child).kind === 'JSON')) yield 'jsonAsText';
    if (/_TEXT$/.test(functionOf(node))) yield 'jsonAsText';
    if (kind === 'STRING' && (node.kind === 'cast' || operator === '||' || WRITES_TEXT.test(functionOf(node))))
      yield* children.map((child) => this.#asText(child));
    if (functionOf(node) === 'ARRAY_TO_STRING') yield* this.#itemsAsText(children[0] as Expression);
    if (WRITES_JSON.test(functionOf(node)) && argumentsOf(node).some((arg) => isGuessedTimestamp(this.#typeOf(arg)))) yield 'jsonTime';
    if (children.some((child) => this.#hasMicroseconds(child)) && this.#showsFraction(node, parent)) yield 'microseconds';
    if (node.kind === 'cast' && !node.isStandard && castNameOf(node) === 'TIMESTAMP' && this.#mayHaveZone(node.operand)) yield 'zone';
    if (castNameOf(node) === 'JSON' && parent?.kind !== 'operator') yield 'json';
    if (comparedBy(node).some((each) => this.#isObject(each))) yield 'equalObjects';
    if (orderedBy(node).some((each) => this.#hasNumbers(each))) yield 'textOrder';
    // Warns if a JSON path ends inside an object that was inferred as a struct. A struct does not distinguish JSON's null from a missing
    // field.
    const endsPath = isPath(node) && !isPath(parent) && parent?.kind !== 'field';
    if (endsPath && kind !== 'STRING' && isGuessedObject(this.#typeOf(children[0] as Expression))) yield 'document';
    if (node.kind === 'column' && node.source === undefined && checked !== undefined && hasParameter(checked)) yield 'outerName';
  }

  *inQuery(query: Query): Generator<Ambiguity> {
    const operands = fromItemsOf(query).flatMap((item) =>
      item.kind === 'set' && !(item.isAll && item.operator === 'UNION') ? item.operands : [],
    );
    const distinct = query.isDistinct && query.distinctOn === undefined ? [query, ...operands] : operands;
    const selected = this.#selectedBy(query);
    const meant = (key: Expression) => {
      if (key.kind === 'integer') return selected[Number(key.text) - 1] ?? [];
      const item = query.items.find((each) => each.kind === 'expression' && key.kind === 'column' && each.alias?.name === key.name);
      return item?.kind === 'expression' ? [key, item.expression] : key;
    };
    const keys = [
      ...distinct.flatMap((each) => this.#selectedBy(each)),
      ...[...(query.distinctOn ?? []), ...query.groupBy].flatMap(meant),
      ...(query.groupBy.length > 0 ? selected.filter(({ kind }) => kind === 'column' || kind === 'field') : []),
      ...query.joins.flatMap((join): readonly Expression[] => (join.form === 'NATURAL' ? this.#at(join) : (join.using ?? []))),
    ];
    if (keys.some((key) => this.#isObject(key))) yield 'equalObjects';
    const orderings = [...query.orderBy, ...(query.namedWindows ?? []).flatMap(({ over }) => over.orderBy)];
    if (keysOf(orderings).some((key) => this.#hasNumbers(key))) yield 'textOrder';
    // Warns if DISTINCT or NATURAL JOIN compares a field that had values of several types. Only columns from `*` or NATURAL are checked,
    // because a column that the query names already gets the warning `mixed-field`.
    const stars = distinct.flatMap(({ items }) => items.filter((item) => item.kind === 'columns'));
    const unnamed = [...stars, ...query.joins.filter(({ form }) => form === 'NATURAL')].flatMap((place) => this.#at(place));
    if (unnamed.some((key) => isMixed(this.#typeOf(key)))) yield 'equalTexts';
  }

  #selectedBy({ items }: Query): Expression[] {
    return items.flatMap((item) => {
      if (item.kind === 'expression') return item.expression;
      return item.kind === 'columns' ? this.#at(item) : this.#at(item.expression).filter((node) => node !== item.expression);
    });
  }

  #at(place: Place): readonly Expression[] {
    return this.#byPlace.get(placeText(place)) ?? [];
  }

  #typeOf(node: Expression): SqlType {
    return this.#checked.get(node)?.type ?? NULL;
  }

  #isObject(node: Expression): boolean {
    if (node.kind === 'row' || node.kind === 'struct') return childrenOf(node).some((part) => this.#isObject(part));
    // If the query has any struct that was inferred from a JSON object, treat all structs as such. Combining two of them, as UNION does,
    // gives a type that no longer shows where it came from.
    return this.#hasGuessedObject && containsKind(this.#typeOf(node), 'STRUCT');
  }

  #hasNumbers(node: Expression): boolean {
    if (node.kind === 'row') return node.items.some((item) => this.#hasNumbers(item));
    const type = this.#typeOf(node);
    return type.kind === 'STRING' && type.hasNumbers === true;
  }

  #asText(node: Expression): Ambiguity | undefined {
    const type = this.#typeOf(node);
    if (isGuessedTimestamp(type)) return 'timeText';
    if (this.#isObject(node) || (type.kind === 'JSON' && type.isGuessed && !type.isMixed)) return 'objectText';
    return type.kind === 'NUMERIC' && !HAS_NO_ZEROS.test(functionOf(node)) && !this.#integers.mayBeInteger(node) ? 'numberText' : undefined;
  }

  #holdsFraction(node: Expression): boolean {
    return this.#asText(node) === 'numberText' || this.#itemsAsText(node).includes('numberText');
  }

  #itemsAsText(array: Expression): (Ambiguity | undefined)[] {
    if (array.kind === 'array') return array.items.map((item) => this.#asText(item));
    if (functionOf(array) === 'ARRAY_AGG') return argumentsOf(array).map((item) => this.#asText(item));
    const type = this.#typeOf(array);
    if (type.kind !== 'ARRAY') return [];
    if (isGuessedTimestamp(type.element)) return ['timeText'];
    return type.element.kind === 'NUMERIC' && type.element.sampled === 'fractions' ? ['numberText'] : [];
  }

  #mayHaveZone(node: Expression): boolean {
    if (node.kind === 'string') return parseIsoTime(node.value) !== parseIsoTime(node.value, true);
    const type = this.#typeOf(node);
    return type.kind === 'STRING' && type.holds === undefined;
  }

  #hasMicroseconds(node: Expression): boolean {
    if (node.kind === 'string') return FINE_CLOCK.test(node.value) || FINE_INTERVAL.test(node.value);
    const type = this.#typeOf(node);
    return type.kind === 'STRING' && type.hasMicroseconds === true;
  }

  #showsFraction(node: Expression, parent: Expression | undefined): boolean {
    if (READS_TIME_PARTS.test(functionOf(node))) return readsFraction(node);
    const { kind } = this.#typeOf(node);
    if (COMPARISONS.includes(node.kind)) {
      const checked = this.#checked.get(node);
      const keepsDigits = checked !== undefined && hasOperator([checked], 'instant');
      // BIGINT counts as a time here, because ROWTIME is a BIGINT.
      return !keepsDigits && childrenOf(node).some((side) => ['TIMESTAMP', 'TIME', 'BIGINT'].includes(this.#typeOf(side).kind));
    }
    if (kind !== 'TIMESTAMP' && kind !== 'TIME' && kind !== 'INTERVAL') return false;
    if (parent === undefined) return true;
    return READS_TIME_PARTS.test(functionOf(parent)) ? readsFraction(parent) : this.#typeOf(parent).kind !== 'DATE';
  }
}
