/** A mock of npm's registry on this machine, for the real npm to install from. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { writeFiles } from './parts.ts';

interface Package {
  readonly manifest: { readonly name: string; readonly version: string; readonly [field: string]: unknown };
  readonly index: string;
}

/** The last version of a name is its latest. */
export async function mockRegistry(directory: string, packages: readonly Package[]) {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const [, name, archive] = (request.url ?? '').split('/');
    const all = packages.filter((each) => each.manifest.name === name);
    const { manifest, index = '' } = all.find((each) => `${each.manifest.version}.tgz` === archive) ?? all.at(-1) ?? {};
    requests.push(name ?? '');
    if (manifest === undefined) return response.writeHead(404).end('{}');
    writeFiles(join(directory, manifest.name), { 'package/package.json': manifest, 'package/index.js': index });
    if (archive !== undefined) return response.end(execFileSync('tar', ['-cz', '-C', join(directory, manifest.name), 'package']));
    const versions = Object.fromEntries(
      all.map(({ manifest: each }) => [each.version, { ...each, dist: { tarball: `${url}/${name}/${each.version}.tgz` } }]),
    );
    return response.end(JSON.stringify({ name, 'dist-tags': { latest: manifest.version }, versions }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const variables = { npm_config_registry: url, npm_config_noproxy: '127.0.0.1', npm_config_cache: join(directory, 'cache') };
  return { requests, variables, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
