/** Tests the errors for an unusable data directory. Child processes drop privileges, because root bypasses permission checks. */
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { explainDirectory } from '../../src/server/data-directory.ts';
import { flotilla } from '../cli/command-line.ts';
import { run, TemporaryDirectory } from '../processes.ts';

const isRoot = process.getuid?.() === 0;
/** The user that runs the broker. */
const uid = isRoot ? 65_534 : (process.getuid?.() ?? 0);

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = new TemporaryDirectory();
  chmodSync(directory.path, 0o755);
});
afterEach(() => directory[Symbol.dispose]());

const modules = ['../../src/server/data-directory.ts', '../../src/platform/disk/disk.ts'].map(
  (path) => new URL(path, import.meta.url).href,
);
/** Opens the directory as a broker does. It imports the modules first, because the other user may not be able to read them. */
const TAKE = `
  const [{ explainDirectory }, { NodeDisk }] = await Promise.all(${JSON.stringify(modules)}.map((url) => import(url)));
  const [path, uid] = process.argv.slice(1);
  if (process.getuid() === 0) {
    process.setgroups([]);
    process.setgid(Number(uid));
    process.setuid(Number(uid));
  }
  const disk = new NodeDisk();
  try {
    await disk.makeDirectory(path);
    await disk.lock(path);
  } catch (error) {
    console.log(explainDirectory(error, path).message);
  }
`;

/** Returns the error message of a broker that cannot use the directory. */
function refusal(path: string): string {
  const argv = ['--input-type=module', '--eval', TAKE, path, String(uid)];
  const { stdout, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
  expect(stderr).toBe('');
  return stdout.trimEnd();
}

describe('the error for an unusable data directory', () => {
  it('gives the owner or mode and a command to fix it if the directory is not writable', () => {
    const path = directory.join('data');
    mkdirSync(path, { mode: 0o555 });
    const [whose, command] = isRoot ? ['it belongs to root', `chown -R ${uid}`] : ['its mode is 555', 'chmod -R u+rwX'];
    expect(refusal(path)).toBe(`${path} is not writable for user ${uid} (${whose}). Run: ${command} ${path}`);
  });

  it('names a file in it that is not writable', () => {
    const path = directory.join('data');
    mkdirSync(path);
    writeFileSync(`${path}/lock.kernel`, '', { mode: 0o444 });
    if (isRoot) chownSync(path, uid, uid);
    expect(refusal(path)).toContain(`${path}/lock.kernel is not writable for user ${uid}`);
  });

  it('gives a command if the directory cannot be created', () => {
    chmodSync(directory.path, 0o555);
    const path = directory.join("it's", 'data');
    expect(refusal(path)).toMatch(/it's\/data cannot be created: .* Run as root: mkdir -p '.*it'\\''s\/data' && chown \d+ '/);
  });

  it('explains that the path or one of its parents is a file', () => {
    const path = directory.join('file');
    writeFileSync(path, '');
    expect(refusal(path)).toBe(`${path} is a file, not a directory. Set log.dirs to a directory.`);
    expect(refusal(`${path}/data`)).toBe(`${path}/data cannot be created because ${path} is a file. Set log.dirs to a directory.`);
  });
});

it('`flotilla start` exits with that error if it cannot use the data directory', async () => {
  const path = directory.join('file');
  writeFileSync(path, '');
  const { code, err } = await run(['start', '--set', 'node.id=1', '--set', 'listeners=A://127.0.0.1:0', '--set', `log.dirs=${path}`]);
  expect([code, err]).toEqual([1, `flotilla: ${path} is a file, not a directory. Set log.dirs to a directory.\n`]);
});

describe('explainDirectory', () => {
  const failure = (code: string) => Object.assign(new Error(`${code}: no`), { code });

  it('suggests freeing space on a full disk, or deleting the reserve file if there is one', () => {
    const error = new Error('state', { cause: failure('ENOSPC') });
    expect(String(explainDirectory(error, directory.path))).toMatch(/is full \(.* free\)\. Free some space, or set log\.dirs/);
    writeFileSync(directory.join('reserve'), '');
    expect(String(explainDirectory(error, directory.path))).toContain(`rm ${directory.join('reserve')}`);
  });

  it('returns unrelated errors unchanged', () => {
    for (const error of [failure('EADDRINUSE'), new Error('a defect'), failure('EACCES')]) {
      expect(explainDirectory(error, directory.path)).toBe(error);
    }
  });
});

it('formatting as root gives all files to the owner of the directory', async () => {
  const path = directory.join('data');
  mkdirSync(path);
  if (isRoot) chownSync(path, uid, uid);
  expect((await flotilla(['format', '--set', 'node.id=1', '--set', `log.dirs=${path}`])).code).toBe(0);
  const owners = readdirSync(path).map((name) => statSync(`${path}/${name}`).uid);
  expect(new Set(owners)).toEqual(new Set([uid]));
});

it("an old directory whose name includes an env file's quotes is still used, with advice on renaming it", () => {
  const main = new URL('../../src/cli/main.ts', import.meta.url).pathname;
  const show = () => {
    const env = { ...process.env, FLOTILLA_LOG_DIRS: '"data"' };
    const { stdout, stderr } = spawnSync(process.execPath, [main, 'config', '--json'], { cwd: directory.path, env, encoding: 'utf8' });
    const settings = JSON.parse(stdout) as { readonly key: string; readonly value: string }[];
    return [settings.find(({ key }) => key === 'log.dirs')?.value, stderr.includes(`mv './"data"' data`)];
  };
  expect(show()).toEqual(['data', false]);
  mkdirSync(directory.join('"data"'));
  writeFileSync(directory.join('"data"', 'directory.json'), '{}');
  expect(show()).toEqual(['./"data"', true]);
  mkdirSync(directory.join('data'));
  writeFileSync(directory.join('data', 'directory.json'), '{}');
  expect(show()).toEqual(['data', false]);
});
