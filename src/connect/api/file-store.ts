/** The interface that a storage sink or source needs from a file system or object store. Paths have no leading or trailing `/`. */
import { concat, copyOf } from '../../base/bytes.ts';

export interface NewFile {
  readonly directory: string;
  readonly name: string;
  /** ASCII text to store with the file: the connector's name, and up to 700 bytes that say which records the file has. */
  readonly mark: string;
  /** Names the partition that the file's records are from, such as `orders+0`. */
  readonly source: string;
  readonly content: AsyncIterable<Uint8Array>;
}

export interface StoredFile {
  readonly path: string;
  /** In bytes. */
  readonly size: number;
  /** An opaque value that changes whenever the content does. */
  readonly version: string;
}

/** A file system or object store. Its methods throw an `OutageError` or a `ConnectorError`. Calls may run concurrently. */
export interface FileStore {
  /** Names the system, such as `S3 at localhost:9000`. */
  readonly place: string;
  /** Checks the login, and that the store exists. `directory` is where the files are read or written. */
  check(directory: string, use: 'read' | 'write'): Promise<void>;
  /**
   * Fences earlier writers of one topic partition, which `source` names as in `orders+0`. Afterwards, `create` must fail for every task
   * that claimed the partition before. A task calls this before it lists the partition's files.
   *
   * A store whose files are named only by their first offset does not need this method, because two writers then collide on the same name.
   */
  claim?(source: string): Promise<void>;
  /** Yields the names in a directory that begin with `prefix` and sort after `after`. A missing directory has none. */
  names(directory: string, prefix: string, after: string): AsyncIterable<string>;
  /**
   * Returns the text that was stored with the file as {@link NewFile.mark}, which says which records it has. Undefined if there is none.
   */
  markOf(path: string): Promise<string | undefined>;
  /**
   * Creates a file, which appears whole or not at all. Returns false and changes nothing if the file exists, or if another task has since
   * called {@link claim} for the same partition.
   */
  create(file: NewFile): Promise<boolean>;
  /** Yields all files below a directory. */
  files(directory: string): AsyncIterable<StoredFile>;
  /**
   * Returns the bytes from `start` to before `end`.
   * @throws OutageError also if the file has changed or is gone; DataError if this file alone is out of reach, as one in an archive is
   */
  read(file: StoredFile, start: number, end: number): Promise<Uint8Array>;
}

/** The functions of the package `hyparquet` with which a source reads Parquet. The connector imports them, because it pins the package. */
export interface ParquetLibrary {
  parquetMetadataAsync(file: never): Promise<unknown>;
  parquetReadObjects(options: never): Promise<readonly unknown[]>;
}

/** Splits content into parts of exactly `size` bytes. The last part may be shorter. */
export async function* inParts(
  content: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<{ readonly bytes: Uint8Array; readonly isLast: boolean }> {
  let chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of content) {
    chunks.push(chunk);
    for (length += chunk.length; length > size; length -= size) {
      const all = concat(chunks);
      chunks = [copyOf(all.subarray(size))];
      yield { bytes: all.subarray(0, size), isLast: false };
    }
  }
  yield { bytes: concat(chunks), isLast: true };
}
