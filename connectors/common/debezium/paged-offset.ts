/** Stores a list that may be too large for one offset, such as a fact about each captured table. */
import { isDeepStrictEqual } from 'node:util';
import type { SourceContext, Struct, Value } from 'flotilla/connect';
import { type OffsetChange, refuseOffset } from './resync/stale-tables.ts';

const VERSION = 1;
/** A page ends after the item that takes it past this size, so that it fits into a record. */
const PAGE_BYTES = 128 << 10;

/** The members of the pages' source partitions, apart from `page`. `catalog` says what the list holds. */
export type ListPartition = { readonly server: string; readonly catalog: string };

export function isPageOf(partition: Struct, { server, catalog }: ListPartition): boolean {
  return partition['server'] === server && partition['catalog'] === catalog && Number.isSafeInteger(partition['page']);
}

/** Returns a stored page's items, or undefined if it is malformed or of an unknown version. */
export function parsePage<Item>({ version, items }: Struct, isItem: (item: unknown) => item is Item): Item[] | undefined {
  return version === VERSION && Array.isArray(items) && items.every(isItem) ? (items as Item[]) : undefined;
}

/**
 * A list in the offsets of the partitions `{"server": PREFIX, "catalog": NAME, "page": N}`. Each page is
 * `{"version": 1, "items": […]}`.
 */
export class PagedOffset<Item extends Value> {
  /** The items that were stored when the task started. */
  readonly stored: readonly Item[];
  readonly #partition: ListPartition;
  /** The items of each page as it was last stored, by the page's number. */
  #pages = new Map<number, readonly Item[]>();

  /** @throws ConnectorError if a page has an unknown form */
  constructor(context: Pick<SourceContext<unknown>, 'offsets'>, list: ListPartition, isItem: (item: unknown) => item is Item) {
    this.#partition = list;
    const pages = context.offsets().filter(({ partition }) => isPageOf(partition, list));
    this.stored = pages.flatMap(({ partition, offset }) => {
      // Copy the items into plain objects, so that they compare equal to new ones with the same content.
      const items: Item[] = JSON.parse(JSON.stringify(parsePage(offset, isItem) ?? refuseOffset(partition)));
      this.#pages.set(Number(partition['page']), items);
      return items;
    });
  }

  /** Returns the offsets that replace the list with `items`, which must all go into one batch. Unchanged pages are left out. */
  replace(items: Iterable<Item>): OffsetChange[] {
    const before = this.#pages;
    const pages = paginate(items);
    this.#pages = new Map(pages.entries());
    const changed = [...new Set([...before.keys(), ...this.#pages.keys()])].filter(
      (page) => !isDeepStrictEqual(before.get(page), pages[page]),
    );
    return changed.map((page) => ({
      partition: { ...this.#partition, page },
      offset: pages[page] === undefined ? null : { version: VERSION, items: pages[page] },
    }));
  }
}

function paginate<Item>(items: Iterable<Item>): Item[][] {
  const pages: Item[][] = [];
  let bytes = Infinity;
  for (const item of items) {
    if (bytes >= PAGE_BYTES) {
      pages.push([]);
      bytes = 0;
    }
    pages.at(-1)?.push(item);
    bytes += Buffer.byteLength(JSON.stringify(item));
  }
  return pages;
}
