/**
 * The console's files. There is no build step: browsers load the sources as ES modules.
 *
 *   /console/                      src/console/index.html
 *   /console/src/FOLDER/PATH       a module, style sheet or image of src/console, src/browser, src/base, src/contracts or SQL's syntax
 *   /console/lib/NAME.js           a library; imports of it are rewritten to this path
 *   /api/client.js                 the browser SDK
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { HttpError } from '../http-server/errors.ts';
import type { Exchange } from '../http-server/exchange.ts';
import { readLibrary, readWebFile } from '../platform/web-files.ts';

/** Only the SQL page loads CodeMirror and the packages that it imports. */
export const LIBRARIES = [
  'preact',
  'preact/hooks',
  ...['autocomplete', 'commands', 'language', 'state', 'streamparser', 'view'].map((name) => `@codemirror/${name}`),
  '@lezer/common',
  '@lezer/highlight',
  '@marijn/find-cluster-break',
  'crelt',
  'style-mod',
  'w3c-keyname',
];
const SOURCE = /^\/console\/src\/((?:(?:console|browser|base|contracts|sql\/syntax)(?:\/[a-z\d-]+)+|sql\/errors)\.(?:[jt]s|css|svg))$/;

const SCRIPT = 'text/javascript; charset=utf-8';
const types: Readonly<Record<string, string>> = { css: 'text/css; charset=utf-8', svg: 'image/svg+xml', '/': 'text/html; charset=utf-8' };

const HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    ...['script-src', 'style-src', 'img-src', 'connect-src'].map((kind) => `${kind} 'self'`),
    ...['base-uri', 'form-action', 'frame-ancestors'].map((kind) => `${kind} 'none'`),
  ].join('; '),
  'referrer-policy': 'same-origin',
  'cross-origin-opener-policy': 'same-origin',
  // Browsers cache the files and revalidate them, in case a new release has changed them.
  'cache-control': 'no-cache',
  vary: 'accept-encoding, origin',
};

interface WebFile {
  readonly gzipped: Buffer;
  readonly etag: string;
}

/** Cached by path. Only files that exist are added. */
const files = new Map<string, WebFile>();

export async function serveConsole(exchange: Exchange): Promise<void> {
  const { method, path, request } = exchange;
  if (method !== 'GET' && method !== 'HEAD')
    throw new HttpError(405, 'INVALID_REQUEST', `${path} takes only GET.`, { headers: { allow: 'GET, HEAD' } });
  if (path === '/console') return exchange.send(302, { location: 'console/' });
  const file = files.get(path) ?? (await load(path));
  const headers = { ...HEADERS, etag: file.etag, 'content-type': types[/(?:\/|\w+)$/.exec(path)?.[0] ?? ''] ?? SCRIPT };
  if (request.headers['if-none-match'] === file.etag) return exchange.send(304, headers);
  if (/\bgzip\b/.test(String(request.headers['accept-encoding'])))
    exchange.send(200, { ...headers, 'content-encoding': 'gzip' }, file.gzipped);
  else exchange.send(200, headers, await promisify(gunzip)(file.gzipped));
}

async function load(path: string): Promise<WebFile> {
  const text = await textAt(path);
  if (text === undefined) throw new HttpError(404, 'RESOURCE_NOT_FOUND', 'The console has no such file. It starts at /console/.');
  const gzipped = await promisify(gzip)(withLibraries(text, path), { level: 9 });
  const file = { gzipped, etag: `W/"${createHash('sha256').update(gzipped).digest('base64url').slice(0, 22)}"` };
  files.set(path, file);
  return file;
}

async function textAt(path: string): Promise<string | undefined> {
  if (path === '/console/') return readWebFile('console/index.html');
  if (path === '/api/client.js') return 'export * from "../console/src/browser/index.js";\n';
  const library = LIBRARIES.find((name) => path === `/console/lib/${name}.js`);
  if (library !== undefined) return (await readLibrary(library)).replace(/\/\/# sourceMappingURL=.*/, '');
  const source = SOURCE.exec(path)?.[1];
  return source === undefined ? undefined : readWebFile(source);
}

/** An import map would be an inline script, which the policy forbids. */
function withLibraries(text: string, path: string): string {
  const up = '../'.repeat(Math.max(0, path.split('/').length - 3));
  return text.replaceAll(/(\bfrom\s*)['"]([\w/@-]+)['"]/g, (all, from: string, name: string) =>
    LIBRARIES.includes(name) ? `${from}'./${up}lib/${name}.js'` : all,
  );
}
