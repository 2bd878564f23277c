/**
 * The entry points of a package, in its folder `lib`. The code there is CommonJS, which every tool loads. `import` gets a module that only
 * re-exports it, so a program that uses both forms has one copy of each class.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, isAbsolute, join, posix } from 'node:path';
import { build, type Plugin } from 'rolldown';
import { keepPublicDeclarations } from './declarations.ts';
import { root } from './repository.ts';

/** By subpath, such as `./client`, a module's path below `src` without its extension. */
export type EntryPoints = Readonly<Record<string, string>>;

/** Outside Node, this entry point is a real ES module, at this path from the package's root. */
export const BROWSER = 'browser/index';

/** The declarations need these, whatever the `target` of the program is. */
const LIBS = ['es2022', 'esnext.disposable'].map((lib) => `/// <reference lib="${lib}" />\n`).join('');

/** An application's bundler follows only the `require` that CommonJS provides. */
const plainRequire: Plugin = {
  name: 'plain-require',
  transform: {
    filter: { id: /(?:optional-package|native[\\/]\w+-library)\.js$/ },
    handler: (code) => code.replaceAll(/^.*\bcreateRequire\b.*$/gm, ''),
  },
};

/** This package has no CommonJS, which Jest needs. So what Flotilla uses of it is converted too. */
const ONLY_ES_MODULES = '@exodus/bytes';

const NODE_VERSION = 'node-version.js';

/** Returns the first statement of an entry point. It throws on a Node that is too old, before any other module is loaded. */
function checkOfNode(entryPoint: string): string {
  const path = posix.relative(posix.dirname(entryPoint), NODE_VERSION);
  return `{\n  const { refusal } = require('${path}');\n  if (refusal !== undefined) throw new Error(refusal);\n}`;
}

/** Converts the ES modules in `compiled`. The declarations must be in `lib` already. */
export async function buildEntryPoints(entryPoints: EntryPoints, compiled: string, lib: string): Promise<void> {
  keepPublicDeclarations(
    lib,
    Object.values(entryPoints).map((path) => join(lib, `${path}.d.ts`)),
  );
  const { output } = await build({
    input: Object.fromEntries(Object.values(entryPoints).map((path) => [path, join(compiled, `${path}.js`)])),
    cwd: compiled,
    platform: 'node',
    tsconfig: false,
    external: (id) => !id.startsWith('.') && !isAbsolute(id) && !id.startsWith(ONLY_ES_MODULES),
    plugins: [plainRequire],
    preserveEntrySignatures: 'strict',
    output: {
      format: 'cjs',
      dir: lib,
      // The modules share a few files. Each file adds to the time of an installation, and of a program's start.
      chunkFileNames: 'chunks/[name]-[hash].js',
      keepNames: true,
      // By default Jest has no `import()`.
      dynamicImportInCjs: false,
      strict: true,
      intro: ({ isEntry, name }) => (isEntry && name !== BROWSER ? checkOfNode(name) : ''),
      comments: false,
    },
  });
  writeFileSync(join(lib, 'package.json'), '{ "type": "commonjs" }\n');
  cpSync(join(root, 'bin/node-version.cjs'), join(lib, NODE_VERSION));
  for (const chunk of output) if (chunk.type === 'chunk' && chunk.isEntry) writeEsModule(join(lib, chunk.name), chunk.exports);
}

function writeEsModule(path: string, names: readonly string[]): void {
  writeFileSync(`${path}.mjs`, `export { ${names.join(', ')} } from './${basename(path)}.js';\n`);
  // Each form has its own copy, because the types that @bufbuild/protobuf has for one form do not fit those for the other.
  const declarations = LIBS + readFileSync(`${path}.d.ts`, 'utf8');
  for (const extension of ['d.ts', 'd.mts']) writeFileSync(`${path}.${extension}`, declarations);
}

/** The fields of package.json that lead to the entry points. All but `exports` are for TypeScript's `"module": "commonjs"`. */
export function entryPointFields(entryPoints: EntryPoints): object {
  const all = Object.entries(entryPoints);
  const subpaths = all.filter(([subpath]) => subpath !== '.');
  return {
    main: `./lib/${entryPoints['.']}.js`,
    types: `./lib/${entryPoints['.']}.d.ts`,
    typesVersions: { '*': Object.fromEntries(subpaths.map(([subpath, path]) => [subpath.slice(2), [`./lib/${path}.d.ts`]])) },
    exports: { ...Object.fromEntries(all.map(([subpath, path]) => [subpath, conditionsOf(path)])), './package.json': './package.json' },
  };
}

function conditionsOf(path: string): object {
  const imported = { types: `./lib/${path}.d.mts`, default: `./lib/${path}.mjs` };
  const required = { types: `./lib/${path}.d.ts`, default: `./lib/${path}.js` };
  const forms = { import: imported, default: required };
  if (path !== BROWSER) return forms;
  const forPages = { ...imported, default: `./${BROWSER}.js` };
  // Bundlers take `module` for both forms.
  return { node: forms, module: forPages, import: forPages, default: required };
}
