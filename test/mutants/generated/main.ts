/** `node test/mutants/generated/main.ts` makes many small changes to the code, and lists those that no test notices. See USAGE. */
import { parseArgs } from 'node:util';
import { byTests, changedFiles, changedSince, drawn, sourcesBelow, testsBelow } from './choice.ts';
import { EarlierVerdicts } from './earlier.ts';
import { readMarks } from './equivalent.ts';
import { MutationHunt, type Verdict } from './hunt.ts';
import { type Mutated, type Mutation, mutated } from './mutations.ts';

const USAGE = `node test/mutants/generated/main.ts: makes many small changes to the code with StrykerJS, and lists those that the folder's tests miss

  node test/mutants/generated/main.ts src/coordinator/group      mutate a folder or files, and run the matching folder in test/
  node test/mutants/generated/main.ts src/storage --sample 300   try a random sample of 300 mutations
  node test/mutants/generated/main.ts --changed [REF]            mutate the files changed by the latest commits, or since REF

  --since REF    mutate only the lines that have changed since REF
  --sample N     try at most N mutations
  --seed N       seed for the sample (default 1)
  --tests a,b    run these test files or folders instead of the matching ones
  --minutes N    stop after N minutes; the summary shows how many mutations are left
  --fresh        ignore the results of earlier runs
  --json         print one line of JSON for each mutation

Log statements and invariant checks are not mutated.
If a mutation has no observable effect, record it in test/mutants/generated/equivalent.`;

const OPTIONS = {
  since: { type: 'string' },
  sample: { type: 'string' },
  seed: { type: 'string', default: '1' },
  tests: { type: 'string' },
  minutes: { type: 'string' },
  changed: { type: 'boolean', default: false },
  fresh: { type: 'boolean', default: false },
  json: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

const { values, positionals } = parsed();
const say = (line: string) => (values.json ? console.error(line) : console.log(line));

function parsed() {
  try {
    return parseArgs({ options: OPTIONS, allowPositionals: true });
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\nRun node test/mutants/generated/main.ts --help to see the options.`);
    process.exit(2);
  }
}

const oneLine = (code: string) => {
  const line = code.replaceAll(/\s+/g, ' ');
  return line.length > 100 ? `${line.slice(0, 100)}…` : line;
};
const lineOf = ({ name, file, line, original, replacement }: Mutation) =>
  `${name} ${file}:${line}  ${oneLine(original)}  ->  ${oneLine(replacement) || '(nothing)'}`;

function report(chosen: readonly Mutation[], verdicts: ReadonlyMap<string, Verdict>): void {
  const verdictOf = ({ id }: Mutation) => verdicts.get(id)?.kind ?? 'open';
  if (values.json) for (const mutation of chosen) console.log(JSON.stringify({ ...mutation, verdict: verdicts.get(mutation.id) }));
  const order = (a: Mutation, b: Mutation) => a.file.localeCompare(b.file) || a.line - b.line;
  for (const [kind, title] of [
    ['unreached', 'no test runs this code:'],
    ['survived', 'tests run this code but do not notice the change:'],
  ] as const) {
    const these = chosen.filter((mutation) => verdictOf(mutation) === kind).sort(order);
    if (these.length > 0) say(`\n${title}`);
    for (const mutation of these) say(lineOf(mutation));
  }
  const judged = chosen.filter((mutation) => verdictOf(mutation) !== 'open');
  const noticed = judged.filter((mutation) => verdictOf(mutation) === 'noticed').length;
  const open = chosen.length === judged.length ? '' : `; time ran out before ${chosen.length - judged.length} more were judged`;
  say(`\nran: ${noticed} of ${judged.length} mutations noticed (${Math.floor((100 * noticed) / Math.max(1, judged.length))}%)${open}`);
}

/** Returns the mutations that are not marked as equivalent. */
function unmarked(mutations: readonly Mutation[], files: readonly string[]): readonly Mutation[] {
  const marks = readMarks();
  const known = new Set(mutations.map(({ name }) => name));
  const stale = [...marks.values()].filter(({ name, file }) => files.includes(file) && !known.has(name));
  if (stale.length > 0)
    throw new Error(
      `The code of these equivalent mutations has changed: ${stale.map(({ name, file }) => `${name} ${file}`).join(', ')}. Update test/mutants/generated/equivalent.`,
    );
  return mutations.filter(({ name }) => !marks.has(name));
}

/** Judges the mutations that have no cached verdict. */
async function judge(
  all: Mutated,
  chosen: readonly Mutation[],
  tests: readonly string[],
  stop: AbortSignal,
): Promise<Map<string, Verdict>> {
  const earlier = new EarlierVerdicts(tests);
  const verdicts = new Map<string, Verdict>();
  for (const mutation of values.fresh ? [] : chosen) {
    const verdict = earlier.of(mutation);
    if (verdict !== undefined) verdicts.set(mutation.id, verdict);
  }
  if (verdicts.size > 0) say(`${verdicts.size} verdicts reused from an earlier run`);
  const left = chosen.filter(({ id }) => !verdicts.has(id));
  if (left.length === 0) return verdicts;
  const found = await new MutationHunt({ files: tests, stop, progress: say }).run(all, left);
  for (const mutation of left) {
    const verdict = found.get(mutation.id) as Verdict;
    verdicts.set(mutation.id, verdict);
    earlier.keep(mutation, verdict);
  }
  earlier.save();
  return verdicts;
}

async function main(): Promise<void> {
  const files = values.changed ? changedFiles(positionals[0]) : positionals.flatMap(sourcesBelow);
  if (files.length === 0) return say(values.changed ? 'ran: none, since no source has changed' : USAGE);
  const all = await mutated(files);
  const possible = unmarked(all.mutations, files);
  const wanted = values.since === undefined ? possible : changedSince(values.since, possible);
  const chosen = drawn(wanted, Number(values.sample ?? Number.POSITIVE_INFINITY), values.seed);
  say(`${chosen.length} of ${all.mutations.length} mutations in ${files.length} files, seed ${values.seed}`);

  const stop = new AbortController();
  // The timer must not keep the process alive after the run has finished or failed.
  setTimeout(() => stop.abort(), Number(values.minutes ?? 1000) * 60_000).unref();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
  const verdicts = new Map<string, Verdict>();
  const groups = values.tests === undefined ? byTests(chosen, values.seed) : new Map([[values.tests, chosen]]);
  for (const [folders, mutations] of groups) {
    if (stop.signal.aborted) break;
    const tests = folders === '' ? [] : folders.split(',').flatMap(testsBelow);
    say(`${folders || 'no tests'}: ${mutations.length}`);
    for (const [id, verdict] of await judge(all, mutations, tests, stop.signal)) verdicts.set(id, verdict);
  }
  report(chosen, verdicts);
}

if (values.help) console.log(USAGE);
else {
  try {
    await main();
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}
