/**
 * The lock of a data directory. It consists of two files:
 *
 * - `lock.kernel` is empty, and the kernel keeps a lock on it (kernel-lock.ts). That lock is authoritative.
 * - `lock` names the holder, for error messages. It is the only lock of earlier releases, and of a path that is too long
 *   for a kernel lock. It lasts as long as the process that it names, identified by process id, start time and boot id.
 */
import fs from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DiskLock } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { isAlive } from '../process/alive.ts';
import { hasKernelLocks, type KernelLock, lockFile } from './kernel-lock.ts';
import { rename } from './rename.ts';

/** Identifies a process, even if its id has been reused or the machine has rebooted. */
interface Process {
  readonly pid: number;
  /** Clock ticks since boot (Linux, /proc/PID/stat field 22), or empty if unknown. */
  readonly startedAt: string;
  readonly bootId: string;
  readonly host: string;
}

/** The content of the file `lock`: the process that has locked the directory. */
interface Holder extends Process {
  /** True if the holder also took the kernel lock on `lock.kernel`. Whoever can take that lock then knows that the holder is dead. */
  readonly kernelLock: boolean;
}

/** How often to try to replace a `lock` file whose process has died. An attempt fails if another process is doing the same. */
const ATTEMPTS = 5;

/**
 * The delay between attempts to read which process holds the directory. The `lock` file may not name it yet, because a process writes that
 * file only after it has acquired the kernel lock.
 */
const NAMING_MS = 100;
const NAMING_ATTEMPTS = 30;

/** Gives concurrent calls in one process distinct temporary files. */
let calls = 0;

/**
 * Locks a data directory. A process that only reads sets `leaveNoFile`, so that `lock.kernel` is not created. The kernel lock is then taken
 * only if that file already exists.
 */
export async function acquireLock(directory: string, { leaveNoFile = false } = {}): Promise<DiskLock> {
  const kernelLock = await acquireKernelLock(directory, leaveNoFile);
  try {
    const release = await writeHolder(directory, kernelLock !== undefined);
    return {
      release: async () => {
        try {
          await release();
        } finally {
          kernelLock?.release();
        }
      },
    };
  } catch (error) {
    kernelLock?.release();
    throw error;
  }
}

/** Locks `lock.kernel`. Resolves with undefined if kernel locks are unavailable, or if the file is missing and must not be created. */
async function acquireKernelLock(directory: string, leaveNoFile: boolean): Promise<KernelLock | undefined> {
  const path = join(directory, 'lock.kernel');
  const size = await readFileSize(path);
  if (!hasKernelLocks(path) || (leaveNoFile && size === undefined)) return undefined;
  // Empty the file. It can only have content by mistake, and that must not keep a broker from starting.
  if (size !== undefined && size > 0) await fs.truncate(path);
  const lock = await lockOrExplain(directory, path);
  if (lock !== undefined && !(await hasOpenState(directory))) return lock;
  lock?.release();
  throw inUse(directory, await waitForHolder(directory));
}

async function waitForHolder(directory: string): Promise<Holder | undefined> {
  for (let attempt = 0; attempt < NAMING_ATTEMPTS; attempt++) {
    await sleep(NAMING_MS);
    const holder = parseHolder((await readText(join(directory, 'lock'))) ?? '');
    if (holder !== undefined) return holder;
  }
  return undefined;
}

async function lockOrExplain(directory: string, path: string): Promise<KernelLock | undefined> {
  try {
    return lockFile(path);
  } catch (error) {
    // If the directory itself is not writable, the system error explains why.
    await fs.access(directory, fs.constants.W_OK);
    const reason = `${directory} can't be locked, because ${path} can't be written: ${sentenceOf(error)}`;
    throw new FlotillaError('DATA_DIRECTORY', `${reason} Make this user the owner of all files in the directory.`, { cause: error });
  }
}

/**
 * Whether a broker has its state store open. LevelDB keeps its own kernel lock on the store. This detects brokers that do not hold
 * `lock.kernel`: earlier releases, and brokers whose lock files were deleted.
 *
 * Call this only while you hold `lock.kernel`. It briefly takes the store's lock, and a broker that opened its store then would fail.
 */
async function hasOpenState(directory: string): Promise<boolean> {
  const path = join(directory, 'state', 'LOCK');
  try {
    if ((await readFileSize(path)) !== 0) return false;
    const lock = lockFile(path);
    lock?.release();
    return lock === undefined;
  } catch {
    return false; // The file cannot be opened. The broker reports that when it opens its store.
  }
}

/** Records this process in the file `lock`. Resolves with a function that removes the file. */
async function writeHolder(directory: string, kernelLock: boolean): Promise<() => Promise<void>> {
  const path = join(directory, 'lock');
  const self = JSON.stringify({ ...(await describeProcess(process.pid)), kernelLock });
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    if (await createLock(path, self)) return () => releaseLock(path, self);
    const text = await readText(path);
    if (text === undefined) continue;
    const holder = parseHolder(text);
    const isDead = holder === undefined || (kernelLock && holder.kernelLock) || !(await isRunning(holder));
    if (!isDead) throw inUse(directory, holder);
    await removeStale(path, text, attempt);
  }
  throw new FlotillaError(
    'DATA_DIRECTORY',
    `${directory} can't be locked, because other processes are also trying to take ${path}. Start only one broker per directory.`,
  );
}

/**
 * Creates the lock file, and returns false if it already exists. It writes a temporary file and hard-links that, so that a lock file is
 * never seen half-written.
 */
async function createLock(path: string, self: string): Promise<boolean> {
  const aside = `${path}.${process.pid}.${calls++}`;
  try {
    await fs.writeFile(aside, self);
    await fs.link(aside, path);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  } finally {
    await fs.rm(aside, { force: true });
  }
}

/** Moves the dead holder's file away. If the moved file turns out to be another process's new lock, puts it back. */
async function removeStale(path: string, stale: string, attempt: number): Promise<void> {
  const aside = `${path}.stale.${process.pid}.${attempt}`;
  try {
    await rename(path, aside);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return;
    throw error;
  }
  if ((await readText(aside)) !== stale) await fs.link(aside, path).catch(() => {});
  await fs.rm(aside, { force: true });
}

async function releaseLock(path: string, self: string): Promise<void> {
  if ((await readText(path)) === self) await fs.rm(path, { force: true });
}

async function isRunning(holder: Process): Promise<boolean> {
  const here = await describeProcess(holder.pid);
  // If the machine has rebooted, the holder is gone. Containers change their host name, but share the machine's boot id.
  if (holder.bootId !== '' && here.bootId !== '' && holder.bootId !== here.bootId) return false;
  if (!isAlive(holder.pid)) return false;
  return holder.startedAt === '' || here.startedAt === '' || holder.startedAt === here.startedAt;
}

async function describeProcess(pid: number): Promise<Process> {
  const stat = await readText(`/proc/${pid}/stat`);
  // The command name (field 2) may contain spaces and parentheses, so count fields after its last parenthesis.
  const startedAt = stat?.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '';
  const bootId = (await readText('/proc/sys/kernel/random/boot_id'))?.trim() ?? '';
  return { pid, startedAt, bootId, host: hostname() };
}

function parseHolder(text: string): Holder | undefined {
  try {
    const holder = JSON.parse(text) as Partial<Holder>;
    if (typeof holder.pid !== 'number') return undefined;
    const { pid, startedAt = '', bootId = '', host = '', kernelLock = false } = holder;
    return { pid, startedAt, bootId, host, kernelLock };
  } catch {
    return undefined;
  }
}

function inUse(directory: string, holder: Process | undefined): FlotillaError {
  const known = `${directory} is in use by process ${holder?.pid} on ${holder?.host}. Stop that broker first.`;
  const unknown = `${directory} is in use by another process. Stop it first. If none is running, the file system does not support locks, so use another one.`;
  return new FlotillaError('DATA_DIRECTORY', holder === undefined ? unknown : known);
}

async function readFileSize(path: string): Promise<number | undefined> {
  try {
    return (await fs.stat(path)).size;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return await fs.readFile(path, 'utf8');
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
