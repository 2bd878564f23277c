/**
 * Lists what a broker loads. Each module costs every broker time and memory, and runs beside its data, so add an entry only on purpose.
 * Applications of the SDK do not belong in a broker.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');
const source = join(root, 'src');

const STATIC = /^(?:import|export) (?!type )(?:[^;']*? from )?'([^']+)';/gm;
/** `import()` outside a type, `require()`, a native package, and the file of a worker thread. */
const DEFERRED =
  /(?<!typeof )\bimport\('([^']+)'\)|(?:\brequire|\(import\.meta\.url\)|lazyPackage<typeof import)\('([^']+)'\)|new URL\(['`](\.\/[\w-]+)\./g;

/** Follows the imports of the entry files. Returns the folders of `src` and the packages that they reach. */
function reached(entries: readonly string[], patterns: readonly RegExp[]): { folders: string[]; packages: string[]; files: string[] } {
  const files = new Set(entries.map((entry) => join(source, entry)));
  const packages = new Set<string>();
  for (const file of files) {
    const text = readFileSync(file, 'utf8');
    for (const match of patterns.flatMap((pattern) => [...text.matchAll(pattern)])) {
      const target = match[1] ?? match[2] ?? `${match[3]}.ts`;
      if (target.startsWith('.')) files.add(join(dirname(file), target));
      else if (!target.startsWith('node:')) packages.add(target.replace(/^((?:@[^/]+\/)?[^/]+).*/, '$1'));
    }
  }
  const folders = new Set([...files].map((file) => relative(source, file).split(/[\\/]/)[0] as string));
  return { folders: [...folders].sort(), packages: [...packages].sort(), files: [...files] };
}

const words = (text: string) => text.split(' ');

const ENTRIES = ['server/run-machine.ts', 'server/processes/supervised.ts'];
const { files: filesAtStart, ...atStart } = reached(ENTRIES, [STATIC]);

test('a broker imports only the listed folders and packages at its start', () => {
  expect(atStart).toEqual({
    folders: [
      ...words('base broker bucket contracts controller coordinator entry features gen http http-server kafka metadata platform port'),
      ...words('queue raft record registry rpc rsm schema security server storage'),
    ],
    packages: words('@bufbuild/protobuf @grpc/grpc-js pino re2js'),
  });
});

test('a broker without links does not load their client', () => {
  expect(filesAtStart.filter((file) => /kafka.client|server.links/.test(relative(source, file)))).toEqual([]);
});

test('a running broker can load only the listed folders and packages besides those', () => {
  const ever = reached(ENTRIES, [STATIC, DEFERRED]);
  expect({
    folders: ever.folders.filter((folder) => !atStart.folders.includes(folder)),
    packages: ever.packages.filter((name) => !atStart.packages.includes(name)),
  }).toEqual({
    folders: ['admin', 'client', 'values'],
    packages: [
      ...words('@aws-sdk/credential-provider-node @exodus/bytes @marcbachmann/cel-js @node-rs/crc32 @rgrove/parse-xml'),
      ...words('@valibot/to-json-schema aws4 croner jose level lz4-napi prom-client snappy valibot ws'),
    ],
  });
});

test('installing a broker installs only the listed dependencies', () => {
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { dependencies: object };
  expect(Object.keys(dependencies)).toEqual([
    '@aws-sdk/credential-provider-node',
    ...words('@bufbuild/protobuf @exodus/bytes @grpc/grpc-js @marcbachmann/cel-js @node-rs/crc32 @peculiar/x509 @rgrove/parse-xml'),
    ...words('@valibot/to-json-schema aws4 cli-progress commander croner diff hdr-histogram-js jose level lz4-napi'),
    ...words('pino prom-client re2js reflect-metadata snappy string-width valibot ws yaml'),
  ]);
});
