/** Fetches Kafka's jars from Maven Central, and builds the commands that run them. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from '../cache.ts';
import { Running } from '../running.ts';

/** The release of the tools, Connect, MirrorMaker and Streams. */
export const KAFKA_VERSION = '4.3.1';

/** Only the client of a release, or everything in Kafka's archive. */
type Kind = 'client' | 'tools';

/** Most of these processes run for a second, next to brokers, so a quick start matters more than speed. */
const QUICK_START = ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'] as const;
export const JAVA = ['java', '-Xmx512m', ...QUICK_START, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'] as const;

function fetchJars(name: string, pom: string, options: readonly string[]): Promise<string> {
  const maven = [
    'env',
    `MAVEN_OPTS=${QUICK_START.join(' ')} ${process.env['MAVEN_OPTS'] ?? ''}`,
    'mvn',
    '-q',
    '-B',
    '-ntp',
    '-f',
    pom,
    ...options,
  ];
  return cached(name, (directory) => [
    ...maven,
    'dependency:copy-dependencies',
    '-DincludeScope=runtime',
    `-DoutputDirectory=${directory}`,
  ]);
}

/** Returns the directory with the jars that a pom names. `options` are Maven's. */
export function jarsOf(pom: string, ...options: string[]): Promise<string> {
  const version = createHash('sha256').update(readFileSync(pom)).update(options.join(' ')).digest('hex').slice(0, 12);
  return fetchJars(`jars-${version}`, pom, options);
}

/** Returns the directory with the jars of a release of Kafka. */
export function kafkaJars(version: string, kind: Kind): Promise<string> {
  const profile = kind === 'tools' ? ['-P', 'tools'] : [];
  return fetchJars(`kafka-${version}-${kind}`, join(import.meta.dirname, 'pom.xml'), [...profile, `-Dkafka.version=${version}`]);
}

/** Returns the command that runs a class or a source file with the jars of a release. */
export async function javaCommand(version: string, kind: Kind, ...args: string[]): Promise<string[]> {
  return [...JAVA, '-cp', join(await kafkaJars(version, kind), '*'), ...args];
}

/** Compiles the Java files of a folder, with a directory of jars, into `classes`. */
export async function compile(folder: string, jars: string, classes: string): Promise<void> {
  const sources = readdirSync(folder).filter((name) => name.endsWith('.java'));
  const options = ['-J-XX:TieredStopAtLevel=1', '-proc:none', '-cp', join(jars, '*'), '-d', classes];
  const { code, err } = await new Running('javac', [...options, ...sources.map((name) => join(folder, name))]).finished;
  if (code !== 0) throw new Error(`javac: exit ${code}: ${err}`);
}
