/**
 * `npm run ci:extra [-- --all] [-- PART-OF-A-NAME …]` runs the checks that are too slow for `npm test`. It needs Node, Chromium, nginx,
 * HAProxy and Caddy. A step that needs other tools reports what it skips. A run takes under 20 minutes on two slow cores, because the
 * longest steps rotate between commits. `--all` runs everything.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { getPriority, setPriority } from 'node:os';
import { parseArgs } from 'node:util';
import { SEED } from '../test/seeds.ts';
import { root, runSteps, type Step, tool } from './steps.ts';

const script = (name: string, file: string, ...args: string[]): Step => ({ name, command: [process.execPath, file, ...args] });
const npm = (name: string, run: string, file: string, ...args: string[]): Step => ({
  ...script(name, file, ...args),
  alone: `npm run ${run}${args.length === 0 ? '' : ` -- ${args.join(' ')}`}`,
});

const options = { all: { type: 'boolean', default: false }, computing: { type: 'boolean', default: false } } as const;
const { values, positionals: wanted } = parseArgs({ options, allowPositionals: true });
const isWhole = values.all || wanted.length > 0;

/** This seed changes with each commit. The steps that start from seed 1 always run the same seeds. */
const seed = String(SEED);
/** There is time for only one run of jepsen-lite, so the workload rotates between commits. */
const workload = ['log', 'txn', 'process'][SEED % 3] ?? 'log';
/** The commit selects a third of the operations tests. */
const share = isWhole ? [] : [`--shard=${(SEED % 3) + 1}/3`];
/** A run has time for only some of the faults, and the commit selects which. */
const storm = ['--nemesis', 'all', '--seconds', workload === 'log' ? '45' : '35', '--seed', seed];

/** These steps are CPU-bound. They run concurrently at a lower priority, while the other steps wait for processes and timeouts. */
const computing: readonly Step[] = [
  { name: 'format and lint', command: [...tool('@biomejs/biome', 'biome'), 'check', '.'], alone: 'npm run lint' },
  { name: 'types', command: [...tool('typescript', 'tsc'), '-p', 'tsconfig.json'], alone: 'npm run types' },
  { name: 'types of the pure folders', command: [...tool('typescript', 'tsc'), '-p', 'tsconfig.pure.json'], alone: 'npm run types' },
  { name: 'types of the console', command: [...tool('typescript', 'tsc'), '-p', 'tsconfig.console.json'], alone: 'npm run types' },
  { name: 'proto lint', command: [...tool('@bufbuild/buf', 'buf'), 'lint'], alone: 'npx buf lint' },
  npm('simulation of the Raft core', 'sim', 'test/sim/main.ts', '--core', '--seeds', '1000', '--from', '1'),
  npm('simulation of the Raft core, by the commit', 'sim', 'test/sim/main.ts', '--core', '--seeds', '1000', '--from', seed),
  npm('simulation of the broker', 'sim', 'test/sim/main.ts', '--seeds', '10', '--from', '1'),
  // Only a quarter of the seeds draw transactions.
  npm('simulation of transactions', 'sim', 'test/sim/main.ts', ...'--seeds 3 --from 7 --transactions on --safety 15000'.split(' ')),
  npm('simulation of the broker, by the commit', 'sim', 'test/sim/main.ts', '--seeds', isWhole ? '20' : '8', '--from', seed),
];

/** These steps rotate between commits. */
const installs: readonly Step[] = [
  npm('install on a bare machine', 'test:install', 'scripts/install-test.ts'),
  npm('the package, from an archive and from git', 'test:package', 'scripts/package-test.ts'),
];

const steps: readonly Step[] = [
  { name: 'slow tests', command: [...tool('vitest', 'vitest'), 'run', '--project=slow'], alone: 'npx vitest run --project=slow' },
  npm('jepsen-lite', 'jepsen', 'test/jepsen-lite/main.ts', '--workload', workload, ...storm),
  npm('kill -9 of all brokers, a few', 'kill-all', 'test/jepsen-lite/kill-all.ts', '--kills', '3', '--seed', seed),
  npm('upgrade from the release before, and back', 'test:upgrade', 'test/upgrade/main.ts', ...(isWhole ? [] : ['--short'])),
  npm('disks that fail, hang and fill up', 'test:faults', 'scripts/faults-test.ts'),
  npm('clients in Python and Go', 'test:languages', 'scripts/languages-test.ts'),
  npm("people's Kafka clients and tools, a case of each", 'test:interop', 'scripts/interop-test.ts', '--quick'),
  {
    name: `operations on real processes${isWhole ? '' : ', a third of them'}`,
    command: [...tool('vitest', 'vitest'), 'run', '--config', 'test/operations/vitest.config.ts', ...share],
    alone: 'npm run test:operations',
  },
  {
    name: 'the console in Chromium',
    command: [...tool('vitest', 'vitest'), 'run', '--config', 'test/console/vitest.config.ts'],
    alone: 'npm run test:console',
  },
  {
    name: 'behind nginx, HAProxy and Caddy',
    command: [...tool('vitest', 'vitest'), 'run', '--config', 'test/proxies/vitest.config.ts'],
    alone: 'npm run test:proxies',
  },
  npm('demo', 'demo', 'src/cli/demo/proof.ts'),
  npm('API reference', 'reference', 'scripts/reference.ts'),
  ...installs.filter((_, at) => isWhole || at === SEED % installs.length),
  npm('image and compose file, short', 'test:docker', 'scripts/docker-test.ts', '-t', 'serves|reach|killed'),
  npm('chart on a real Kubernetes', 'test:kubernetes', 'scripts/kubernetes-test.ts', '--changed'),
  { ...script('manifests for Kubernetes, rendered anew', 'scripts/kubernetes.ts', '--check'), alone: 'node scripts/kubernetes.ts' },
];

/** These steps check the tests and the benchmarks, or search further than `npm test` does. CI has no time for them. */
const further: readonly Step[] = [
  npm('mutants, a few', 'mutants', 'test/mutants/main.ts', '--smoke'),
  {
    ...npm(
      'mutations of what has changed',
      'mutants:generated',
      'test/mutants/generated/main.ts',
      '--changed',
      '--sample',
      '200',
      '--minutes',
      '2',
    ),
    shows: /^(?:ran: |skipped: |no test runs|tests run it|[0-9a-f]{8} )/,
  },
  npm('exhaustive small model', 'model', 'test/model/main.ts', '--minutes', '0.08'),
  npm('bench, short', 'bench', 'bench/main.ts', '--smoke'),
  {
    ...script(
      'what brokers cost beside a checkout, short',
      'bench/cost.ts',
      '--beside',
      root,
      '--pairs',
      '1',
      '--megabytes',
      '1',
      '--records',
      '20',
    ),
    alone: 'node bench/cost.ts --beside . --pairs 1',
  },
  npm('bench of transactions, short', 'bench:transactions', 'bench/transactions.ts', '--smoke', '--only', 'share,latency,kill'),
  npm('bench of full load, short', 'bench:load', 'bench/load.ts', ...'--rounds 1 --seconds 0.3 --partitions 20'.split(' ')),
  npm('bench of compression, short', 'bench:compression', 'bench/compression.ts', ...'--rounds 1 --seconds 0.2 --only random'.split(' ')),
  npm('bench of HTTP, short', 'bench:http', 'bench/http.ts', ...'--seconds 0.5 --rest 0'.split(' ')),
  npm('bench of the console, short', 'bench:console', 'bench/console.ts', ...'--topics 20 --groups 5 --pairs 1 --seconds 1'.split(' ')),
  npm('bench of a cluster that runs itself, short', 'bench', 'bench/main.ts', '--smoke', '--only', 'timeline,planned,partitions,replace'),
];

const LOW_PRIORITY = 5;
const keepGoing = { keepGoing: true };

if (wanted.length > 0) {
  const named = [...computing, ...steps, ...further].filter(({ name }) => wanted.some((part) => name.includes(part)));
  runSteps(named, keepGoing);
} else if (values.computing) {
  setPriority(Math.max(getPriority(), LOW_PRIORITY));
  runSteps(computing, keepGoing);
} else {
  const beside = once(spawn(process.execPath, [...process.argv.slice(1), '--computing'], { stdio: 'inherit' }), 'exit');
  runSteps(values.all ? [...steps, ...further] : steps, keepGoing);
  const [code] = await beside;
  if (code !== 0) {
    console.error('failed: one of the concurrent steps (lint, types or simulations); see above');
    process.exitCode = 1;
  }
}
