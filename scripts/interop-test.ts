/**
 * `npm run test:interop [-- --quick] [-- PART-OF-A-PATH …]`: people's Kafka clients and tools, unmodified, against a cluster of real processes. Says what is left
 * out where a language is missing, and what to install.
 *
 * - `--quick`: one case of each kind, in a few minutes once all is installed. It leaves out MirrorMaker, between two clusters, the clients of the schema registry, and Node, which `npm test` has.
 * - `node`, `java`, `java/tools`, `python`, `go`, `kcat`, `security`, `schemas`: only the tests whose path has one of these parts.
 * - `KAFKA_BOOTSTRAP=host:port` tries another cluster, such as a real Kafka: what fails there too is not our broker's. The tests of security start their own.
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { kinds } from '../test/interop/kinds.ts';
import { root, SKIPPED, tool } from './steps.ts';

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean', default: false } }, allowPositionals: true });
const isWanted = (folder: string) =>
  positionals.length === 0 ? !(values.quick && ['node', 'schemas'].includes(folder)) : positionals.some((part) => part.startsWith(folder));
// The tests of security use the clients of every kind that is here.
for (const { folder, clients, isHere, needs } of kinds)
  if (!isHere && (isWanted(folder) || isWanted('security') || (folder === 'python' && isWanted('schemas'))))
    console.log(`${SKIPPED}${clients}: install ${needs}`);
const here = [...kinds.filter(({ isHere }) => isHere).map(({ folder }) => folder), 'security', 'schemas'].filter(isWanted);
const files = positionals.length === 0 ? here : positionals.filter((part) => here.some((folder) => part.startsWith(folder)));
if (files.length > 0) {
  const [node, ...vitest] = tool('vitest', 'vitest');
  const args = [...vitest, 'run', '--config', 'test/interop/vitest.config.ts', ...files.map((part) => `test/interop/${part}`)];
  if (values.quick && here.includes('java')) {
    console.log(`${SKIPPED}MirrorMaker, which takes long: npm run test:interop -- java/mirror`);
    args.push('--exclude', 'test/interop/java/mirror.long.ts');
    console.log(`${SKIPPED}Kafka's tools for users, ACLs, quotas and tokens: npm run test:interop -- java/security-tools`);
    args.push('--exclude', 'test/interop/java/security-tools.long.ts');
    console.log(`${SKIPPED}Transactions while brokers are killed: npm run test:interop -- java/transactions`);
    args.push('--exclude', 'test/interop/java/transactions.long.ts');
  }
  const env = { ...process.env, ...(values.quick && { INTEROP_QUICK: '1' }) };
  process.exitCode = spawnSync(node as string, args, { cwd: root, stdio: 'inherit', env }).status ?? 1;
}
