/** Every step of the checks. `npm run check` runs the first stage, CI the first two, and `npm run test:all` all of them. */
import { SEED } from '../../test/seeds.ts';
import { CI_SEEDS, CI_TIER_SEEDS, CORE_SEEDS, OLDER_SEEDS } from '../../test/sim/failed-seeds.ts';
import { type Tier, testFiles, tierOf } from './tiers.ts';
import { TOOLS, type Tool } from './tools.ts';

export const STAGES = ['quick', 'ci', 'full', 'long'] as const;
export type Stage = (typeof STAGES)[number];

export interface Step {
  readonly name: string;
  readonly stage: Stage;
  /** The step runs the test files of this tier whose path begins with a prefix, except those of a step with a longer prefix. */
  readonly tests?: { readonly tier: Tier; readonly prefixes: readonly string[]; readonly isSerial?: boolean };
  /** Commands to run in turn, split at spaces. The first word is `node`, `biome`, `buf` or `tsc`. */
  readonly commands?: readonly string[];
  readonly needs?: readonly Tool[];
  /** A CPU-bound step runs at a low priority, beside the steps that mostly wait for processes. */
  readonly isCpuBound?: boolean;
  /** The step may run beside another such step, because it judges no rates or delays. */
  readonly canShare?: boolean;
  /** The files and folders that it uses although its code does not spell their paths. inputs.ts finds the others. */
  readonly reads?: readonly string[];
  /** Matches the output lines to show even if the step passes, besides those that begin with `ran: `. */
  readonly shows?: RegExp;
}

const { cc, cxx, java, python, go, kcat, chromium, nginx, haproxy, caddy, systemd, helm, mount, namespaces, docker, kubernetes } = TOOLS;
const { postgresql, postgresql18, opensearch, search, redis, mosquitto, rabbitmq, mongodb, moto, seaweedfs, mysql, mariadb } = TOOLS;
const CLIENTS = [java, python, go, kcat];
const TEST_FILES = testFiles();
const UNIT_TESTS = TEST_FILES.filter((path) => tierOf(path) === 'unit');
/** What a real worker runs: all commands, and so Connect, streams and SQL. Tests try workers with the file connectors. */
export const WORKER = ['src/cli/', 'connectors/file/'];
/** A worker that lists its plugins, or looks for an unknown one, loads every connector. */
const PLUGINS = [...WORKER, 'connectors/'];
const BUF = ['buf.yaml', 'buf.gen.yaml'];
const SEED_LISTS = ['test/sim/failed-seeds.ts'];
const SIM = 'node test/sim/main.ts';
const JEPSEN = 'node test/jepsen-lite/main.ts';
const unit = (name: string, paths = [`${name}/`]) =>
  ({ name: `unit-${name}`, tests: { tier: 'unit', prefixes: paths.map((path) => `test/${path}`) }, isCpuBound: true }) as const;
const e2e = (prefix: string) => ({ tier: 'e2e', prefixes: [prefix] }) as const;
const long = (prefix: string) => ({ tier: 'long', prefixes: [prefix] }) as const;
const sharing = (steps: readonly Omit<Step, 'stage'>[]) => steps.map((step) => ({ ...step, canShare: true }));
const jepsen = (workload: string, share: string, pace: string) => ({
  name: `jepsen-${workload}`,
  commands: [`${JEPSEN} --workload ${workload} --nemesis all --share ${share} ${pace} --seed ${SEED}`],
  needs: [cc, namespaces],
  shows: /^left out: /,
});

const stages: Record<Stage, readonly Omit<Step, 'stage'>[]> = {
  quick: [
    { name: 'lint', commands: ['biome check .', 'buf lint'], isCpuBound: true },
    {
      name: 'types',
      // Each further thread checks the shared types again, and other steps use the other cores.
      commands: ['tsconfig', 'tsconfig.pure', 'tsconfig.console'].map((project) => `tsc -p ${project}.json --singleThreaded`),
      isCpuBound: true,
    },
    { name: 'test', commands: ['node scripts/test.ts'] },
    // `npm test` leaves these out, because it should take only two minutes.
    ...['sql', 'streams', 'connect', 'connectors'].map((name) => unit(name)),
    unit('features', ['cli/', 'links/', 'registry/', 'schema/', 'worker/']),
    unit('repository', ['bench/', 'jepsen-lite/', 'kubernetes/', 'sim/', 'docs.', 'tidy.', 'wording.']),
  ],
  ci: [
    { name: 'proto', commands: ['node scripts/proto-breaking.ts'], isCpuBound: true, reads: ['proto/', 'buf.yaml'] },
    {
      name: 'seeds-raft',
      commands: [`${SIM} --core --seeds 30 --from 1000`, `${SIM} --core --list ${CORE_SEEDS}`],
      isCpuBound: true,
      reads: SEED_LISTS,
    },
    { name: 'seeds-broker', commands: [`${SIM} --list ${CI_SEEDS} --tiers off`], isCpuBound: true, reads: SEED_LISTS },
    // Only a quarter of the other seeds draw transactions.
    { name: 'seeds-transactions', commands: [`${SIM} --seeds 1 --from 7 --transactions on --tiers off --safety 15000`], isCpuBound: true },
    { name: 'seeds-tiers', commands: [`${SIM} --list ${CI_TIER_SEEDS} --tiers on --safety 30000`], isCpuBound: true, reads: SEED_LISTS },
    // The brokers of concurrent tests would slow each other down, and these tests tell slow disks from healthy ones.
    { name: 'faults', tests: { ...e2e('test/faults/'), isSerial: true }, needs: [cc, mount] },
    // Together, these inject each fault once. long-jepsen has the workloads at their full pace.
    jepsen('log', '1/2', '--burst 12 --rest 60'),
    jepsen('txn', '2/2', '--rest 600'),
    {
      name: 'jepsen-defaults',
      commands: [
        `${JEPSEN} --workload defaults --nemesis kill,partition --seconds 10 --set log.retention.check.interval.ms=1000 --seed ${SEED}`,
      ],
      needs: [cc],
    },
    { name: 'kill-all', commands: [`node test/jepsen-lite/kill-all.ts --kills 3 --seed ${SEED}`] },
    // Those that download and wait run beside the simulations. The shortest come last, so that none runs alone at the end.
    // The browser's steps come long after docker, because Chromium cancels its requests when a network interface comes or goes.
    ...sharing([
      { name: 'sim', tests: { tier: 'sim', prefixes: [''] } },
      { name: 'docker', tests: { ...e2e('test/docker/'), isSerial: true }, needs: [docker] },
      { name: 'interop', tests: e2e('test/interop/'), needs: CLIENTS },
      { name: 'capture', tests: e2e('test/connectors/postgresql/'), needs: [postgresql] },
      { name: 'operations', tests: e2e('test/operations/'), reads: ['src/console/'] },
      { name: 'e2e', tests: e2e(''), reads: PLUGINS },
      { name: 'console', tests: e2e('test/console/'), needs: [chromium], reads: PLUGINS },
      { name: 'package', commands: ['node scripts/package-test.ts'] },
      { name: 'worker', tests: e2e('test/worker/'), reads: PLUGINS },
      { name: 'sql', tests: e2e('test/sql/'), needs: [postgresql], reads: PLUGINS },
      { name: 'upgrade', tests: e2e('test/upgrade/'), reads: [...WORKER, 'test/upgrade/stored/'] },
      {
        name: 'deploy',
        tests: e2e('test/deploy/'),
        commands: ['node scripts/kubernetes.ts --check'],
        needs: [systemd, helm],
        reads: WORKER,
      },
    ]),
  ],
  // These are as short as CI's steps, but CI has no time for them.
  full: [
    // Tests have time limits, so they come before the machine is full.
    { name: 'checks', tests: e2e('test/checks/'), isCpuBound: true, reads: TEST_FILES },
    { name: 'mutations', tests: e2e('test/mutants/'), isCpuBound: true },
    {
      name: 'reference',
      commands: ['node scripts/reference.ts'],
      isCpuBound: true,
      reads: ['src/', 'typedoc.json', 'scripts/tsconfig.reference.json'],
    },
    ...sharing([
      {
        name: 'connectors',
        tests: e2e('test/connectors/'),
        needs: [postgresql, redis, mosquitto, rabbitmq, mongodb, seaweedfs, moto, mysql, java, opensearch],
      },
      { name: 'stores', tests: e2e('test/platform/object-store/'), needs: [seaweedfs] },
      { name: 'proxies', tests: e2e('test/proxies/'), needs: [nginx, haproxy, caddy, chromium] },
    ]),
  ],
  long: [
    {
      name: 'long-seeds',
      commands: [
        `${SIM} --core --seeds 1000 --from ${SEED}`,
        `${SIM} --seeds 20 --from ${SEED}`,
        `${SIM} --seeds 10 --from 1`,
        `${SIM} --seeds 2 --from 8 --transactions on --safety 15000`,
        `${SIM} --list ${OLDER_SEEDS} --tiers off`,
        `${SIM} --seeds 6 --from ${SEED} --tiers on --transactions on`,
      ],
      isCpuBound: true,
      reads: SEED_LISTS,
    },
    { name: 'long-model', commands: ['node test/model/main.ts --minutes 0.08'], isCpuBound: true },
    {
      name: 'long-jepsen',
      commands: [
        // Only five brokers can form a ring, and lose two of their number.
        ...['ring --seconds 15', 'all --seconds 60'].map((faults) => `${JEPSEN} --brokers 5 --nemesis ${faults} --seed ${SEED}`),
        ...['txn', 'process', 'connect', 'streams', 'queue', 'jobs'].map(
          (workload) => `${JEPSEN} --workload ${workload} --nemesis all --seconds 70 --seed ${SEED}`,
        ),
        `${JEPSEN} --workload defaults --seed ${SEED}`,
        ...['log', 'txn'].map((workload) => `${JEPSEN} --tiered --workload ${workload} --seconds 70 --seed ${SEED}`),
        `${JEPSEN} --racks --brokers 5 --nemesis balancing --seconds 90 --burst 12 --rest 60 --seed ${SEED}`,
        `${JEPSEN} --racks --brokers 4 --workload txn --nemesis balancing,kill,kill-controller --seconds 90 --rest 600 --seed ${SEED}`,
      ],
      needs: [cc, namespaces, mount, seaweedfs],
      reads: WORKER,
      shows: /^left out: /,
    },
    {
      name: 'long-upgrade',
      tests: long('test/upgrade/'),
      commands: ['node test/upgrade/roll.ts'],
      reads: ['src/cli/', 'test/upgrade/stored/'],
    },
    { name: 'long-tests', tests: long(''), needs: [...CLIENTS, cxx] },
    { name: 'long-java', tests: long('test/interop/java/'), needs: [...CLIENTS, seaweedfs] },
    { name: 'long-security', tests: long('test/interop/security/'), needs: CLIENTS },
    { name: 'long-ageing', tests: long('test/ageing/'), reads: WORKER },
    { name: 'long-flink', tests: long('test/interop/flink/'), needs: [java] },
    { name: 'long-links', tests: long('test/interop/links/'), needs: [java], reads: ['test/interop/flink/'] },
    { name: 'long-runbooks', tests: long('test/runbooks/'), needs: [java, mount] },
    { name: 'long-spark', tests: long('test/interop/spark/'), needs: [java, python] },
    { name: 'long-streams', tests: long('test/streams/'), needs: [java] },
    { name: 'long-languages', tests: long('test/languages/'), needs: [python, go], reads: BUF },
    {
      name: 'long-shop',
      tests: long('test/sql/example/'),
      needs: [postgresql, java, opensearch],
      reads: ['connectors/postgresql/', 'connectors/elasticsearch/'],
    },
    {
      name: 'long-findings',
      tests: long('test/findings/'),
      needs: [postgresql, java, opensearch, chromium],
      reads: ['connectors/postgresql/', 'connectors/elasticsearch/'],
    },
    { name: 'long-functions', tests: long('test/sql/functions/'), needs: [postgresql18] },
    { name: 'long-console', tests: long('test/console/'), needs: [chromium, seaweedfs, TOOLS.azurite, java, python], reads: PLUGINS },
    { name: 'long-worker', tests: long('test/worker/'), reads: PLUGINS },
    { name: 'long-connectors', tests: long('test/connectors/'), needs: [java, postgresql, postgresql18] },
    {
      name: 'long-copy',
      tests: long('test/connectors/copy/'),
      needs: [postgresql18, seaweedfs],
      reads: ['connectors/postgresql/', 'connectors/jdbc/', 'connectors/s3/'],
    },
    { name: 'long-search', tests: long('test/connectors/elasticsearch/'), needs: [search] },
    { name: 'long-redis', tests: long('test/connectors/redis/'), needs: [redis] },
    { name: 'long-mqtt', tests: long('test/connectors/mqtt/'), needs: [mosquitto] },
    { name: 'long-rabbitmq', tests: long('test/connectors/rabbitmq/'), needs: [rabbitmq] },
    { name: 'long-mongodb', tests: long('test/connectors/mongodb/'), needs: [mongodb, java] },
    { name: 'long-sqs', tests: long('test/connectors/sqs/'), needs: [moto] },
    { name: 'long-s3', tests: long('test/connectors/s3/'), needs: [seaweedfs, python] },
    { name: 'long-azure', tests: long('test/platform/object-store/'), needs: [TOOLS.azurite] },
    { name: 'long-hdfs', tests: long('test/connectors/hdfs/'), needs: [java] },
    { name: 'long-mysql', tests: long('test/connectors/mysql/'), needs: [mysql, mariadb, java] },
    { name: 'long-jdbc', tests: long('test/connectors/jdbc/'), needs: [postgresql, mysql, mariadb, java] },
    { name: 'long-iceberg', tests: long('test/connectors/iceberg/'), needs: [seaweedfs, java, python] },
    {
      name: 'long-lake',
      tests: long('test/connectors/lake/'),
      needs: [mysql, postgresql, seaweedfs, java, python],
      reads: ['connectors/mysql/', 'connectors/postgresql/', 'connectors/iceberg/'],
    },
    {
      name: 'long-chain',
      tests: long('test/connectors/chain/'),
      needs: [postgresql18, mysql, mongodb, redis, opensearch, seaweedfs, java, python],
      reads: ['postgresql', 'mysql', 'mongodb', 'jdbc', 'elasticsearch', 'iceberg', 'redis'].map((name) => `connectors/${name}/`),
    },
    {
      name: 'long-verify',
      tests: long('test/connectors/verify/'),
      needs: [mysql, postgresql, mongodb, seaweedfs, java, python],
      reads: ['connectors/mysql/', 'connectors/postgresql/', 'connectors/mongodb/', 'connectors/iceberg/', 'connectors/jdbc/'],
    },
    { name: 'long-kafka', tests: long('test/connectors/kafka/'), needs: [java], reads: ['connectors/kafka/'] },
    { name: 'long-snowflake', tests: long('test/connectors/snowflake/') },
    { name: 'long-salesforce', tests: long('test/connectors/salesforce/') },
    { name: 'long-docker', tests: long('test/docker/'), needs: [docker], reads: PLUGINS },
    // CI itself begins with the same installation.
    { name: 'long-install', commands: ['node scripts/install-test.ts'] },
    {
      name: 'long-release',
      commands: ['node scripts/site.ts', 'node scripts/release.ts --no-images'],
      needs: [helm],
      reads: ['README.md', 'docs/README.md', 'docs/'],
    },
    { name: 'long-toolchains', tests: long('test/package/') },
    { name: 'long-readme', commands: ['node scripts/readme-test.ts'], needs: [docker], reads: UNIT_TESTS },
    { name: 'long-kubernetes', tests: long('test/kubernetes/'), needs: [helm, kubernetes, seaweedfs], reads: [...PLUGINS, 'deploy/'] },
    {
      name: 'long-mutants',
      commands: ['node test/mutants/main.ts --smoke', 'node test/mutants/generated/main.ts --changed --sample 200 --minutes 2'],
      // The unit tests and simulations of the sources hunt the mutants.
      reads: ['src/', ...TEST_FILES.filter((path) => /^test\/(?!connectors|bench).*\/[\w-]+(?:\.sim)?\.test/.test(path))],
      shows: /^(?:no test runs|tests run it|[0-9a-f]{8} )/,
    },
    {
      // These runs are too short to measure anything. They show that the benchmarks still work.
      name: 'long-bench',
      commands: [
        'node bench/main.ts --smoke',
        'node bench/main.ts --smoke --only timeline,planned,partitions,replace',
        'node bench/transactions/main.ts --smoke --only share,latency,kill',
        'node bench/partitions/load.ts --rounds 1 --seconds 0.3 --partitions 20 --idle 20 --segments 300',
        'node bench/broker/flood.ts --smoke',
        'node bench/steady/main.ts --smoke --systems flotilla,kafka,sdk,nats,raft --beside . --only bulk,single,failover',
        'node bench/steady/main.ts --smoke --systems flotilla,sdk --only end-to-end,json-zstd,replay-small,commits,transactions --count --pauses',
        'node bench/neighbours/main.ts --smoke --setups sdk,sdk-floor --stages',
        'node bench/broker/idle-memory.ts --seconds 0.5 --idle 0',
        'node bench/compression/main.ts --systems flotilla --rounds 1 --seconds 0.2 --only random',
        'node bench/sdk/values.ts --rounds 1 --seconds 0.02',
        'node bench/http/pauses.ts',
        'node bench/http/main.ts --seconds 0.5 --rest 0',
        'node bench/http/console.ts --topics 20 --groups 5 --pairs 1 --seconds 1',
        'node bench/connect/main.ts --smoke --systems flotilla',
        'node bench/connect/sinks.ts --seconds 0.3',
        'node bench/connect/mysql.ts --smoke --systems flotilla',
        'node bench/connect/iceberg.ts --smoke --systems flotilla',
        'node bench/connect/resync.ts --smoke',
        'node bench/connect/mirror.ts --records 200000 --rounds 1 --warm-up 0',
        'node bench/links/main.ts --smoke',
        'node bench/balancer/main.ts --smoke',
        'node bench/streams/main.ts --smoke',
        'node bench/tiers/main.ts --smoke',
        'node bench/sql/many.ts --smoke',
        'node bench/sql/main.ts --smoke',
        'node bench/connect/health.ts --smoke',
        'node bench/connect/many.ts --smoke',
        'node bench/queues/main.ts --systems flotilla --jobs 2000 --waiting 2000 --schedules 100 --every 1 --rounds 1 --warm-up 0',
      ],
      needs: [chromium, java, go, python, postgresql, redis, mosquitto, rabbitmq, mongodb, mysql, seaweedfs],
      reads: [...PLUGINS, 'bench/'],
    },
  ],
};

export const STEPS: readonly Step[] = STAGES.flatMap((stage) => stages[stage].map((step) => ({ ...step, stage })));
const FILES = Map.groupBy(TEST_FILES, (path) => stepOf(path)?.name);

/** Returns the step that runs this test file. The unit tests that `npm test` runs have none. */
export function stepOf(path: string): Step | undefined {
  const tier = tierOf(path);
  const ofTier = STEPS.filter(({ tests }) => tests?.tier === tier);
  const matching = ofTier.flatMap((step) =>
    (step.tests?.prefixes ?? []).filter((prefix) => path.startsWith(prefix)).map(({ length }) => ({ step, length })),
  );
  return matching.sort((a, b) => b.length - a.length)[0]?.step;
}

/** Returns the test files that the step runs. */
export function filesOf(step: Step): readonly string[] {
  return FILES.get(step.name) ?? [];
}

/**
 * Returns the steps with these names, in that order. `jepsen` selects `jepsen-log` and its like.
 * @throws if a name selects no step.
 */
export function stepsNamed(names: readonly string[]): Step[] {
  const steps = names.flatMap((name) => {
    const exact = STEPS.filter((step) => step.name === name);
    const selected = exact.length > 0 ? exact : STEPS.filter((step) => step.name.startsWith(`${name}-`));
    if (selected.length === 0) throw new Error(`There is no step '${name}'. The steps are ${STEPS.map((step) => step.name).join(', ')}.`);
    return selected;
  });
  return [...new Set(steps)];
}
