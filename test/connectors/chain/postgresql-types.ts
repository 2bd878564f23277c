/** Every type of PostgreSQL, with its extreme values. */
import { literal } from '../copy/tables.ts';
import { ALL_TYPES, drawValue, edgesOf } from '../copy/types.ts';
import type { Database } from '../lake/databases.ts';
import * as forms from './forms.ts';
import type { SqlTypes } from './sql-source.ts';

/** The types that the other tests of PostgreSQL leave out. */
const RARE: Readonly<Record<string, readonly string[]>> = {
  aclitem: ['postgres=r/postgres'],
  cid: ['4294967295'],
  xid: ['4294967295'],
  tid: ['(4294967295,65535)'],
  int2vector: ['1 -32768'],
  oidvector: ['1 4294967295'],
  refcursor: ['cursor'],
  pg_snapshot: ['10:20:10,14'],
  txid_snapshot: ['10:20:10,14'],
  regclass: ['pg_class'],
  regcollation: ['"C"'],
  regconfig: ['english'],
  regdictionary: ['simple'],
  regnamespace: ['public'],
  regoper: ['||/'],
  regoperator: ['+(integer,integer)'],
  regproc: ['now'],
  regprocedure: ['abs(integer)'],
  regrole: ['postgres'],
  regtype: ['integer'],
  int8multirange: ['{[1,9223372036854775807)}'],
  nummultirange: ['{(,1.50]}'],
  datemultirange: ['{[2024-01-01,infinity)}'],
  tsmultirange: ['{["2024-01-01 10:00:00.000001",)}'],
  tstzmultirange: ['{[2024-01-01 10:00+02,)}'],
};
/** These are mocks of the types of extensions, which keep any text. */
const MOCKS = /vec|^geo/;
/** No statement can store a value of these. */
const INTERNAL = /^(?:pg_(?:node_tree|ndistinct|dependencies|mcv_list|brin_\w+)|gtsvector)$/;
/** The other tests draw closed paths, which MySQL lacks, and numbers with more digits than MongoDB has. */
const NO_DRAWS = /^(?:path|numeric)$/;
const WIDER: Readonly<Record<string, string>> = {
  smallint: 'integer',
  integer: 'bigint',
  'varchar(30)': 'text',
  'timestamp(3)': 'timestamp',
};

const unitOf = (type: string) => (/\([0-3]\)/.test(type) ? 1_000n : 1n);

function formOf(type: string): forms.Form {
  if (type.endsWith('[]')) return forms.listOf(formOf(type.slice(0, -2)));
  if (/^(?:boolean|smallint|int|integer|bigint|oid|numeric.*|decimal.*|money|price)$/.test(type)) return forms.exact;
  if (/^timestamp/.test(type)) return forms.instant(unitOf(type));
  if (/^time/.test(type)) return forms.time(unitOf(type));
  if (/^bit/.test(type)) return forms.bits;
  if (/^(?:point|box|lseg|path|polygon|circle|line)$/.test(type)) return forms.shape(type);
  if (/^(?:jsonb?|hstore)$/.test(type)) return forms.json;
  const { bytes, date, double, float, interval, padded } = forms;
  return { real: float, 'double precision': double, bytea: bytes, date, interval, 'char(5)': padded }[type] ?? forms.text;
}

/** Returns the types in the server's catalog that no column of the table has. */
async function missingTypes(database: Database): Promise<string[]> {
  const rows = await database.rows(`SELECT typname FROM pg_type
    WHERE typnamespace = 'pg_catalog'::regnamespace AND typtype IN ('b', 'r', 'm') AND typname !~ '^_'
      AND oid NOT IN (SELECT atttypid FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attnum > 0)`);
  return rows.map(String).filter((name) => !INTERNAL.test(name));
}

export const POSTGRESQL: SqlTypes = {
  dialect: 'postgresql',
  all: [...ALL_TYPES.filter((type) => !MOCKS.test(type) || type === 'tsvector'), ...Object.keys(RARE)],
  extremesOf: (type) => RARE[type] ?? edgesOf(type),
  draw: (random, type) => (NO_DRAWS.test(type) ? undefined : drawValue(random, type)),
  literalOf: literal,
  widerOf: (type) => WIDER[type],
  takesDefault: () => true,
  formOf,
  missingTypes,
};
