/** A table of PostgreSQL or MySQL at the start of the chain. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Database } from '../lake/databases.ts';
import { ALTERATIONS, MIGRATIONS, Table } from '../lake/table.ts';
import type { ColumnType } from '../lake/types.ts';
import type { Form } from './forms.ts';
import { hasLimit, stopsEarly } from './limits.ts';
import { type Dialect, type Row, readTable, rowOf } from './rows.ts';
import { type ChangingSource, type ExtremeSource, IS_KEPT, IS_LIVE, type Question, type Source, TOTALS } from './source.ts';

/** The types of one database. A type is its SQL. */
export interface SqlTypes {
  readonly dialect: Dialect;
  readonly all: readonly string[];
  extremesOf(type: string): readonly string[];
  /** Returns a random value, if the type has others than its extremes. */
  draw(random: SeededRandom, type: string): string | undefined;
  literalOf(value: string): string;
  widerOf(type: string): string | undefined;
  takesDefault(type: string): boolean;
  formOf(type: string): Form;
  /** Returns the types that the server has and `orders` lacks. */
  missingTypes(database: Database): Promise<string[]>;
}

const SNAPSHOT_ROWS = 12;
const TRANSACTIONS = 4;
const CLASSES = { postgresql: 'postgresql-changes', mysql: 'mysql-changes' };
const POSTGRESQL_MIGRATIONS = {
  rewrite: 'ALTER TABLE orders ALTER version TYPE int USING version + 1',
  swap: `CREATE TABLE newer (LIKE orders INCLUDING ALL); INSERT INTO newer SELECT * FROM orders WHERE version % 3 <> 1;
    DROP TABLE orders; ALTER TABLE newer RENAME TO orders`,
};

function sourceOf(database: Database, { dialect }: SqlTypes): Omit<Source, 'key' | 'columns'> {
  const answer = async (question: Question): Promise<Row[]> => {
    if (question !== 'totals') return readTable(database, dialect, 'orders', question === 'kept' ? `${IS_LIVE} AND ${IS_KEPT}` : 'true');
    const rows = await database.rows(`SELECT ${TOTALS} FROM orders WHERE ${IS_LIVE} GROUP BY region`);
    return rows.map(([region, n, versions]) => rowOf(Object.entries({ region, n, versions })));
  };
  const names = {
    'topic.prefix': 'db',
    'table.include.list': database.topic,
    ...(dialect === 'postgresql' && { 'database.dbname': 'shop' }),
  };
  return { config: { 'connector.class': CLASSES[dialect], ...database.config, ...names }, topic: `db.${database.topic}`, answer };
}

async function requireAllTypes(database: Database, types: SqlTypes): Promise<void> {
  const missing = await types.missingTypes(database);
  if (missing.length > 0) throw new Error(`The test lacks the types ${missing.join(', ')}.`);
}

/** Returns a type whose values every end can hold. */
function columnTypeOf(types: SqlTypes, sql: string): ColumnType {
  const extremes = types.extremesOf(sql).filter((value) => !hasLimit(types.dialect, `${sql} ${value}`));
  const wider = types.widerOf(sql);
  return {
    sql,
    kind: 'other',
    select: String,
    draw: (random) => types.literalOf((random.chance(0.5) ? types.draw(random, sql) : undefined) ?? random.pick(extremes)),
    ...(wider && { wider: columnTypeOf(types, wider) }),
    ...(!types.takesDefault(sql) && { takesDefault: false }),
  };
}

export async function openChanging(database: Database, types: SqlTypes, random: SeededRandom): Promise<ChangingSource> {
  const isHeld = (type: string) => types.extremesOf(type).some((value) => !hasLimit(types.dialect, `${type} ${value}`));
  const all = types.all.filter(isHeld).map((type) => columnTypeOf(types, type));
  const table = new Table({ ...database, types: { ...database.types, all }, setUp: '' }, random.fork());
  await database.run(table.create());
  await database.run(Array.from({ length: SNAPSHOT_ROWS }, () => table.insert()).join(''));
  const unlogged = MIGRATIONS.filter((kind) => types.dialect === 'mysql' || kind === 'truncate' || kind === 'drop and create');
  const statements: [string, () => string][] = [
    ...ALTERATIONS.map((kind): [string, () => string] => [kind, () => table.alter(kind)]),
    ...unlogged.map((kind): [string, () => string] => [kind, () => table.migrate(kind, SNAPSHOT_ROWS)]),
    ...Object.entries(types.dialect === 'postgresql' ? POSTGRESQL_MIGRATIONS : {}).map(([kind, sql]): [string, () => string] => [
      kind,
      () => sql,
    ]),
  ];
  const transaction = () => {
    const changes = Array.from({ length: 1 + random.below(6) }, () => table.change());
    return `BEGIN; ${changes.join('')} ${random.chance(0.1) ? 'ROLLBACK' : 'COMMIT'};`;
  };
  return {
    ...sourceOf(database, types),
    get key() {
      return table.key;
    },
    get columns() {
      return table.columns.map(({ name, type: { sql } }) => ({ name, type: sql, form: types.formOf(sql) }));
    },
    async write() {
      await database.run(Array.from({ length: TRANSACTIONS }, transaction).join(''));
    },
    migrations: Object.fromEntries(statements.map(([kind, sql]) => [kind, () => database.run(sql())])),
  };
}

export async function openExtremes(database: Database, types: SqlTypes): Promise<ExtremeSource> {
  const typed = types.all.map((type, at) => ({ name: `c${at}`, type }));
  const others = [{ name: 'id', type: 'int' }, { name: 'version', type: 'int' }, { name: 'region', type: 'varchar(20)' }, ...typed];
  await database.run(`CREATE TABLE orders (${others.map(({ name, type }) => `${name} ${type}`)}, PRIMARY KEY (id))`);
  await requireAllTypes(database, types);
  let lastId = 0;
  const insert = (type: string, value: string) =>
    `INSERT INTO orders (id, version, c${types.all.indexOf(type)}) VALUES (${++lastId}, 0, ${types.literalOf(value)});`;
  return {
    ...sourceOf(database, types),
    key: ['id'],
    columns: others.map((column) => ({ ...column, form: types.formOf(column.type) })),
    async addExtremes() {
      const values = new Map<string, string>();
      const statements: string[] = [];
      for (const type of types.all)
        for (const value of types.extremesOf(type)) {
          if (stopsEarly(types.dialect, `${type} ${value}`)) continue;
          statements.push(insert(type, value));
          values.set(String(lastId), `${type} ${value}`);
        }
      await database.run(`BEGIN; ${statements.join('')} COMMIT;`);
      return values;
    },
    async add(type, value) {
      await database.run(database.lenient(insert(type, value)));
    },
  };
}
