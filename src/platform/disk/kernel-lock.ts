/**
 * A file lock that the kernel holds. It is released when the process exits for any reason. It also works between containers, which do not
 * see each other's processes.
 *
 * Node has no API for such a lock, but its SQLite takes one (fcntl, or LockFileEx on Windows) when a transaction begins. The transaction is
 * never committed, so the file stays empty, and no crash or full disk can damage it.
 *
 * No other code may open the file. When a process closes any descriptor of a file, POSIX releases all locks of that process on the file.
 */
import { resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';

export interface KernelLock {
  release(): void;
}

const SQLITE_BUSY = 5;

/**
 * The SQL that acquires the lock. With IMMEDIATE, one of two concurrent callers always gets it. With EXCLUSIVE, both may fail. The
 * in-memory journal avoids a second file. Setting user_version detects a read-only file, on which SQLite would begin the transaction
 * without a lock.
 */
const BEGIN = 'PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE; PRAGMA user_version = 1';

/** Keeps the databases reachable. The garbage collector would otherwise close them, which releases the lock. */
const held = new Set<DatabaseSync>();

/** SQLite cannot open paths longer than 512 bytes, and it appends a suffix for its journal. */
const MAX_PATH_BYTES = 500;

/** Whether the file at `path` can get a kernel lock. The path must be short enough. */
export function hasKernelLocks(path: string): boolean {
  return Buffer.byteLength(resolve(path)) <= MAX_PATH_BYTES;
}

/**
 * Locks the file at `path`, which must be empty or missing. Returns undefined if this process or another one holds the lock.
 * @throws SQLite's error if the file cannot be created or written.
 */
export function lockFile(path: string): KernelLock | undefined {
  // Load SQLite only here, because bundlers and Jest do not all know this built-in module.
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  // Use an absolute path, because SQLite treats a name that begins with `file:` as a URI.
  const database = new DatabaseSync(resolve(path));
  try {
    database.exec(BEGIN);
  } catch (error) {
    database.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    throw error;
  }
  held.add(database);
  return {
    release: () => {
      if (held.delete(database)) database.close();
    },
  };
}
