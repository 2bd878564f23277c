/** The files that a broker serves to browsers, read from where its own code is: a clone's TypeScript, or a package's JavaScript. */
import { readFile } from 'node:fs/promises';
import module from 'node:module';

const SOURCES = new URL('../', import.meta.url);

/** `path` is relative to `src`. A path that ends in `.js` finds its `.ts` file too, with the types removed. Undefined: there is no such file. */
export async function readWebFile(path: string): Promise<string | undefined> {
  const isCompiled = !import.meta.url.endsWith('.ts');
  const isModule = /\.[jt]s$/.test(path);
  const text = await textOf(new URL(isModule ? path.replace(/[jt]s$/, isCompiled ? 'js' : 'ts') : path, SOURCES));
  return text !== undefined && isModule && !isCompiled ? withoutTypes(text) : text;
}

/** The ES module of an installed package. */
export function readLibrary(name: string): Promise<string> {
  return readFile(new URL(import.meta.resolve(name)), 'utf8');
}

async function textOf(url: URL): Promise<string | undefined> {
  try {
    return await readFile(url, 'utf8');
  } catch (error) {
    if (['ENOENT', 'EISDIR', 'ENOTDIR', 'ENAMETOOLONG'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

/** Node loads the broker itself this way, yet it warns when it is asked by name. That warning would be the one line in a log that is no JSON. */
export function withoutTypes(source: string): string {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return module.stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
