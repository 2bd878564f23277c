/**
 * Makes the bundle of a command with rolldown, a development dependency. As a program it takes a command and the path to write;
 * without a path it writes the bundle that ships with this code.
 */
import { existsSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';
import { isAbsolute, relative, resolve } from 'node:path';
import { build, type OutputChunk, type Plugin } from 'rolldown';
import { writeArchive } from './archive.ts';
import { type Input, readInput } from './inputs.ts';
import {
  BUNDLED_COMMANDS,
  type BundledCommand,
  filesPart,
  INPUTS_PART,
  LINE_BYTES,
  linesPart,
  MAIN_PART,
  ROOT,
  shippedBundle,
} from './layout.ts';

/** What a command imports with `import()` each time it runs. This goes into the main part, whose compiled code is kept. */
const ALWAYS_LOADED: Readonly<Record<BundledCommand, readonly string[]>> = {
  start: ['cli/program', 'cli/session', 'cli/commands/start', 'cli/run-broker', 'platform/state-store'],
  dev: ['cli/program', 'cli/session', 'cli/commands/dev'],
};

/** What the tree of commands may choose for a command. */
const CHOSEN: Readonly<Record<BundledCommand, readonly string[]>> = {
  start: ['commands/start', 'processes/supervised'],
  dev: ['commands/dev'],
};

/** The packages that a start needs, with all that they need. Others are loaded from node_modules when they are used, as native code must be. */
const BUNDLED_PACKAGES = /^(?:@bufbuild\/protobuf|@grpc\/grpc-js|commander|picocolors|pino|yaml)(?:\/|$)/;
/** gRPC loads it for channelz and ORCA alone. */
const NEVER_USED = '@grpc/proto-loader';

/** Files that decide what a bundle is without being in it. */
const ALSO_INPUTS = ['cli/bundle/build', 'cli/bundle/layout'];
const MANIFESTS = ['../package.json', '../package-lock.json'];

const ENTRY = '\0entry';
/** The function that gives bundled code the `import.meta` of the file at a path from the root. */
const META = '__importMeta';

export interface BundleOptions {
  /** The folder that holds `cli`, with a separator at its end. */
  readonly root: string;
  readonly command: BundledCommand;
  readonly path: string;
  /** It runs where the files have other stamps, and where npm may have put the packages elsewhere: only the content of its own files counts. */
  readonly isShipped: boolean;
}

/** Resolves with the folders of the packages that are in the bundle. */
export async function buildBundle({ root, command, path, isShipped }: BundleOptions): Promise<string[]> {
  const extension = existsSync(`${root}cli/main.ts`) ? 'ts' : 'js';
  const fileOf = (name: string) => resolve(root, `${name}.${extension}`);
  const others = [...ALSO_INPUTS.map((name) => `${name}.${extension}`), ...(isShipped ? [] : MANIFESTS)];
  const inputs = others.filter((other) => existsSync(root + other)).map((other) => readInput(root, other).input);
  const entry = [
    ...ALWAYS_LOADED[command].map((name) => `import ${JSON.stringify(fileOf(name))};`),
    ...(command === 'start' ? ['import "yaml";'] : []),
    `export { runLoaded } from ${JSON.stringify(fileOf('cli/main'))};`,
  ];
  const { output } = await build({
    input: ENTRY,
    cwd: root,
    platform: 'node',
    tsconfig: false,
    logLevel: 'silent',
    preserveEntrySignatures: 'allow-extension',
    external: (id, importer = '') => isLeftOut(id, pathFrom(root, importer), command),
    plugins: [reader(root, entry.join('\n'), inputs)],
    transform: { typescript: { onlyRemoveTypeImports: true } },
    write: false,
    output: {
      format: 'cjs',
      dir: root,
      entryFileNames: MAIN_PART,
      dynamicImportInCjs: false,
      // One scope for all that always runs: a call into another part goes through a getter.
      codeSplitting: { groups: [{ name: 'main', tags: ['$initial'] }] },
      keepNames: true,
      comments: false,
      sourcemap: 'hidden',
      sourcemapExcludeSources: true,
      // V8 keeps the text, with two bytes a character if one of them is no ASCII.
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
  return [...new Set(inputs.flatMap(([each]) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(each) ?? []))].map((each) =>
    resolve(root, each),
  );
}

function pathFrom(root: string, file: string): string {
  return relative(root, file).replaceAll('\\', '/');
}

function isOfPackage(path: string): boolean {
  return path.includes('node_modules/');
}

function isLeftOut(id: string, importer: string, command: BundledCommand): boolean {
  if (isOfPackage(importer)) return id === NEVER_USED;
  if (id === ENTRY || isAbsolute(id)) return false;
  if (!id.startsWith('.')) return !BUNDLED_PACKAGES.test(id);
  // The tree of commands names all the others, and none of them can be chosen.
  const [, other] = /^\.\.?\/((?:commands|demo|processes|security)\/[\w-]+)\./.exec(id) ?? [];
  return /^cli\/(?:program\.|arguments\/)/.test(importer) && other !== undefined && !CHOSEN[command].includes(other);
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
      // Worker threads, native packages and the console's files are found from where the file itself is.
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
  const command = BUNDLED_COMMANDS.find((each) => each === name);
  if (command === undefined) throw new Error(`Name one of the commands ${BUNDLED_COMMANDS.join(', ')}.`);
  await buildBundle({ root: ROOT, command, path: path ?? shippedBundle(ROOT, command), isShipped: path === undefined });
}
