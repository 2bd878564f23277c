/**
 * The console's files. Browsers load its sources as ES modules. Only the libraries that it imports are bundled.
 *
 *   /console/                      src/console/index.html
 *   /console/src/FOLDER/PATH       a module, style sheet or image of src/console, src/browser, src/base, src/contracts or SQL's syntax
 *   /console/lib/NAME.js           a bundled library; imports of NAME are rewritten to this path
 *   /api/client.js                 the browser SDK
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { HttpError } from '../http-server/errors.ts';
import type { Exchange } from '../http-server/exchange.ts';
import { type ConsoleLibraries, PACKAGE_IMPORT } from '../platform/console-libraries/layout.ts';
import { loadConsoleLibraries } from '../platform/console-libraries/load.ts';
import { readWebFile } from '../platform/web-files.ts';

const LIBRARY_FOLDER = '/console/lib/';
const SOURCE = /^\/console\/src\/((?:(?:console|browser|base|contracts|sql\/syntax)(?:\/[a-z\d-]+)+|sql\/errors)\.(?:[jt]s|css|svg))$/;

const SCRIPT = 'text/javascript; charset=utf-8';
const types: Readonly<Record<string, string>> = {
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  txt: 'text/plain; charset=utf-8',
  '/': 'text/html; charset=utf-8',
};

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

/** The cache of served files, by path. Only files that exist are added. */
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
  const text = await readConsoleFile(path);
  if (text === undefined) throw new HttpError(404, 'RESOURCE_NOT_FOUND', 'The console has no such file. It starts at /console/.');
  const gzipped = await promisify(gzip)(text, { level: 9 });
  const file = { gzipped, etag: `W/"${createHash('sha256').update(gzipped).digest('base64url').slice(0, 22)}"` };
  files.set(path, file);
  return file;
}

async function readConsoleFile(path: string): Promise<string | undefined> {
  if (path === '/console/') {
    // Load the libraries first, so that a failure gives the user an error instead of a blank page.
    await loadLibraries();
    return readWebFile('console/index.html');
  }
  if (path === '/api/client.js') return 'export * from "../console/src/browser/index.js";\n';
  if (path.startsWith(LIBRARY_FOLDER)) {
    const libraries = await loadLibraries();
    const name = path.slice(LIBRARY_FOLDER.length);
    return Object.hasOwn(libraries, name) ? libraries[name] : undefined;
  }
  const source = SOURCE.exec(path)?.[1];
  const text = source === undefined ? undefined : await readWebFile(source);
  return text === undefined ? undefined : rewritePackageImports(text, path);
}

async function loadLibraries(): Promise<ConsoleLibraries> {
  try {
    return await loadConsoleLibraries();
  } catch {
    // Hide the cause, because it names the broker's files and these requests need no login. The suggested command prints it.
    const remedy = 'In a clone, run `npm ci` without --omit=dev. `node src/platform/console-libraries/build.ts` shows the cause.';
    throw new HttpError(503, 'BROKER_NOT_AVAILABLE', `This broker cannot bundle the console's libraries. ${remedy}`);
  }
}

/** Points a module's imports of packages to `/console/lib/`. An import map would be an inline script, which the policy forbids. */
function rewritePackageImports(text: string, path: string): string {
  const up = '../'.repeat(path.split('/').length - 3);
  return text.replaceAll(PACKAGE_IMPORT, `$1'./${up}lib/$2.js'`);
}
