/** `node test/mutants/main.ts` plants bugs in a copy of the sources, one at a time, and reports which test finds each. See USAGE. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { type Bounds, compile, endAll, type Hunt, type HunterName, hunt, type Simulator } from './hunters.ts';
import { type Mutant, readMutants } from './mutant.ts';
import { killOf, type Result, readResults, writeResults } from './results.ts';
import { Tree, treeHash } from './tree.ts';

const USAGE = `node test/mutants/main.ts: plants known bugs one at a time, and reports which test or simulation finds each

  node test/mutants/main.ts                      run all mutants, each until its first kill
  node test/mutants/main.ts --only B05,B09-two   run the mutants whose names begin with these prefixes
  node test/mutants/main.ts --each               run every hunter, even after a kill
  node test/mutants/main.ts --resume             skip the mutants already killed with the current sources and tests
  node test/mutants/main.ts --list               list the mutants

  --hunters a,b  use only these of tests, core, broker, transactions and jepsen. jepsen uses real brokers and runs only
                 if named here, for the mutants whose patch asks for it. A run with jepsen saves no results
  --seeds N      run at most N seeds per simulator and mutant, even if the patch asks for more
  --seconds N    time limit for each hunter (default 90)
  --minutes N    start no more mutants after N minutes
  --jobs N       number of concurrent mutants, 1 or 2 (default 1)
  --smoke        run a few mutants that are quick to kill, and save no results
  --json         print the results as JSON on stdout

Results go to .results/mutants.json.

Exit codes:
  0  every mutant that ran was killed
  1  a mutant survived, a patch does not apply, or the unmutated code fails
  2  the arguments are invalid`;

const OPTIONS = {
  only: { type: 'string' },
  each: { type: 'boolean', default: false },
  resume: { type: 'boolean', default: false },
  list: { type: 'boolean', default: false },
  smoke: { type: 'boolean', default: false },
  json: { type: 'boolean', default: false },
  hunters: { type: 'string' },
  seeds: { type: 'string' },
  seconds: { type: 'string', default: '90' },
  minutes: { type: 'string' },
  jobs: { type: 'string', default: '1' },
  help: { type: 'boolean', short: 'h', default: false },
} as const;
/** Mutants that are quick to kill, each by a different check. */
const SMOKE: readonly string[] = ['B02-vote', 'B05-commit', 'B06-empty', 'B24-orphans', 'B30-duplicate', 'B34-answer-before'];
/** Cheapest first. */
const HUNTERS: readonly HunterName[] = ['tests', 'core', 'broker', 'transactions', 'jepsen'];

const values = parsed();
const say = (line: string) => (values.json ? console.error(line) : console.log(line));
const started = performance.now();
const results = readResults();
const hash = treeHash();

function parsed() {
  try {
    return parseArgs({ options: OPTIONS }).values;
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\nRun node test/mutants/main.ts --help to see the options.`);
    process.exit(2);
  }
}

function chosen(): readonly Mutant[] {
  const wanted = values.smoke ? SMOKE : values.only?.split(',');
  const mutants = readMutants().filter(({ name }) => wanted === undefined || wanted.some((part) => name.startsWith(part)));
  const nobody = wanted?.filter((part) => !mutants.some(({ name }) => name.startsWith(part))) ?? [];
  if (nobody.length > 0) {
    console.error(`No mutant matches ${nobody.join(', ')}. Run node test/mutants/main.ts --list to see the names.`);
    process.exit(2);
  }
  if (!values.resume) return mutants;
  return mutants.filter(({ name }) => results.get(name)?.tree !== hash || killOf(results.get(name)) === undefined);
}

function boundsOf(mutants: readonly Mutant[]): Bounds {
  const most = Number(values.seeds ?? Number.POSITIVE_INFINITY);
  const seeds = (of: Simulator) => Math.min(most, Math.max(0, ...mutants.map((mutant) => mutant[of])));
  const tests = [...new Set(mutants.flatMap((mutant) => mutant.tests))];
  const jepsen = [...new Set(mutants.flatMap((mutant) => mutant.jepsen))];
  return {
    tests,
    core: seeds('core'),
    broker: seeds('broker'),
    transactions: seeds('transactions'),
    jepsen,
    seconds: Number(values.seconds),
  };
}

const wanted = values.hunters?.split(',') ?? HUNTERS.filter((name) => name !== 'jepsen');
const huntersFor = ({ tests, core, broker, transactions, jepsen }: Bounds): readonly HunterName[] => {
  const amounts = { tests: tests.length, core, broker, transactions, jepsen: jepsen.length };
  return HUNTERS.filter((name) => wanted.includes(name) && amounts[name] > 0);
};

/** Checks that the unmutated code passes all the hunters. Otherwise a kill would prove nothing. */
async function baseline(tree: Tree, mutants: readonly Mutant[]): Promise<void> {
  const usual = boundsOf(mutants);
  for (const hunter of huntersFor(usual)) {
    // Real brokers run for as long as they are allowed. The other hunters get enough time to finish.
    const bounds = hunter === 'jepsen' ? usual : { ...usual, seconds: 600, isBaseline: true };
    const { killed, what, seconds } = await hunt(hunter, tree.path, bounds);
    if (killed) throw new Error(`The hunter '${hunter}' fails without any mutant: ${what}`);
    say(`without any mutant: ${hunter} pass (${seconds} s)`);
  }
}

async function audit(tree: Tree, mutant: Mutant): Promise<Result> {
  tree.plant(mutant);
  const errors = await compile(tree.path);
  if (errors !== undefined) throw new Error(`${mutant.name}: the patch does not compile:\n${errors}`);
  const hunts: Hunt[] = [];
  const bounds = boundsOf([mutant]);
  for (const hunter of huntersFor(bounds)) {
    const found = await hunt(hunter, tree.path, bounds).catch((error: Error) => {
      throw new Error(`${mutant.name}: ${error.message}`);
    });
    hunts.push(found);
    if (found.killed && !values.each) break;
  }
  return { mutant: mutant.name, tree: hash, hunts };
}

/** Runs `jobs` workers. Each has its own tree and takes the next mutant from a shared list. */
async function auditAll(mutants: readonly Mutant[]): Promise<{ ran: Result[]; failed: string[] }> {
  const ran: Result[] = [];
  const failed: string[] = [];
  const left = [...mutants];
  const minutes = Number(values.minutes ?? Number.POSITIVE_INFINITY);
  const work = async (tree: Tree) => {
    for (let mutant = left.shift(); mutant !== undefined; mutant = left.shift()) {
      if (performance.now() - started > minutes * 60_000) break;
      try {
        const result = await audit(tree, mutant);
        ran.push(result);
        say(lineOf(result));
        if (wanted.includes('jepsen')) continue;
        results.set(mutant.name, result);
        if (!values.smoke) writeResults(results);
      } catch (error) {
        failed.push(error instanceof Error ? error.message : String(error));
        say(failed.at(-1) ?? '');
      }
    }
  };
  const jobs = Math.max(1, Math.min(Number(values.jobs), 2, availableParallelism()));
  const trees = Array.from({ length: Math.min(jobs, Math.max(1, mutants.length)) }, () => new Tree());
  const end = () => {
    endAll();
    for (const tree of trees) tree.remove();
  };
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      end();
      process.exit(130);
    });
  }
  try {
    await baseline(trees[0] as Tree, mutants);
    await Promise.all(trees.map(work));
  } finally {
    end();
  }
  return { ran, failed };
}

function lineOf({ mutant, hunts }: Result): string {
  const parts = hunts.map(({ hunter, killed, what, seeds, seconds }) => {
    const after = seeds === undefined ? '' : killed ? ` at seed ${seeds}` : ` ${seeds} seeds`;
    return `${hunter}${after}${killed ? `: ${what}` : ' pass'} (${seconds} s)`;
  });
  return `${hunts.some(({ killed }) => killed) ? 'killed  ' : 'SURVIVED'} ${mutant}  ${parts.join('; ')}`;
}

function list(mutants: readonly Mutant[]): void {
  for (const { name, title, harm } of mutants) console.log(`${name.padEnd(40)} ${harm.padEnd(8)} ${title}`);
}

async function main(): Promise<number> {
  const mutants = chosen().filter((mutant) => values.list || huntersFor(boundsOf([mutant])).length > 0);
  if (values.list) {
    list(mutants);
    return 0;
  }
  const { ran, failed } = await auditAll(mutants);
  if (values.json) console.log(JSON.stringify(ran, undefined, 2));
  const survived = ran.filter((result) => killOf(result) === undefined).map(({ mutant }) => mutant);
  say(`ran: ${ran.length} of ${mutants.length} mutants, ${ran.length - survived.length} killed`);
  if (survived.length > 0) say(`survived: ${survived.join(', ')}`);
  for (const line of failed) say(`failed: ${line}`);
  return survived.length + failed.length > 0 ? 1 : 0;
}

if (values.help) {
  console.log(USAGE);
  process.exit();
}
try {
  process.exitCode = await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
