import { globSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';
import {
  COMPUTED,
  dependsOn,
  entryPointsOf,
  inputsOf,
  LOADED_ON_DEMAND,
  READ_BY_ALL,
  READ_BY_QUICK,
  reachedFrom,
} from '../../scripts/checks/inputs.ts';
import { existing } from '../../scripts/checks/references.ts';
import { filesOf, STEPS } from '../../scripts/checks/steps.ts';
import { root } from '../../scripts/repository.ts';

const steps = STEPS.filter(({ stage }) => stage !== 'quick');
const affectedBy = (path: string) => steps.filter((step) => dependsOn(step, path)).map(({ name }) => name);
const read = (path: string) => readFileSync(join(root, path), 'utf8');

test('every listed path exists', () => {
  const ofSteps = STEPS.flatMap((step) => [...entryPointsOf(step), ...(step.reads ?? [])]);
  const listed = [...READ_BY_ALL, ...READ_BY_QUICK, ...LOADED_ON_DEMAND, ...Object.entries(COMPUTED).flat(2), ...ofSteps];
  expect(listed.filter((path) => existing(path) !== path)).toEqual([]);
});

/** Returns what each module imports according to a bundler, without the dynamic imports of the commands that load on demand. */
async function importsFrom(modules: readonly string[]): Promise<Map<string, string[]>> {
  const imports = new Map<string, string[]>();
  const own = (ids: readonly string[]) => ids.filter((id) => id.startsWith(root)).map((id) => relative(root, id));
  await using bundle = await rolldown({
    cwd: root,
    input: modules.map((path) => join(root, path)),
    platform: 'node',
    logLevel: 'silent',
    external: (id) => !/^(?:[./]|flotilla(?:\/|$))/.test(id),
    plugins: {
      name: 'imports',
      moduleParsed({ id, importedIds, dynamicallyImportedIds }) {
        const dynamic = own(dynamicallyImportedIds).filter((path) => !LOADED_ON_DEMAND.includes(path));
        imports.set(relative(root, id), [...own(importedIds), ...dynamic]);
      },
    },
  });
  await bundle.generate();
  return imports;
}

test("a step depends on every module that its inputs import, by a bundler's account", async () => {
  const isWalked = (path: string) => path.endsWith('.ts') && !/^(?:scripts|test)\/check/.test(path) && existing(path) !== undefined;
  const imports = await importsFrom([...new Set(steps.flatMap((step) => [...inputsOf(step)]))].filter(isWalked));
  expect(imports.get('src/cli/main.ts')).toContain('src/cli/program.ts');
  for (const step of steps) {
    const inputs = inputsOf(step);
    const missed = [...inputs].filter(isWalked).flatMap((path) => imports.get(path)!.filter((next) => !inputs.has(next)));
    expect.soft(missed, step.name).toEqual([]);
  }
});

test('a step that starts a broker depends on the code of its threads', () => {
  const threads = globSync('src/{platform,http}/**/*-worker.ts', { cwd: root });
  expect(threads).not.toEqual([]);
  expect([...reachedFrom(['test/processes.ts'])]).toEqual(expect.arrayContaining(threads));
});

test.each([
  ['src/worker/run-worker.ts', /\['(?:worker|sql)'|'--workers?'/],
  ['src/console/main.ts', /['`}]\/console\//],
  ['connectors/file/index.ts', /'FileStreamS(?:ource|ink)'/],
])('a step whose tests use %s through a process depends on it', (path, use) => {
  expect(existing(path)).toBe(path);
  const users = steps.filter((step) => step.tests?.tier !== 'sim' && filesOf(step).some((file) => use.test(read(file))));
  expect(users).not.toEqual([]);
  expect(users.filter((step) => !inputsOf(step).has(path)).map(({ name }) => name)).toEqual([]);
});

test.each([
  ['connectors/redis/sink.ts', ['long-redis', 'package'], ['long-mqtt', 'interop', 'seeds-broker']],
  ['src/sql/ksql/plan/joins.ts', ['sim', 'sql', 'long-shop', 'package'], ['faults', 'jepsen-log', 'long-redis']],
  ['src/console/main.ts', ['console', 'proxies', 'package'], ['sim', 'interop']],
  ['src/entry/entry.ts', ['sim', 'seeds-raft', 'faults', 'jepsen-log', 'long-model', 'long-java'], ['proto']],
  ['docs/connect/redis.md', ['long-redis'], ['long-mqtt', 'sim', 'package']],
  ['test/interop/java/Tour.java', ['interop', 'long-java'], ['sim', 'faults']],
  ['deploy/helm/flotilla/templates/deleted.md', ['deploy', 'long-kubernetes'], ['sim']],
  ['LICENSE', ['package', 'docker'], ['sim', 'interop']],
])('a change to %s affects %j, but not %j', (path, some, others) => {
  const affected = affectedBy(path);
  expect(affected).toEqual(expect.arrayContaining(some));
  expect(affected.filter((name) => others.includes(name))).toEqual([]);
});

test.each(['package-lock.json', 'a-new-folder/data.bin', 'test/a-new-folder/data.bin'])('a change to %s affects every step', (path) => {
  expect(affectedBy(path)).toHaveLength(steps.length);
});
