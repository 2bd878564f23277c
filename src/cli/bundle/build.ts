/**
 * Builds the bundle of a command with rolldown, a development dependency. Run as a program, it takes a command and an output path. Without
 * a path, it writes the bundle that ships with this code.
 */
import { existsSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';
import { isAbsolute, relative, resolve } from 'node:path';
import { build, type OutputChunk, type Plugin } from 'rolldown';
import { packageFolders } from '../../platform/package-licenses.ts';
import { writeArchive } from './archive.ts';
import { type Input, readInput } from './inputs.ts';
import { BUNDLES, type BundleName, filesPart, INPUTS_PART, LINE_BYTES, linesPart, MAIN_PART, ROOT, shippedBundle } from './layout.ts';

/**
 * The modules that each command loads with `import()` on every run. They go into the bundle's main chunk, whose compiled code is cached.
 */
const ALWAYS_LOADED: Readonly<Record<BundleName, readonly string[]>> = {
  start: ['cli/program', 'cli/session', 'cli/commands/start', 'server/run-broker'],
  dev: ['cli/program', 'cli/session', 'cli/commands/dev'],
  worker: ['cli/program', 'cli/session', 'cli/commands/worker'],
  thread: [],
};

/**
 * The packages that a broker needs at startup, which are bundled with their dependencies. Other packages, including all native code, are
 * loaded from node_modules when they are used.
 */
const BUNDLED_PACKAGES = /^(?:@bufbuild\/protobuf|@exodus\/bytes|@grpc\/grpc-js|commander|pino|yaml)(?:\/|$)/;
/** A package that is left out of bundles, because gRPC loads it only for channelz and ORCA. */
const NEVER_USED = '@grpc/proto-loader';

/** Files that affect a bundle but are not part of it. */
const ALSO_INPUTS = ['cli/bundle/build', 'cli/bundle/layout'];
const MANIFESTS = ['../package.json', '../package-lock.json'];

const ENTRY = '\0entry';
/**
 * The name of the function that replaces `import.meta` in bundled code. Given a source file's path from the root, it returns the
 * `import.meta` that the file would have if it were not bundled.
 */
const META = '__importMeta';

export interface BundleOptions {
  /** The folder that contains `cli`, with a trailing separator. */
  readonly root: string;
  readonly command: BundleName;
  readonly path: string;
  /**
   * True if the bundle ships in an npm package. The check for a stale bundle then compares only the contents of Flotilla's own files,
   * because an installation changes their timestamps, and npm may move the dependencies.
   */
  readonly isShipped: boolean;
  /** Packages to load from node_modules, although a bundle usually contains them. */
  readonly external?: readonly string[];
}

/** Builds one bundle. Resolves with the folders of the packages that are in it. */
export async function buildBundle({ root, command, path, isShipped, external = [] }: BundleOptions): Promise<string[]> {
  const extension = existsSync(`${root}cli/main.ts`) ? 'ts' : 'js';
  const fileOf = (name: string) => resolve(root, `${name}.${extension}`);
  const others = [...ALSO_INPUTS.map((name) => `${name}.${extension}`), ...(isShipped ? [] : MANIFESTS)];
  const inputs = others.filter((other) => existsSync(root + other)).map((other) => readInput(root, other).input);
  const entry = [
    ...ALWAYS_LOADED[command].map((name) => `import ${JSON.stringify(fileOf(name))};`),
    ...(command === 'start' ? ['import "yaml";'] : []),
    command === 'thread'
      ? `export { serve } from ${JSON.stringify(fileOf('worker/threads/serve'))};`
      : `export { runLoaded } from ${JSON.stringify(fileOf('cli/main'))};`,
  ];
  const { output } = await build({
    input: ENTRY,
    cwd: root,
    platform: 'node',
    tsconfig: false,
    logLevel: 'silent',
    preserveEntrySignatures: 'allow-extension',
    external: (id, importer = '') => external.includes(id) || isLeftOut(id, pathFrom(root, importer), command),
    plugins: [reader(root, entry.join('\n'), inputs)],
    transform: { typescript: { onlyRemoveTypeImports: true } },
    write: false,
    output: {
      format: 'cjs',
      dir: root,
      entryFileNames: MAIN_PART,
      dynamicImportInCjs: false,
      // Put all code that always runs into one chunk, because a call into another chunk goes through a getter, which is slower.
      codeSplitting: { groups: [{ name: 'main', tags: ['$initial'] }] },
      keepNames: true,
      comments: false,
      sourcemap: 'hidden',
      sourcemapExcludeSources: true,
      // Escape non-ASCII characters. V8 keeps the source text, and uses two bytes per character if any of them is not ASCII.
      minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
    },
  });
  const checked = isShipped ? inputs.filter(([each]) => !isOfPackage(each)).map(([each, sum]): Input => [each, sum, '']) : inputs;
  const parts = new Map<string, Uint8Array>([[INPUTS_PART, Buffer.from(JSON.stringify(checked.sort()))]]);
  for (const chunk of output.filter((each) => each.type === 'chunk')) {
    parts.set(chunk.fileName, Buffer.from(`(function (exports, require, module, ${META}) {'use strict';${chunk.code}\n})`));
    parts.set(filesPart(chunk.fileName), Buffer.from(chunk.map?.sources.join('\n') ?? ''));
    parts.set(linesPart(chunk.fileName), linesOf(chunk));
  }
  writeArchive(path, parts);
  return packageFolders(inputs.map(([each]) => each)).map((each) => resolve(root, each));
}

function pathFrom(root: string, file: string): string {
  return relative(root, file).replaceAll('\\', '/');
}

function isOfPackage(path: string): boolean {
  return path.includes('node_modules/');
}

function isLeftOut(id: string, importer: string, command: BundleName): boolean {
  if (isOfPackage(importer)) return id === NEVER_USED;
  if (id === ENTRY || isAbsolute(id)) return false;
  if (!id.startsWith('.')) return !BUNDLED_PACKAGES.test(id);
  // Leave out the other commands. The command tree imports them all, but this bundle can never select them.
  const [, other] = /^\.\.?\/((?:commands|demo|security)\/[\w-]+)\./.exec(id) ?? [];
  // `dev --demo` imports the demo, and a module cannot be both in a bundle and left out of it.
  const isOwn = other === `commands/${command}` || (command === 'dev' && other === 'demo/demo');
  return /^cli\/(?:program\.|arguments\/)/.test(importer) && other !== undefined && !isOwn;
}

/** Reads each file for rolldown, so that `inputs` has the checksum of exactly what was bundled. */
function reader(root: string, entry: string, inputs: Input[]): Plugin {
  return {
    name: 'flotilla',
    resolveId: { filter: { id: /^\0entry$/ }, handler: () => ENTRY },
    load(id) {
      if (id === ENTRY) return entry;
      if (!isAbsolute(id)) return undefined;
      const path = pathFrom(root, id);
      const { input, text } = readInput(root, path);
      inputs.push(input);
      // Give each file its original `import.meta`, because threads, native packages and the console's files are located relative to it.
      return text.replaceAll(/\bimport\.meta\.main\b/g, 'false').replaceAll(/\bimport\.meta(?=\.)/g, `${META}(${JSON.stringify(path)})`);
    },
  };
}

function linesOf({ code, map }: OutputChunk): Buffer {
  const sourceMap = map === null ? undefined : new SourceMap(map as unknown as SourceMapPayload);
  const numbers = new Map(map?.sources.map((name, at) => [name, at]));
  const lines = code.split('\n');
  const table = Buffer.alloc(lines.length * LINE_BYTES);
  for (const [at, text] of lines.entries()) {
    const found: Partial<SourceMapping> = sourceMap?.findEntry(at, text.search(/\S|$/)) ?? {};
    if (found.originalSource === undefined || found.originalLine === undefined) continue;
    table.writeUInt16LE(numbers.get(found.originalSource) ?? 0, at * LINE_BYTES);
    table.writeUInt16LE(found.originalLine + 1, at * LINE_BYTES + 2);
  }
  return table;
}

if (import.meta.main) {
  const [name, path] = process.argv.slice(2);
  const command = BUNDLES.find((each) => each === name);
  if (command === undefined) throw new Error(`Name one of the bundles ${BUNDLES.join(', ')}.`);
  await buildBundle({ root: ROOT, command, path: path ?? shippedBundle(ROOT, command), isShipped: path === undefined });
}
