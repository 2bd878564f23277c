/** The kinds of clients, by folder, and whether this machine has what they need. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

export interface Kind {
  readonly folder: 'node' | 'java' | 'python' | 'go' | 'kcat' | 'flink' | 'spark';
  readonly clients: string;
  readonly isHere: boolean;
  /** What must be installed, and how to install it. */
  readonly needs: string;
}

const works = (command: string, ...args: string[]) => spawnSync(command, args, { stdio: 'ignore' }).status === 0;

const hasJava = works('javac', '-version') && works('mvn', '-version');
const hasPython = works('python3', '-m', 'pip', '--version');
const JAVA = 'JDK 17 or later, and Maven (apt-get install default-jdk-headless maven)';
const PYTHON = 'Python with pip (apt-get install python3-pip)';

export const kinds: readonly Kind[] = [
  { folder: 'node', clients: 'clients for Node', isHere: true, needs: '' },
  {
    folder: 'java',
    clients: "Kafka's Java client and tools, Connect, Streams and MirrorMaker",
    isHere: hasJava,
    needs: JAVA,
  },
  { folder: 'python', clients: 'confluent-kafka and kafka-python', isHere: hasPython, needs: PYTHON },
  {
    folder: 'go',
    clients: 'franz-go and sarama',
    // This command fails if the module needs a newer Go.
    isHere: works('go', '-C', join(import.meta.dirname, 'go'), 'list', '-m'),
    needs: 'Go 1.26 or later (https://go.dev/dl; the version in Debian 12 is too old)',
  },
  { folder: 'kcat', clients: 'kcat', isHere: works('kcat', '-V'), needs: 'it (apt-get install kcat)' },
  { folder: 'flink', clients: 'Flink', isHere: hasJava, needs: JAVA },
  { folder: 'spark', clients: 'Spark', isHere: hasJava && hasPython, needs: `${JAVA}, and ${PYTHON}` },
];
