/** Checks which data survives a simulated power cut, using processes that report what they synced. */
import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../processes.ts';
import { DiskFaults } from './disk-faults.ts';
import { Ledger } from './ledger.ts';
import { cutPower, powerCutEnvironment } from './power-cut.ts';
import { build, together } from './preload.ts';

let home: TemporaryDirectory;
let library: string;
let data: string;

beforeEach(() => {
  home = new TemporaryDirectory();
  library = build('power-cut', home.path);
  data = home.join('data');
  mkdirSync(data);
});

afterEach(() => home[Symbol.dispose]());

/** Runs the script in the data directory and kills it when it finishes. Returns its output. */
async function killed(script: string): Promise<string> {
  const prelude = `const fs = require('node:fs');
    const sync = (path) => { const file = fs.openSync(path, 'r'); fs.fsyncSync(file); fs.closeSync(file); };`;
  const child = spawn(process.execPath, ['-e', `${prelude}\n${script}\nconsole.log(); setInterval(() => {}, 1e6)`], {
    cwd: data,
    env: { ...process.env, ...powerCutEnvironment(data, library) },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let said = '';
  for await (const chunk of child.stdout) {
    said += String(chunk);
    if (said.endsWith('\n')) child.kill('SIGKILL');
  }
  return said.trim();
}

const filesOf = (directory: string) =>
  Object.fromEntries(readdirSync(directory).map((name) => [name, readFileSync(`${directory}/${name}`, 'utf8')]));

const cases: readonly [what: string, script: string, left: Record<string, string>][] = [
  ['an unsynced write is lost', `fs.writeFileSync('old', 'new!', { flag: 'r+' })`, { old: 'before', other: 'other' }],
  ['a write that is synced stays', `fs.writeFileSync('old', 'new!', { flag: 'r+' }); sync('old')`, { old: 'new!re', other: 'other' }],
  ['an unsynced truncation is undone', `fs.truncateSync('old', 2)`, { old: 'before', other: 'other' }],
  ['an unsynced rewrite is undone', `fs.writeFileSync('old', 'n')`, { old: 'before', other: 'other' }],
  ['an unsynced new file is lost', `fs.writeFileSync('new', 'new')`, { old: 'before', other: 'other' }],
  ['a synced new file is kept', `fs.writeFileSync('new', 'new'); sync('new')`, { old: 'before', other: 'other', new: 'new' }],
  [
    'a new file is empty if only its directory is synced',
    `fs.writeFileSync('new', 'new'); sync('.')`,
    { old: 'before', other: 'other', new: '' },
  ],
  ['an unsynced deletion is undone', `fs.unlinkSync('old')`, { old: 'before', other: 'other' }],
  ['a deletion is kept if the directory is synced', `fs.unlinkSync('old'); sync('.')`, { other: 'other' }],
  ['an unsynced rename over another file is undone', `fs.renameSync('old', 'other')`, { old: 'before', other: 'other' }],
  ['a synced rename over another file is kept', `fs.renameSync('old', 'other'); sync('.')`, { other: 'before' }],
  [
    'a synced removal of a directory and its files is kept',
    `fs.mkdirSync('gone'); fs.writeFileSync('gone/file', ''); sync('gone/file'); sync('gone'); sync('.');
     fs.unlinkSync('gone/file'); fs.rmdirSync('gone'); sync('.')`,
    { old: 'before', other: 'other' },
  ],
  ['an unsynced new directory is lost', `fs.mkdirSync('more'); fs.writeFileSync('more/new', 'new')`, { old: 'before', other: 'other' }],
];

test('each change is undone unless it was synced', async () => {
  for (const at of cases.keys()) {
    mkdirSync(`${data}/${at}`);
    writeFileSync(`${data}/${at}/old`, 'before');
    writeFileSync(`${data}/${at}/other`, 'other');
  }
  await killed(cases.map(([, script], at) => `process.chdir('${data}/${at}'); ${script};`).join('\n'));
  cutPower(data);
  const left = cases.map(([what], at) => [what, filesOf(`${data}/${at}`)]);
  expect(left).toEqual(cases.map(([what, , expected]) => [what, expected]));
});

/** Makes overlapping writes and truncations with occasional syncs. Prints the content of each file at its last sync. */
const RANDOM_CHANGES = (seed: number) => `
  let state = ${seed};
  const below = (bound) => (state = (state * 48271) % 2147483647) % bound;
  const kept = {};
  for (let at = 0; at < 400; at++) {
    const name = 'file-' + below(3);
    const file = fs.openSync(name, 'r+');
    const what = below(10);
    if (what < 8) fs.writeSync(file, Buffer.alloc(1 + below(300), 97 + below(26)), 0, undefined, below(2000));
    else if (what < 9) fs.ftruncateSync(file, below(2000));
    else { fs.fdatasyncSync(file); kept[name] = fs.readFileSync(name, 'latin1'); }
    fs.closeSync(file);
  }
  process.stdout.write(JSON.stringify(kept));`;

test('each file returns to its last synced content after overlapping writes by two processes', async () => {
  for (const name of ['file-0', 'file-1', 'file-2']) writeFileSync(`${data}/${name}`, '');
  const first = JSON.parse(await killed(RANDOM_CHANGES(1)));
  const second = JSON.parse(await killed(RANDOM_CHANGES(2)));
  cutPower(data);
  expect(filesOf(data)).toEqual({ ...first, ...second });
});

test('with a seed, some unsynced writes survive, and none is torn', async () => {
  writeFileSync(`${data}/file`, '.'.repeat(100));
  await killed(
    `const file = fs.openSync('file', 'r+'); for (let at = 0; at < 10; at++) fs.writeSync(file, String(at).repeat(10), at * 10)`,
  );
  const { undone, kept } = cutPower(data, new SeededRandom(1));
  const parts = filesOf(data)['file']?.match(/.{10}/g) ?? [];
  expect(parts.every((part, at) => part === '.'.repeat(10) || part === String(at).repeat(10))).toBe(true);
  expect(parts.filter((part) => part.startsWith('.')).length).toBe(undone);
  expect([undone > 0, kept > 0, undone + kept]).toEqual([true, true, 10]);
});

test('a broker keeps all acknowledged records, unless its disk lied about syncs', async () => {
  using disk = new DiskFaults(data);
  const port = await freePorts(1);
  const environment = together(disk.environment, powerCutEnvironment(data, library));
  const started = () =>
    new BrokerUnderTest(['--set', 'node.id=1', '--set', `log.dir=${data}`, '--set', `listeners=A://127.0.0.1:${port}`], { environment });
  let broker = await started().ready();
  await using ledger = await Ledger.open(`127.0.0.1:${port}`);
  const sendMany = async () => {
    const wanted = ledger.acknowledged.length + 200;
    ledger.press();
    await until(() => ledger.acknowledged.length > wanted);
    await ledger.relax();
  };
  const restarted = async () => {
    await broker.end('SIGKILL');
    const { undone } = cutPower(data);
    broker = await started().ready();
    return undone;
  };
  try {
    await sendMany();
    await restarted();
    await ledger.verify();
    disk.set('sync * lie');
    await sendMany();
    expect(await restarted()).toBeGreaterThan(0);
    await expect(ledger.verify()).rejects.toThrow(/acknowledged, and not where they were/);
  } finally {
    await broker.end('SIGKILL');
  }
});
