/** Runs real processes whose native libraries do not load. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { root } from '../../../scripts/repository.ts';
import { connect } from '../../../src/client/index.ts';
import { nativeCompressions } from '../../../src/platform/compression/native.ts';
import { DevCluster } from '../../dev-cluster.ts';
import { BrokerUnderTest, type Ended, freePorts, run, TemporaryDirectory } from '../../processes.ts';
import { create, Running } from '../../worker/processes.ts';

/** The loaders of lz4-napi, snappy, @node-rs/crc32 and rolldown try only this file. LevelDB still loads. */
const ONLY_LEVEL = { NAPI_RS_NATIVE_LIBRARY_PATH: join(root, 'no-such-library.node') };
const NOTHING_NATIVE = { NODE_OPTIONS: '--no-addons' };
const LEVEL_FAILURE = /LevelDB\..* The package level does not load: Cannot load native addon.* install again/;

function nodeWithoutAddons(args: readonly string[], stdin = '', cwd = root): Promise<Ended> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, args, { cwd, env: { ...process.env, ...NOTHING_NATIVE } }, (_, out, err) =>
      resolve({ code: child.exitCode, out, err }),
    );
    child.stdin!.end(stdin);
  });
}
const commandWithoutAddons = (args: readonly string[], stdin?: string) => nodeWithoutAddons(['bin/flotilla.js', ...args], stdin);
const programWithoutAddons = (source: string) => nodeWithoutAddons(['--input-type=module'], source);

async function singleBroker(directory: TemporaryDirectory) {
  const bootstrap = `127.0.0.1:${await freePorts(1)}`;
  const settings = ['node.id=1', `log.dirs=${directory.path}`, `listeners=PLAINTEXT://${bootstrap}`];
  return { bootstrap, argv: settings.flatMap((each) => ['--set', each]) };
}

describe('without any native library', () => {
  test('every entry point and every command loads, without a warning', async () => {
    const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    const commands = readdirSync(join(root, 'src/cli/commands')).filter((name) => name.endsWith('.ts'));
    const paths = [...Object.values(exports), ...commands.map((name) => `./src/cli/commands/${name}`)];
    const ended = await programWithoutAddons(`for (const path of ${JSON.stringify(paths)}) await import(path);`);
    expect(ended).toEqual({ code: 0, out: '', err: '' });
  });

  test('the test kit for connectors runs', async () => {
    expect(await nodeWithoutAddons(['test/package/connector.js'])).toEqual({ code: 0, out: 'connect: 1\n', err: '' });
  });

  test('streams run in memory, and on a disk they say that they need LevelDB', async () => {
    using directory = new TemporaryDirectory();
    await using cluster = await DevCluster.start({ brokers: 1 });
    const { out, err } = await programWithoutAddons(`
      import { connect, defineTopic, string } from 'flotilla/client';
      import { defineStreams } from 'flotilla/streams';
      const client = await connect({ bootstrap: '${cluster.bootstrap}' });
      await client.admin.createTopic({ name: 'words', partitions: 1 });
      const words = defineTopic('words', { key: string(), value: string() });
      const application = defineStreams('counts', (from) => ({ counts: from.stream(words).groupByKey().count('counts') }));
      await application.start(client, { directory: ${JSON.stringify(directory.path)} }).catch((error) => console.log(error.code, error.message));
      await (await application.start(client, { directory: false })).close();
      await client.close();
      console.log('ran in memory');`);
    expect(out, err).toMatch(/^NATIVE_LIBRARY .*`directory: false`.*\nran in memory\n$/);
    expect(out).toMatch(LEVEL_FAILURE);
  });

  test('a broker refuses to start, and leaves its state store alone', async () => {
    using directory = new TemporaryDirectory();
    const { argv } = await singleBroker(directory);
    await (await new BrokerUnderTest(argv).ready()).end('SIGTERM');
    const before = readdirSync(directory.join('state'));
    // The broker runs from its bundle, and then from its modules.
    for (const extra of [{}, { NODE_DISABLE_COMPILE_CACHE: '1' }]) {
      const broker = new BrokerUnderTest(argv, { environment: { ...NOTHING_NATIVE, ...extra } });
      onTestFinished(() => void broker.end('SIGKILL'));
      const { code, err } = await broker.ended;
      expect(err).toMatch(LEVEL_FAILURE);
      expect(err).not.toMatch(/a bug in Flotilla|state\.damaged/);
      expect(code).toBe(1);
    }
    expect(readdirSync(directory.join('state'))).toEqual(before);
    expect(readdirSync(directory.join('quarantine'))).toEqual([]);
  });

  test('log dump prints the records of lz4 and snappy batches', async () => {
    using directory = new TemporaryDirectory();
    const { bootstrap, argv } = await singleBroker(directory);
    const broker = new BrokerUnderTest(argv);
    onTestFinished(() => void broker.end('SIGKILL'));
    await broker.ready();
    await run(['topic', 'create', 'packed', '--partitions=1'], { bootstrap });
    for (const codec of ['lz4', 'snappy'])
      await run(['produce', 'packed', `--compression=${codec}`], { bootstrap, stdin: `in ${codec}\n` });
    await broker.end('SIGTERM');
    const { out, err } = await commandWithoutAddons(['log', 'dump', directory.path, '--partition=packed/0', '--records']);
    expect(out, err).toMatch(/in lz4.*\n.*in snappy/);
  });

  test('flotilla dev says why its brokers do not start', async () => {
    using directory = new TemporaryDirectory();
    const { code, err } = await commandWithoutAddons(['dev', '--brokers=1', `--port=${await freePorts(1)}`, `--data=${directory.path}`]);
    expect(err).toMatch(LEVEL_FAILURE);
    expect(code).toBe(1);
  });
});

test('a broker, a worker and the command without lz4, snappy and crc32 exchange records with clients that have them', async () => {
  using files = new TemporaryDirectory();
  await using cluster = await DevCluster.start({ brokers: 1, env: ONLY_LEVEL });
  const { bootstrap, directory } = cluster;
  const url = `http://${bootstrap}`;
  const listener = `--set=listeners=http://127.0.0.1:${await freePorts(1)}`;
  await using worker = new Running(['worker', '--bootstrap', bootstrap, listener], {
    env: { ...NOTHING_NATIVE, FLOTILLA_CONNECT_FILE_ROOTS: files.path },
  });
  const workerUrl = await worker.ready();
  const bare = (argv: readonly string[], stdin?: string) => commandWithoutAddons([...argv, '--bootstrap', bootstrap], stdin);
  const lines = (name: string) => Array.from({ length: 200 }, (_, at) => `${name} wrote line ${at}\n`).join('');

  for (const [codec, library] of [
    ['lz4', 'lz4-napi'],
    ['snappy', 'snappy'],
  ] as const) {
    expect(await bare(['topic', 'create', codec, '--partitions=1'])).toMatchObject({ code: 0, err: '' });
    const produce = ['produce', codec, `--compression=${codec}`];
    expect(await run(produce, { bootstrap, stdin: lines('native') })).toMatchObject({ code: 0 });
    const { code, err } = await bare(produce, lines('JavaScript'));
    expect(code, err).toBe(0);
    expect(err.match(/compression\.slow.*/g)).toEqual([expect.stringContaining(`${library} does not load: Cannot load native addon`)]);

    const all = lines('native') + lines('JavaScript');
    expect((await run(['consume', codec, '--until-end'], { bootstrap })).out).toBe(all);
    expect((await bare(['consume', codec, '--until-end'])).out).toBe(all);
    // For REST, the broker itself decodes the records.
    expect(await (await fetch(`${url}/api/topics/${codec}/records?partition=0&from=beginning`)).text()).toContain('native wrote line 0');
    const file = files.join(`${codec}.out`);
    writeFileSync(file, '');
    await create(workerUrl, codec, { 'connector.class': 'FileStreamSink', file, topics: codec, 'value.converter': 'StringConverter' });
    await expect.poll(() => readFileSync(file, 'utf8')).toBe(all);
  }

  const missingPackagesIn = (log: string) =>
    log
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
      .filter(({ event }) => event === 'checksums.slow' || event === 'compression.slow')
      .map(({ reason, advice }) => /The package (\S+) does not load/.exec(reason ?? advice)?.[1]);
  expect(missingPackagesIn(readFileSync(join(directory, 'broker-1.log'), 'utf8'))).toEqual(['@node-rs/crc32', 'lz4-napi', 'snappy']);
  expect(missingPackagesIn(worker.said)).toEqual(['lz4-napi', 'snappy']);
});

test('a broker without lz4 and snappy compacts their batches, and clients with the libraries read the result', async () => {
  await using cluster = await DevCluster.start({ brokers: 1, args: ['--set=log.cleaner.backoff.ms=50'], env: ONLY_LEVEL });
  const { bootstrap } = cluster;
  await using client = await connect({ bootstrap, codecs: nativeCompressions });
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' };
  for (const compression of ['lz4', 'snappy'] as const) {
    await client.admin.createTopic({ name: compression, partitions: 1, configs });
    await using producer = client.producer({ compression });
    const values = ['old', 'new', 'other'].map((word) => `${word} `.repeat(50));
    await Promise.all(['a', 'a', 'b'].map((key, at) => producer.send(compression, { key, value: values[at]! })));
    const compacted = async () => {
      // The next record closes the segment.
      await producer.send(compression, { key: 'c', value: 'later' });
      return (await run(['consume', compression, '--from=beginning', '--max=2'], { bootstrap })).out;
    };
    await expect.poll(compacted).toBe(`${values[1]}\n${values[2]}\n`);
  }
});
