/** Decides which collections are stale: those whose documents have come or gone without change events. */
import { isDeepStrictEqual } from 'node:util';
import type { SourceContext, Struct } from 'flotilla/connect';
import type { IncrementalSnapshots } from '../../common/debezium/incremental/snapshots.ts';
import { isPageOf, PagedOffset, parsePage } from '../../common/debezium/paged-offset.ts';
import type { OffsetChange } from '../../common/debezium/resync/stale-tables.ts';
import type { DocumentFields } from '../bson.ts';
import { namespaceOf } from '../capture/watch.ts';
import { type Config, LISTS } from './settings.ts';

type StaleMarks = Pick<IncrementalSnapshots<unknown, unknown>, 'markStale' | 'markDropped' | 'isStale'>;

/** Which collections are captured. */
export interface CapturedNamespaces {
  captures(namespace: string): boolean;
  /** Returns the captured collections that exist now. */
  list(): Promise<readonly string[]>;
}

/** Matches the collection that `$out` fills and then renames to its target. */
const OUT_STAGING = /^[^.]+\.tmp\.agg_out\./;

const FILTER_KEYS = [...LISTS, 'filters.match.mode', 'capture.scope', 'capture.target'] as const;

const listPartition = (server: string) => ({ server, catalog: 'collections' });
const filterPartition = (server: string) => ({ server, catalog: 'filter' });
const isNamespace = (item: unknown): item is string => typeof item === 'string';

export const isCollectionsPartition = (partition: Struct, server: string) =>
  isPageOf(partition, listPartition(server)) || isDeepStrictEqual({ ...partition }, filterPartition(server));

/** Implements `checkOffset` for the partitions of {@link isCollectionsPartition}. */
export function collectionsOffsetProblem(offset: Struct): string | undefined {
  if (typeof offset['filter'] === 'string' || parsePage(offset, isNamespace)) return undefined;
  return 'The offset with the collections is malformed. Leave it out, or remove it with null.';
}

/**
 * Marks collections as stale. It stores the names of those that may have records, under `{"server": PREFIX, "catalog": "collections",
 * "page": N}`. After a gap in the stream, only that list shows which collections have disappeared. `{"server": PREFIX, "catalog":
 * "filter"}` has the settings that chose them, so that a collection that an edit adds can be told from one that was created meanwhile.
 */
export class StaleCollections {
  readonly #namespaces: CapturedNamespaces;
  readonly #marks: StaleMarks;
  readonly #pages: PagedOffset<string>;
  readonly #known: Set<string>;
  #hasChanged = false;
  /** The offset that stores the settings which choose the collections, while it is not in a batch. */
  #newFilter: OffsetChange | undefined;
  /** The existing collections that an edit of those settings has added since the last run. */
  readonly added: readonly string[] = [];

  /** `existing` are the captured collections at the task's start. */
  constructor(context: SourceContext<Config>, namespaces: CapturedNamespaces, marks: StaleMarks, existing: readonly string[]) {
    this.#namespaces = namespaces;
    this.#marks = marks;
    this.#pages = new PagedOffset(context, listPartition(context.config['topic.prefix']), isNamespace);
    this.#known = new Set(this.#pages.stored.filter(namespaces.captures));
    const partition = filterPartition(context.config['topic.prefix']);
    const filter = JSON.stringify(FILTER_KEYS.map((key) => context.config[key]));
    const stored = context.offset(partition)?.['filter'];
    if (stored !== filter) {
      // Without a filter or a list, the connector is new or takes over from Debezium.
      if (stored !== undefined || this.#pages.stored.length > 0) this.added = existing.filter((namespace) => !this.#known.has(namespace));
      this.#newFilter = { partition, offset: { filter } };
      this.#hasChanged = true;
    }
    for (const namespace of existing) this.#remember(namespace);
  }

  /** Follows the change stream. Dropping a database sends a `drop` for each of its collections, and `$out` ends in a `rename`. */
  see(events: readonly DocumentFields[]): void {
    for (const event of events) {
      const type = event.get('operationType');
      const namespace = namespaceOf(event.get('ns'));
      const target = namespaceOf(event.get('to'));
      if (namespace === undefined) continue;
      if (type === 'drop' || type === 'rename') this.#remove(namespace, type === 'drop' ? 'It was dropped.' : 'It was renamed.');
      else if (!this.#known.has(namespace) && this.#remember(namespace) && this.#marks.isStale(namespace))
        this.#marks.markStale(namespace, 'It was dropped and created again.');
      if (type === 'rename' && target !== undefined && this.#remember(target))
        this.#marks.markStale(target, 'Another collection was renamed to it, as $out does.');
    }
  }

  /** Marks collections for which it is unknown what has happened. Default: all that exist or may have records. */
  async markUnknown(reason: string, namespaces?: readonly string[]): Promise<void> {
    const existing = new Set(await this.#namespaces.list());
    for (const namespace of namespaces ?? new Set([...this.#known, ...existing])) {
      if (!this.#remember(namespace)) continue;
      if (existing.has(namespace)) this.#marks.markStale(namespace, reason);
      else {
        this.#marks.markDropped(namespace, reason);
        this.#forget(namespace);
      }
    }
  }

  /** Returns the offsets that store the changes since the last call. */
  takeChanges(): OffsetChange[] {
    const changes = this.#hasChanged ? this.#pages.replace(this.#known) : [];
    if (this.#newFilter !== undefined) changes.push(this.#newFilter);
    this.#hasChanged = false;
    this.#newFilter = undefined;
    return changes;
  }

  #isTracked(namespace: string): boolean {
    return !OUT_STAGING.test(namespace) && this.#namespaces.captures(namespace);
  }

  /** Returns false if the collection is not captured. */
  #remember(namespace: string): boolean {
    if (this.#known.has(namespace)) return true;
    if (!this.#isTracked(namespace)) return false;
    this.#known.add(namespace);
    this.#hasChanged = true;
    return true;
  }

  #forget(namespace: string): void {
    if (this.#known.delete(namespace)) this.#hasChanged = true;
  }

  #remove(namespace: string, reason: string): void {
    if (!this.#isTracked(namespace)) return;
    this.#forget(namespace);
    this.#marks.markDropped(namespace, reason);
  }
}
