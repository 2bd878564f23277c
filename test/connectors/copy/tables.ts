/** Random tables that have every type among them, and random changes to them, as SQL. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { ALL_TYPES, type Values } from './types.ts';

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly isRequired: boolean;
  readonly fallback?: string | undefined;
}

/** The types of each kind of key, with the text for the key that has this number. */
const KEYS: readonly Readonly<Record<string, (number: number) => string>>[] = [
  { integer: String },
  { text: (number) => `é '${number}` },
  { uuid: (number) => String(number).padStart(32, '0') },
  { bigint: (number) => String(2n ** 62n + BigInt(number >> 1)), timestamp: (number) => `2024-03-31 02:30:00.00000${number % 2}` },
];

export function literal(text: string | null): string {
  return text === null ? 'NULL' : `'${text.replaceAll("'", "''")}'`;
}

export function shuffled<Item>(random: SeededRandom, items: readonly Item[]): Item[] {
  const rest = [...items];
  return items.flatMap(() => rest.splice(random.below(rest.length), 1));
}

export function randomTables(random: SeededRandom, values: Values): Table[] {
  const types = shuffled(random, ALL_TYPES);
  const shareOf = (table: number) => types.filter((_, at) => at % KEYS.length === table);
  return KEYS.map((key, at) => new Table(`t${at}`, key, shareOf(at), random.fork(), values));
}

export class Table {
  readonly name: string;
  readonly columns: readonly Column[];
  readonly key: readonly string[];
  readonly #keyTexts: readonly ((number: number) => string)[];
  readonly #random: SeededRandom;
  readonly #values: Values;
  #keysUsed = 0;

  constructor(name: string, key: (typeof KEYS)[number], types: readonly string[], random: SeededRandom, values: Values) {
    const keyColumns = Object.keys(key).map((type, at) => ({ name: `k${at}`, type, isRequired: true }));
    const others = types.map((type, at) => {
      const fallback = /^(?:date|timestamp|timestamptz)$/.test(type)
        ? 'now()'
        : literal(values.edges(type)[0] ?? values.draw(random, type));
      return { name: `c${at}`, type, isRequired: random.chance(0.3), fallback: random.chance(0.5) ? fallback : undefined };
    });
    this.name = name;
    this.columns = [...keyColumns, ...others];
    this.key = keyColumns.map((column) => column.name);
    this.#keyTexts = Object.values(key);
    this.#random = random;
    this.#values = values;
  }

  /** Long values are not compressed, so that they leave their rows. */
  create(): string {
    const definitions = this.columns.map(
      ({ name, type, isRequired, fallback }) => `${name} ${type} ${isRequired ? 'NOT NULL' : ''} ${fallback ? `DEFAULT ${fallback}` : ''}`,
    );
    return `CREATE TABLE ${this.name} (${definitions}, PRIMARY KEY (${this.key}));
      UPDATE pg_attribute SET attstorage = 'e' WHERE attrelid = '${this.name}'::regclass AND attstorage = 'x';`;
  }

  insert(key = this.#newKey()): string {
    const values = this.columns.slice(this.key.length).map((column) => this.#value(column));
    return `INSERT INTO ${this.name} VALUES (${key}, ${values}) ON CONFLICT DO NOTHING;`;
  }

  /** It may name a row that is gone, so it stays valid after a failover has lost commits. */
  change(): string {
    const random = this.#random;
    // Recent rows change most, so one row often has several changes under way, and old rows keep a fault until the end.
    const key = this.#keyOf(this.#keysUsed - random.below(Math.min(this.#keysUsed, random.pick([3, 10, 1_000]))));
    const where = `WHERE (${this.key}) = (${key});`;
    const kind = random.pick(['insert', 'insert', 'insert again', 'update', 'update', 'update', 'change key', 'delete']);
    if (kind === 'insert') return this.insert();
    if (kind === 'insert again') return this.insert(key);
    if (kind === 'delete') return `DELETE FROM ${this.name} ${where}`;
    if (kind === 'change key') return `UPDATE ${this.name} SET (${this.key}) = ROW(${this.#newKey()}) ${where}`;
    const changed = shuffled(random, this.columns.slice(this.key.length)).slice(0, 1 + random.below(5));
    return `UPDATE ${this.name} SET ${changed.map((column) => `${column.name} = ${this.#value(column)}`)} ${where}`;
  }

  #newKey(): string {
    return this.#keyOf(++this.#keysUsed);
  }

  #keyOf(number: number): string {
    return this.#keyTexts.map((textOf) => literal(textOf(number))).join();
  }

  #value({ type, isRequired, fallback }: Column): string {
    if (!isRequired && this.#random.chance(0.2)) return 'NULL';
    return fallback !== undefined && this.#random.chance(0.1) ? 'DEFAULT' : literal(this.#values.draw(this.#random, type));
  }
}
