/** A file system of a few megabytes for real processes. It is a tmpfs in its own mount namespace, so it does not outlive the test. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { TemporaryDirectory, until } from '../processes.ts';

/** Root can mount directly. Other users become root in a user namespace, if the kernel allows it. */
const isRoot = process.getuid?.() === 0;
const unshare = isRoot ? ['unshare', '--mount'] : ['unshare', '--user', '--map-root-user', '--mount'];
const enter = isRoot ? ['nsenter', '--mount'] : ['nsenter', '--user', '--preserve-credentials', '--mount'];

export class SmallFileSystem implements AsyncDisposable {
  readonly #where = new TemporaryDirectory();
  /** An idle process that keeps the namespace alive. */
  readonly #keeper: ChildProcess;

  private constructor(megabytes: number) {
    const script = `mount -t tmpfs -o size=${megabytes}m tmpfs "$1" && echo mounted && exec sleep 86400`;
    const [file = '', ...args] = [...unshare, 'sh', '-c', script, 'sh', this.path];
    this.#keeper = spawn(file, args, { stdio: 'pipe' });
  }

  static async mount(megabytes: number): Promise<SmallFileSystem> {
    const made = new SmallFileSystem(megabytes);
    let said = '';
    for (const stream of [made.#keeper.stdout, made.#keeper.stderr])
      stream?.on('data', (chunk: Buffer) => {
        said += chunk.toString();
      });
    await until(() => said.includes('mounted') || made.#keeper.exitCode !== null);
    if (!said.includes('mounted')) throw new Error(`no file system can be mounted here: ${said}`);
    return made;
  }

  /** Returns the reason why a file system cannot be mounted here, or undefined if it can. */
  static missing(): string | undefined {
    const [file = '', ...args] = [...unshare, 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt'];
    const { status, stderr, error } = spawnSync(file, args, { encoding: 'utf8' });
    return status === 0 ? undefined : (error?.message ?? stderr.trim());
  }

  /** The path as seen by processes inside the namespace. */
  get path(): string {
    return this.#where.path;
  }

  /** A command prefix that runs a command inside the namespace. */
  get within(): readonly string[] {
    return [...enter, '--target', String(this.#keeper.pid), '--'];
  }

  get freeBytes(): number {
    const { bsize, bavail } = statfsSync(this.outside());
    return bsize * bavail;
  }

  /** Writes a file of zeros, as another user of the disk might. */
  fill(name: string, bytes: number): void {
    writeFileSync(this.outside(name), new Uint8Array(bytes));
  }

  /** Writes a file that leaves this many bytes free. It is not an error if another writer takes the last of the space first. */
  async fillUntil(name: string, freeBytes: number): Promise<void> {
    const zeros = new Uint8Array(Math.max(0, this.freeBytes - freeBytes));
    await writeFile(this.outside(name), zeros).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOSPC') throw error;
    });
  }

  remove(name: string): void {
    rmSync(this.outside(name), { force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#keeper.kill('SIGKILL');
    this.#where[Symbol.dispose]();
  }

  /** Returns the path by which processes outside the namespace reach a file. */
  outside(...names: string[]): string {
    return join(`/proc/${this.#keeper.pid}/root`, this.path, ...names);
  }
}
