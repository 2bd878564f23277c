/** Runs real processes whose native libraries do not load. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { root } from '../../../scripts/repository.ts';
import { DevCluster } from '../../dev-cluster.ts';
import { BrokerUnderTest, type Ended, freePorts, run, TemporaryDirectory } from '../../processes.ts';

/** The loaders of lz4-napi, snappy, @node-rs/crc32 and rolldown try only this file. LevelDB still loads. */
const ONLY_LEVEL = { NAPI_RS_NATIVE_LIBRARY_PATH: join(root, 'no-such-library.node') };
const NOTHING_NATIVE = { NODE_OPTIONS: '--no-addons' };
const NATIVE_FAILURE = /The package \S+ does not load: Cannot load native addon.* install again/;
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
      expect(err).toMatch(NATIVE_FAILURE);
      expect(err).not.toMatch(/a bug in Flotilla|state\.damaged/);
      expect(code).toBe(1);
    }
    expect(readdirSync(directory.join('state'))).toEqual(before);
    expect(readdirSync(directory.join('quarantine'))).toEqual([]);
  });

  test('flotilla dev says why its brokers do not start', async () => {
    using directory = new TemporaryDirectory();
    const { code, err } = await commandWithoutAddons(['dev', '--brokers=1', `--port=${await freePorts(1)}`, `--data=${directory.path}`]);
    expect(err).toMatch(NATIVE_FAILURE);
    expect(code).toBe(1);
  });
});

test('a broker without the packages for checksums and codecs refuses to start', async () => {
  using directory = new TemporaryDirectory();
  const { argv } = await singleBroker(directory);
  const broker = new BrokerUnderTest(argv, { environment: ONLY_LEVEL });
  onTestFinished(() => void broker.end('SIGKILL'));
  const { code, err } = await broker.ended;
  expect(err).toMatch(/The package @node-rs\/crc32 does not load: .* install again/);
  expect(code).toBe(1);
});

test('a client without native packages uses zstd, and names the package when it meets lz4 or snappy', async () => {
  await using cluster = await DevCluster.start({ brokers: 1 });
  const { bootstrap } = cluster;
  for (const codec of ['zstd', 'lz4', 'snappy']) {
    await run(['topic', 'create', codec, '--partitions=1'], { bootstrap });
    await run(['produce', codec, `--compression=${codec}`], { bootstrap, stdin: `in ${codec}\n` });
  }
  const { out, err } = await programWithoutAddons(`
    import { connect } from 'flotilla/client';
    await using client = await connect({ bootstrap: '${bootstrap}' });
    const report = (error) => console.log(error.code, error.message);
    for (const codec of ['zstd', 'lz4', 'snappy']) {
      await client.producer({ compression: codec }).send(codec, { value: 'x' }).then(() => console.log('sent'), report);
      const consumer = client.consumer({ topics: [codec], from: 'beginning', skipUnreadable: true });
      await consumer[Symbol.asyncIterator]().next().then(({ value }) => console.log(String(value.value)), report);
    }`);
  const refusal = (name: string) => expect.stringMatching(`^UNSUPPORTED_COMPRESSION_TYPE .*The package ${name} does not load`);
  expect(out.trimEnd().split('\n'), err).toEqual(['sent', 'in zstd', ...['lz4-napi', 'lz4-napi', 'snappy', 'snappy'].map(refusal)]);
});
