/** Prepares the type declarations that TypeScript has written for a package. */
import { readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** An import of a source file. Its groups are the text before the path, the path without `.ts`, and the closing quote. */
const SOURCE_IMPORT = /((?:from |import[ (])['"])(\.[^'"]*)\.ts(['"])/g;

/** Makes the imports of source files name the compiled files. */
export function withJsImports(text: string): string {
  return text.replaceAll(SOURCE_IMPORT, '$1$2.js$3');
}

/**
 * Keeps only the files in `directory` that the declarations `entries` lead to, since a program can use no others. It also rewrites their
 * imports, because TypeScript keeps the extension `.ts`, which older compilers reject.
 */
export function keepPublicDeclarations(directory: string, entries: readonly string[]): void {
  const reached = new Set(entries);
  for (const path of reached) {
    const text = readFileSync(path, 'utf8');
    for (const [, , imported] of text.matchAll(SOURCE_IMPORT)) reached.add(join(dirname(path), `${imported}.d.ts`));
    writeFileSync(path, withJsImports(text));
  }
  removeOthers(directory, reached);
}

function removeOthers(directory: string, kept: ReadonlySet<string>): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) removeOthers(path, kept);
    else if (!kept.has(path)) rmSync(path);
  }
  if (readdirSync(directory).length === 0) rmdirSync(directory);
}
