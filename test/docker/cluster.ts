/** Runs the cluster of a compose file in deploy/ with its own ports, names and volumes, and provides common operator actions. */
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { DockerComposeEnvironment } from 'testcontainers';
import { root } from '../../scripts/repository.ts';
import { freePorts } from '../processes.ts';
import { IMAGE, WORKER_IMAGE } from './images.ts';

const MAIN = join(root, 'src/cli/main.ts');
const BROKERS = 5;
export const FOUNDERS = ['flotilla-1', 'flotilla-2', 'flotilla-3'];
export const SECURE_BROKERS = ['secure-1', 'secure-2', 'secure-3'];
const run = promisify(execFile);

type Variables = Readonly<Record<string, string>>;

export class ComposeCluster implements AsyncDisposable {
  readonly bootstrap: string;
  readonly #files: readonly string[];
  readonly #project: string;
  readonly #environment: Variables;
  readonly #plugin = spawnSync('docker', ['compose', 'version']).status === 0;

  private constructor(files: readonly string[], firstPort: number, variables: Variables = {}) {
    this.#files = files;
    const ports = Array.from({ length: BROKERS }, (_, at) => firstPort + at);
    this.bootstrap = ports.map((port) => `127.0.0.1:${port}`).join(',');
    this.#project = `flotilla-test-${process.pid}`;
    const published = Object.fromEntries(ports.map((port, at) => [`FLOTILLA_PORT_${at + 1}`, String(port)]));
    this.#environment = { ...published, FLOTILLA_WORKER_IMAGE: WORKER_IMAGE, ...variables };
  }

  /** Starts the three brokers without the worker. Resolves when they are healthy. */
  static async start(): Promise<ComposeCluster> {
    const cluster = new ComposeCluster(['docker-compose.yaml'], await freePorts(BROKERS));
    try {
      await new DockerComposeEnvironment(join(root, 'deploy'), 'docker-compose.yaml')
        .withProjectName(cluster.#project)
        .withEnvironment({ ...cluster.#environment, FLOTILLA_IMAGE: IMAGE })
        .withClientOptions(cluster.#plugin ? {} : { executable: { standalone: true, executablePath: 'docker-compose' } })
        .withStartupTimeout(240_000)
        .up(FOUNDERS);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** Starts docker-compose.secure.yaml with a plain `up`, as a user would. Resolves when the brokers and the worker are healthy. */
  static startSecure(): Promise<ComposeCluster> {
    return ComposeCluster.#start(['docker-compose.secure.yaml'], [], [...SECURE_BROKERS, 'secure-worker']);
  }

  /** Starts the brokers and the worker of docker-compose.yaml. Resolves when they are healthy. */
  static startWithWorker(workerImage: string): Promise<ComposeCluster> {
    return ComposeCluster.#start(['docker-compose.yaml'], ['worker'], [...FOUNDERS, 'worker'], { FLOTILLA_WORKER_IMAGE: workerImage });
  }

  /** Starts the brokers with docker-compose.store.yaml. Resolves when they are healthy. */
  static startWithStore(variables: Variables): Promise<ComposeCluster> {
    return ComposeCluster.#start(['docker-compose.yaml', 'docker-compose.store.yaml'], FOUNDERS, FOUNDERS, variables);
  }

  static async #start(
    files: readonly string[],
    named: readonly string[],
    awaited: readonly string[],
    variables?: Variables,
  ): Promise<ComposeCluster> {
    const cluster = new ComposeCluster(files, await freePorts(BROKERS), variables);
    try {
      await cluster.compose(['up', '--detach', ...named]);
      await cluster.untilHealthy(awaited);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  get network(): string {
    return `${this.#project}_default`;
  }

  /** Runs `docker compose`, or docker-compose 1.29, with these arguments. Returns its stdout. */
  async compose(args: readonly string[], image = IMAGE): Promise<string> {
    const [file, ...first] = this.#plugin ? ['docker', 'compose'] : ['docker-compose'];
    const files = this.#files.flatMap((name) => ['--file', `deploy/${name}`]);
    const all = [...first, '--project-name', this.#project, ...files, '--profile', 'five', ...args];
    const { stdout } = await run(file as string, all, { cwd: root, env: { ...process.env, ...this.#environment, FLOTILLA_IMAGE: image } });
    return stdout.trim();
  }

  /** Runs the CLI on the host. */
  async flotilla(...args: string[]): Promise<string> {
    const { stdout } = await run(process.execPath, [MAIN, ...args], { env: { ...process.env, FLOTILLA_BOOTSTRAP: this.bootstrap } });
    return stdout;
  }

  /** Creates the services, or recreates them from another image. Resolves when they are healthy. */
  async up(services: readonly string[], image = IMAGE): Promise<void> {
    await this.compose(['up', '--detach', '--no-deps', ...services], image);
    await this.untilHealthy(services);
  }

  async untilHealthy(services: readonly string[]): Promise<void> {
    const ids = (await this.compose(['ps', '--quiet', ...services])).split('\n');
    const states = async () => (await run('docker', ['inspect', '--format', '{{.State.Health.Status}}', ...ids])).stdout.trim().split('\n');
    while ((await states()).some((state) => state !== 'healthy')) await setTimeout(250);
  }

  /** Resolves when every broker is ready and every replica is in sync. */
  async healthy(): Promise<void> {
    await this.flotilla('cluster', 'health', '--wait', '--timeout', '240');
  }

  imageOf(service: string): Promise<string> {
    return this.#inspect(service, '{{.Config.Image}}');
  }

  async #inspect(service: string, format: string): Promise<string> {
    const id = await this.compose(['ps', '--quiet', service]);
    return (await run('docker', ['inspect', '--format', format, id])).stdout.trim();
  }

  /** Kills the container with SIGKILL, and removes it and its data. */
  async lose(id: number): Promise<void> {
    await this.compose(['kill', `flotilla-${id}`]);
    await this.compose(['rm', '--force', `flotilla-${id}`]);
    await run('docker', ['volume', 'rm', `${this.#project}_data-${id}`]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.compose(['down', '--volumes', '--timeout', '0']);
  }
}
