/** The clients under test, each as the application of `applications/contract.ts`. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildGo } from '../go/build.ts';
import { javaCommand, KAFKA_VERSION } from '../java/jvm.ts';
import { pythonEnvironment } from '../python/packages.ts';

const kindOf = {
  java: 'java',
  'confluent-kafka': 'python',
  'kafka-python': 'python',
  'franz-go': 'go',
  sarama: 'go',
  kcat: 'kcat',
  kafkajs: 'node',
  platformatic: 'node',
  sdk: 'node',
} as const;

export type ClientName = keyof typeof kindOf;

export type Program = ClientName | 'throttled java';

export const clients = Object.keys(kindOf) as ClientName[];

const run = promisify(execFile);
const source = (file: string) => join(import.meta.dirname, 'applications', file);

/**
 * Installs and compiles what the clients need, and puts the programs in `directory`. Resolves with a function that returns each program's
 * command.
 */
export async function prepareClients(directory: string, wanted: readonly ClientName[]): Promise<(program: Program) => string[]> {
  const needs = (kind: (typeof kindOf)[ClientName]) => wanted.some((client) => kindOf[client] === kind);
  const [java, python, go] = await Promise.all([
    needs('java') ? prepareJava(directory) : [],
    needs('python') ? preparePython() : [],
    needs('go') ? prepareGo(directory) : [],
  ]);
  return (client) => {
    if (client === 'java') return [...java, 'Application'];
    if (client === 'throttled java') return [...java, 'Throttled'];
    if (kindOf[client] === 'go') return [...go, `client=${client}`];
    if (kindOf[client] === 'python') return [...python, source(`with_${client.replace('-', '_')}.py`)];
    return [process.execPath, source(`${client}.ts`)];
  };
}

async function prepareJava(directory: string): Promise<string[]> {
  // The client jar alone lacks the JSON library that it needs to read tokens.
  const command = await javaCommand(KAFKA_VERSION, 'tools');
  const jars = command.pop() ?? '';
  await run('javac', [
    '-J-XX:TieredStopAtLevel=1',
    '-proc:none',
    '-cp',
    jars,
    '-d',
    directory,
    source('Application.java'),
    source('Throttled.java'),
  ]);
  return [...command, `${directory}:${jars}`];
}

async function preparePython(): Promise<string[]> {
  return ['env', ...Object.entries(await pythonEnvironment()).map((pair) => pair.join('=')), 'python3'];
}

async function prepareGo(directory: string): Promise<string[]> {
  await buildGo(directory, ['./secure']);
  return [join(directory, 'secure')];
}
