/**
 * `npm run check -- package` installs Flotilla into an empty project, from the packed archive and from a git URL. It compiles and runs a
 * strict TypeScript program (test/package), and runs a JavaScript program, the command, three brokers and a worker.
 */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { loadConsole } from '../test/http/load-console.ts';
import { asNode } from '../test/package/old-node.ts';
import { freePorts } from '../test/processes.ts';
import { RUNS_VARIANTS } from '../test/variants.ts';
import { create } from '../test/worker/processes.ts';
import { root, tool } from './repository.ts';
import { copyTracked } from './tracked.ts';

const READY_WITHIN_MS = 60_000;
const COMMAND = 'node_modules/flotilla/bin/flotilla.js';
const PNPM = 'pnpm@12.31.0';
const directory = mkdtempSync(join(tmpdir(), 'flotilla-package-'));
// `npm run --silent` passes its log level on, which would hide the output that is checked here.
const env = { ...process.env, npm_config_loglevel: 'notice', PATH: `${dirname(process.execPath)}${delimiter}${process.env['PATH'] ?? ''}` };

/** Runs a command, and throws unless its exit code and output are as expected. */
function holds(cwd: string, expected: RegExp, [file = '', ...args]: readonly string[], code = 0): void {
  const { status, stdout, stderr, error } = spawnSync(file, args, { cwd, env, encoding: 'utf8' });
  if (status === code && expected.test(code === 0 ? stdout : stderr)) return;
  throw new Error(`${[file, ...args].join(' ')}: exit ${status}, expected ${expected}\n${error?.message ?? ''}${stdout}${stderr}`);
}

function emptyProject(name: string): string {
  const project = join(directory, name);
  cpSync(join(root, 'test/package'), project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  return project;
}

/** Creates an empty project and installs `dependency` in it. */
function projectWith(name: string, dependency: string): string {
  const project = emptyProject(name);
  holds(project, /added/, ['npm', 'install', '--no-audit', '--no-fund', dependency]);
  return project;
}

/** Installs from git with pnpm, and with the settings that docs/installation.md shows. */
function pnpmProjectWith(url: string): string {
  const project = emptyProject('pnpm');
  const [, settings = ''] = /```yaml\n([^`]*)```/.exec(readFileSync(join(root, 'docs/installation.md'), 'utf8')) ?? [];
  writeFileSync(join(project, 'pnpm-workspace.yaml'), settings.replace('git+https://…#COMMIT', url));
  holds(project, /\+ flotilla/, ['npm', 'exec', '--yes', '--', PNPM, 'add', '--store-dir', join(directory, 'store'), url]);
  return project;
}

/**
 * Commits the tracked files to a new repository. This clone may lack what npm needs from a remote, and its commits lack the current edits.
 */
function repository(): string {
  const path = join(directory, 'repository');
  copyTracked(path);
  const git = ['git', '-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  for (const args of [['init'], ['add', '--all'], ['commit', '--message', 'All']]) holds(path, /^/, [...git, ...args]);
  return `git+${pathToFileURL(path)}#${execFileSync('git', ['rev-parse', 'HEAD'], { cwd: path, encoding: 'utf8' }).trim()}`;
}

/** Checks that `flotilla dev` becomes ready, serves the features that it loads on demand, and stops on SIGTERM. */
async function serves(project: string): Promise<void> {
  const port = await freePorts(3);
  const args = [COMMAND, 'dev', '--port', String(port), '--data', join(project, 'data')];
  const child = spawn(process.execPath, args, {
    cwd: project,
    env: { ...process.env, NODE_COMPILE_CACHE: join(project, 'cache') },
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: READY_WITHIN_MS,
  });
  const closed = once(child, 'close');
  const ready = Promise.withResolvers<void>();
  let said = '';
  child.stdout.on('data', (chunk: Buffer) => {
    said += chunk.toString();
    if (/^ready /m.test(said)) ready.resolve();
  });
  await Promise.race([ready.promise, closed]);
  if (!/^ready /m.test(said)) throw new Error(`flotilla dev did not become ready:\n${said}`);
  try {
    await servesHttp(`http://127.0.0.1:${port}`);
    await runsConnectors(project, `http://127.0.0.1:${port}`);
  } finally {
    child.kill('SIGTERM');
    await closed;
  }
}

async function servesHttp(url: string): Promise<void> {
  await loadConsole(url);
  const topic = `t${Date.now()}`;
  const requests = [
    ['/api/topics', { name: topic }, /"topicId"/],
    [`/subjects/${topic}-value/versions`, { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message M { int32 n = 1; }' }, /"id"/],
    [`/api/topics/${topic}/records`, { valueSchema: { subject: `${topic}-value` }, records: [{ value: { n: 7 } }] }, /"offset"/],
    [`/api/topics/${topic}/records/search`, { filter: 'value.n == 7' }, /"n":7/],
    ['/query-stream', { sql: `SELECT n + 1 FROM ${topic};` }, /\[8\]/],
  ] as const;
  for (const [path, body, expected] of requests) {
    const answer = await fetch(url + path, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
    const text = await answer.text();
    if (!answer.ok || !expected.test(text)) throw new Error(`${path}: ${answer.status} ${text}`);
  }
}

/** The first call starts `flotilla worker`. A file then goes through a topic into another file. */
async function runsConnectors(project: string, url: string): Promise<void> {
  const name = `lines${Date.now()}`;
  const copy = join(project, `${name}.out`);
  writeFileSync(join(project, `${name}.in`), 'hello\n');
  await create(url, `${name}-in`, { 'connector.class': 'FileStreamSource', file: `${name}.in`, topic: name });
  await create(url, `${name}-out`, { 'connector.class': 'FileStreamSink', file: copy, topics: name });
  for (const deadline = Date.now() + READY_WITHIN_MS; !existsSync(copy) || readFileSync(copy, 'utf8') !== 'hello\n'; await sleep(50))
    if (Date.now() > deadline) throw new Error(`The line did not reach ${copy}.`);
}

async function works(project: string): Promise<void> {
  const [node = '', ...tsc] = tool('typescript', 'tsc');
  holds(project, /^$/, [node, ...tsc, '-p', '.']);
  holds(project, /^typed: function, function, 1\n$/, [process.execPath, 'built/typed.js']);
  holds(project, /^streams: A 3.0\n$/, [process.execPath, 'built/streams.js']);
  holds(project, /^sql: CENTS\n$/, [process.execPath, 'built/sql.js']);
  holds(project, /^plain: hello\n$/, [process.execPath, 'plain.js']);
  holds(project, /^forms: 9\n$/, [process.execPath, '--no-experimental-require-module', 'forms.js', 'flotilla']);
  holds(project, /^Error: Flotilla needs Node/m, [process.execPath, asNode('24.0.0'), 'plain.js'], 1);
  holds(project, /^connect: 1\n$/, [process.execPath, 'connector.js']);
  holds(project, /^file-source +source .* yes /m, [process.execPath, COMMAND, 'connect', 'plugins']);
  holds(project, /flotilla topic create/, ['npx', 'flotilla', '--help']);
  holds(project, /^password: \w+$/m, [process.execPath, COMMAND, 'security', 'init']);
  for (const bundle of ['start', 'dev', 'worker', 'thread'])
    if (readFileSync(join(project, `node_modules/flotilla/cli/bundle/${bundle}.bundle`)).includes('node_modules/@grpc/grpc-js/'))
      throw new Error(`The package's ${bundle}.bundle has a copy of gRPC, which users cannot update.`);
  if (existsSync(join(project, 'node_modules/pg'))) throw new Error("The package has installed a connector's library.");
  await serves(project);
  // Only a process that ran from its bundle leaves this compiled code in the cache.
  const saved = readdirSync(join(project, 'cache'), { recursive: true, encoding: 'utf8' });
  for (const bundle of ['start', 'worker'])
    if (!saved.some((name) => new RegExp(`${bundle}-.*\\.compiled$`).test(name)))
      throw new Error(`The package's ${bundle}.bundle did not run.`);
}

try {
  holds(root, /unpacked/, [process.execPath, 'scripts/pack.ts', 'flotilla']);
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  const packed = projectWith('packed', join(root, 'dist', `flotilla-${version}.tgz`));
  await works(packed);
  console.log('from the archive: installs, compiles and runs');
  // An installation from git runs the same build as the archive's.
  if (RUNS_VARIANTS) {
    const url = repository();
    await works(projectWith('cloned', url));
    await works(pnpmProjectWith(url));
    console.log('from a git URL, with npm and pnpm: installs, compiles and runs');
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
