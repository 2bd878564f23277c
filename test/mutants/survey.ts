/** `npm run mutants:survey`: whether the tests notice faults that somebody thought up who does not know them. USAGE is its manual. */
import { parseArgs } from 'node:util';
import { testsBelow, testsOf } from './generated/choice.ts';
import { compile, endAll, type Hunt, hunt } from './hunters.ts';
import { type Mutant, readMutants } from './mutant.ts';
import { Tree } from './tree.ts';

const USAGE = `npm run mutants:survey -- FOLDER: plants the faults of a folder one at a time, and says whether anything notices them

  --only a,b     those whose names begin so
  --quick        only the tests of its own folder
  --seeds N      worlds of the broker simulator for each (default 20)
  --seconds N    at most so long for each hunter (default 600)

A fault is a patch as in test/mutants/patches, named S01-what-it-is.patch, without tests: nobody is to say where it will be found. It meets the tests of
its own folder, then all that import the file, then the simulators. Whoever writes the faults has not read the tests; the share that is noticed says how
good the tests are at what their authors did not think of. Each that nothing noticed is worth a test of the promise that it breaks.`;

const CORE_SEEDS = 300;

/** Of the folders that belong to the files. */
const testsNear = (files: readonly string[]) => [...new Set(files.flatMap(testsOf).flatMap(testsBelow))];

async function noticed(tree: Tree, mutant: Mutant, seeds: number, seconds: number, quick: boolean): Promise<readonly Hunt[]> {
  tree.plant(mutant);
  const errors = await compile(tree.path);
  if (errors !== undefined) throw new Error(`${mutant.name}: the patch leaves no program:\n${errors}`);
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

/** What is not planted must pass, or a fault that is noticed says nothing. */
async function baseline(tree: Tree, mutants: readonly Mutant[]): Promise<void> {
  const tests = testsNear(mutants.flatMap(({ edits }) => edits.map(({ file }) => file)));
  const { killed, what } = await hunt('tests', tree.path, { tests, core: 0, broker: 0, transactions: 0, jepsen: [], seconds: 1_200 });
  if (killed) throw new Error(`without any fault, the tests fail: ${what}`);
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
