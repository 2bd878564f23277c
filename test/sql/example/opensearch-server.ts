/** A real OpenSearch server in a temporary directory, on 127.0.0.1. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findOwner } from '../../connectors/postgresql-server.ts';
import { TemporaryDirectory, until } from '../../processes.ts';

/** `.ci/install --all` puts it there. */
export const OPENSEARCH_HOME = process.env['OPENSEARCH_HOME'] ?? '/opt/opensearch';

/** OpenSearch needs its agent. The other options make it start sooner. */
const JVM_OPTIONS = [`-javaagent:${OPENSEARCH_HOME}/agent/opensearch-agent.jar`, '-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

export class OpenSearchServer implements AsyncDisposable {
  readonly url: string;
  readonly #directory = new TemporaryDirectory();
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;
  #log = '';

  /** Starts it. It also uses the next port. */
  constructor(port: number) {
    const directory = this.#directory;
    const settings = {
      'discovery.type': 'single-node',
      'network.host': '127.0.0.1',
      'http.port': port,
      'transport.port': port + 1,
      'path.data': directory.join('data'),
      'path.logs': directory.join('logs'),
      'cluster.routing.allocation.disk.threshold_enabled': false,
    };
    mkdirSync(directory.join('config'));
    cpSync(join(OPENSEARCH_HOME, 'config/log4j2.properties'), directory.join('config/log4j2.properties'));
    writeFileSync(directory.join('config/opensearch.yml'), JSON.stringify(settings));
    writeFileSync(directory.join('config/jvm.options'), JVM_OPTIONS.join('\n'));
    const owner = findOwner();
    if (owner) execFileSync('chown', ['-R', `${owner.uid}:${owner.gid}`, directory.path]);
    const places = { OPENSEARCH_PATH_CONF: directory.join('config'), OPENSEARCH_TMPDIR: directory.path };
    const env = { PATH: process.env['PATH'], JAVA_HOME: javaHome(), ...places };
    this.url = `http://127.0.0.1:${port}`;
    this.#process = spawn(join(OPENSEARCH_HOME, 'bin/opensearch'), { cwd: directory.path, env, ...owner });
    for (const stream of [this.#process.stdout, this.#process.stderr]) stream?.on('data', (text) => (this.#log += text));
    this.#ended = once(this.#process, 'close');
  }

  async ready(): Promise<void> {
    const isReady = () => / started$/m.test(this.#log);
    await until(() => isReady() || this.#process.exitCode !== null || this.#process.signalCode !== null);
    if (!isReady()) throw new Error(`OpenSearch did not start:\n${this.#log}`);
  }

  /** Returns the documents of an index by their ids, or none if the index is missing. */
  async documents<Document>(index: string): Promise<Record<string, Document>> {
    await (await fetch(`${this.url}/${index}/_refresh`, { method: 'POST' })).text();
    const found = await (await fetch(`${this.url}/${index}/_search?size=10000`)).json();
    const { hits } = found as { hits?: { hits: { _id: string; _source: Document }[] } };
    return Object.fromEntries(hits?.hits.map(({ _id, _source }) => [_id, _source]) ?? []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#ended;
    this.#directory[Symbol.dispose]();
  }
}

/** OpenSearch does not look for Java on the PATH. */
function javaHome(): string | undefined {
  const { stderr } = spawnSync('java', ['-XshowSettings:properties', '-version'], { encoding: 'utf8' });
  return /java\.home = (.*)/.exec(stderr)?.[1];
}
