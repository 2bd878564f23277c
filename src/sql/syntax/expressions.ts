/** Parses expressions. From the loosest to the tightest: OR, AND, NOT, comparisons, `||`, `+ -`, `* / %`, signs, `[]` and `->`. */
import { SqlError } from '../errors.ts';
import type { Cursor } from './cursor.ts';
import { UNIT_MS } from './keywords.ts';
import type { Token } from './lexer.ts';
import { MAX_CHAIN_TERMS, tooManyTerms } from './limits.ts';
import { readLiteral, readString, readType } from './terms.ts';
import type { ArithmeticOperator, Call, ComparisonOperator, Expression, Lambda, Ordering } from './tree.ts';

const COMPARISONS: readonly (string | undefined)[] = ['=', '<>', '!=', '<', '<=', '>', '>='];
const ARITHMETIC: readonly (readonly ArithmeticOperator[])[] = [['||'], ['+', '-'], ['*', '/', '%']];
const TYPED_LITERALS: readonly (string | undefined)[] = ['DATE', 'TIME', 'TIMESTAMP', 'DECIMAL'];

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
  const operand = readArithmetic(cursor);
  if (!seesPredicate(cursor)) return operand;
  const predicate = readPredicate(cursor, operand, first);
  if (!seesPredicate(cursor)) return predicate;
  throw new SqlError('One comparison cannot follow another. Join them with AND, or put the first in parentheses.', cursor.peek());
}

function seesPredicate(cursor: Cursor): boolean {
  const keyword = cursor.keyword();
  return COMPARISONS.includes(keyword) || ['IS', 'NOT', 'BETWEEN', 'IN', 'LIKE'].includes(keyword ?? '');
}

function readPredicate(cursor: Cursor, left: Expression, first: Token): Expression {
  const compared = (operator: ComparisonOperator): Expression => {
    return { kind: 'comparison', operator, left, right: readArithmetic(cursor), ...cursor.since(first) };
  };
  if (COMPARISONS.includes(cursor.keyword())) return compared(cursor.advance().value.replace('!=', '<>') as ComparisonOperator);
  const hasIs = cursor.take('IS');
  const isNegated = cursor.take('NOT');
  if (hasIs && cursor.take('DISTINCT', 'FROM')) return compared(isNegated ? 'IS NOT DISTINCT FROM' : 'IS DISTINCT FROM');
  if (hasIs) cursor.expect('NULL');
  const plain: Expression = hasIs ? { kind: 'isNull', operand: left, ...cursor.since(first) } : readMatch(cursor, left, first);
  return isNegated ? { kind: 'not', operand: plain, ...cursor.since(first) } : plain;
}

function readMatch(cursor: Cursor, operand: Expression, first: Token): Expression {
  switch (cursor.expectOneOf('BETWEEN', 'IN', 'LIKE')) {
    case 'BETWEEN': {
      const low = readArithmetic(cursor);
      cursor.expect('AND');
      return { kind: 'between', operand, low, high: readArithmetic(cursor), ...cursor.since(first) };
    }
    case 'IN':
      if (seesSubquery(cursor)) return { kind: 'inQuery', operand, query: cursor.parenthesized(cursor.readQuery), ...cursor.since(first) };
      return { kind: 'in', operand, items: cursor.parenthesized(() => cursor.list(readExpression)), ...cursor.since(first) };
    case 'LIKE':
      return { kind: 'like', operand, pattern: readArithmetic(cursor), escape: readEscape(cursor), ...cursor.since(first) };
  }
}

function readEscape(cursor: Cursor): string | undefined {
  if (!cursor.sees('ESCAPE') || cursor.peek(1).kind !== 'string') return undefined;
  cursor.advance();
  const token = cursor.peek();
  const character = readString(cursor);
  if (!/^.$/su.test(character)) throw new SqlError('ESCAPE takes exactly one character.', token);
  return character;
}

function readArithmetic(cursor: Cursor, level = 0): Expression {
  const operators = ARITHMETIC[level];
  if (operators === undefined) return readSigned(cursor);
  const first = cursor.peek();
  let left = readArithmetic(cursor, level + 1);
  for (let terms = 2; operators.includes(cursor.keyword() as ArithmeticOperator); terms++) {
    if (terms > MAX_CHAIN_TERMS) throw tooManyTerms(cursor.peek());
    const operator = cursor.advance().value as ArithmeticOperator;
    left = { kind: 'arithmetic', operator, left, right: readArithmetic(cursor, level + 1), ...cursor.since(first) };
  }
  return left;
}

function readSigned(cursor: Cursor): Expression {
  const first = cursor.peek();
  const keyword = cursor.keyword();
  const literal = readLiteral(cursor);
  if (literal !== undefined || (keyword !== '-' && keyword !== '+')) return readAccesses(cursor, literal ?? readPrimary(cursor), first);
  cursor.advance();
  return { kind: keyword === '-' ? 'minus' : 'plus', operand: cursor.nested(readSigned), ...cursor.since(first) };
}

/** Leaves `->*` to the SELECT item. */
function readAccesses(cursor: Cursor, primary: Expression, first: Token): Expression {
  let operand = primary;
  while (cursor.keyword() === '[' || (cursor.keyword() === '->' && cursor.keyword(1) !== '*')) {
    if (cursor.advance().value === '->') {
      operand = { kind: 'field', operand, field: cursor.name("a field's name"), ...cursor.since(first) };
    } else {
      const index = readExpression(cursor);
      cursor.expect(']');
      operand = { kind: 'subscript', operand, index, ...cursor.since(first) };
    }
  }
  if (cursor.keyword() === '.') {
    throw new SqlError('A dot only follows the name or alias of a source. Reach the field of a struct with ->.', cursor.peek());
  }
  if (cursor.keyword() === 'AT' && cursor.sees('AT', 'TIME', 'ZONE')) {
    throw new SqlError("There is no AT TIME ZONE. Write CONVERT_TZ(time, 'UTC', zone).", cursor.peek());
  }
  return operand;
}

function seesSubquery(cursor: Cursor): boolean {
  return cursor.sees('(', 'SELECT') || cursor.sees('(', 'WITH');
}

function readPrimary(cursor: Cursor): Expression {
  const first = cursor.peek();
  const keyword = cursor.keyword();
  if (keyword === '(') {
    if (!seesSubquery(cursor)) return cursor.parenthesized(readExpression);
    return { kind: 'subquery', query: cursor.parenthesized(cursor.readQuery), ...cursor.since(first) };
  }
  if (keyword === 'CASE') return readCase(cursor);
  const form = keyword === undefined ? undefined : readSpecialForm(cursor, keyword);
  if (form !== undefined) return form;
  const { name } = cursor.name('an expression');
  if (cursor.keyword() === '(') return readCall(cursor, name, first);
  if (cursor.keyword() !== '.') return { kind: 'column', source: undefined, name, start: first.start, end: first.end };
  cursor.advance();
  return { kind: 'column', source: name, name: cursor.name("a column's name").name, ...cursor.since(first) };
}

/** Reads the forms whose first word means something else without the token after it. */
function readSpecialForm(cursor: Cursor, keyword: string): Expression | undefined {
  const first = cursor.peek();
  const { kind } = cursor.peek(1);
  if (keyword === 'INTERVAL' && (kind === 'string' || kind === 'number')) {
    throw new SqlError('There is no INTERVAL. Write TIMESTAMPADD(HOURS, 1, time) or TIMESTAMPSUB, or add milliseconds to ROWTIME.', first);
  }
  if (kind === 'string' && TYPED_LITERALS.includes(keyword)) {
    throw new SqlError(`A literal has no type in front. Write CAST('…' AS ${keyword === 'DECIMAL' ? 'DECIMAL(p, s)' : keyword}).`, first);
  }
  switch (keyword + cursor.keyword(1)) {
    case 'EXISTS(':
      cursor.advance();
      return { kind: 'exists', query: cursor.parenthesized(cursor.readQuery), ...cursor.since(first) };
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
      throw new SqlError(`There is no function ${keyword}. Use SUBSTRING, where a negative start counts from the end.`, first);
    default:
      return undefined;
  }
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
  const args = cursor.sees(')') && !isDistinct ? [] : cursor.list(readArgument);
  cursor.expect(')');
  if (cursor.sees('FILTER', '(')) {
    throw new SqlError('An aggregate has no FILTER. Put CASE WHEN condition THEN value END inside it.', cursor.peek());
  }
  const over = cursor.sees('OVER', '(') && cursor.take('OVER') ? cursor.parenthesized(readOver) : undefined;
  return { kind: 'call', name, args, isDistinct, over, ...cursor.since(first) };
}

function readOver(cursor: Cursor): Call['over'] {
  const partitionBy = cursor.take('PARTITION', 'BY') ? cursor.list(readExpression) : [];
  const orderBy = readOrderBy(cursor);
  if (cursor.sees('ROWS') || cursor.sees('RANGE')) {
    throw new SqlError('OVER takes no frame. Give it only PARTITION BY and ORDER BY, or aggregate with WINDOW.', cursor.peek());
  }
  return { partitionBy, orderBy };
}

export function readOrderBy(cursor: Cursor): Ordering[] {
  if (!cursor.take('ORDER', 'BY')) return [];
  return cursor.list(() => ({
    expression: readExpression(cursor),
    isDescending: cursor.takeOneOf('ASC', 'DESC') === 'DESC',
    areNullsFirst: cursor.take('NULLS') && cursor.expectOneOf('FIRST', 'LAST') === 'FIRST',
  }));
}

function readArgument(cursor: Cursor): Expression | Lambda {
  const first = cursor.peek();
  // Some units are reserved words, so they would not pass as columns.
  if (UNIT_MS.has(cursor.keyword() ?? '') && cursor.keyword(1) === ',') {
    return { kind: 'column', source: undefined, name: cursor.advance().value, start: first.start, end: first.end };
  }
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
