/** Follows the replication stream, and amends the fingerprints with what it shows about each table. See amendments.ts for the reason. */
import { dotted } from '../../common/debezium/filters.ts';
import type { Filters } from '../filters.ts';
import type { Relation } from '../pgoutput.ts';
import type { Table } from '../table.ts';
import { amendFingerprint } from './amendments.ts';
import type { StaleCause, TableFingerprint } from './fingerprint.ts';
import type { Fingerprints } from './stored.ts';

/** Compares the first change of a table after each Relation message, and after each new fingerprint, with the table's fingerprint. */
export class StreamObserver {
  readonly #fingerprints: Fingerprints;
  readonly #filters: Filters;
  readonly #onAmended: () => void;
  /** The latest Relation message of each table that is captured or has a fingerprint. */
  readonly #relations = new Map<number, Relation>();
  /** The OIDs of the tables whose latest Relation message has been compared with their present fingerprint. */
  readonly #compared = new Set<number>();
  /** The OID in the last Relation message, until the next change. */
  #lastDescribed: number | undefined;

  constructor(fingerprints: Fingerprints, filters: Filters, onAmended: () => void) {
    this.#fingerprints = fingerprints;
    this.#filters = filters;
    this.#onAmended = onAmended;
  }

  describe(relation: Relation): void {
    const isRelevant = this.#filters.table(relation) || this.#fingerprints.byOid(relation.oid) !== undefined;
    if (isRelevant) this.#relations.set(relation.oid, relation);
    else this.#relations.delete(relation.oid);
    this.#compared.delete(relation.oid);
    this.#lastDescribed = relation.oid;
  }

  /** Call it for each change of a row. `table` is undefined if the table is not captured under its present name. */
  change(oid: number, table: Table | undefined, txId: number | null): void {
    // If a partition's change is sent under the name of its partitioned table, the server describes that table and then the partition.
    const partitions = this.#lastDescribed === undefined || this.#lastDescribed === oid ? [] : [this.#lastDescribed];
    this.#lastDescribed = undefined;
    if (this.#compared.has(oid) && partitions.length === 0) return;
    const relation = this.#relations.get(oid);
    if (relation === undefined) return;
    this.#compared.add(oid);
    const owner = this.#fingerprints.byOid(oid);
    if (owner !== undefined && dotted(owner) !== dotted(relation)) this.#blame(owner, { reason: 'It had another name for a while.' }, txId);
    if (table === undefined) return;
    const stored = this.#fingerprints.tables.get(dotted(relation));
    const isExcluded = (column: string) => !this.#filters.column(relation, column);
    const amended = amendFingerprint(stored, { relation, key: table.keyColumns, partitions, isExcluded });
    if (amended !== stored) this.#store(amended, txId);
  }

  /** Call it for a change that an earlier run has processed. */
  skip(): void {
    this.#lastDescribed = undefined;
  }

  truncate(oid: number, txId: number | null): void {
    this.#lastDescribed = undefined;
    this.contradict(oid, { reason: 'It was truncated.' }, txId);
  }

  /** Notes that the stream has shown a table to be stale. */
  contradict(oid: number, cause: StaleCause, txId: number | null): void {
    const stored = this.#fingerprints.byOid(oid);
    if (stored !== undefined) this.#blame(stored, cause, txId);
  }

  /** Call it when the catalogs have supplied new fingerprints. */
  compareAgain(): void {
    this.#compared.clear();
  }

  #blame(table: TableFingerprint, cause: StaleCause, txId: number | null): void {
    if (table.cause === undefined) this.#store({ ...table, cause }, txId);
  }

  #store(table: TableFingerprint, txId: number | null): void {
    this.#fingerprints.set({ ...table, ...(txId !== null && { amendedBy: txId }) });
    this.#onAmended();
  }
}
