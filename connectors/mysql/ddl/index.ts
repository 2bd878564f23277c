// Follows the DDL of MySQL and MariaDB, so that the columns of a row event have names. It does no I/O.

export { applyStatement } from './apply.ts';
export { charsetOfCollation, normalCharset } from './charsets.ts';
export { capacityOf } from './data-type.ts';
export { Definitions, parseVersion, type Server } from './definitions.ts';
export { binlogColumns, cascadingKeys, keyColumns } from './layout.ts';
export type { AlterDetails, Statement, StatementChange } from './statement.ts';
export {
  type Column,
  type ColumnDefault,
  type Database,
  type DataType,
  type ForeignKey,
  type Index,
  isBoolean,
  type Table,
  type TableName,
} from './table.ts';
export { debeziumType, TABLE_CHANGES_SCHEMA, tableChanges } from './table-changes.ts';
