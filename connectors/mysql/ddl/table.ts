// Table definitions, as parsed from DDL. They are plain JSON, because the connector stores them in its offsets: you may add fields, but
// never change the meaning of one. A flag that is false is left out.

/** A type under the name that `information_schema.COLUMNS.DATA_TYPE` gives it. Aliases are resolved. */
export type DataType =
  | ('tinyint' | 'smallint' | 'mediumint' | 'int' | 'bigint' | 'decimal' | 'float' | 'double' | 'bit')
  | ('date' | 'time' | 'datetime' | 'timestamp' | 'year')
  | ('char' | 'varchar' | 'tinytext' | 'text' | 'mediumtext' | 'longtext' | 'enum' | 'set' | 'json')
  | ('binary' | 'varbinary' | 'tinyblob' | 'blob' | 'mediumblob' | 'longblob')
  | ('geometry' | 'point' | 'linestring' | 'polygon')
  | ('multipoint' | 'multilinestring' | 'multipolygon' | 'geometrycollection')
  | ('vector' | 'uuid' | 'inet4' | 'inet6');

/** A column's default, as it was written. */
export interface ColumnDefault {
  /**
   * `string` is the text without its quotes and escapes. `number` is a decimal, perhaps with a sign and an exponent;
   * TRUE is 1. `hex` and `bits` are the digits of `x'..'` and `b'..'`. `now` is CURRENT_TIMESTAMP or a synonym.
   */
  kind: 'string' | 'number' | 'hex' | 'bits' | 'now' | 'expression';
  text: string;
}

export interface Column {
  name: string;
  /** The type that the server stores. For example, MariaDB's JSON is `longtext`. */
  type: DataType;
  /**
   * The type's name as it was written, in capitals, such as `INTEGER` or `JSON`. Debezium's mapping of types depends on this
   * name.
   */
  declaredType: string;
  /**
   * The declared length: characters of CHAR and VARCHAR, bytes of BINARY and VARBINARY, bits of BIT, digits of DECIMAL and dimensions of
   * VECTOR. It is always set for those types. For integers, FLOAT and DOUBLE, it is the display width if one was written.
   */
  length?: number;
  /** Digits after the point. DECIMAL, TIME, DATETIME and TIMESTAMP always have it. */
  scale?: number;
  unsigned?: true;
  zerofill?: true;
  nullable: boolean;
  /** The column's default. Left out if there is none, or if the default is NULL. */
  default?: ColumnDefault;
  /** The character set, in lower case and with `utf8mb3` for `utf8`. Always set for CHAR, VARCHAR, the TEXT types, ENUM and SET. */
  charset?: string;
  /** The labels of an ENUM or a SET, in order. */
  labels?: string[];
  autoIncrement?: true;
  /** ON UPDATE CURRENT_TIMESTAMP. */
  onUpdate?: true;
  generated?: 'virtual' | 'stored';
  /** Set for an INVISIBLE column. `SELECT *` leaves such a column out, but it can be selected by name, and the binlog includes it. */
  invisible?: true;
  /** MariaDB: set if this is the ROW START or ROW END column of a system-versioned table. */
  period?: 'start' | 'end';
  /** MariaDB: set for a COMPRESSED column, whose values are compressed in the binlog too. */
  compressed?: true;
  comment?: string;
}

export interface Index {
  /** `PRIMARY` for the primary key. */
  name: string;
  kind: 'primary' | 'unique' | 'other';
  parts: IndexPart[];
  /** The server created this index for a foreign key, and drops it when another index can serve that key. */
  implicit?: true;
  /**
   * Set if `name` is uncertain. The statement did not name this unique index, and the server may have generated a name with another suffix,
   * such as `a_2` where we have `a`.
   */
  guessed?: true;
  /** MariaDB: set for an index WITHOUT OVERLAPS. Its last two `parts` are the end and start columns of the table's period. */
  withoutOverlaps?: true;
}

/** A column, or its first `prefix` characters. A part that is an expression has no column. */
export interface IndexPart {
  column?: string;
  prefix?: number;
}

export type ReferentialAction = 'restrict' | 'cascade' | 'set null' | 'set default';

export interface ForeignKey {
  name: string;
  columns: string[];
  /** The parent table. */
  references: TableName;
  /** The ON DELETE action. NO ACTION is stored as `restrict`, here and in `onUpdate`. */
  onDelete: ReferentialAction;
  onUpdate: ReferentialAction;
}

export interface TableName {
  database: string;
  name: string;
}

/** An application-time period of MariaDB (PERIOD FOR): its name, and the names of its start and end columns. */
export interface Period {
  name: string;
  start: string;
  end: string;
}

export interface Table extends TableName {
  /** The columns that DDL can name, in order. `binlogColumns` adds those that the server hides. */
  columns: Column[];
  indexes: Index[];
  foreignKeys: ForeignKey[];
  /** The default character set for new columns. */
  charset: string;
  /** The storage engine, in lower case. Left out if no statement named it. */
  engine?: string;
  /**
   * MariaDB: set for a system-versioned table, which keeps old rows. The binlog shows a DELETE from it as an update of the ROW END column.
   */
  versioned?: true;
  /** MariaDB: an application-time period. */
  period?: Period;
  /** MariaDB: set if the table is a SEQUENCE, whose single row holds the sequence's state. */
  sequence?: true;
  comment?: string;
}

export interface Database {
  name: string;
  /** The default character set for new tables. */
  charset: string;
}

/**
 * Whether records have a TINYINT(1) as a boolean. Only a definition that an earlier release has stored says so. Such a column stays a
 * boolean, because the readers of its topic expect one.
 */
export function isBoolean({ declaredType }: Column): boolean {
  return declaredType === 'BOOLEAN' || declaredType === 'BOOL';
}
