/**
 * Stores the fingerprints in the connector's offsets: the tables in the pages of `{"server": PREFIX, "catalog": "tables", "page": N}`, and
 * the {@link Baseline} under `{"server": PREFIX, "catalog": "baseline"}`.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SourceContext, Struct } from 'flotilla/connect';
import { dotted } from '../../common/debezium/filters.ts';
import { isFields, isTexts } from '../../common/debezium/incremental/signals.ts';
import { isPageOf, PagedOffset, parsePage } from '../../common/debezium/paged-offset.ts';
import { type OffsetChange, refuseOffset } from '../../common/debezium/resync/stale-tables.ts';
import type { TableFingerprint } from './fingerprint.ts';

/** Describes the reading of the catalogs that the fingerprints were last compared with. */
export type Baseline = {
  readonly version: 1;
  /** The oldest transaction that was still running then, as a 64-bit id. */
  readonly horizon: string;
  /** The highest OID of any table then. A table with a higher one was created afterwards. */
  readonly newestTable: number;
  /** The include and exclude lists then, as `tableListsOf` encodes them. */
  readonly lists: string;
};

const baselinePartition = (server: string) => ({ server, catalog: 'baseline' });
const tablesPartition = (server: string) => ({ server, catalog: 'tables' });

/** The fingerprints by `schema.table`, and their baseline. It tracks what has changed since it was last stored. */
export class Fingerprints {
  readonly #server: string;
  readonly #pages: PagedOffset<TableFingerprint>;
  readonly #tables: Map<string, TableFingerprint>;
  /** The name of each table by its OID. */
  readonly #names: Map<number, string>;
  #hasChangedTables = false;
  #storedBaseline: Baseline | undefined;
  /** Undefined until the catalogs have been read for the first time. */
  baseline: Baseline | undefined;

  /** @throws ConnectorError if a stored offset has an unknown form */
  constructor(context: Pick<SourceContext<unknown>, 'offset' | 'offsets'>, server: string) {
    const baseline = context.offset(baselinePartition(server));
    if (baseline !== undefined && !isBaseline(baseline)) refuseOffset(baselinePartition(server));
    this.#server = server;
    this.#pages = new PagedOffset(context, tablesPartition(server), isFingerprint);
    this.#tables = new Map(this.#pages.stored.map((table) => [dotted(table), table]));
    this.#names = new Map(this.#pages.stored.map((table) => [table.oid, dotted(table)]));
    this.baseline = baseline && { ...baseline };
    this.#storedBaseline = this.baseline;
  }

  get tables(): ReadonlyMap<string, TableFingerprint> {
    return this.#tables;
  }

  byOid(oid: number): TableFingerprint | undefined {
    return this.#tables.get(this.#names.get(oid) ?? '');
  }

  set(table: TableFingerprint): void {
    const name = dotted(table);
    if (isDeepStrictEqual(this.#tables.get(name), table)) return;
    this.#forgetOid(name);
    this.#tables.set(name, table);
    this.#names.set(table.oid, name);
    this.#hasChangedTables = true;
  }

  delete(name: string): void {
    this.#forgetOid(name);
    if (this.#tables.delete(name)) this.#hasChangedTables = true;
  }

  /** Returns the offsets that store the changes since the last call. */
  takeChanges(): OffsetChange[] {
    const changes = this.#hasChangedTables ? this.#pages.replace(this.#tables.values()) : [];
    if (!isDeepStrictEqual(this.baseline, this.#storedBaseline))
      changes.push({ partition: baselinePartition(this.#server), offset: this.baseline ?? null });
    this.#hasChangedTables = false;
    this.#storedBaseline = this.baseline;
    return changes;
  }

  #forgetOid(name: string): void {
    const oid = this.#tables.get(name)?.oid;
    if (oid !== undefined && this.#names.get(oid) === name) this.#names.delete(oid);
  }
}

export function isFingerprintPartition(partition: Struct, server: string): boolean {
  return isDeepStrictEqual({ ...partition }, baselinePartition(server)) || isPageOf(partition, tablesPartition(server));
}

/** Implements `checkOffset` for the partitions of {@link isFingerprintPartition}. */
export function fingerprintOffsetProblem(partition: Struct, offset: Struct): string | undefined {
  const isValid = 'page' in partition ? parsePage(offset, isFingerprint) !== undefined : isBaseline(offset);
  return isValid ? undefined : "The offset with the tables' fingerprints is malformed. Leave it out, or remove it with null.";
}

function isBaseline(offset: Struct): offset is Baseline {
  const { version, horizon, newestTable, lists } = offset;
  return version === 1 && typeof horizon === 'string' && /^\d{1,18}$/.test(horizon) && isOid(newestTable) && typeof lists === 'string';
}

function isFingerprint(item: unknown): item is TableFingerprint {
  if (!isFields(item)) return false;
  const { schema, name, oid, columns, key, parts, cause } = item;
  const hasColumns = Array.isArray(columns) && columns.every((column) => isFields(column) && isTexts([column['name'], column['type']]));
  const hasParts = Array.isArray(parts) && parts.every((part) => isFields(part) && isOid(part['oid']) && isOid(part['file']));
  const hasCause = cause === undefined || (isFields(cause) && typeof cause['reason'] === 'string');
  return isTexts([schema, name]) && isOid(oid) && isTexts(key) && hasColumns && hasParts && hasCause;
}

const isOid = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;
