/** Installs both packages into CommonJS projects, and tries the tools and runtimes of docs/reference/platforms.md, which npm fetches. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { RELEASE } from '../../src/base/release.ts';
import { checkFailedRun, checkLifecycle } from '../client/nestjs/packed-application.ts';
import { DevCluster } from '../dev-cluster.ts';
import { TemporaryDirectory } from '../processes.ts';

const npx = (from: string, ...command: string[]) => ['npm', 'exec', '--yes', `--package=${from}`, '--', ...command];
const PUBLINT = npx('publint@0.3.25', 'publint', '--strict');
const ATTW = npx('@arethetypeswrong/cli@0.18.5', 'attw');
const EMITTING_TSC = npx('typescript@5.9.3', 'tsc', '--strict', '--target', 'es2021');
const TSC = [...EMITTING_TSC, '--noEmit'];
const ESBUILD = npx('esbuild@0.28.2', 'esbuild', '--bundle');
const RUNTIMES = { bun: npx('bun@1.5.0', 'bun'), deno: npx('deno@2.9.6', 'deno', 'run', '--allow-all') };

const directory = new TemporaryDirectory();
const client = {
  name: '@flotilla/client',
  sdk: '@flotilla/client',
  archive: join(root, 'dist', `flotilla-client-${RELEASE}.tgz`),
  project: directory.join('client'),
};
const whole = {
  name: 'flotilla',
  sdk: 'flotilla/client',
  archive: join(root, 'dist', `flotilla-${RELEASE}.tgz`),
  project: directory.join('whole'),
};
let cluster: DevCluster;
let names = 0;

/** Returns the output of a command that must succeed. */
function run(cwd: string, file = '', ...args: string[]): string {
  const env = {
    ...process.env,
    PATH: dirname(process.execPath) + delimiter + process.env['PATH'],
    BOOTSTRAP: cluster.bootstrap,
    DENO_NO_UPDATE_CHECK: '1',
    DO_NOT_TRACK: '1',
  };
  const { status, stdout, stderr } = spawnSync(file, args, { cwd, env, encoding: 'utf8', timeout: 600_000 });
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

const brokerAndName = () => [cluster.bootstrap, `toolchain-${++names}`];

/** Returns a new folder outside the project, with only the bundle `main.js`. */
function bundled(project: string, ...args: string[]): string {
  const folder = directory.join(`bundle-${++names}`);
  run(project, ...ESBUILD, ...args, `--outfile=${join(folder, 'main.js')}`);
  return folder;
}

beforeAll(async () => {
  cluster = await DevCluster.start({ brokers: 1 });
  run(root, 'node', 'scripts/pack.ts');
  for (const { sdk, archive, project } of [client, whole]) {
    cpSync(join(root, 'test/package/toolchains'), project, { recursive: true });
    cpSync(join(root, 'test/package/forms.js'), join(project, 'forms.mjs'));
    writeFileSync(join(project, 'sdk.mjs'), readFileSync(join(project, 'sdk.mjs'), 'utf8').replaceAll('flotilla/client', sdk));
    writeFileSync(join(project, 'package.json'), '{}');
    run(project, 'npm', 'install', '--no-audit', '--no-fund', ...new Set([archive, client.archive]));
  }
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

describe.each([client, whole])('$name', ({ name, sdk, archive, project }) => {
  test('publint and Are the Types Wrong find nothing', () => {
    run(project, ...PUBLINT, archive);
    run(project, ...ATTW, archive);
  });

  test('import and require give the same classes', () => {
    expect(run(whole.project, 'node', '--no-experimental-require-module', 'forms.mjs', name)).toMatch(/^forms: [1-9]/);
  });

  test.each([
    ['commonjs', 'node10'],
    ['node16', 'node16'],
    ['nodenext', 'nodenext'],
    ['preserve', 'bundler'],
  ])('TypeScript 5 has the types of every entry point with module %s and resolution %s', (module, resolution) => {
    const { exports } = JSON.parse(readFileSync(join(project, 'node_modules', name, 'package.json'), 'utf8'));
    // The NestJS module needs NestJS, and has its own project below.
    const subpaths = Object.keys(exports).filter((subpath) => subpath !== './package.json' && !subpath.endsWith('/nestjs'));
    const program = `
      ${subpaths.map((subpath, at) => `export * as entry${at} from '${name}${subpath.slice(1)}';`).join('\n')}
      import { DurationSchema } from '@bufbuild/protobuf/wkt';
      import { type Client, defineTopic } from '${sdk}';
      import { protobuf } from '${sdk}/schemas';
      export const topic = defineTopic('waits', { value: protobuf(DurationSchema) });
      export const nanos: number = protobuf(DurationSchema).decode(null).nanos;
      // @ts-expect-error: nanos are a number
      export const wrong = (client: Client) => client.producer().send(topic, { value: { nanos: '1' } });`;
    const mixed = `
      import * as other from './typed.cjs';
      export const send = (client: Client) => other.wrong(client).then(() => client.producer().send(other.topic, { value: { nanos } }));`;
    writeFileSync(join(project, 'typed.cts'), program);
    writeFileSync(join(project, 'typed.mts'), program + mixed);
    run(project, ...TSC, '--module', module, '--moduleResolution', resolution, 'typed.mts');
  });

  test('the SDK and its schemas run from one file of esbuild, with the optional packages that were installed', () => {
    const folder = bundled(project, 'sdk.mjs', '--platform=node');
    if (name === client.name) expect(run(folder, 'node', 'main.js', ...brokerAndName())).toBe('sdk: 1,2,3\n');
    else expect(run(folder, 'node', 'main.js', ...brokerAndName(), 'optional')).toBe('sdk: 1,2,3,4\n');
  });

  test('a bundle for web pages has one copy of the SDK', () => {
    const page = `import { connect } from '${name}/browser'; console.log(connect === require('${name}/browser').connect, typeof connect);`;
    writeFileSync(join(project, 'page.js'), page);
    expect(run(bundled(project, 'page.js'), 'node', 'main.js')).toBe('true function\n');
  });

  test.each(Object.entries(RUNTIMES))('%s runs the SDK and its schemas', (_, runtime) => {
    expect(run(project, ...runtime, 'sdk.mjs', ...brokerAndName())).toBe('sdk: 1,2,3\n');
  });
});

test('a bundle that is an ES module needs only a banner', () => {
  const banner = "--banner:js=import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";
  const folder = bundled(client.project, 'sdk.mjs', '--platform=node', '--format=esm', banner);
  expect(run(folder, 'node', 'main.js', ...brokerAndName())).toBe('sdk: 1,2,3\n');
});

test('a bundle with streams needs only LevelDB beside it', () => {
  const folder = bundled(whole.project, 'streams.mjs', '--platform=node', '--external:level');
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(join(whole.project, 'node_modules/level'), join(folder, 'node_modules/level'), 'junction');
  expect(run(folder, 'node', 'main.js', ...brokerAndName())).toBe('streams: 2\n');
});

test.each(Object.entries(RUNTIMES))('%s loads every entry point, and runs streams', (_, runtime) => {
  expect(run(whole.project, ...runtime, 'forms.mjs', whole.name)).toMatch(/^forms: [1-9]/);
  expect(run(whole.project, ...runtime, 'streams.mjs', ...brokerAndName())).toBe('streams: 2\n');
});

test.each(['jest@29.7.0', 'jest@30.5.2'])('%s runs the SDK and the test kits with its default settings', (jest) => {
  run(whole.project, ...npx(jest, 'jest'));
});

test('the NestJS module works with NestJS 11 and TypeScript 5, and refuses NestJS 10', async () => {
  using project = new TemporaryDirectory();
  const install = (version: string, ...others: string[]) => {
    const nest = ['common', 'core', 'platform-express'].map((name) => `@nestjs/${name}@${version}`);
    run(project.path, 'npm', 'install', '--no-audit', '--no-fund', '--no-save', ...nest, client.archive, ...others);
  };
  writeFileSync(project.join('package.json'), '{}');
  cpSync(join(root, 'test/package/forms.js'), project.join('forms.mjs'));
  cpSync(join(root, 'test/client/nestjs/application.ts'), project.join('main.ts'));
  install('11.2.16', whole.archive, '@types/node@24.19.2');
  for (const { name } of [client, whole]) {
    expect(run(project.path, 'node', '--no-experimental-require-module', 'forms.mjs', name, 'nestjs')).toBe('forms: 1\n');
  }
  for (const module of ['preserve', 'node16', 'nodenext', 'commonjs']) {
    run(project.path, ...EMITTING_TSC, '--experimentalDecorators', '--emitDecoratorMetadata', '--module', module, 'main.ts');
  }
  await checkLifecycle({ project, cluster, prefix: 'nest-11' });
  await checkFailedRun({ project, cluster, prefix: 'nest-11-failure' });

  rmSync(project.join('node_modules'), { recursive: true });
  install('10.4.22');
  const { stderr } = spawnSync(process.execPath, ['main.js', cluster.bootstrap, 'nest-10'], { cwd: project.path, encoding: 'utf8' });
  expect(stderr).toContain('FlotillaModule needs NestJS 11 or later.');
});
