/** A table's fingerprint: the facts in the catalogs that change when a statement alters its rows without sending changes. */

/** A column, as far as it decides what the table's records contain. */
export type ColumnFingerprint = {
  readonly name: string;
  /** The result of {@link typeFingerprint}. */
  readonly type: string;
  /** Set if the column's type contains an enum or a composite type, whose definition decides the text of the values. */
  readonly definition?: DefinitionDigest;
  /** The OID of its collation, which the records' schema names. Unset if it has none, or if only the stream has shown the column. */
  readonly collation?: number;
  /** Set if the column lists leave it out of the records. */
  readonly isExcluded?: true;
  /** Set if the stream may lack the column, because it is generated or the publication leaves it out. */
  readonly mayBeUnsent?: true;
  /** Set if the column has appeared in the stream, and no reading of the catalogs has shown yet what the earlier rows have in it. */
  readonly isAdded?: true;
};

/** A digest of a type's attributes and enum labels. It covers the labels up to the OID `newestLabel`, since new labels change no row. */
export type DefinitionDigest = { readonly newestLabel: number; readonly digest: string };

/** The table itself, or a partition at any level below it. */
export type PartFingerprint = {
  readonly oid: number;
  /** Its `relfilenode`, which changes when it is truncated, rewritten or compacted. It is 0 for a partitioned table. */
  readonly file: number;
  /** The transaction that made it a partition. Unset if it is none, or if only the stream has shown it so far. */
  readonly attachedBy?: string;
};

/** Something that makes a table stale whatever the catalogs say, such as a TRUNCATE in the stream. */
export type StaleCause = {
  readonly reason: string;
  /** Set if the table is no longer captured. The cause applies when it is captured again. */
  readonly isUnlisted?: true;
};

/** What the records in a table's topic are known to reflect. It is stored in the offsets. */
export type TableFingerprint = {
  readonly schema: string;
  readonly name: string;
  readonly oid: number;
  readonly columns: readonly ColumnFingerprint[];
  readonly droppedColumns: number;
  /** The columns of the records' key. */
  readonly key: readonly string[];
  /** A digest of what the key's schema is made of. A converter may write that schema into each key, so the keys change with it. */
  readonly keySchema?: string;
  readonly parts: readonly PartFingerprint[];
  /** The replica identity and its columns. Like `route`, it is unset for a new table that only the stream has shown so far. */
  readonly identity?: string;
  /** Identifies the catalog rows through which the table is published. It is empty if the table is not published. */
  readonly route?: string;
  readonly cause?: StaleCause;
  /** Set for a table that appeared during the capture and has not been published yet, so that its topic has no records. */
  readonly isUnrecorded?: true;
  /** The last streamed transaction that amended this fingerprint. Only a reading that sees it can be compared with the fingerprint. */
  readonly amendedBy?: number;
};

/** The OIDs of built-in types. */
const TEXT = 25;
const VARCHAR = 1_043;
const NUMERIC = 1_700;
/** The size of a value's header, which PostgreSQL adds to a type modifier. */
const HEADER_BYTES = 4;

/**
 * Returns a text that is equal for two types if a value has the same record in both. So a longer `varchar`, or more digits before the point
 * of a `numeric`, do not make a table stale.
 */
export function typeFingerprint(oid: number, modifier: number): string {
  if (oid === TEXT || oid === VARCHAR) return 'text';
  if (oid === NUMERIC && modifier >= 0) return `numeric scale ${(modifier - HEADER_BYTES) & 0xffff}`;
  return modifier < 0 ? String(oid) : `${oid}(${modifier})`;
}
