/**
 * A mutant is a bug that a real system shipped, planted in our source. Each has one file, such as `patches/B05-….patch`:
 *
 *   A leader commits an entry of an older term by counting copies      the first line describes the bug
 *   why: …                        why the patch breaks its hazard's rule, in one line
 *   harm: loss                    loss, doubles, stale, access or stall (see HARMS)
 *   tests: a.test.ts, b.test.ts   unit tests that should notice the bug; they run first
 *   core: 300                     seeds of the core simulator, which runs next
 *   broker: 20                    seeds of the broker simulator without transactions
 *   transactions: 20              seeds of the broker simulator with transactions in every run
 *   jepsen: kill-all,power        nemeses of test/jepsen-lite, which runs last and only with --hunters jepsen
 *
 *   --- src/raft/core/leader.ts
 *   @@
 *    context
 *   -removed line
 *   +added line
 *
 * A hunter without a line does not run. `jepsen` is for bugs that the simulators miss or need minutes to find.
 *
 * The hunks look like those of a unified diff, but are located by their text, which must occur exactly once. A patch therefore still
 * applies if the code moves, and fails if the code changes.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/**
 * - `loss`: acknowledged records can vanish or change.
 * - `doubles`: a record can be stored twice.
 * - `stale`: a reader can see less than was acknowledged before it asked.
 * - `access`: a caller can log in or act with rights that it does not have.
 * - `stall`: no response is wrong, but something stops making progress.
 *
 * All mutants of the first four kinds must be killed.
 */
export const HARMS = ['loss', 'doubles', 'stale', 'access', 'stall'] as const;
export type Harm = (typeof HARMS)[number];

export interface Edit {
  readonly file: string;
  readonly before: string;
  readonly after: string;
}

export interface Mutant {
  /** For example `B05-commit-by-count`. */
  readonly name: string;
  /** For example `B05`. */
  readonly hazard: string;
  readonly title: string;
  readonly why: string;
  readonly harm: Harm;
  readonly tests: readonly string[];
  /** The number of seeds for each simulator. 0 skips the simulator. */
  readonly core: number;
  readonly broker: number;
  readonly transactions: number;
  /** The nemeses to use. */
  readonly jepsen: readonly string[];
  readonly edits: readonly Edit[];
}

const PATCHES = join(import.meta.dirname, 'patches');
const FIELDS = ['why', 'harm', 'tests', 'core', 'broker', 'transactions', 'jepsen'];

/** Reads all mutants in a folder, sorted by name. */
export function readMutants(folder = PATCHES): readonly Mutant[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith('.patch'))
    .sort()
    .map((file) => parseMutant(basename(file, '.patch'), readFileSync(join(folder, file), 'utf8')));
}

export function parseMutant(name: string, text: string): Mutant {
  const lines = text.trimEnd().split('\n');
  const body = lines.findIndex((line) => line.startsWith('--- '));
  const [title = '', ...head] = lines.slice(0, Math.max(0, body)).filter((line) => line !== '');
  const fields = new Map(head.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()]));
  const unknown = [...fields.keys()].filter((key) => !FIELDS.includes(key));
  const hazard = name.slice(0, 3);
  const harm = HARMS.find((known) => known === fields.get('harm'));
  const why = fields.get('why') ?? '';
  if (body < 0 || !/^[BS]\d\d-/.test(name) || title === '' || why === '' || harm === undefined || unknown.length > 0) {
    throw new Error(
      `${name} is not a mutant. It needs a title, why, harm (${HARMS.join(', ')}) and hunks. Unknown fields: ${unknown.join(', ') || 'none'}.`,
    );
  }
  const list = (key: string) => (fields.get(key) ?? '').split(',').flatMap((each) => each.trim() || []);
  const seeds = (key: string) => Number(fields.get(key) ?? 0);
  return {
    name,
    hazard,
    title,
    why,
    harm,
    tests: list('tests'),
    core: seeds('core'),
    broker: seeds('broker'),
    transactions: seeds('transactions'),
    jepsen: list('jepsen'),
    edits: parseEdits(name, lines.slice(body)),
  };
}

function parseEdits(name: string, lines: readonly string[]): Edit[] {
  const edits: { file: string; before: string[]; after: string[] }[] = [];
  let file = '';
  for (const line of lines) {
    const edit = edits.at(-1);
    if (line.startsWith('--- ')) file = line.slice(4);
    else if (line.startsWith('@@')) edits.push({ file, before: [], after: [] });
    else if (edit === undefined) throw new Error(`${name}: '${line}' comes before the first @@.`);
    else {
      const [mark = ' '] = line;
      if (mark !== '+') edit.before.push(line.slice(1));
      if (mark !== '-') edit.after.push(line.slice(1));
      if (!' +-'.includes(mark)) throw new Error(`${name}: '${line}' is not a valid hunk line. Begin it with a space, + or -.`);
    }
  }
  return edits.map(({ file, before, after }) => ({ file, before: before.join('\n'), after: after.join('\n') }));
}

/**
 * Returns the mutated files by path. `read` returns a file's original text.
 * @throws if a hunk does not match exactly once
 */
export function mutate(mutant: Mutant, read: (file: string) => string): Map<string, string> {
  const files = new Map<string, string>();
  for (const { file, before, after } of mutant.edits) {
    const text = `\n${files.get(file) ?? read(file)}`;
    const parts = text.split(`\n${before}\n`);
    if (parts.length !== 2 || before === after) {
      throw new Error(
        `${mutant.name} does not apply. This hunk fits ${parts.length - 1} places in ${file}, but must fit exactly one:\n${before}`,
      );
    }
    files.set(file, parts.join(`\n${after}\n`).slice(1));
  }
  return files;
}
