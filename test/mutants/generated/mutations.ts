/** Uses StrykerJS to list the mutations of a source file, and to build the chosen ones into it, each behind a switch. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { root } from '../../../scripts/repository.ts';
import { cached } from '../../interop/cache.ts';

/** It brings 90 packages, so it is fetched at first use, and not by every `npm ci` and every installation from git. */
const PACKAGE = '@stryker-mutator/instrumenter';
const VERSION = '10.3.0';

export interface Mutation {
  /** The name of the mutation's switch in the code. Valid only in this run. */
  readonly id: string;
  /** Eight hex digits that stay the same as long as the file contains the same piece of code, even if it moves. */
  readonly name: string;
  /** Relative to the repository root. */
  readonly file: string;
  readonly line: number;
  readonly original: string;
  readonly replacement: string;
}

/** The part of Babel's path API that is used here. */
interface Path {
  isCallExpression(): boolean;
  isExpressionStatement(): boolean;
  toString(): string;
  readonly parentPath: Path | null;
  readonly listKey?: string;
  readonly key: string | number | null;
}

/** Skips the code that tests cannot verify: log statements, invariant checks and their messages. */
const forPeople = {
  shouldIgnore(path: Path) {
    const code = path.isExpressionStatement() || path.isCallExpression() ? path.toString().slice(0, 200) : '';
    if (/^(?:void )?[\w.#]*\b(?:log|logger)\.(?:debug|info|warn|error)\(/.test(code)) return 'a line of the log';
    if (code.startsWith('assert(')) return 'an invariant';
    const call = path.parentPath;
    if (call === null || !call.isCallExpression() || path.listKey !== 'arguments' || Number(path.key) === 0) return undefined;
    return /^must\(/.test(call.toString()) ? 'words about a broken invariant' : undefined;
  },
};

const silent = () => {};
const logger = {
  isTraceEnabled: () => false,
  isDebugEnabled: () => false,
  isInfoEnabled: () => false,
  isWarnEnabled: () => false,
  isErrorEnabled: () => false,
  isFatalEnabled: () => false,
  trace: silent,
  debug: silent,
  info: silent,
  warn: silent,
  error: silent,
  fatal: silent,
};
const OPTIONS = { plugins: null, excludedMutations: [], ignorers: [forPeople] };

export interface Mutated {
  readonly mutations: readonly Mutation[];
  /** Returns the text of `file` with only the chosen mutations behind switches. */
  text(file: string, chosen: ReadonlySet<string>): string;
}

async function loadStryker() {
  const install = ['npm', 'install', '--ignore-scripts', `${PACKAGE}@${VERSION}`];
  const directory = await cached(`stryker-instrumenter-${VERSION}`, (unfinished) => [...install, '--prefix', unfinished]);
  return createRequire(join(directory, 'package.json'))(PACKAGE);
}

export async function mutated(files: readonly string[]): Promise<Mutated> {
  const { Instrumenter } = await loadStryker();
  const sources = new Map(files.map((file) => [file, readFileSync(join(root, file), 'utf8')]));
  const given = [...sources].map(([name, content]) => ({ name, content, mutate: true as const }));
  const result = await new Instrumenter(logger).instrument(given, OPTIONS);
  const seen = new Map<string, number>();
  const mutations = result.mutants
    .filter(({ status }) => status !== 'Ignored')
    .map(({ id, fileName, location, mutatorName, replacement }): Mutation => {
      const original = slice(sources.get(fileName) as string, location);
      const what = [fileName, mutatorName, original, replacement].join('\0');
      const nth = seen.get(what) ?? 0;
      seen.set(what, nth + 1);
      return { id, name: hashOf(`${what}\0${nth}`), file: fileName, line: location.start.line + 1, original, replacement };
    });
  const texts = new Map(result.files.map(({ name, content }) => [name, content]));
  return { mutations, text: (file, chosen) => switches(texts.get(file) as string, chosen) };
}

export const hashOf = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 8);

interface Location {
  readonly start: { readonly line: number; readonly column: number };
  readonly end: { readonly line: number; readonly column: number };
}

function slice(text: string, { start, end }: Location): string {
  const lines = text.split('\n').slice(start.line, end.line + 1);
  const last = lines.length - 1;
  lines[last] = (lines[last] as string).slice(0, end.column);
  lines[0] = (lines[0] as string).slice(start.column);
  return lines.join('\n');
}

/** Removes the switches of the other mutations, so that they do not slow down loops. */
function switches(text: string, chosen: ReadonlySet<string>): string {
  return text
    .replaceAll(/stryMutAct_9fa48\("(\d+)"\)/g, (call, id: string) => (chosen.has(id) ? call : 'false'))
    .replaceAll(/stryCov_9fa48\(([^()]*)\)/g, (call, ids: string) => {
      if (ids === '') return call;
      const left = ids.split(/,\s*/).filter((id) => chosen.has(id.slice(1, -1)));
      return left.length === 0 ? '0' : `stryCov_9fa48(${left.join(', ')})`;
    });
}
