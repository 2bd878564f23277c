/** Builds @confluentinc/kafka-javascript from source, because a test machine may not reach GitHub, which has its binaries. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { cached } from '../cache.ts';

export const PACKAGE = '@confluentinc/kafka-javascript';
const VERSION = '1.11.1';

const ENVIRONMENT = [
  // Static linking would download the sources of OpenSSL, zlib and zstd.
  'CKJS_LINKING=dynamic',
  // Node's headers are beside its binary, so node-gyp need not download them.
  `npm_config_nodedir=${join(process.execPath, '../..')}`,
  // The package runs `make -j`, which would start a hundred compilers at once. This load limit leaves one.
  'MAKEFLAGS=-l0.01',
  // The tests need no optimized code, and it takes much longer to compile.
  'CFLAGS=-O0 -g0',
  'CXXFLAGS=-O0 -g0',
];

/** Returns the package's exports. The first call on a machine builds it, which takes minutes. */
export async function loadPackage(): Promise<unknown> {
  const install = ['npm', 'install', '--build-from-source', `${PACKAGE}@${VERSION}`];
  // A native module loads only in the Node version that it was built for.
  const name = `confluent-kafka-javascript-${VERSION}-abi${process.versions.modules}`;
  const directory = await cached(name, (unfinished) => ['env', ...ENVIRONMENT, ...install, '--prefix', unfinished]);
  return createRequire(join(directory, 'package.json'))(PACKAGE);
}
