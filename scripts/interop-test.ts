/**
 * `npm run test:interop [-- --quick] [-- PART-OF-A-PATH …]` runs unmodified Kafka clients and tools against a cluster of real processes. If
 * a language is missing, it reports what it skips and what to install.
 *
 * - `--quick` runs one case of each kind, which takes a few minutes once everything is installed. It skips the tests that need a real
 *   Kafka, Flink, Spark, the schema registry clients, and Node, which `npm test` covers.
 * - `node`, `java`, `java/tools`, `python`, `go`, `kcat`, `flink`, `spark`, `security` or `schemas` selects the tests under that path.
 * - `KAFKA_BOOTSTRAP=host:port` uses another cluster, such as Apache Kafka. A test that also fails there does not show a bug in Flotilla.
 *   The security tests and `java/methods` always start their own clusters.
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { kinds } from '../test/interop/kinds.ts';
import { root, SKIPPED, tool } from './steps.ts';

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean', default: false } }, allowPositionals: true });
const NOT_QUICK = ['node', 'schemas', 'flink', 'spark'];
const isWanted = (folder: string) =>
  positionals.length === 0 ? !(values.quick && NOT_QUICK.includes(folder)) : positionals.some((part) => part.startsWith(folder));
// The security tests use every kind of client that is installed.
const isUsedBySecurity = (folder: string) => isWanted('security') && !['flink', 'spark'].includes(folder);
for (const { folder, clients, isHere, needs } of kinds)
  if (!isHere && (isWanted(folder) || isUsedBySecurity(folder) || (folder === 'python' && isWanted('schemas'))))
    console.log(`${SKIPPED}${clients}: install ${needs}`);
const here = [...kinds.filter(({ isHere }) => isHere).map(({ folder }) => folder), 'security', 'schemas'].filter(isWanted);
const files = positionals.length === 0 ? here : positionals.filter((part) => here.some((folder) => part.startsWith(folder)));
if (files.length > 0) {
  const [node, ...vitest] = tool('vitest', 'vitest');
  const args = [...vitest, 'run', '--config', 'test/interop/vitest.config.ts', ...files.map((part) => `test/interop/${part}`)];
  if (values.quick && here.includes('java')) {
    console.log(`${SKIPPED}MirrorMaker, which is slow: npm run test:interop -- java/mirror`);
    args.push('--exclude', 'test/interop/java/mirror.long.ts');
    console.log(`${SKIPPED}Flink and Spark, which are large downloads: npm run test:interop -- flink spark`);
    console.log(`${SKIPPED}The comparison of Java's methods with Kafka: npm run test:interop -- java/methods`);
    args.push('--exclude', 'test/interop/java/methods/methods.long.ts');
    console.log(`${SKIPPED}Kafka's tools for users, ACLs, quotas and tokens: npm run test:interop -- java/security-tools`);
    args.push('--exclude', 'test/interop/java/security-tools.long.ts');
    console.log(`${SKIPPED}Transactions while brokers are killed: npm run test:interop -- java/transactions`);
    args.push('--exclude', 'test/interop/java/transactions.long.ts');
  }
  const env = { ...process.env, ...(values.quick && { INTEROP_QUICK: '1' }) };
  process.exitCode = spawnSync(node as string, args, { cwd: root, stdio: 'inherit', env }).status ?? 1;
}
