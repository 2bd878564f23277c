/**
 * The files of one partition in one directory. Each begins after the one before it ends, and none is ever replaced. So the newest file says
 * which records are stored, wherever a task begins to read. Two tasks that hold the partition begin their next file with the same record,
 * and only one of them can create it.
 *
 * A file's mark is `LAST TOPIC-ID CONNECTOR`, with the connector's name escaped as in a URL.
 */
import type { SinkContext } from '../api/connector.ts';
import { ConnectorError, OutageError } from '../api/errors.ts';
import type { FileStore } from '../api/file-store.ts';
import type { Schema } from '../api/record.ts';
import type { FileFormat, RowWriter } from './formats/format.ts';
import { type FileName, joined, parseName } from './paths.ts';
import type { SinkConfig } from './settings.ts';
import type { SpooledRows } from './spool.ts';

export interface OpenFile {
  readonly schema: Schema | undefined;
  readonly writer: RowWriter;
  readonly rows: SpooledRows;
  readonly first: number;
  last: number;
  /** It ends when the clock, or the time of its partition, gets here. */
  readonly endWallMs: number;
  readonly endTimeMs: number;
}

/** What all series of a task share. */
export interface Target {
  readonly context: SinkContext<SinkConfig>;
  readonly store: FileStore;
  readonly format: FileFormat;
  readonly namesLastOffset: boolean;
}

export class Series {
  /** The offset up to which its records are stored or held. Undefined before {@link resume}. */
  last: number | undefined;
  /** The file that takes more records. */
  open: OpenFile | undefined;
  /** The files that wait to be stored, oldest first. */
  readonly finished: OpenFile[] = [];
  readonly #target: Target;
  readonly #directory: string;
  readonly #source: string;
  readonly #writer: string;

  constructor(target: Target, directory: string, source: string, topicId: string) {
    this.#target = target;
    this.#directory = directory;
    this.#source = source;
    this.#writer = `${topicId} ${encodeURIComponent(target.context.name)}`;
  }

  /** Finds where the stored files end. `offset` is that of the first record at hand. */
  async resume(offset: number): Promise<void> {
    const { context, store } = this.#target;
    // The newest file is nearly always near, so a directory of years need not be listed. Names sort by number only at the same length.
    const reach = 4 * context.config['flush.size'];
    const isNearSorted = offset > reach && this.#padded(offset - reach).length === this.#padded(offset + reach).length;
    const newest = (isNearSorted ? await this.#newest(this.#padded(offset - reach)) : undefined) ?? (await this.#newest(''));
    const path = newest && joined(this.#directory, newest.name);
    const [, last, writer] = /^(\d+) (.*)$/.exec((path && (await store.markOf(path))) ?? '') ?? [];
    if (newest !== undefined && writer !== this.#writer && Number(last ?? newest.last ?? newest.first) >= offset)
      throw new ConnectorError(
        `${store.place} has the file ${path}, which is past the offset ${offset}. Another connector wrote it, or it is from an earlier ` +
          "topic of the same name. Move such files away, choose another topics.dir, or set this connector's offsets to after them.",
      );
    this.last = writer === this.#writer ? Number(last) : -1;
  }

  finish(): void {
    if (this.open !== undefined) this.finished.push(this.open);
    this.open = undefined;
  }

  async store(): Promise<void> {
    const { context, store, format, namesLastOffset } = this.#target;
    for (let file = this.finished[0]; file !== undefined; file = this.finished[0]) {
      const { first, last, rows, writer } = file;
      const name =
        [this.#source, ...(namesLastOffset ? [first, last] : [first]).map((each) => this.#padded(each))].join('+') + format.ending;
      const about = { directory: this.#directory, name, source: this.#source, mark: `${last} ${this.#writer}` };
      if (!(await context.retry(() => store.create({ ...about, content: writer.file(rows.groups()) }))))
        throw new OutageError(`${store.place} has newer files of ${this.#source} in ${this.#directory}. The task goes on after them.`);
      this.finished.shift()?.rows.discard();
    }
  }

  async #newest(from: string): Promise<(FileName & { readonly name: string }) | undefined> {
    const { store, format } = this.#target;
    let newest: (FileName & { readonly name: string }) | undefined;
    for await (const name of store.names(this.#directory, `${this.#source}+`, `${this.#source}+${from}`)) {
      const parsed = parseName(name);
      if (parsed?.ending === format.ending && parsed.first > (newest?.first ?? -1)) newest = { ...parsed, name };
    }
    return newest;
  }

  #padded(offset: number): string {
    return String(offset).padStart(this.#target.context.config['filename.offset.zero.pad.width'], '0');
  }
}
