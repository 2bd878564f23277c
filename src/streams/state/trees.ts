/**
 * Sorted maps from text to text, as B+ trees whose pages are values of a store. LevelDB reads one key synchronously, but not a range. With
 * these trees an operator reads ranges without waiting, and sees its own uncommitted writes. A small map is one page, so it costs one read.
 *
 * The section `PREFIX r` holds each tree's root under the tree's name, and `PREFIX p` holds the other pages under their numbers. A page is
 * `L` (a leaf) or `B` (a branch), and then its keys and values in turn, each as its length in UTF-16 units, a colon and the text. A
 * branch's values are page numbers, and each of its keys but the first is a lower bound of that page.
 */
import { must } from '../../base/assert.ts';
import type { KeyRange, StoreEntry } from './disk.ts';
import type { Counter, Section, Store } from './store.ts';
import type { Codec } from './values.ts';

/** A node of a B+ tree. A leaf's `values` are the entries' values, and a branch's are the numbers of its child pages. */
interface Page {
  readonly isLeaf: boolean;
  readonly keys: string[];
  readonly values: string[];
  /** The total length of the keys and values. */
  chars: number;
}

/** A page is split above this size. It is small because a page is written whole when it changes. */
const PAGE_CHARS = 2048;
/** A branch is split only if it has this many children. Otherwise long keys would make a tree as deep as it has entries. */
const MIN_BRANCH_TO_SPLIT = 4;

const pages: Codec<Page> = {
  encode({ isLeaf, keys, values }) {
    let text = isLeaf ? 'L' : 'B';
    for (let at = 0; at < keys.length; at++) text += `${keys[at]?.length}:${keys[at]}${values[at]?.length}:${values[at]}`;
    return text;
  },
  decode(text) {
    const parts: [string[], string[]] = [[], []];
    for (let at = 1, count = 0; at < text.length; count++) {
      const colon = text.indexOf(':', at);
      const end = colon + 1 + Number(text.slice(at, colon));
      parts[count % 2]?.push(text.slice(colon + 1, end));
      at = end;
    }
    return pageOf(text.startsWith('L'), ...parts);
  },
};

function pageOf(isLeaf: boolean, keys: string[], values: string[]): Page {
  let chars = 0;
  for (let at = 0; at < keys.length; at++) chars += charsAt({ keys, values }, at);
  return { isLeaf, keys, values, chars };
}

function charsAt({ keys, values }: Pick<Page, 'keys' | 'values'>, at: number): number {
  return (keys[at] as string).length + (values[at] as string).length;
}

/** Returns the index of the last key that is at most `key`. If there is none, that is -1 in a leaf and 0 in a branch. */
function floorIndex({ isLeaf, keys }: Page, key: string): number {
  let low = isLeaf ? 0 : 1;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] as string) <= key) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function insertAt(page: Page, at: number, key: string, value: string): void {
  page.keys.splice(at, 0, key);
  page.values.splice(at, 0, value);
  page.chars += key.length + value.length;
}

function removeAt(page: Page, at: number): void {
  page.chars -= charsAt(page, at);
  page.keys.splice(at, 1);
  page.values.splice(at, 1);
}

/**
 * Splits a B+ tree page if it is too large after a change at the index `at`. Returns the upper part as a new page, or undefined if there is
 * no split.
 */
function split(page: Page, at: number): Page | undefined {
  const count = page.keys.length;
  if (page.chars <= PAGE_CHARS || count < (page.isLeaf ? 2 : MIN_BRANCH_TO_SPLIT)) return undefined;
  // If the change was at the end of a leaf, only that entry moves. Keys that arrive in order, as times do, then leave full pages behind.
  const cut = !page.isLeaf ? count >> 1 : at === count - 1 ? at : middleOf(page);
  const upper = pageOf(page.isLeaf, page.keys.splice(cut), page.values.splice(cut));
  page.chars -= upper.chars;
  return upper;
}

/** Returns the index that divides the page into halves by size, so that two large values never stay in one page. */
function middleOf(page: Page): number {
  let cut = 1;
  for (let below = charsAt(page, 0); cut < page.keys.length - 1 && below + charsAt(page, cut) / 2 < page.chars / 2; cut++)
    below += charsAt(page, cut);
  return cut;
}

/** Any number of named sorted maps (B+ trees) inside one store. A tree exists while it has an entry. */
export class Trees {
  readonly #roots: Section<Page>;
  readonly #pages: Section<Page>;
  readonly #nextPage: Counter;

  constructor(store: Store, prefix: string) {
    this.#roots = store.section(`${prefix}r`, pages);
    this.#pages = store.section(`${prefix}p`, pages);
    this.#nextPage = store.counter('page');
  }

  get(tree: string, key: string): string | undefined {
    const found = this.floor(tree, key);
    return found?.[0] === key ? found[1] : undefined;
  }

  /** Returns the last entry whose key is at most `key`. */
  floor(tree: string, key: string): StoreEntry | undefined {
    const root = this.#roots.get(tree);
    return root && this.#floor(root, key);
  }

  /** Returns the first `limit` entries of the range. */
  range(tree: string, range: KeyRange, limit = Number.POSITIVE_INFINITY): StoreEntry[] {
    const found: StoreEntry[] = [];
    const root = this.#roots.get(tree);
    if (root !== undefined) this.#collect(root, range, limit, found);
    return found;
  }

  set(tree: string, key: string, value: string): void {
    const root = this.#roots.get(tree) ?? pageOf(true, [], []);
    const upper = this.#insert(root, key, value, this.#roots, tree);
    if (upper !== undefined) this.#roots.set(tree, pageOf(false, ['', upper.keys[0] as string], [this.#add(root), this.#add(upper)]));
  }

  /** Deletes a key. Pages are never merged, but an empty one is removed. */
  delete(tree: string, key: string): void {
    let root = this.#roots.get(tree);
    if (root === undefined) return;
    this.#remove(root, key, this.#roots, tree);
    while (!root.isLeaf && root.keys.length === 1) {
      const number: string = root.values[0] as string;
      root = this.#child(root, 0);
      this.#pages.set(number, undefined);
      this.#roots.set(tree, root);
    }
  }

  #floor(page: Page, key: string): StoreEntry | undefined {
    for (let at = floorIndex(page, key); at >= 0; at--) {
      if (page.isLeaf) return [page.keys[at] as string, page.values[at] as string];
      const found = this.#floor(this.#child(page, at), key);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #collect(page: Page, range: KeyRange, limit: number, found: StoreEntry[]): void {
    for (let at = Math.max(0, floorIndex(page, range.from)); at < page.keys.length && found.length < limit; at++) {
      const key = page.keys[at] as string;
      if (key >= range.to && (page.isLeaf || at > 0)) return;
      if (!page.isLeaf) this.#collect(this.#child(page, at), range, limit, found);
      else if (key >= range.from) found.push([key, page.values[at] as string]);
    }
  }

  /** Inserts or replaces an entry below this page. Returns the page's upper part if it was split. */
  #insert(page: Page, key: string, value: string, section: Section<Page>, id: string): Page | undefined {
    let at = floorIndex(page, key);
    if (page.isLeaf) {
      if (at >= 0 && page.keys[at] === key) removeAt(page, at);
      else at++;
      insertAt(page, at, key, value);
    } else {
      const upper = this.#insert(this.#child(page, at), key, value, this.#pages, page.values[at] as string);
      if (upper === undefined) return undefined;
      insertAt(page, ++at, upper.keys[0] as string, this.#add(upper));
    }
    section.set(id, page);
    return split(page, at);
  }

  #remove(page: Page, key: string, section: Section<Page>, id: string): void {
    const at = floorIndex(page, key);
    if (page.isLeaf) {
      if (at < 0 || page.keys[at] !== key) return;
    } else {
      const child = this.#child(page, at);
      this.#remove(child, key, this.#pages, page.values[at] as string);
      if (child.keys.length > 0) {
        // A deleted key must not stay as its page's bound, because it may hold data that was erased.
        if (page.keys[at] === key) this.#setBound(page, at, at === 0 ? '' : this.#firstKey(child), section, id);
        return;
      }
    }
    removeAt(page, at);
    section.set(id, page.keys.length === 0 ? undefined : page);
  }

  #setBound(branch: Page, at: number, key: string, section: Section<Page>, id: string): void {
    const number = branch.values[at] as string;
    removeAt(branch, at);
    insertAt(branch, at, key, number);
    section.set(id, branch);
  }

  #firstKey(page: Page): string {
    return page.isLeaf ? (page.keys[0] as string) : this.#firstKey(this.#child(page, 0));
  }

  #child(branch: Page, at: number): Page {
    const number = branch.values[at] as string;
    return must(this.#pages.get(number), 'a branch names a page that exists', number);
  }

  #add(page: Page): string {
    const number = String(this.#nextPage.value++);
    this.#pages.set(number, page);
    return number;
  }
}
