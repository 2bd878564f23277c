/** Finds the file and the position of the row with a key, so that an upsert can delete that row by its position. */
import { ConnectorError, HashFile } from 'flotilla/connect';
import { CONTENT, type ContentFile } from '../format/manifests.ts';
import { type Row, struct } from '../format/schema.ts';
import { findMetadataColumn } from '../rows/metadata-column.ts';
import type { DeletedRows, PositionBitmap } from '../table/deletes.ts';
import { readFile } from '../table/files.ts';
import type { Table } from '../table/table.ts';
import { FILE, isOutOfOrder, KeyEntries, POSITION, WORDS, word } from './entries.ts';

/**
 * Stored in place of a file number to mark a key index entry as a deleted key. The entry's position field then holds the number that
 * `RecentDeletes.add` returned.
 */
const NO_FILE = 2 ** 32 - 1;
const SLOTS = 1 << 20;

/** A data file whose rows are in the key index, with the positions of its deleted rows. */
interface IndexedFile {
  readonly file: ContentFile;
  deleted: PositionBitmap | undefined;
}

/**
 * Called for each existing table row that has the key of the looked-up entry. `isNewer` is true if the existing row came from another topic
 * partition and has a later timestamp than the entry's record.
 */
export type MatchCallback = (entry: number, file: ContentFile, position: number, isNewer: boolean) => void;

const ENTRIES_AT_ONCE = 500_000;

/** Returns the index's id for a row that has only the table's previous key. It equals no current id, because those have no nulls. */
export function formerIdOf(values: Row): Row {
  return [null, ...values];
}

/**
 * An index from the id columns to the rows of one table. It is only a cache: before each lookup it reads the data files that it does not
 * know, and forgets those that the table no longer has. So it stays correct after a failed commit, a rollback or another engine's
 * compaction. It also has entries for the task's recent deletes.
 */
export class KeyIndex {
  /** The field ids of the columns that identify a row. */
  readonly ids: readonly number[];
  /** The same for the table's previous key, which identifies the rows that lack a part of the current one. Usually it is empty. */
  readonly formerIds: readonly number[];
  readonly #table: Table;
  readonly #deleted: DeletedRows;
  /** The indexed data files by number. Removing a number invalidates that file's entries. A file that is read again gets a new number. */
  readonly #files = new Map<number, IndexedFile>();
  readonly #entries: HashFile;
  readonly #deletes = new RecentDeletes();
  #nextNumber = 0;

  constructor(table: Table, ids: readonly number[], deleted: DeletedRows, formerIds: readonly number[] = []) {
    this.ids = ids;
    this.formerIds = formerIds;
    this.#table = table;
    this.#deleted = deleted;
    // Entries are only added, and those of rows that no longer exist are skipped. So a commit that fails has nothing to undo here.
    this.#entries = new HashFile({
      scratchFile: () => table.lake.context.scratchFile(),
      pace: () => table.lake.pace(),
      entryWords: WORDS,
      isLive: (page, at) => {
        const number = word(page, at + FILE);
        const position = word(page, at + POSITION);
        if (number === NO_FILE) return this.#deletes.has(position);
        const indexed = this.#files.get(number);
        return indexed !== undefined && indexed.deleted?.has(position) !== true;
      },
    });
  }

  /**
   * Finds the table's rows that have the keys of the given entries, in the table as it was last loaded, and calls `found` for each. `order`
   * lists the numbers of the entries to look up, sorted as for `HashFile.add`. `deletedLater` is called for an entry if a newer record from
   * another partition has deleted its key.
   */
  async find(entries: KeyEntries, order: Uint32Array, found: MatchCallback, deletedLater?: (entry: number) => void): Promise<void> {
    await this.#syncWithTable();
    await this.#entries.find(entries, order, (entry, page, at) => {
      const number = word(page, at + FILE);
      const position = word(page, at + POSITION);
      const isNewer = isOutOfOrder(entries.words, entry * WORDS, page, at);
      if (number !== NO_FILE) found(entry, (this.#files.get(number) as IndexedFile).file, position, isNewer);
      else if (isNewer) deletedLater?.(entry);
      else this.#deletes.forget(position);
    });
  }

  /** Indexes files that the sink has just committed, without reading them. Each entry must name its file by the index in `files`. */
  async adopt(files: readonly ContentFile[], entries: KeyEntries, order: Uint32Array): Promise<void> {
    const first = this.#nextNumber;
    for (const file of files) this.#register(file);
    for (const entry of order) entries.words[entry * WORDS + FILE] = first + word(entries.words, entry * WORDS + FILE);
    await this.#entries.add(entries, order);
  }

  /** Remembers the keys that a commit has deleted, so that an older record from another partition cannot restore their rows. */
  async adoptDeletes(entries: KeyEntries, order: Uint32Array): Promise<void> {
    for (const entry of order) entries.place(entry, NO_FILE, this.#deletes.add());
    await this.#entries.add(entries, order);
  }

  close(): void {
    this.#entries.close();
  }

  #register(file: ContentFile): number {
    this.#files.set(this.#nextNumber, { file, deleted: this.#deleted.rows.get(file.path) });
    return this.#nextNumber++;
  }

  async #syncWithTable(): Promise<void> {
    const files = await this.#table.files();
    const { rows, revived } = this.#deleted;
    await this.#deleted.follow(this.#table, files);
    const known = new Set<string>();
    for (const [number, indexed] of this.#files) {
      const { path } = indexed.file;
      indexed.deleted = rows.get(path);
      if (files.has(path) && !revived.has(path)) known.add(path);
      else this.#files.delete(number);
    }
    revived.clear();
    await this.#indexFiles([...files.values()].filter(({ path, content }) => content === CONTENT.data && !known.has(path)));
  }

  async #indexFiles(files: readonly ContentFile[]): Promise<void> {
    const { schema, name, lake } = this.#table;
    const ids = this.ids.flatMap((id) => schema.fields.find((field) => field.id === id) ?? []);
    if (ids.length < this.ids.length) throw new ConnectorError(`An id column of ${name} was dropped. Upsert into a new table.`);
    const origin = findMetadataColumn(schema, lake.context.config['iceberg.tables.metadata-column'])?.origin;
    const former = this.formerIds.flatMap((id) => schema.fields.find((field) => field.id === id) ?? []);
    // A column that is in both keys is read once.
    const columns = [...new Set([...ids, ...former])];
    const formerPositions = former.map((field) => columns.indexOf(field));
    const idOf = (row: Row) => {
      const id = row.slice(0, ids.length);
      if (!id.includes(null)) return id;
      const values = formerPositions.map((at) => row[at] ?? null);
      return values.length === 0 || values.includes(null) ? undefined : formerIdOf(values);
    };
    const entries = new KeyEntries();
    const store = async () => {
      await this.#entries.add(entries, entries.sorted());
      entries.clear();
    };
    for (const file of files) {
      const number = this.#register(file);
      const deleted = this.#deleted.rows.get(file.path);
      for await (const { first, rows } of readFile(this.#table, file, struct(origin ? [...columns, origin] : columns))) {
        for (const [at, row] of rows.entries()) {
          const id = idOf(row);
          if (id === undefined || deleted?.has(first + at)) continue;
          const [partition, micros] = (row[columns.length] ?? []) as Row;
          const timestamp = typeof micros === 'number' && partition !== null ? Math.floor(micros / 1_000) : -1;
          entries.place(entries.add(id, Number(partition), timestamp), number, first + at);
        }
        if (entries.count >= ENTRIES_AT_ONCE) await store();
      }
    }
    await store();
  }
}

/**
 * Tracks which of a task's deletes the key index still remembers. A deleted row leaves nothing in the table, so an older record from
 * another partition would otherwise restore it. Each delete has a slot in a ring buffer, until its key changes again or the ring wraps
 * around.
 */
class RecentDeletes {
  /** The number of the delete in each slot, or 0. */
  #slots: Uint32Array | undefined;
  #last = 0;

  /** Registers a delete, and returns its number. It replaces the oldest delete once the ring is full. */
  add(): number {
    this.#slots ??= new Uint32Array(SLOTS);
    this.#last = (this.#last % NO_FILE) + 1;
    this.#slots[this.#last % SLOTS] = this.#last;
    return this.#last;
  }

  has(number: number): boolean {
    return this.#slots?.[number % SLOTS] === number;
  }

  forget(number: number): void {
    if (this.#slots !== undefined) this.#slots[number % SLOTS] = 0;
  }
}
