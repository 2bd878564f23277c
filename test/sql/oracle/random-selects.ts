/** Random queries on the shop. Each has one right answer: wherever order counts, rows that tie are the same. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { COMPARISON, Expressions, KINDS, type Kind, type Term } from './random-expressions.ts';

interface Relation {
  readonly from: string;
  readonly terms: readonly Term[];
}

const COLUMNS: Record<'orders' | 'customers', Partial<Record<Kind, string[]>>> = {
  orders: {
    number: ['id', 'customerId', 'amount', 'qty', 'discount', 'scores[1]'],
    int: ['qty::int'],
    text: ['status', 'note', 'coupon', 'address.city', 'tags[2]'],
    bool: ['paid', 'gift'],
    time: ['created', 'shipped'],
    date: ['due'],
  },
  customers: {
    number: ['id', 'credit'],
    int: ['id::int'],
    text: ['name', 'city'],
    bool: ['vip'],
    time: ['joined'],
    date: ['joined::date'],
  },
};

const FRAME = `BETWEEN {${[
  '{UNBOUNDED¦2} PRECEDING AND {1 PRECEDING¦CURRENT ROW¦1 FOLLOWING}',
  '{CURRENT ROW¦1 FOLLOWING} AND {3¦UNBOUNDED} FOLLOWING',
].join('¦')}}`;

export function termsOf(topic: keyof typeof COLUMNS, alias: string = topic): Term[] {
  return KINDS.flatMap((kind) => (COLUMNS[topic][kind] ?? []).map((name) => ({ sql: `${alias}.${name}`, kind })));
}

export class Selects {
  readonly #random: SeededRandom;
  #names = 0;
  /** Each join and each correlated subquery multiplies the work, so a query has only a few. */
  #productsLeft = 2;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Its columns are c0, c1 and so on. `outer` has the columns of the query around it. */
  query(depth: number, kinds = this.#kinds(), outer: readonly Term[] = []): string {
    const random = this.#random;
    const forms = this.#over([]);
    const order = ` ORDER BY ${kinds.map((_, at) => forms.ordering(random.pick([`c${at}`, `${at + 1}`]))).join(', ')}`;
    const ending = order + forms.fill('{¦ LIMIT {1¦5}{¦ OFFSET 2}}');
    if (random.chance(0.1)) return this.#select(depth, kinds, outer, 'DISTINCT ON (c0) ') + ending;
    let sql = this.#select(depth, kinds, outer, forms.fill('{¦¦¦DISTINCT }'));
    while (random.chance(0.15)) sql += forms.fill(' {UNION¦INTERSECT¦EXCEPT}{¦ ALL} ') + this.#select(0, kinds, outer, '');
    return random.chance(0.3) ? sql + ending : sql;
  }

  #over(terms: readonly Term[]): Expressions {
    return new Expressions(this.#random, terms);
  }

  #some<Item>(most: number, make: () => Item): Item[] {
    return Array.from({ length: 1 + this.#random.below(most) }, make);
  }

  #kinds(): Kind[] {
    return this.#some(3, () => this.#random.pick(KINDS));
  }

  #select(depth: number, kinds: readonly Kind[], outer: readonly Term[], distinct: string): string {
    const random = this.#random;
    const { from, terms: columns } = this.#from(depth);
    const conditions = random.chance(0.4) ? [this.#over([...columns, ...outer]).of('bool', 2)] : [];
    if (outer.length > 0) conditions.push(this.#link(columns, outer, `{=¦=¦${COMPARISON}}`));
    if (depth > 0 && random.chance(0.3)) conditions.push(this.#subquery('bool', columns, depth - 1));
    const where = conditions.length > 0 ? ` WHERE ${conditions.join(random.chance(0.85) ? ' AND ' : ' OR ')}` : '';
    const { terms, clauses } = random.chance(0.35) ? this.#groups(columns) : { terms: columns, clauses: '' };
    const items = kinds.map((kind) => {
      if (depth > 0 && clauses === '' && random.chance(0.15)) return this.#subquery(kind, columns, depth - 1);
      return random.chance(0.15) ? this.#window(kind, terms) : this.#over(terms).of(kind, random.below(2));
    });
    return `SELECT ${distinct}${items.map((item, at) => `${item} AS c${at}`).join(', ')} FROM ${from}${where}${clauses}`;
  }

  /** Compares a column of each side. */
  #link(left: readonly Term[], right: readonly Term[], operator: string): string {
    const pairs = left.flatMap((one) => right.filter(({ kind }) => kind === one.kind).map((other) => [one.sql, other.sql]));
    return pairs.length === 0 ? 'true' : this.#random.pick(pairs).join(` ${this.#over([]).fill(operator)} `);
  }

  #from(depth: number): Relation {
    const random = this.#random;
    const left = this.#source(depth);
    if (random.chance(0.65) || this.#productsLeft-- <= 0) return left;
    const alias = `x${++this.#names}`;
    const type = random.pick(['INNER', 'LEFT', 'RIGHT', 'FULL']);
    if (left.from.startsWith('orders') && random.chance(0.4)) {
      return random.pick<Relation>([
        { from: `${left.from}, UNNEST(tags) AS ${alias} (tag)`, terms: [...left.terms, { sql: `${alias}.tag`, kind: 'text' }] },
        { from: `${left.from} ${type} JOIN customers ${alias} USING (id)`, terms: [...left.terms, ...termsOf('customers', alias)] },
        { from: `${left.from}, customers ${alias}`, terms: [...left.terms, ...termsOf('customers', alias)] },
      ]);
    }
    const right = this.#source(depth);
    const terms = [...left.terms, ...right.terms];
    // PostgreSQL's FULL JOIN needs an equality that it can hash.
    const more = type !== 'FULL' && random.chance(0.4) ? ` AND ${this.#over(terms).of('bool', 1)}` : '';
    return { from: `${left.from} ${type} JOIN ${right.from} ON ${this.#link(left.terms, right.terms, '=')}${more}`, terms };
  }

  #source(depth: number): Relation {
    const random = this.#random;
    const alias = `x${++this.#names}`;
    if (depth === 0 || random.chance(0.7)) {
      const topic = random.chance(0.6) ? 'orders' : 'customers';
      return { from: `${topic} ${alias}`, terms: termsOf(topic, alias) };
    }
    const kinds = this.#kinds();
    const inner = this.query(depth - 1, kinds);
    const from = random.chance(0.3) ? `(WITH w AS (${inner}) SELECT * FROM w) ${alias}` : `(${inner}) ${alias}`;
    return { from, terms: kinds.map((kind, at) => ({ sql: `${alias}.c${at}`, kind })) };
  }

  #subquery(kind: Kind, columns: readonly Term[], depth: number): string {
    const random = this.#random;
    const outer = random.chance(0.7) && this.#productsLeft-- > 0 ? columns : [];
    if (kind !== 'bool') return `(${this.#select(depth, [kind], outer, '')} ORDER BY 1 LIMIT 1)`;
    const operand = random.pick(columns);
    const test = this.#over([]).fill(`{{¦NOT }EXISTS¦${operand.sql} {IN¦NOT IN¦${COMPARISON} {ANY¦ALL}}}`);
    return `(${test} (${this.query(depth, [operand.kind], outer)}))`;
  }

  #groups(columns: readonly Term[]): { terms: Term[]; clauses: string } {
    const random = this.#random;
    const keys = random.chance(0.25) ? [] : [...new Set(this.#some(2, () => random.pick(columns)))];
    const terms = [...keys, ...this.#some(5, () => this.#over(columns).aggregate())];
    const list = keys.map(({ sql }) => sql).join(', ');
    const groupBy = keys.length === 0 ? '' : ` GROUP BY ${random.pick([list, list, list, `ROLLUP (${list})`, `CUBE (${list})`])}`;
    const having = random.chance(0.25) ? ` HAVING ${this.#over(terms).of('bool', 1)}` : ' ';
    return { terms, clauses: groupBy + having };
  }

  #window(kind: Kind, terms: readonly Term[]): string {
    const random = this.#random;
    const forms = this.#over(terms);
    const partition = random.chance(0.6) ? `PARTITION BY ${random.pick(terms).sql} ` : '';
    const over = (order: readonly Term[], frame = '') =>
      ` OVER (${partition}ORDER BY ${order.map(({ sql }) => forms.ordering(sql)).join(', ')}${forms.fill(frame)})`;
    const key = random.pick(terms);
    const total = [key, ...terms];
    if (kind === 'int' && random.chance(0.7)) {
      const rank = random.chance(0.5) ? forms.fill('{¦DENSE_}RANK()') + over([key]) : forms.fill('{ROW_NUMBER()¦NTILE(3)}') + over(total);
      return `(${rank})::int`;
    }
    const byPeers = over([key], key.kind === 'number' ? ` RANGE ${FRAME}` : `{¦ GROUPS ${FRAME}}`);
    const byRows = over(total, `{¦ ROWS ${FRAME}}`);
    const aggregate = this.#some(8, () => forms.aggregate(random.pick([byPeers, byRows]))).find((each) => each.kind === kind);
    return aggregate?.sql ?? forms.fill(`{{FIRST_VALUE¦LAST_VALUE¦LAG}($${kind})¦{NTH_VALUE¦LEAD}($${kind}, 2)}`) + byRows;
  }
}
