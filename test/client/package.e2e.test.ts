/** Tests `@flotilla/client` as users install it: packed, and unpacked beside its dependencies. */

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root, tool } from '../../scripts/repository.ts';
import { connect } from '../../src/client/index.ts';
import { DevCluster } from '../dev-cluster.ts';
import { asNode } from '../package/old-node.ts';
import { TemporaryDirectory } from '../processes.ts';
import { checkFailedRun, checkLifecycle, compileNestApplication } from './nestjs/packed-application.ts';

interface Manifest {
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly scripts?: Readonly<Record<string, string>>;
}

const app = new TemporaryDirectory();
const installed = app.join('node_modules', '@flotilla', 'client');
const manifestOf = (directory: string) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
let cluster: DevCluster;

beforeAll(async () => {
  cluster = await DevCluster.start({ brokers: 1 });
  execFileSync(process.execPath, [join(root, 'scripts/pack.ts'), 'client'], { stdio: 'pipe' });
  mkdirSync(installed, { recursive: true });
  const archive = join(root, 'dist', `flotilla-client-${manifestOf(root).version}.tgz`);
  execFileSync('tar', ['-xzf', archive, '--strip-components=1', '-C', installed]);
  // Link the dependencies that npm would fetch.
  for (const name of ['@bufbuild/protobuf', '@grpc/grpc-js', '@node-rs/crc32', 'lz4-napi', 'snappy']) {
    mkdirSync(join(app.join('node_modules', name), '..'), { recursive: true });
    symlinkSync(join(root, 'node_modules', name), app.join('node_modules', name));
  }
  writeFileSync(app.join('package.json'), '{ "type": "module" }');
}, 120_000);

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  app[Symbol.dispose]();
}, 60_000);

const program = `
import { AsyncLocalStorage } from 'node:async_hooks';
import { connect, defineTopic, FlotillaError, string } from '@flotilla/client';
import { avro, jsonSchema } from '@flotilla/client/schemas';

const client = await connect({ bootstrap: process.argv[2] });
const topic = process.argv[3];
await client.admin.createTopic({ name: topic, partitions: 2 });
const sent = [];
for (const compression of ['none', 'gzip', 'lz4', 'snappy']) {
  const producer = client.producer({ compression });
  for (let at = 0; at < 50; at++) sent.push(producer.send(topic, { key: compression, value: compression + ' ' + at, headers: { at: String(at) } }));
  await producer.flush();
  await producer[Symbol.asyncDispose]();
}
await Promise.all(sent);
const consumer = client.consumer({ topics: [topic], from: 'beginning' });
const read = {};
let left = 200;
for await (const { key, value } of consumer) {
  (read[Buffer.from(key)] ??= []).push(Buffer.from(value).toString());
  if (--left === 0) break;
}
for (const [codec, values] of Object.entries(read)) {
  if (values.some((value, at) => value !== codec + ' ' + at)) throw new Error(codec + ' is out of order');
}
// A warning of too many listeners would appear on stderr.
await client.admin.createTopic({ name: topic + '-wide', partitions: 30 });
await fillAndRead(topic + '-wide');
await Promise.all(Array.from({ length: 20 }, () => client.admin.listTopics()));
const typed = defineTopic(topic, { key: string(), value: string() });
const subscription = client.subscribe(typed, { group: topic });
let handled = 0;
// No asynchronous context may carry over between records.
const tenant = new AsyncLocalStorage();
await tenant.run('worker', () => subscription.run(async ({ key, value }) => {
  if (!value.startsWith(key) || tenant.getStore() !== 'worker') throw new Error(key + ' has ' + value + ' as ' + tenant.getStore());
  tenant.enterWith(value);
  await null;
  if (++handled === 200) await subscription.close();
}, { retry: { attempts: 1 } }));
async function fillAndRead(wide) {
  const results = await client.producer().sendBatch(wide, sent.map((_, at) => ({ key: String(at), value: 'x' })));
  let left = results.length;
  for await (const _ of client.consumer({ topics: [wide], from: 'beginning' })) if (--left === 0) return;
}
// re2js is not installed here.
await client.producer().send(defineTopic(topic, { value: jsonSchema({ type: 'object' }) }), { value: {} });
await client.producer().send(defineTopic(topic, { value: avro('"int"', { subject: 'number' }) }), { value: 1 });
const missing = await Promise.resolve().then(() => jsonSchema({ pattern: 'a' })).catch((thrown) => thrown);
if (!missing.message.includes('npm install re2js')) throw missing;
const error = await client.admin.deleteTopic('no-such-topic').catch((thrown) => thrown);
if (!(error instanceof FlotillaError) || error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
await client.close();
console.log(Object.values(read).flat().length);
`;

test('produces and consumes', () => {
  writeFileSync(app.join('app.js'), program);
  const outcome = spawnSync(process.execPath, ['app.js', cluster.bootstrap, 'packed'], { cwd: app.path, encoding: 'utf8' });
  expect(outcome).toMatchObject({ status: 0, stdout: '200\n', stderr: '' });
});

test.each(["import('@flotilla/client')", "require('@flotilla/client/schemas')"])('%s says that Node is too old', (code) => {
  const { status, stderr } = spawnSync(process.execPath, [asNode('24.0.0'), '--eval', code], { cwd: app.path, encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toMatch(/^Error: Flotilla needs Node 26.* and this is Node 24/m);
});

test('a client has more streams open than one connection allows', async () => {
  await using client = await connect({ bootstrap: cluster.bootstrap });
  await client.admin.createTopic({ name: 'many-streams', partitions: 1 });
  const times = (task) => Promise.all(Array.from({ length: 1_200 }, task));
  const waiting = times(() =>
    client
      .consumer({ topics: ['many-streams'], from: 'beginning' })
      [Symbol.asyncIterator]()
      .next(),
  );
  await client.send('many-streams', { value: 'first' });
  expect(new Set((await waiting).map(({ value: record }) => record.value.toString()))).toEqual(new Set(['first']));
  await client.admin.createTopic({ name: 'many-producers', partitions: 1 });
  const sent = await times(() => client.producer().send('many-producers', { value: 'x' }));
  expect(new Set(sent.map(({ offset }) => offset)).size).toBe(1_200);
}, 60_000);

const autoProgram = `
import { connect } from '@flotilla/client';

const [bootstrap, topic, task] = process.argv.slice(2);
const client = await connect({ bootstrap });
const values = Array.from({ length: 5000 }, (_, at) => JSON.stringify({ flight: at, origin: 'ATL', destination: 'BOS' }));
if (task === 'write') {
  await client.admin.createTopic({ name: topic, partitions: 1 });
  await client.producer({ compression: 'auto' }).sendBatch(topic, values.map((value) => ({ value })));
  if (client.statistics.sent.bytes > values.join('').length / 2) throw new Error('it is not compressed');
} else {
  for await (const { offset, value } of client.consumer({ topics: [topic], from: 'beginning' })) {
    if (Buffer.from(value).toString() !== values[offset]) throw new Error(offset + ' is another record');
    if (offset === values.length - 1) break;
  }
}
await client.close();
`;

test('reads what it writes with compression auto', () => {
  writeFileSync(app.join('auto.js'), autoProgram);
  for (const task of ['write', 'read']) execFileSync(process.execPath, ['auto.js', cluster.bootstrap, 'auto', task], { cwd: app.path });
});

test("has types that compile in a strict TypeScript program without Node's types", () => {
  const typed = `
import { type Client, connect, type ConsumerRecord } from '@flotilla/client';
import { avro } from '@flotilla/client/schemas';
const total: number = avro<number>('"int"').decode(null);
const client: Client = await connect({ bootstrap: '127.0.0.1:1' });
const { offset }: { offset: number } = await client.producer({ acks: 'leader' }).send('t', { value: 'x' });
for await (const record of client.consumer({ topics: ['t'] })) { const it: ConsumerRecord = record; console.log(it.offset + offset); }
// @ts-expect-error: acks are none, leader or quorum
client.producer({ acks: 'some' });
`;
  writeFileSync(app.join('typed.ts'), typed);
  const compilerOptions = {
    module: 'NodeNext',
    target: 'ES2022',
    lib: ['ES2022', 'DOM', 'ESNext.Disposable'],
    types: [],
    strict: true,
    noEmit: true,
  };
  writeFileSync(app.join('tsconfig.json'), JSON.stringify({ compilerOptions, files: ['typed.ts'] }));
  const [command, ...args] = tool('typescript', 'tsc');
  const { status, stdout } = spawnSync(command as string, [...args, '-p', app.path], { encoding: 'utf8' });
  expect(stdout).toBe('');
  expect(status).toBe(0);
});

test.each(['commonjs', 'module'] as const)('runs a NestJS application whose package has the type %s', async (type) => {
  using project = compileNestApplication(installed, type);
  await checkLifecycle({ project, cluster, prefix: `nest-${type}` });
  await checkFailedRun({ project, cluster, prefix: `nest-${type}-failure` });
});

test('installs beside any NestJS, or without it', () => {
  expect(manifestOf(installed)).toMatchObject({
    peerDependencies: { '@nestjs/common': '*', '@nestjs/core': '*' },
    peerDependenciesMeta: { '@nestjs/common': { optional: true }, '@nestjs/core': { optional: true } },
  });
});

test('depends on gRPC with a range, and has no copy of it', () => {
  expect(manifestOf(installed).dependencies?.['@grpc/grpc-js']).toMatch(/^~/);
  expect(existsSync(join(installed, 'node_modules'))).toBe(false);
});

test('has no install script, and among its dependencies only protobufjs has one', () => {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const { scripts, dependencies = {} } = manifestOf(installed);
  const closure = new Set(Object.keys(dependencies));
  for (const name of closure) for (const each of Object.keys(packages[`node_modules/${name}`].dependencies ?? {})) closure.add(each);
  expect(scripts).toBeUndefined();
  expect([...closure].filter((name) => packages[`node_modules/${name}`].hasInstallScript)).toEqual(['protobufjs']);
});
