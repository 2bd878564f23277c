/** A random table `orders` that has every type, and random changes of its rows and columns, as SQL. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Rows } from '../copy/compare.ts';
import { literal, shuffled } from '../copy/tables.ts';
import { type Column, type Database, definitionOf } from './databases.ts';
import { type ColumnType, type Kind, MYSQL_CONVERSIONS } from './types.ts';

interface KeyPart {
  readonly name: string;
  readonly sql: string;
  readonly kind: Kind;
  /** Returns the part of the key that has this number. */
  of(number: number): string;
}

const KEYS: readonly (readonly KeyPart[])[] = [
  [{ name: 'id', sql: 'int', kind: 'exact', of: String }],
  [{ name: 'id', sql: 'varchar(30)', kind: 'text', of: (number) => `é '${number}` }],
  [
    { name: 'id', sql: 'bigint', kind: 'exact', of: (number) => String(2n ** 62n + BigInt(number >> 1)) },
    { name: 'line', sql: 'smallint', kind: 'exact', of: (number) => String(number % 2) },
  ],
];

export const ALTERATIONS = ['add', 'add with a default', 'drop', 'rename', 'widen', 'allow nulls'] as const;
type Alteration = (typeof ALTERATIONS)[number];
/** These change old rows with no event in the log, so the manual asks for a snapshot after them. */
export const UNLOGGED: readonly Alteration[] = ['add with a default', 'rename'];

/** These change a table of MySQL with no row events, so its copies need a resync. */
export const MIGRATIONS = [
  'convert',
  'change the key',
  'generate',
  'truncate',
  'swap as gh-ost',
  'swap as pt-online-schema-change',
  'drop and create',
] as const;
type Migration = (typeof MIGRATIONS)[number];
const REFILLED_ROWS = 100;

const plain = (sql: string, kind: Kind): ColumnType => ({ sql, kind, draw: () => '0', select: String });

export class Table {
  readonly name = 'orders';
  readonly #database: Database;
  readonly #random: SeededRandom;
  #key: readonly KeyPart[];
  /** The key before a migration gave it a further column. */
  #shortKey: readonly KeyPart[] | undefined;
  /** The clause that defines the generated column, if there is one. */
  #generated: string | undefined;
  /** No ALTER touches these. */
  readonly #fixed: readonly Column[];
  #others: readonly Column[];
  #keysUsed = 0;
  #namesUsed = 0;

  constructor(database: Database, random: SeededRandom) {
    const { all, region, placed } = database.types;
    this.#database = database;
    this.#random = random;
    this.#key = random.pick(KEYS);
    this.#fixed = [
      { name: 'version', type: plain('int', 'exact'), isRequired: true },
      { name: 'region', type: region, isRequired: false },
      { name: 'placed', type: placed, isRequired: false },
    ];
    this.#others = shuffled(random, all).map((type) => this.#newColumn(type, random.chance(0.3), random.chance(0.5)));
  }

  /** The key's come first. */
  get columns(): Column[] {
    const generated = { name: 'generated_value', type: plain('bigint', 'exact'), isRequired: false };
    return this.#generated === undefined ? this.#written : [...this.#written, generated];
  }

  get key(): string[] {
    return this.#key.map(({ name }) => name);
  }

  create(): string {
    const definitions = [...this.#written.map(definitionOf), this.#generated ?? []].flat();
    return `CREATE TABLE orders (${definitions}, PRIMARY KEY (${this.key})); ${this.#database.setUp}`;
  }

  async rows(): Promise<Rows> {
    const { columns } = this;
    const rows = await this.#database.rows(`SELECT ${columns.map(({ name, type }) => type.select(name))} FROM orders`);
    const spelled = (text: string | null, at: number) => (text !== null && columns[at]?.type.isFloating ? String(Number(text)) : text);
    return new Map(rows.map((row) => [row.slice(0, this.#key.length).join(), row.map(spelled)]));
  }

  insert(number = ++this.#keysUsed): string {
    const values = [...this.#keyOf(number), ...this.#values.map((column) => this.#value(column))];
    return this.#database.insert(`orders (${this.#written.map(({ name }) => name)}) VALUES (${values})`);
  }

  change(): string {
    const random = this.#random;
    // Recent rows change most, so one row often has several changes in one commit, and old rows keep a fault until the end.
    const number = this.#keysUsed - random.below(Math.min(this.#keysUsed, random.pick([3, 10, 1_000])));
    const where = `WHERE (${this.key}) = (${this.#keyOf(number)});`;
    const kind = random.pick(['insert', 'insert', 'insert again', 'update', 'update', 'update', 'change key', 'delete']);
    if (kind === 'insert') return this.insert();
    if (kind === 'insert again') return this.insert(number);
    if (kind === 'delete') return `DELETE FROM orders ${where}`;
    if (kind === 'change key')
      return `UPDATE orders SET ${this.#keyOf(++this.#keysUsed).map((part, at) => `${this.key[at]} = ${part}`)} ${where}`;
    const changed = shuffled(random, this.#values.slice(1)).slice(0, 1 + random.below(8));
    return `UPDATE orders SET version = version + 1, ${changed.map((column) => `${column.name} = ${this.#value(column)}`)} ${where}`;
  }

  alter(kind: Alteration): string {
    const random = this.#random;
    if (kind === 'add' || kind === 'add with a default') {
      const added = this.#newColumn(random.pick(this.#database.types.all), false, kind !== 'add');
      const place = this.#database.after(random.pick(this.columns).name);
      this.#others = [...this.#others, added];
      return `ALTER TABLE orders ADD ${definitionOf(added)} ${place};`;
    }
    const fits = ({ type, isRequired }: Column) => (kind === 'widen' ? type.wider !== undefined : kind !== 'allow nulls' || isRequired);
    const [column] = shuffled(random, this.#others.filter(fits));
    if (column === undefined) return this.alter('add');
    this.#others = this.#others.filter((each) => each !== column);
    if (kind === 'drop') return `ALTER TABLE orders DROP COLUMN ${column.name};`;
    const change = {
      rename: { name: this.#newName() },
      widen: { type: column.type.wider ?? column.type },
      'allow nulls': { isRequired: false },
    };
    const changed = { ...column, ...change[kind] };
    this.#others = [...this.#others, changed];
    if (kind === 'rename') return `ALTER TABLE orders RENAME COLUMN ${column.name} TO ${changed.name};`;
    return `ALTER TABLE orders ${this.#database.modify(changed)};`;
  }

  /** Returns the statements of a migration. PostgreSQL runs only those that refill the table, with `rows` rows. */
  migrate(kind: Migration, rows = REFILLED_ROWS): string {
    const statements: Record<Migration, () => string> = {
      convert: () => `ALTER TABLE orders ${this.#convert()};`,
      'change the key': () => (this.#shortKey === undefined ? this.#extendKey() : this.#shortenKey(this.#shortKey)),
      generate: () => this.#generate(),
      truncate: () => `TRUNCATE orders; ${this.#refill(rows)}`,
      'swap as gh-ost': () => this.#swap('_orders_gho', '_orders_del'),
      'swap as pt-online-schema-change': () => this.#swap('_orders_new', '_orders_old', true),
      'drop and create': () => `DROP TABLE orders; ${this.create()} ${this.#refill(rows)}`,
    };
    return this.#database.lenient(statements[kind]());
  }

  /** Returns the clause that converts a random column. */
  #convert(): string {
    const candidates = this.#others.filter(({ type }) => type.sql in MYSQL_CONVERSIONS);
    if (candidates.length === 0) return 'FORCE';
    const column = this.#random.pick(candidates);
    const changed = { ...column, type: this.#random.pick(MYSQL_CONVERSIONS[column.type.sql] ?? []), fallback: undefined };
    this.#others = this.#others.map((each) => (each === column ? changed : each));
    return this.#database.modify(changed);
  }

  /** Adds a column to the key. From then on, pairs of new rows differ only in that column. */
  #extendKey(): string {
    const last = this.#keysUsed;
    const rankOf = (number: number) => (number > last ? 1 + ((number - last - 1) % 2) : 0);
    const added: KeyPart = { name: this.#newName(), sql: 'int', kind: 'exact', of: (number) => String(rankOf(number)) };
    this.#shortKey = this.#key;
    this.#key = [...this.#key.map((part) => ({ ...part, of: (number: number) => part.of(number - Number(rankOf(number) === 2)) })), added];
    return `ALTER TABLE orders ADD ${added.name} int NOT NULL, DROP PRIMARY KEY, ADD PRIMARY KEY (${this.key});`;
  }

  #shortenKey(key: readonly KeyPart[]): string {
    const dropped = this.key.at(-1);
    this.#key = key;
    this.#shortKey = undefined;
    return `DELETE FROM orders WHERE ${dropped} = 2; ALTER TABLE orders DROP PRIMARY KEY, ADD PRIMARY KEY (${this.key}), DROP ${dropped};`;
  }

  #generate(): string {
    const verb = this.#generated === undefined ? 'ADD' : 'MODIFY';
    const storage = this.#generated?.split(' ').at(-1) ?? this.#random.pick(['STORED', 'VIRTUAL']);
    this.#generated = `generated_value bigint AS (version * ${this.#random.below(100)} + ${this.#random.below(100)}) ${storage}`;
    return `ALTER TABLE orders ${verb} ${this.#generated};`;
  }

  /** Swaps the table with a converted copy that lacks some rows, as if a new unique index had refused them. */
  #swap(copy: string, old: string, hasTrigger = false): string {
    const names = this.#written.map(({ name }) => name);
    const isSameRow = this.key.map((name) => `${name} = OLD.${name}`).join(' AND ');
    const trigger = `CREATE TRIGGER pt_osc_del AFTER DELETE ON orders FOR EACH ROW DELETE IGNORE FROM ${copy} WHERE ${isSameRow};`;
    return `CREATE TABLE ${copy} LIKE orders; ALTER TABLE ${copy} ${this.#convert()}; ${hasTrigger ? trigger : ''}
      INSERT IGNORE INTO ${copy} (${names}) SELECT ${names} FROM orders WHERE CRC32(id) % 5 <> ${this.#random.below(5)};
      RENAME TABLE orders TO ${old}, ${copy} TO orders; DROP TABLE ${old};`;
  }

  /** Inserts rows, some of them with keys that the table has had before. */
  #refill(rows: number): string {
    const next = () => (this.#random.chance(0.3) ? this.insert(1 + this.#random.below(this.#keysUsed)) : this.insert());
    return `BEGIN; ${Array.from({ length: rows }, next).join('')} COMMIT;`;
  }

  /** The columns that a statement can set. */
  get #written(): Column[] {
    return [...this.#key.map(({ name, sql, kind }) => ({ name, type: plain(sql, kind), isRequired: true })), ...this.#values];
  }

  get #values(): Column[] {
    return [...this.#fixed, ...this.#others];
  }

  #newName(): string {
    return `c${++this.#namesUsed}`;
  }

  #newColumn(type: ColumnType, isRequired: boolean, hasDefault: boolean): Column {
    return {
      name: this.#newName(),
      type,
      isRequired,
      fallback: hasDefault && type.takesDefault !== false ? type.draw(this.#random) : undefined,
    };
  }

  #keyOf(number: number): string[] {
    return this.#key.map(({ kind, of }) => (kind === 'text' ? literal(of(number)) : of(number)));
  }

  #value({ type, isRequired, fallback }: Column): string {
    if (!isRequired && this.#random.chance(0.2)) return 'NULL';
    return fallback !== undefined && this.#random.chance(0.1) ? 'DEFAULT' : type.draw(this.#random);
  }
}
