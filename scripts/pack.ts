/**
 * `npm run pack [-- client | flotilla]` builds two packages in dist/, as plain JavaScript with type declarations.
 *
 * - `@flotilla/client` is the SDK.
 * - `flotilla` has the broker, the worker with its connectors, the command line, the SDK and the test kits.
 *   The command runs from ES modules in the package's root, and programs load the entry points in `lib` (entry-points.ts).
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { build } from 'rolldown';
import { buildBundle } from '../src/cli/bundle/build.ts';
import { BUNDLES, shippedBundle } from '../src/cli/bundle/layout.ts';
import { bundleConsoleLibraries } from '../src/platform/console-libraries/build.ts';
import { SHIPPED_LIBRARIES } from '../src/platform/console-libraries/layout.ts';
import { licenseNotices } from '../src/platform/package-licenses.ts';
import { withoutTypes } from '../src/platform/web-files.ts';
import { PACKED_LOCK_FILE } from '../src/worker/plugins/shipped.ts';
import { withJsImports } from './declarations.ts';
import { BROWSER, buildEntryPoints, type EntryPoints, entryPointFields } from './entry-points.ts';
import { root, tool } from './repository.ts';
import { sdkManual } from './sdk-manual.ts';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly engines: unknown;
  readonly repository?: unknown;
  readonly homepage?: unknown;
  readonly bugs?: unknown;
  readonly exports: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly peerDependencies: Readonly<Record<string, string>>;
}

const client = join(root, 'dist/client');
const whole = join(root, 'dist/flotilla');
const GRPC = '@grpc/grpc-js';
/** The SDK uses `@node-rs/crc32` only on Bun and Deno. */
const CLIENT_DEPENDENCIES = ['@bufbuild/protobuf', GRPC, '@node-rs/crc32', 'lz4-napi', 'snappy'];
const FLIGHTS = 'cli/demo/flights.ndjson.gz';

const project = readManifest(root);
const ENTRY_POINTS: EntryPoints = Object.fromEntries(
  Object.entries(project.exports).map(([subpath, file]) => [subpath, file.replaceAll(/^\.\/src\/|\.ts$/g, '')]),
);
const CLIENT_ENTRY_POINTS: EntryPoints = Object.fromEntries(
  Object.entries(ENTRY_POINTS)
    .filter(([subpath]) => /^\.\/(?:client|browser)/.test(subpath))
    .map(([subpath, path]) => [subpath.replace('/client', ''), path]),
);

function readManifest(directory: string): Manifest {
  return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
}

function writeJson(path: string, value: unknown): void {
  writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
}

function sharedFields(): object {
  const { version, license, engines, repository, homepage, bugs } = project;
  return { version, license, engines, repository, homepage, bugs, type: 'module' };
}

/**
 * Declares optional peers: the given ones, and NestJS. Any version of NestJS is allowed, because npm would otherwise refuse to install the
 * package into an application with an older one, even if that does not use the module.
 */
function optionalPeerFields(others: Readonly<Record<string, string | undefined>> = {}): object {
  const peerDependencies = { ...others, ...project.peerDependencies };
  const peerDependenciesMeta = Object.fromEntries(Object.keys(peerDependencies).map((name) => [name, { optional: true }]));
  return { peerDependencies, peerDependenciesMeta };
}

function manifestOfClient(): unknown {
  const { dependencies } = project;
  const peers = ['re2js'];
  return {
    name: '@flotilla/client',
    description: 'The client of Flotilla: produce, consume, administer.',
    ...sharedFields(),
    sideEffects: false,
    ...entryPointFields(CLIENT_ENTRY_POINTS),
    dependencies: Object.fromEntries(CLIENT_DEPENDENCIES.map((name) => [name, dependencies[name]])),
    ...optionalPeerFields(Object.fromEntries(peers.map((name) => [name, dependencies[name]]))),
  };
}

function writeManual(directory: string): void {
  for (const [path, text] of sdkManual()) {
    const file = join(directory, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

function manifestOfWhole(): unknown {
  const { name, description, dependencies } = project;
  return {
    name,
    description,
    ...sharedFields(),
    bin: { flotilla: 'bin/flotilla.js' },
    ...entryPointFields(ENTRY_POINTS),
    dependencies,
    ...optionalPeerFields(),
  };
}

const ABOUT = `# Flotilla

Event streaming in TypeScript: every partition is a Raft group, and its replicated log is the partition log.

- \`npx flotilla dev\` starts three brokers on this machine. \`npx flotilla --help\` lists the other commands.
- \`flotilla/client\` is the SDK. A service that only produces and consumes needs only the package \`@flotilla/client\`.
- \`npx flotilla worker\` runs connectors. \`flotilla/connect\` is for writing one, and \`flotilla/connect/testing\` for testing it.
- \`flotilla/streams\` computes counts, windows and joins inside your service, exactly once.
- \`npx flotilla sql\` runs SQL on streams. \`flotilla/sql\` is for writing your own functions for it.
- \`flotilla/testing\` runs a cluster of real brokers inside a unit test.
`;

function compile(directory: string, config: string, ...options: string[]): void {
  rmSync(directory, { recursive: true, force: true });
  const [node = '', ...tsc] = tool('typescript', 'tsc');
  if (spawnSync(node, [...tsc, '-p', config, '--singleThreaded', ...options], { cwd: root, stdio: 'inherit' }).status !== 0)
    process.exit(1);
  cpSync(join(root, 'LICENSE'), join(directory, 'LICENSE'));
}

async function buildClient(): Promise<string> {
  const compiled = join(client, 'compiled');
  compile(client, 'tsconfig.client.json');
  await buildEntryPoints(CLIENT_ENTRY_POINTS, compiled, join(client, 'lib'));
  await build({ input: `./${BROWSER}.js`, cwd: compiled, tsconfig: false, output: { file: join(client, `${BROWSER}.js`) } });
  rmSync(compiled, { recursive: true });
  writeJson(join(client, 'package.json'), manifestOfClient());
  writeManual(client);
  return client;
}

/** Copies a folder as JavaScript. Only browsers and workers load the console and the connectors, so they need no declarations. */
function copyWithoutTypes(from: string, folder: string): void {
  for (const entry of readdirSync(from, { recursive: true, encoding: 'utf8' })) {
    // npm installs a library into a connector's own folder if the root has another version of it.
    if (entry.includes('node_modules') || !/\.(?:ts|html|css|svg)$|package\.json$/.test(entry)) continue;
    const text = readFileSync(join(from, entry), 'utf8');
    const to = join(whole, folder, entry.replace(/\.ts$/, '.js'));
    mkdirSync(dirname(to), { recursive: true });
    writeFileSync(to, entry.endsWith('.ts') ? withJsImports(withoutTypes(text)) : text);
  }
}

/** Builds the bundles that `flotilla start`, `dev` and `worker` run from, and collects the licenses of the bundled packages. */
async function shipBundles(): Promise<void> {
  const code = whole + sep;
  const packages = new Set<string>();
  for (const command of BUNDLES) {
    // gRPC faces the network, so the commands must run the installed version, which users can update.
    const bundled = await buildBundle({ root: code, command, path: shippedBundle(code, command), isShipped: true, external: [GRPC] });
    for (const each of bundled) packages.add(each);
  }
  writeFileSync(join(whole, 'cli/bundle/LICENSES'), licenseNotices(packages));
}

/** Builds the package `flotilla` without packing it. Resolves with its folder. */
export async function buildFullPackage(): Promise<string> {
  // The step `types` checks these files with the same libraries.
  compile(whole, 'tsconfig.package.json', '--noCheck');
  await buildEntryPoints(ENTRY_POINTS, whole, join(whole, 'lib'));
  cpSync(join(root, 'src', FLIGHTS), join(whole, FLIGHTS));
  cpSync(join(root, 'bin'), join(whole, 'bin'), { recursive: true });
  copyWithoutTypes(join(root, 'src/console'), 'console');
  writeJson(join(whole, SHIPPED_LIBRARIES), await bundleConsoleLibraries());
  copyWithoutTypes(join(root, 'connectors'), 'connectors');
  cpSync(join(root, 'package-lock.json'), join(whole, PACKED_LOCK_FILE));
  writeJson(join(whole, 'package.json'), manifestOfWhole());
  writeFileSync(join(whole, 'README.md'), ABOUT);
  await shipBundles();
  return whole;
}

function pack(directory: string): void {
  const packed = spawnSync('npm', ['pack', '--ignore-scripts', '--json', '--pack-destination', '..'], {
    cwd: directory,
    encoding: 'utf8',
    shell: process.platform === 'win32',
  });
  if (packed.status !== 0) {
    console.error(packed.stderr);
    process.exit(1);
  }
  const [archive] = JSON.parse(packed.stdout) as [{ filename: string; size: number; unpackedSize: number }];
  const mb = (bytes: number) => `${(bytes / 1e6).toFixed(1)} MB`;
  console.log(`dist/${archive.filename}: ${mb(archive.size)}, ${mb(archive.unpackedSize)} unpacked`);
}

if (import.meta.main) {
  const [wanted] = process.argv.slice(2);
  if (wanted !== 'flotilla') pack(await buildClient());
  if (wanted !== 'client') pack(await buildFullPackage());
}
