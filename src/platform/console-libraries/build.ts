/**
 * Bundles the packages that the console imports, with all that they import in turn. It needs the development dependencies. Run as a
 * program, it prints the result as JSON.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { licenseNotices, packageFolders } from '../package-licenses.ts';
import { type ConsoleLibraries, PACKAGE_IMPORT } from './layout.ts';

const CONSOLE = fileURLToPath(new URL('../../console', import.meta.url));

/**
 * Bundles the third-party packages that the web console imports. Each package becomes a module of its own, so that only the SQL page loads
 * the editor. Code that several modules need goes into shared files, because preact and CodeMirror break if a page has two copies of them.
 */
export async function bundleConsoleLibraries(): Promise<ConsoleLibraries> {
  const { output } = await build({
    input: Object.fromEntries(findImportedPackages().map((name) => [name, name])),
    cwd: CONSOLE,
    platform: 'browser',
    tsconfig: false,
    write: false,
    // rolldown only warns of a missing package, and leaves an import that no browser can load.
    onLog: (level, log, report) => report(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log),
    output: { format: 'esm', minify: true, chunkFileNames: 'shared/[hash].js' },
  });
  const chunks = output.filter((each) => each.type === 'chunk');
  const modules = Object.fromEntries(chunks.map(({ fileName, code }) => [fileName, code]));
  const packages = packageFolders(chunks.flatMap(({ moduleIds }) => moduleIds));
  return { ...modules, 'licenses.txt': licenseNotices(packages) };
}

function findImportedPackages(): string[] {
  const sources = globSync(['**/*.ts', '../base/**/*.ts'], { cwd: CONSOLE }).map((path) => readFileSync(join(CONSOLE, path), 'utf8'));
  const names = sources.flatMap((source) => [...source.matchAll(PACKAGE_IMPORT)].map(([, , name = '']) => name));
  return [...new Set(names)].sort();
}

if (import.meta.main) process.stdout.write(JSON.stringify(await bundleConsoleLibraries()));
