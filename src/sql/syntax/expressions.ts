/**
 * Parses expressions with PostgreSQL's precedence. From the loosest to the tightest: OR, AND, NOT, predicates, `||` and the other
 * operators, `+ -`, `* / %`, `^`, AT TIME ZONE, signs, and `[]`, `::` and fields.
 */
import { SqlError } from '../errors.ts';
import type { Cursor } from './cursor.ts';
import type { Grammar } from './grammar.ts';
import { OTHER_OPERATORS } from './keywords.ts';
import type { Token } from './lexer.ts';
import { MAX_CHAIN_TERMS, tooManyTerms } from './limits.ts';
import { readOrderBy, readOver } from './over.ts';
import { readPredicate } from './predicates.ts';
import { readStandardForm } from './standard-forms.ts';
import { readRestOfQuery, seesQuery } from './subqueries.ts';
import { readLiteral, readType } from './terms.ts';
import type { ArithmeticOperator, Call, Expression, Lambda, Name, OtherOperator } from './tree.ts';

const ARITHMETIC: readonly string[] = ['||', '+', '-', '*', '/', '%'];
const LEVELS: ReadonlyMap<string | undefined, number> = new Map(
  [['||', ...OTHER_OPERATORS], ['+', '-'], ['*', '/', '%'], ['^'], ['AT TIME ZONE']].flatMap((operators, level) =>
    operators.map((operator) => [operator, level] as const),
  ),
);
const GRAMMAR: Grammar = { readExpression, readOperand, seesSubquery };

export function readExpression(cursor: Cursor): Expression {
  return cursor.nested(readOr);
}

const readOr = (cursor: Cursor) => readChain(cursor, 'OR', readAnd);
const readAnd = (cursor: Cursor) => readChain(cursor, 'AND', readNot);

function readChain(cursor: Cursor, keyword: 'AND' | 'OR', read: (cursor: Cursor) => Expression): Expression {
  const first = cursor.peek();
  const operand = read(cursor);
  if (cursor.keyword() !== keyword) return operand;
  const operands = [operand];
  while (cursor.keyword() === keyword) {
    cursor.advance();
    operands.push(read(cursor));
  }
  return { kind: keyword === 'AND' ? 'and' : 'or', operands, ...cursor.since(first) };
}

function readNot(cursor: Cursor): Expression {
  const first = cursor.peek();
  if (cursor.keyword() === 'NOT') {
    cursor.advance();
    return { kind: 'not', operand: cursor.nested(readNot), ...cursor.since(first) };
  }
  return readPredicate(cursor, GRAMMAR);
}

/** Reads operands joined by binary operators, as long as their precedence level is at least `lowest`. */
function readOperand(cursor: Cursor, lowest = 0): Expression {
  const first = cursor.peek();
  let left = readSigned(cursor);
  for (let terms = 2; ; terms++) {
    const { operator, tokenCount } = nextOperator(cursor);
    const level = LEVELS.get(operator) ?? -1;
    if (level < lowest) return left;
    if (terms > MAX_CHAIN_TERMS) throw tooManyTerms(cursor.peek());
    for (let taken = 0; taken < tokenCount; taken++) cursor.advance();
    const right = readOperand(cursor, level + 1);
    left = ARITHMETIC.includes(operator)
      ? { kind: 'arithmetic', operator: operator as ArithmeticOperator, left, right, ...cursor.since(first) }
      : { kind: 'operator', operator: operator as OtherOperator, left, right, ...cursor.since(first) };
  }
}

/** Returns the operator that comes next, without taking it. `->*` does not count, because it belongs to the SELECT item. */
function nextOperator(cursor: Cursor): { operator: string; tokenCount: number } {
  if (cursor.sees('AT', 'TIME', 'ZONE')) return { operator: 'AT TIME ZONE', tokenCount: 3 };
  if (cursor.sees('>', '>') && cursor.peek().end === cursor.peek(1).start) return { operator: '>>', tokenCount: 2 };
  return { operator: cursor.sees('->', '*') ? '' : (cursor.keyword() ?? ''), tokenCount: 1 };
}

function readSigned(cursor: Cursor): Expression {
  const first = cursor.peek();
  const keyword = cursor.keyword();
  if (keyword === '~') {
    cursor.advance();
    // Parse `~x` as `-1 # x`: an exclusive or with -1 flips all bits.
    const left: Expression = { kind: 'integer', text: '-1', ...cursor.since(first) };
    return { kind: 'operator', operator: '#', left, right: cursor.nested(() => readOperand(cursor, 1)), ...cursor.since(first) };
  }
  const literal = readLiteral(cursor);
  if (literal !== undefined || (keyword !== '-' && keyword !== '+')) return readAccesses(cursor, literal ?? readPrimary(cursor), first);
  cursor.advance();
  return { kind: keyword === '-' ? 'minus' : 'plus', operand: cursor.nested(readSigned), ...cursor.since(first) };
}

function readAccesses(cursor: Cursor, primary: Expression, first: Token): Expression {
  for (let operand = primary; ;) {
    const keyword = cursor.keyword();
    if (keyword === '[') operand = readSubscript(cursor, operand, first);
    else if (keyword === '::') {
      cursor.advance();
      operand = { kind: 'cast', isStandard: true, operand, type: cursor.nested(readType), ...cursor.since(first) };
    } else if (keyword === '.' || (keyword === '->' && ['word', 'quoted'].includes(cursor.peek(1).kind))) {
      cursor.advance();
      operand = { kind: 'field', operand, field: readSpelled(cursor, "a field's name"), ...cursor.since(first) };
    } else if (keyword === 'COLLATE' && cursor.peek(1).kind === 'quoted') {
      cursor.advance();
      operand = { kind: 'collate', operand, collation: cursor.name().name, ...cursor.since(first) };
    } else return operand;
  }
}

function readSubscript(cursor: Cursor, operand: Expression, first: Token): Expression {
  cursor.advance();
  const index = cursor.sees(':') ? undefined : readExpression(cursor);
  const isSlice = cursor.sees(':') && cursor.take(':');
  const to = isSlice && !cursor.sees(']') ? readExpression(cursor) : undefined;
  cursor.expect(']');
  const place = cursor.since(first);
  return isSlice || index === undefined
    ? { kind: 'slice', operand, from: index, to, ...place }
    : { kind: 'subscript', operand, index, ...place };
}

/** Reads an expression in parentheses, a row if there is a comma, or a subquery that begins with another parenthesis. */
function readParenthesized(cursor: Cursor): Expression {
  const first = cursor.advance();
  const item = readExpression(cursor);
  const others = cursor.sees(',') && cursor.take(',') ? cursor.list(readExpression) : [];
  const query = readRestOfQuery(cursor, [item, ...others]);
  cursor.expect(')');
  if (query !== undefined) return { kind: 'subquery', query, ...cursor.since(first) };
  return others.length === 0 ? item : { kind: 'row', items: [item, ...others], ...cursor.since(first) };
}

function seesSubquery(cursor: Cursor): boolean {
  return cursor.sees('(') && seesQuery(cursor, 1);
}

function readPrimary(cursor: Cursor): Expression {
  const first = cursor.peek();
  const keyword = cursor.keyword();
  if (keyword === '(') {
    if (!seesSubquery(cursor)) return readParenthesized(cursor);
    return { kind: 'subquery', query: cursor.parenthesized(cursor.readQuery), ...cursor.since(first) };
  }
  if (keyword === 'CASE') return readCase(cursor);
  const form = keyword === undefined ? undefined : readSpecialForm(cursor, keyword);
  if (form !== undefined) return form;
  const { name } = cursor.name('an expression');
  if (cursor.keyword() === '(') return readCall(cursor, name, first);
  if (cursor.keyword() !== '.')
    return { kind: 'column', source: undefined, name, spelling: spellingOf(first), start: first.start, end: first.end };
  cursor.advance();
  return {
    kind: 'column',
    source: name,
    sourceSpelling: spellingOf(first),
    ...readSpelled(cursor, "a column's name"),
    ...cursor.since(first),
  };
}

function readSpelled(cursor: Cursor, what: string): Name {
  const spelling = spellingOf(cursor.peek());
  return { ...cursor.label(what), spelling };
}

function spellingOf({ kind, text }: Token): string | undefined {
  return kind === 'word' ? text : undefined;
}

/** Reads a form such as `CAST(` or `ARRAY[`, which is recognized by its first two tokens. Returns undefined if none comes next. */
function readSpecialForm(cursor: Cursor, keyword: string): Expression | undefined {
  const first = cursor.peek();
  switch (keyword + cursor.keyword(1)) {
    case 'EXISTS(':
      cursor.advance();
      return { kind: 'exists', query: cursor.parenthesized(cursor.readQuery), ...cursor.since(first) };
    case 'ARRAY(':
      if (!seesQuery(cursor, 2)) return undefined;
      cursor.advance();
      return { kind: 'subquery', query: cursor.parenthesized(cursor.readQuery), isArray: true, ...cursor.since(first) };
    case 'CAST(': {
      cursor.expect('CAST', '(');
      const operand = readExpression(cursor);
      cursor.expect('AS');
      const type = cursor.nested(readType);
      cursor.expect(')');
      return { kind: 'cast', operand, type, ...cursor.since(first) };
    }
    case 'ARRAY[':
      cursor.expect('ARRAY', '[');
      return { kind: 'array', items: cursor.listUntil(']', readExpression), ...cursor.since(first) };
    case 'MAP(': {
      cursor.expect('MAP', '(');
      const entries = cursor.listUntil(')', () => ({ key: readExpression(cursor), value: readAssigned(cursor) }));
      return { kind: 'map', entries, ...cursor.since(first) };
    }
    case 'STRUCT(': {
      cursor.expect('STRUCT', '(');
      const fields = cursor.listUntil(')', () => ({ ...cursor.name("a field's name"), value: readAssigned(cursor) }));
      return { kind: 'struct', fields, ...cursor.since(first) };
    }
    case 'LEFT(':
    case 'RIGHT(':
      return readCall(cursor, cursor.advance().value, first);
    default:
      return readStandardForm(cursor, keyword, GRAMMAR);
  }
}

function readWithinGroup(cursor: Cursor): Call['withinGroup'] {
  cursor.expect('WITHIN', 'GROUP');
  return cursor.parenthesized(() => (cursor.sees('ORDER') ? readOrderBy(cursor, readExpression) : cursor.fail('ORDER BY')));
}

function readFilter(cursor: Cursor): Expression {
  cursor.expect('FILTER', '(', 'WHERE');
  const condition = readExpression(cursor);
  cursor.expect(')');
  return condition;
}

function readAssigned(cursor: Cursor): Expression {
  cursor.expect(':=');
  return readExpression(cursor);
}

function readCase(cursor: Cursor): Expression {
  const first = cursor.advance();
  const operand = cursor.sees('WHEN') ? undefined : readExpression(cursor);
  const branches = [];
  cursor.expect('WHEN');
  do {
    const when = readExpression(cursor);
    cursor.expect('THEN');
    branches.push({ when, result: readExpression(cursor) });
  } while (cursor.take('WHEN'));
  const otherwise = cursor.take('ELSE') ? readExpression(cursor) : undefined;
  cursor.expect('END');
  return { kind: 'case', operand, branches, otherwise, ...cursor.since(first) };
}

function readCall(cursor: Cursor, name: string, first: Token): Call {
  cursor.advance();
  // As in ksqlDB, `f(*)` is `f()`.
  if (cursor.sees('*', ')')) cursor.advance();
  const isDistinct = cursor.sees('DISTINCT') && cursor.take('DISTINCT');
  if (!isDistinct && cursor.sees('ALL')) cursor.advance();
  const args = cursor.sees(')') && !isDistinct ? [] : cursor.list(name === 'COUNT' && !isDistinct ? readCounted : readArgument);
  const orderBy = cursor.sees('ORDER') ? readOrderBy(cursor, readExpression) : undefined;
  cursor.expect(')');
  const withinGroup = cursor.sees('WITHIN', 'GROUP') ? readWithinGroup(cursor) : undefined;
  const filter = cursor.sees('FILTER', '(') ? readFilter(cursor) : undefined;
  const over = readOver(cursor, readExpression);
  return { kind: 'call', name, args, isDistinct, orderBy, withinGroup, filter, over, ...cursor.since(first) };
}

const seesWholeRow = (cursor: Cursor) => cursor.isName() && cursor.keyword(1) === '.' && cursor.keyword(2) === '*';

function readCounted(cursor: Cursor): Expression | Lambda {
  if (!seesWholeRow(cursor)) return readArgument(cursor);
  const source = cursor.name();
  cursor.expect('.', '*');
  return { kind: 'column', source: source.name, name: 'ROWTIME', isWholeRow: true, ...cursor.since(source) };
}

function readArgument(cursor: Cursor): Expression | Lambda {
  const first = cursor.peek();
  if (seesWholeRow(cursor)) throw new SqlError('Only COUNT without DISTINCT takes a whole row. Name its columns.', first);
  if (!seesLambda(cursor)) return readExpression(cursor);
  const parameters = cursor.sees('(') ? cursor.parenthesized(() => cursor.list(() => cursor.name())) : [cursor.name()];
  cursor.expect('=>');
  return { kind: 'lambda', parameters, body: readExpression(cursor), ...cursor.since(first) };
}

function seesLambda(cursor: Cursor): boolean {
  if (cursor.keyword() !== '(') return cursor.isName() && cursor.keyword(1) === '=>';
  let distance = 1;
  while (cursor.isName(distance) && cursor.keyword(distance + 1) === ',') distance += 2;
  return cursor.isName(distance) && cursor.keyword(distance + 1) === ')' && cursor.keyword(distance + 2) === '=>';
}
