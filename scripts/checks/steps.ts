/** Every step of the checks. `npm run check`, CI and `npm run test:all` each run one more stage of this list. */
import { SEED } from '../../test/seeds.ts';
import { type Tier, tierOf } from './tiers.ts';
import { TOOLS, type Tool } from './tools.ts';

export const STAGES = ['quick', 'ci', 'long'] as const;
export type Stage = (typeof STAGES)[number];

export interface Step {
  readonly name: string;
  readonly stage: Stage;
  /** The step runs the test files of this tier whose path begins with `prefix`, except those of a step with a longer prefix. */
  readonly tests?: { readonly tier: Tier; readonly prefix: string; readonly isSerial?: boolean };
  /** Commands to run in turn, split at spaces. The first word is `node`, `biome`, `buf` or `tsc`. */
  readonly commands?: readonly string[];
  readonly needs?: readonly Tool[];
  /** A CPU-bound step runs at a low priority, beside the steps that mostly wait for processes. */
  readonly isCpuBound?: boolean;
  /** What it reads besides the sources and the tests' support code. A change to anything else does not make it due again. */
  readonly reads?: readonly ('docs' | 'bench' | 'tests')[];
  /** Matches the output lines to show even if the step passes, besides those that begin with `ran: `. */
  readonly shows?: RegExp;
}

const { cc, cxx, java, python, go, kcat, chromium, nginx, haproxy, caddy, systemd, helm, mount, namespaces, docker, kubernetes } = TOOLS;
const { postgresql, opensearch, search, ksqldbCases, redis, mosquitto, rabbitmq, mongodb, moto, seaweedfs, mysql, mariadb } = TOOLS;
const CLIENTS = [java, python, go, kcat];
const SIM = 'node test/sim/main.ts';
const JEPSEN = 'node test/jepsen-lite/main.ts';
const e2e = (prefix: string) => ({ tier: 'e2e', prefix }) as const;
const long = (prefix: string) => ({ tier: 'long', prefix }) as const;
const jepsen = (workload: string, seconds: number) => ({
  name: `jepsen-${workload}`,
  commands: [`${JEPSEN} --workload ${workload} --nemesis all --seconds ${seconds} --seed ${SEED}`],
  needs: [cc, namespaces],
  shows: /^left out: /,
});

const stages: Record<Stage, readonly Omit<Step, 'stage'>[]> = {
  quick: [
    { name: 'lint', commands: ['biome check .', 'buf lint'], isCpuBound: true, reads: ['bench', 'tests'] },
    {
      name: 'types',
      commands: ['tsc -p tsconfig.json', 'tsc -p tsconfig.pure.json', 'tsc -p tsconfig.console.json'],
      isCpuBound: true,
      reads: ['bench', 'tests'],
    },
    { name: 'test', commands: ['node scripts/test.ts'], reads: ['docs', 'bench', 'tests'] },
  ],
  ci: [
    { name: 'sim', tests: { tier: 'sim', prefix: '' }, reads: ['docs'] },
    // SEED changes with each commit. The runs that start from a small number always run the same seeds.
    {
      name: 'seeds-raft',
      commands: [`${SIM} --core --seeds 1000 --from 1`, `${SIM} --core --seeds 1000 --from ${SEED}`],
      isCpuBound: true,
    },
    { name: 'seeds-broker', commands: [`${SIM} --seeds 10 --from 1`, `${SIM} --seeds 8 --from ${SEED}`], isCpuBound: true },
    // Only a quarter of the other seeds draw transactions.
    { name: 'seeds-transactions', commands: [`${SIM} --seeds 3 --from 7 --transactions on --safety 15000`], isCpuBound: true },
    { name: 'e2e', tests: e2e(''), reads: ['docs'] },
    { name: 'mutations', tests: e2e('test/mutants/'), reads: ['tests'] },
    { name: 'operations', tests: e2e('test/operations/') },
    // The brokers of concurrent tests would slow each other down, and these tests tell slow disks from healthy ones.
    { name: 'faults', tests: { ...e2e('test/faults/'), isSerial: true }, needs: [cc, mount] },
    jepsen('log', 45),
    jepsen('txn', 35),
    jepsen('process', 35),
    { name: 'kill-all', commands: [`node test/jepsen-lite/kill-all.ts --kills 3 --seed ${SEED}`] },
    { name: 'upgrade', commands: ['node test/upgrade/main.ts'] },
    { name: 'interop', tests: e2e('test/interop/'), needs: CLIENTS },
    { name: 'worker', tests: e2e('test/worker/') },
    { name: 'connectors', tests: e2e('test/connectors/'), needs: [postgresql] },
    { name: 'sql', tests: e2e('test/sql/'), needs: [postgresql] },
    { name: 'shop', tests: e2e('test/sql/example/'), needs: [postgresql, java, opensearch] },
    { name: 'languages', tests: e2e('test/languages/'), needs: [python, go] },
    { name: 'console', tests: e2e('test/console/'), needs: [chromium], reads: ['docs'] },
    { name: 'proxies', tests: e2e('test/proxies/'), needs: [nginx, haproxy, caddy, chromium] },
    { name: 'deploy', tests: e2e('test/deploy/'), commands: ['node scripts/kubernetes.ts --check'], needs: [systemd, helm] },
    { name: 'docker', tests: { ...e2e('test/docker/'), isSerial: true }, needs: [docker] },
    { name: 'install', commands: ['node scripts/install-test.ts'] },
    { name: 'package', commands: ['node scripts/package-test.ts'], reads: ['docs'] },
    { name: 'reference', commands: ['node scripts/reference.ts'] },
  ],
  long: [
    { name: 'long-seeds', commands: [`${SIM} --seeds 12 --from ${SEED + 8}`], isCpuBound: true },
    { name: 'long-model', commands: ['node test/model/main.ts --minutes 0.08'], isCpuBound: true },
    {
      name: 'long-jepsen',
      commands: [
        // Only five brokers can form a ring, and lose two of their number.
        ...['ring --seconds 15', 'all --seconds 60'].map((faults) => `${JEPSEN} --brokers 5 --nemesis ${faults} --seed ${SEED}`),
        ...['connect', 'streams', 'queue'].map((workload) => `${JEPSEN} --workload ${workload} --nemesis all --seconds 70 --seed ${SEED}`),
      ],
      needs: [cc, namespaces],
      shows: /^left out: /,
    },
    { name: 'long-tests', tests: long(''), needs: [...CLIENTS, cxx] },
    { name: 'long-java', tests: long('test/interop/java/'), needs: CLIENTS, reads: ['docs'] },
    { name: 'long-security', tests: long('test/interop/security/'), needs: CLIENTS },
    { name: 'long-flink', tests: long('test/interop/flink/'), needs: [java] },
    { name: 'long-spark', tests: long('test/interop/spark/'), needs: [java, python] },
    { name: 'long-streams', tests: long('test/streams/'), needs: [java] },
    { name: 'long-ksqldb', tests: long('test/sql/ksqldb/'), needs: [ksqldbCases] },
    { name: 'long-console', tests: long('test/console/'), needs: [chromium], reads: ['docs'] },
    { name: 'long-worker', tests: long('test/worker/') },
    { name: 'long-connectors', tests: long('test/connectors/'), needs: [java, postgresql] },
    { name: 'long-search', tests: long('test/connectors/elasticsearch/'), needs: [search] },
    { name: 'long-redis', tests: long('test/connectors/redis/'), needs: [redis], reads: ['docs'] },
    { name: 'long-mqtt', tests: long('test/connectors/mqtt/'), needs: [mosquitto], reads: ['docs'] },
    { name: 'long-rabbitmq', tests: long('test/connectors/rabbitmq/'), needs: [rabbitmq], reads: ['docs'] },
    { name: 'long-mongodb', tests: long('test/connectors/mongodb/'), needs: [mongodb, java], reads: ['docs'] },
    { name: 'long-sqs', tests: long('test/connectors/sqs/'), needs: [moto], reads: ['docs'] },
    { name: 'long-s3', tests: long('test/connectors/s3/'), needs: [seaweedfs, python], reads: ['docs'] },
    { name: 'long-hdfs', tests: long('test/connectors/hdfs/'), needs: [java], reads: ['docs'] },
    { name: 'long-mysql', tests: long('test/connectors/mysql/'), needs: [mysql, mariadb], reads: ['docs'] },
    { name: 'long-kafka', tests: long('test/connectors/kafka/'), needs: [java], reads: ['docs'] },
    { name: 'long-snowflake', tests: long('test/connectors/snowflake/'), reads: ['docs'] },
    { name: 'long-salesforce', tests: long('test/connectors/salesforce/'), reads: ['docs'] },
    { name: 'long-docker', tests: long('test/docker/'), needs: [docker], reads: ['docs'] },
    { name: 'long-install', commands: ['node scripts/install-test.ts --container'], needs: [docker] },
    { name: 'long-kubernetes', tests: long('test/kubernetes/'), needs: [helm, kubernetes] },
    {
      name: 'long-mutants',
      commands: ['node test/mutants/main.ts --smoke', 'node test/mutants/generated/main.ts --changed --sample 200 --minutes 2'],
      reads: ['tests'],
      shows: /^(?:no test runs|tests run it|[0-9a-f]{8} )/,
    },
    {
      // These runs are too short to measure anything. They show that the benchmarks still work.
      name: 'long-bench',
      commands: [
        'node bench/main.ts --smoke',
        'node bench/main.ts --smoke --only timeline,planned,partitions,replace',
        'node bench/cost.ts --beside . --pairs 1 --megabytes 1 --records 20',
        'node bench/transactions.ts --smoke --only share,latency,kill',
        'node bench/load.ts --rounds 1 --seconds 0.3 --partitions 20 --idle 20 --segments 300',
        'node bench/flood.ts --smoke',
        'node bench/steady.ts --systems flotilla,sdk,minimal --only bulk,end-to-end --count --pauses --rounds 1 --seconds 1 --warm-up 0',
        'node bench/steady.ts --systems raft --only defaults,services --rounds 1 --seconds 1 --warm-up 0',
        'node bench/compression.ts --rounds 1 --seconds 0.2 --only random',
        'node bench/values.ts --rounds 1 --seconds 0.02',
        'node bench/pauses.ts',
        'node bench/http.ts --seconds 0.5 --rest 0',
        'node bench/console.ts --topics 20 --groups 5 --pairs 1 --seconds 1',
        'node bench/connect.ts --smoke',
        'node bench/sinks.ts --seconds 0.3',
        'node bench/mirror.ts --records 200000 --rounds 1 --warm-up 0',
        'node bench/streams.ts --smoke',
        'node bench/sql.ts --smoke',
        'node bench/queues.ts --systems flotilla --jobs 2000 --waiting 2000 --rounds 1 --warm-up 0',
      ],
      needs: [chromium, java, postgresql, redis, mosquitto, rabbitmq, mongodb, mysql, seaweedfs],
      reads: ['bench'],
    },
  ],
};

export const STEPS: readonly Step[] = STAGES.flatMap((stage) => stages[stage].map((step) => ({ ...step, stage })));

/** Returns the step that runs this test file. Unit tests have none, because `npm test` runs them. */
export function stepOf(path: string): Step | undefined {
  const matching = STEPS.filter(({ tests }) => tests !== undefined && tests.tier === tierOf(path) && path.startsWith(tests.prefix));
  return matching.sort((a, b) => (b.tests?.prefix.length ?? 0) - (a.tests?.prefix.length ?? 0))[0];
}

/**
 * Returns the steps with these names. `jepsen` also selects `jepsen-log` and its like.
 * @throws if a name selects no step.
 */
export function stepsNamed(names: readonly string[]): Step[] {
  const selects = (name: string, step: Step) => step.name === name || step.name.startsWith(`${name}-`);
  const unknown = names.find((name) => !STEPS.some((step) => selects(name, step)));
  if (unknown !== undefined) throw new Error(`There is no step '${unknown}'. The steps are ${STEPS.map(({ name }) => name).join(', ')}.`);
  return STEPS.filter((step) => names.some((name) => selects(name, step)));
}

/** Whether a change to this file can change the step's result. */
export function dependsOn(step: Step, path: string): boolean {
  const reads = step.reads ?? [];
  // Helm renders every file among a chart's templates.
  if ((path.endsWith('.md') && !path.includes('/templates/')) || path.startsWith('docs/')) return reads.includes('docs');
  if (path.startsWith('bench/')) return reads.includes('bench');
  if (path.startsWith('test/mutants/') || path.endsWith('/ledger.ndjson')) return reads.includes('tests');
  if (tierOf(path) !== undefined) return reads.includes('tests') || stepOf(path) === step;
  return true;
}
