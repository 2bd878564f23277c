/** `node test/mutants/survey.ts` checks whether the tests notice bugs written by someone who has not read the tests. See USAGE. */
import { parseArgs } from 'node:util';
import { testsBelow, testsOf } from './generated/choice.ts';
import { compile, endAll, type Hunt, hunt } from './hunters.ts';
import { type Mutant, readMutants } from './mutant.ts';
import { Tree } from './tree.ts';

const USAGE = `node test/mutants/survey.ts FOLDER: plants the bugs in FOLDER one at a time, and reports whether any test notices each

  --only a,b     plant only the bugs whose names begin with these prefixes
  --quick        run only the tests of the patched file's folder
  --seeds N      seeds of the broker simulator for each bug (default 20)
  --seconds N    time limit for each hunter (default 600)

Each bug is a patch like those in test/mutants/patches, with a name like S01-what-it-is.patch. It must not name any tests.
The survey runs the tests of the patched file's folder, then all tests that import the file, then the simulators.

The author of the patches should not have read the tests. The result then shows how well the tests catch unexpected bugs.
For each bug that survives, add a test of the guarantee that it breaks.`;

const CORE_SEEDS = 300;

/** Returns the tests in the folders that match these source files. */
const testsNear = (files: readonly string[]) => [...new Set(files.flatMap(testsOf).flatMap(testsBelow))];

async function noticed(tree: Tree, mutant: Mutant, seeds: number, seconds: number, quick: boolean): Promise<readonly Hunt[]> {
  tree.plant(mutant);
  const errors = await compile(tree.path);
  if (errors !== undefined) throw new Error(`${mutant.name}: the patch does not compile:\n${errors}`);
  const files = [...new Set(mutant.edits.map(({ file }) => file))];
  const bounds = { core: CORE_SEEDS, broker: seeds, transactions: 0, jepsen: [], seconds };
  const isCore = files.some((file) => file.startsWith('src/raft/core/'));
  const hunts: Hunt[] = [];
  const tries = [
    () => hunt('tests', tree.path, { ...bounds, tests: testsNear(files) }),
    () => hunt('tests', tree.path, { ...bounds, tests: [], related: files }),
    ...(isCore ? [() => hunt('core', tree.path, { ...bounds, tests: [] })] : []),
    () => hunt('broker', tree.path, { ...bounds, tests: [] }),
  ];
  for (const next of quick ? tries.slice(0, 1) : tries) {
    hunts.push(await next());
    if (hunts.at(-1)?.killed) break;
  }
  return hunts;
}

/** Checks that the unmutated code passes. Otherwise a failure would prove nothing. */
async function baseline(tree: Tree, mutants: readonly Mutant[]): Promise<void> {
  const tests = testsNear(mutants.flatMap(({ edits }) => edits.map(({ file }) => file)));
  const bounds = { tests, core: 0, broker: 0, transactions: 0, jepsen: [], seconds: 1_200, isBaseline: true };
  const { killed, what } = await hunt('tests', tree.path, bounds);
  if (killed) throw new Error(`The tests fail without any planted bug: ${what}`);
}

async function main(folder: string): Promise<number> {
  const wanted = values.only?.split(',') ?? [''];
  const mutants = readMutants(folder).filter(({ name }) => wanted.some((part) => name.startsWith(part)));
  const tree = new Tree();
  let found = 0;
  try {
    await baseline(tree, mutants);
    for (const mutant of mutants) {
      const hunts = await noticed(tree, mutant, Number(values.seeds), Number(values.seconds), values.quick);
      const kill = hunts.find(({ killed }) => killed);
      if (kill !== undefined) found++;
      console.log(
        `${kill === undefined ? 'SURVIVED' : 'noticed '} ${mutant.name}  ${mutant.title}${kill === undefined ? '' : `  (${kill.what})`}`,
      );
    }
  } finally {
    endAll();
    tree.remove();
  }
  console.log(`${found} of ${mutants.length} noticed`);
  return found === mutants.length ? 0 : 1;
}

const { values, positionals } = parseArgs({
  options: {
    only: { type: 'string' },
    quick: { type: 'boolean', default: false },
    seeds: { type: 'string', default: '20' },
    seconds: { type: 'string', default: '600' },
    help: { type: 'boolean', short: 'h', default: false },
  },
  allowPositionals: true,
});
const [folder] = positionals;
if (values.help || folder === undefined) console.log(USAGE);
else process.exitCode = await main(folder);
