/** The kinds of clients, by their folders, and whether this machine has what they need. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

export interface Kind {
  readonly folder: 'node' | 'java' | 'python' | 'go' | 'kcat';
  readonly clients: string;
  readonly isHere: boolean;
  /** What there has to be, and how to install it. */
  readonly needs: string;
}

const works = (command: string, ...args: string[]) => spawnSync(command, args, { stdio: 'ignore' }).status === 0;

export const kinds: readonly Kind[] = [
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
    isHere: works('go', '-C', join(import.meta.dirname, 'go'), 'list', '-m'),
    needs: 'Go from 1.26 on (https://go.dev/dl; that of Debian 12 is too old)',
  },
  { folder: 'kcat', clients: 'kcat', isHere: works('kcat', '-V'), needs: 'it (apt-get install kcat)' },
];
