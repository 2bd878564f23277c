/** The input folder: which of its files are ready, and where they go afterwards. */
import { randomUUID } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { access, copyFile, type FileHandle, lstat, mkdir, open, readdir, rename, unlink } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { ConnectorError, type Context, compilePattern, fileError, OutageError } from 'flotilla/connect';
import { hasKnownEnding } from './records.ts';
import type { Config } from './settings.ts';
import { endsInMidLine, filesBeingWritten } from './uploads.ts';

/** One version of a file in the input folder. */
export interface InputFile {
  readonly name: string;
  /** The file's size and modification time, which change when its content does. */
  readonly stamp: string;
  /** The time of the file's last status change. It distinguishes two files with the same size and modification time, as after `cp -p`. */
  readonly ctimeMs: number;
}

/** A file with what is known of its present version. */
interface SeenFile extends InputFile {
  /** When the file will have been unchanged for long enough. */
  readonly readyAtMs: number;
  /** True once it is old enough and no process was writing it. */
  isComplete: boolean;
}

const MINIMUM_AGE_MS = 1_000;
/** A file that ends in the middle of a line is probably an upload that has paused. */
const MID_LINE_AGE_MS = 60_000;

/** Matches the names that editors and uploads use until a file is complete. */
const UNFINISHED = /^[.~]|(?:~|\.(?:tmp|temp|part|partial|filepart|crdownload|swp))$/i;

/**
 * Watches the input folder by polling. It remembers since when each file has been unchanged, and checks that a file is still the same
 * before it opens or removes it.
 */
export class Folder {
  /** The files that the last {@link ready} ignored because of an unknown file extension. Empty if `input.file.pattern` is set. */
  unknown: readonly string[] = [];
  /** The files that the last {@link ready} held back because a process has them open for writing. */
  beingWritten: readonly string[] = [];
  readonly #context: Context<Config>;
  readonly #matches: (name: string) => boolean;
  /**
   * Each file's age counts from when its current version was first seen. Its modification time is not used, because that may be
   * copied or from another machine's clock.
   */
  #seen = new Map<string, SeenFile>();

  constructor(context: Context<Config>) {
    const pattern = context.config['input.file.pattern'];
    this.#context = context;
    this.#matches = pattern ? compilePattern(pattern).matches : hasKnownEnding;
  }

  /**
   * Checks that the input folder is accessible, and differs from the folders that files are moved to.
   * @throws ConnectorError with the key to correct
   */
  async check(): Promise<void> {
    const { 'cleanup.policy': policy, 'halt.on.error': halts } = this.#context.config;
    const input = await this.#pathOf('input.path');
    const isChanged = policy !== 'NONE' || !halts;
    if (isChanged) await this.#pathOf('input.path', 'write');
    await access(`${input}/.`, constants.R_OK | constants.X_OK | (isChanged ? constants.W_OK : 0)).catch(({ code }) => {
      const lack = code === 'ENOENT' || code === 'ENOTDIR' ? 'is not a folder. Create it' : `is closed to the worker's user (${code})`;
      throw new ConnectorError(`${input} ${lack}.`, { key: 'input.path' });
    });
    for (const key of [...(policy === 'MOVE' ? ['finished.path' as const] : []), ...(halts ? [] : ['error.path' as const])])
      if ((await this.#pathOf(key)) === input) throw new ConnectorError('This must be another folder than input.path.', { key });
  }

  /** Returns the files that are old enough and not being written, in the order of their names. Links and folders are left out. */
  async ready(): Promise<InputFile[]> {
    const { clock, config } = this.#context;
    const input = await this.#pathOf('input.path');
    const seen = new Map<string, SeenFile>();
    const names = (await listFiles(input)).filter((name) => !UNFINISHED.test(name));
    this.unknown = config['input.file.pattern'] ? [] : names.filter((name) => !hasKnownEnding(name));
    for (const name of names.filter((each) => this.#matches(each))) {
      const stats = await lstat(join(input, name)).catch(ignoreMissing);
      const stamp = stats && stampOf(stats);
      if (stats === undefined || stamp === undefined) continue;
      const known = this.#seen.get(name);
      if (known && isSame(known, stats)) seen.set(name, known);
      else {
        const ageMs = config['file.minimum.age.ms'] ?? (await defaultAgeOf(join(input, name), stats));
        seen.set(name, { name, stamp, ctimeMs: stats.ctimeMs, readyAtMs: clock.monotonicMs() + ageMs, isComplete: false });
      }
    }
    this.#seen = seen;
    const due = [...seen.values()].filter(({ readyAtMs, isComplete }) => !isComplete && readyAtMs <= clock.monotonicMs());
    const written = due.length === 0 ? undefined : await filesBeingWritten(input);
    for (const file of due) file.isComplete = !written?.has(join(input, file.name));
    this.beingWritten = due.filter(({ isComplete }) => !isComplete).map(({ name }) => name);
    return [...seen.values()].filter(({ isComplete }) => isComplete);
  }

  /** Whether the last {@link ready} saw this file, ready or not. */
  has(name: string): boolean {
    return this.#seen.has(name);
  }

  /**
   * Returns the names of the bad files in `error.path`. Returns undefined if that folder cannot be listed, or also holds the finished
   * files.
   */
  async refused(): Promise<string[] | undefined> {
    const path = await this.#pathOf('error.path');
    if (this.#context.config['cleanup.policy'] === 'MOVE' && path === (await this.#pathOf('finished.path'))) return undefined;
    return listFiles(path).catch(({ code }) => (code === 'ENOENT' ? [] : undefined));
  }

  /** Opens a file for reading. Returns undefined if the file has changed or is gone. */
  async open(arrival: InputFile): Promise<FileHandle | undefined> {
    // These flags guard against a replaced file: opening a FIFO would block, and a symbolic link could lead out of the allowed folders.
    const flags = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;
    const file = await open(join(await this.#pathOf('input.path'), arrival.name), flags).catch(ignoreMissing);
    if (file !== undefined && isSame(arrival, await file.stat())) return file;
    await file?.close();
    return undefined;
  }

  /** Moves a file to the folder `to` without overwriting another. Returns undefined if it has changed or is gone. */
  async move(arrival: InputFile, to: 'finished.path' | 'error.path'): Promise<{ path: string; stats: Stats } | undefined> {
    const { name } = arrival;
    const path = join(await this.#pathOf('input.path'), name);
    const stats = await lstat(path).catch(ignoreMissing);
    if (stats === undefined || !isSame(arrival, stats)) return undefined;
    const fail = (error: unknown) => Promise.reject(fileError(this.#context.config[to] || path, error));
    return { path: await move(path, await this.#pathOf(to), name).catch(fail), stats };
  }

  /** Deletes a file, and returns it open. The caller must close it. Returns undefined if it has changed or is gone. */
  async delete(arrival: InputFile): Promise<{ file: FileHandle; stats: Stats } | undefined> {
    const path = join(await this.#pathOf('input.path'), arrival.name);
    await using cleanup = new AsyncDisposableStack();
    const file = cleanup.use(await this.open(arrival));
    const stats = await lstat(path).catch(ignoreMissing);
    if (file === undefined || stats === undefined || !isSame(arrival, stats)) return undefined;
    await unlink(path).catch(ignoreMissing);
    cleanup.move();
    return { file, stats };
  }

  #pathOf(
    key: 'input.path' | 'finished.path' | 'error.path',
    operation: 'read' | 'write' = key === 'input.path' ? 'read' : 'write',
  ): Promise<string> {
    const { config, realPath } = this.#context;
    return realPath(config[key] || `${config['input.path']}/${key.replace('.path', '')}`, operation).catch((error: unknown) => {
      throw error instanceof ConnectorError ? new ConnectorError(error.message, { key }) : error;
    });
  }
}

/**
 * Returns a file's size and modification time as one string. Returns undefined for an empty file, because an upload often begins with one.
 */
export function stampOf(stats: Stats): string | undefined {
  return stats.isFile() && stats.size > 0 ? `${stats.size} ${stats.mtimeMs}` : undefined;
}

async function defaultAgeOf(path: string, { size }: Stats): Promise<number> {
  return (await endsInMidLine(path, size)) ? MID_LINE_AGE_MS : MINIMUM_AGE_MS;
}

function isSame({ stamp, ctimeMs }: InputFile, stats: Stats | undefined): boolean {
  return stats?.ctimeMs === ctimeMs && stampOf(stats) === stamp;
}

async function listFiles(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true });
  return entries.flatMap((entry) => (entry.isFile() && !entry.name.startsWith('.') ? entry.name : [])).sort();
}

/** Returns the file's new path. */
async function move(path: string, folder: string, name: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  const ending = extname(name);
  let target = join(folder, name);
  if ((await lstat(target).catch(ignoreMissing)) !== undefined)
    target = join(folder, `${name.slice(0, name.length - ending.length).slice(0, 60)}.${randomUUID()}${ending}`);
  await rename(path, target).catch(async (error: NodeJS.ErrnoException) => {
    if (process.platform === 'win32' && (error.code === 'EPERM' || error.code === 'EACCES'))
      throw new OutageError(`Windows refuses to move ${name}. A virus scanner may have it open, or the worker's user lacks the right.`);
    if (error.code !== 'EXDEV') return ignoreMissing(error);
    await copyFile(path, target, constants.COPYFILE_EXCL);
    const copy = await open(target, 'r');
    await copy.sync().finally(() => copy.close());
    return unlink(path);
  });
  return target;
}

export function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
