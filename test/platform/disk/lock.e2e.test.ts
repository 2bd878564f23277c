/** Tests the data directory lock with separate processes, in separate PID namespaces if the system allows it. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../../processes.ts';

const HOLDER = new URL('lock-holder.ts', import.meta.url).pathname;
const UNSHARE = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'];
const canUnshare = spawnSync('unshare', [...UNSHARE.slice(1), 'true']).status === 0;

const disk = new NodeDisk();
let directory: TemporaryDirectory;
let data: string;
let holders: Holder[];
let brokers: BrokerUnderTest[];
beforeEach(async () => {
  directory = new TemporaryDirectory();
  data = directory.join('data');
  await disk.makeDirectory(data);
  holders = [];
  brokers = [];
});
afterEach(async () => {
  await Promise.all([...holders.map((holder) => holder.kill()), ...brokers.map((broker) => broker.end('SIGKILL'))]);
  directory[Symbol.dispose]();
});

class Holder {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;

  constructor(within: readonly string[] = []) {
    const [file = '', ...args] = [...within, process.execPath, '--expose-gc', HOLDER];
    this.#child = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#ended = once(this.#child, 'close');
    holders.push(this);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Returns the process's next output. */
  async says(): Promise<string> {
    const [chunk] = await once(this.#child.stdout!, 'data');
    return String(chunk).trim();
  }

  /** Tells the process to take the lock, and returns the outcome. */
  lock(path: string): Promise<string> {
    const said = this.says();
    this.#child.stdin!.write(`${path}\n`);
    return said;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }
}

async function holding(path: string, within: readonly string[] = []): Promise<Holder> {
  const holder = new Holder(within);
  expect(await holder.says()).toBe('ready');
  expect(await holder.lock(path)).toBe('held');
  return holder;
}

function contents(): Record<string, string> {
  const names = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => statSync(join(data, name)).isFile());
  return Object.fromEntries(
    names.map((name) => [name, `${statSync(join(data, name)).mtimeMs} ${readFileSync(join(data, name), 'latin1')}`]),
  );
}

function endedPid(): number {
  return spawnSync(process.execPath, ['-e', '']).pid;
}

async function startBroker(): Promise<BrokerUnderTest> {
  const settings = ['node.id=1', `log.dirs=${data}`, `listeners=A://127.0.0.1:${await freePorts(1)}`, 'flotilla.wal.file.bytes=1MiB'];
  const broker = new BrokerUnderTest(settings.flatMap((setting) => ['--set', setting]));
  brokers.push(broker);
  return broker;
}

test("a broker that cannot see the lock holder's process is refused, and changes no files", async () => {
  await (await (await startBroker()).ready()).end('SIGTERM');
  await holding(data, canUnshare ? UNSHARE : []);
  const said = JSON.parse(readFileSync(join(data, 'lock'), 'utf8'));
  const pid = canUnshare ? said.pid : endedPid();
  writeFileSync(join(data, 'lock'), JSON.stringify({ ...said, pid }));
  const before = contents();

  const second = await startBroker();
  await until(() => !second.isRunning || second.log.includes('"broker.ready"'));
  const { code, err } = await second.end('SIGKILL');
  expect(err).toContain(`${data} is in use by process ${pid} on ${hostname()}. Stop that broker first.`);
  expect(code).toBe(1);
  expect(contents()).toEqual(before);
});

test('the lock ends with its process, even if a running process has the same id', async () => {
  const holder = await holding(data);
  await holder.kill();
  const own = await disk.lock(directory.path);
  writeFileSync(join(data, 'lock'), readFileSync(directory.join('lock')));
  await (await disk.lock(data)).release();
  await own.release();
});

test('exactly one of several processes that start at once locks an empty directory', async () => {
  const rivals = Array.from({ length: 4 }, () => new Holder());
  await Promise.all(rivals.map((rival) => rival.says()));
  for (let round = 0; round < 5; round++) {
    const path = directory.join(`round-${round}`);
    await disk.makeDirectory(path);
    const said = await Promise.all(rivals.map((rival) => rival.lock(path)));
    const winner = said.indexOf('held');
    const refusal = `DATA_DIRECTORY: ${path} is in use by process ${rivals[winner]?.pid} on ${hostname()}. Stop that broker first.`;
    expect(said).toEqual(rivals.map((_, at) => (at === winner ? 'held' : refusal)));
  }
});

test('a refusal names a holder that is slow to write its name', async () => {
  const holder = await holding(data);
  const name = readFileSync(join(data, 'lock'));
  rmSync(join(data, 'lock'));
  const writing = sleep(300).then(() => writeFileSync(join(data, 'lock'), name));
  await expect(disk.lock(data)).rejects.toThrow(`in use by process ${holder.pid}`);
  await writing;
});

test('a process can lock several directories, but not the same one twice, even through a symlink', async () => {
  const other = directory.join('other');
  await disk.makeDirectory(other);
  const alias = directory.join('alias');
  symlinkSync(data, alias, 'junction');
  const locks = [await disk.lock(data), await disk.lock(other)];
  await expect(disk.lock(data)).rejects.toThrow(`in use by process ${process.pid}`);
  await expect(disk.lock(alias)).rejects.toThrow(`in use by process ${process.pid}`);
  // A refused attempt does not release the lock.
  expect(await new Holder().says()).toBe('ready');
  expect(await holders[0]!.lock(data)).toContain(`in use by process ${process.pid}`);
  for (const lock of locks) await lock.release();
  await holding(data);
});

test('the lock is compatible in both directions with earlier releases, which use only the process id', async () => {
  const lock = await disk.lock(data);
  const said = JSON.parse(readFileSync(join(data, 'lock'), 'utf8'));
  expect(said).toEqual({ pid: process.pid, startedAt: expect.any(String), bootId: expect.any(String), host: hostname(), kernelLock: true });
  await lock.release();

  const { kernelLock: _, ...earlier } = said;
  writeFileSync(join(data, 'lock'), JSON.stringify(earlier));
  await expect(disk.lock(data)).rejects.toThrow(`in use by process ${process.pid}`);
  writeFileSync(join(data, 'lock'), JSON.stringify({ ...earlier, pid: endedPid() }));
  await (await disk.lock(data)).release();
});

test('a running broker keeps its lock after the lock files are deleted', async () => {
  const broker = await (await startBroker()).ready();
  for (const name of ['lock', 'lock.kernel']) rmSync(join(data, name));
  await expect(disk.lock(data)).rejects.toThrow(`${data} is in use by another process`);
  await broker.end('SIGKILL');
  await (await disk.lock(data)).release();
});

test('the lock can be taken if its files contain garbage', async () => {
  for (const name of ['lock', 'lock.kernel']) writeFileSync(join(data, name), 'rubbish'.repeat(1000));
  const lock = await disk.lock(data);
  await expect(disk.lock(data)).rejects.toThrow('in use by process');
  await lock.release();
});

test('locking fails if the user cannot write the lock file', async () => {
  await (await disk.lock(data)).release();
  chmodSync(join(data, 'lock.kernel'), 0o444);
  // Root can write everywhere, so switch to another user for a moment.
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) {
    chmodSync(directory.path, 0o755);
    chmodSync(data, 0o777);
    process.seteuid!('nobody');
  }
  try {
    await expect(disk.lock(data)).rejects.toMatchObject({ code: 'DATA_DIRECTORY', message: expect.stringContaining("can't be written") });
  } finally {
    if (isRoot) process.seteuid!(0);
  }
  expect(readdirSync(data)).toEqual(['lock.kernel']);
});

test('a path that is too long for the kernel lock is locked with the lock file only', async () => {
  const long = join(data, ...Array.from({ length: 6 }, () => 'long'.repeat(25)));
  await disk.makeDirectory(long);
  const lock = await disk.lock(long);
  expect(readdirSync(long)).toEqual(['lock']);
  await expect(disk.lock(long)).rejects.toThrow(`in use by process ${process.pid}`);
  await lock.release();
});
