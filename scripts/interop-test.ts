/**
 * `npm run test:interop [-- --quick] [-- PART-OF-A-PATH …]`: people's Kafka clients and tools, unmodified, against a cluster of real processes. Says what is left
 * out where a language is missing, and what to install.
 *
 * - `--quick`: one case of each kind, in a few minutes once all is installed. It leaves out MirrorMaker, between two clusters, and Node, which `npm test` has.
 * - `node`, `java`, `java/tools`, `python`, `go`, `kcat`: only the tests whose path has one of these parts.
 * - `KAFKA_BOOTSTRAP=host:port` tries another cluster, such as a real Kafka: what fails there too is not our broker's.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root, SKIPPED, tool } from './steps.ts';

interface Kind {
  readonly folder: string;
  readonly clients: string;
  readonly isHere: boolean;
  /** What there has to be, and how to install it. */
  readonly needs: string;
}

const tests = join(root, 'test/interop');
const works = (command: string, ...args: string[]) => spawnSync(command, args, { stdio: 'ignore' }).status === 0;
const kinds: readonly Kind[] = [
  { folder: 'node', clients: 'clients for Node', isHere: true, needs: '' },
  {
    folder: 'java',
    clients: "Kafka's Java client and tools, Connect, Streams and MirrorMaker",
    isHere: works('javac', '-version') && works('mvn', '-version'),
    needs: 'a JDK from 17 on, and Maven (apt-get install default-jdk-headless maven)',
  },
  {
    folder: 'python',
    clients: 'confluent-kafka and kafka-python',
    isHere: works('python3', '-m', 'pip', '--version'),
    needs: 'Python with pip (apt-get install python3-pip)',
  },
  {
    folder: 'go',
    clients: 'franz-go and sarama',
    // It refuses a module that asks for a newer Go.
    isHere: works('go', '-C', join(tests, 'go'), 'list', '-m'),
    needs: 'Go from 1.26 on (https://go.dev/dl; that of Debian 12 is too old)',
  },
  { folder: 'kcat', clients: 'kcat', isHere: works('kcat', '-V'), needs: 'it (apt-get install kcat)' },
];

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean', default: false } }, allowPositionals: true });
const wanted = kinds.filter(({ folder }) =>
  positionals.length === 0 ? !(values.quick && folder === 'node') : positionals.some((part) => part.startsWith(folder)),
);
for (const { clients, isHere, needs } of wanted) if (!isHere) console.log(`${SKIPPED}${clients}: install ${needs}`);
const here = wanted.filter(({ isHere }) => isHere).map(({ folder }) => folder);
const files = positionals.length === 0 ? here : positionals.filter((part) => here.some((folder) => part.startsWith(folder)));
if (files.length > 0) {
  const [node, ...vitest] = tool('vitest', 'vitest');
  const args = [...vitest, 'run', '--config', 'test/interop/vitest.config.ts', ...files.map((part) => `test/interop/${part}`)];
  if (values.quick && here.includes('java')) {
    console.log(`${SKIPPED}MirrorMaker, which takes long: npm run test:interop -- java/mirror`);
    args.push('--exclude', 'test/interop/java/mirror.long.ts');
    console.log(`${SKIPPED}Kafka's tools for users, ACLs, quotas and tokens: npm run test:interop -- java/security-tools`);
    args.push('--exclude', 'test/interop/java/security-tools.long.ts');
  }
  const env = { ...process.env, ...(values.quick && { INTEROP_QUICK: '1' }) };
  process.exitCode = spawnSync(node as string, args, { cwd: root, stdio: 'inherit', env }).status ?? 1;
}
