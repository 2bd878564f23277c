/** With `TEST_SERVERS=docker`, the tests run other systems' servers in containers, so that those need not be installed. */
import { type ChildProcessWithoutNullStreams, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { userInfo } from 'node:os';
import { promisify } from 'node:util';
import type { StartedTestContainer } from 'testcontainers';

export type Variables = Readonly<Record<string, string>>;

/** The account that runs a server. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export const USES_CONTAINERS = process.env['TEST_SERVERS'] === 'docker';

/** The programs that the tests take from each image. Keep the versions close to those of `.ci/install --all`. */
const PROGRAMS_BY_IMAGE: Readonly<Record<string, readonly string[]>> = {
  'chrislusf/seaweedfs:4.18': ['weed'],
  'eclipse-mosquitto:2.0.20': ['mosquitto', 'mosquitto_passwd'],
  'mariadb:10.11': ['mariadbd', 'mariadb-install-db'],
  'mongo:8.0': ['mongod'],
  'motoserver/moto:5.2.7': ['moto_server'],
  'mysql:9.6': ['mysqld'],
  'rabbitmq:4.2': ['rabbitmq-server', 'epmd'],
  'redis:8.8': ['redis-server'],
};

/** A container that a killed test run leaves behind stops after this time. */
const MAX_LIFETIME_SECONDS = 6 * 3_600;
const PID_FILE = '/tmp/test-server.pid';

/** Returns the image that has this program, or undefined if the machine's own program is to run. */
export function imageFor(program: string): string | undefined {
  if (!USES_CONTAINERS) return undefined;
  return Object.keys(PROGRAMS_BY_IMAGE).find((image) => PROGRAMS_BY_IMAGE[image]?.includes(program));
}

/**
 * An idle container in which a test runs a server's programs, one server at a time. It shares the machine's network, and has the server's
 * directory at the same path. The programs therefore take the same arguments as installed ones, and keep their ports and data when a test
 * kills and restarts them.
 */
export class ServerContainer implements AsyncDisposable {
  readonly #container: StartedTestContainer;
  readonly #removeAtExit = () => void spawnSync('docker', ['rm', '--force', '--volumes', this.#container.getId()]);

  private constructor(container: StartedTestContainer) {
    this.#container = container;
    process.once('exit', this.#removeAtExit);
  }

  /** Pulls the image if it is missing. `owner` must own the directory. Default: the user of this process. */
  static async start(image: string, directory: string, { uid, gid }: Owner = userInfo()): Promise<ServerContainer> {
    // Imported here, because most runs use no container and the library is slow to load.
    const { GenericContainer, Wait } = await import('testcontainers');
    const container = await new GenericContainer(image)
      .withEntrypoint(['sleep'])
      .withCommand([String(MAX_LIFETIME_SECONDS)])
      .withNetworkMode('host')
      .withBindMounts([{ source: directory, target: directory }])
      .withWorkingDir(directory)
      .withUser(`${uid}:${gid}`)
      .withWaitStrategy(Wait.forSuccessfulCommand('true'))
      .start();
    // PostgreSQL refuses to run as a user id that has no name.
    const addUser = `grep -q '^[^:]*:[^:]*:${uid}:' /etc/passwd || echo 'tester:x:${uid}:${gid}::/tmp:/bin/sh' >> /etc/passwd`;
    await container.exec(['sh', '-c', addUser], { user: '0' });
    return new ServerContainer(container);
  }

  /** Starts the server. The returned process has the server's output, and exits with it. Send signals with {@link signal}. */
  spawn(command: readonly string[], variables: Variables): ChildProcessWithoutNullStreams {
    return spawn('docker', this.#execArguments(['sh', '-c', `echo $$ > ${PID_FILE} && exec "$@"`, 'sh', ...command], variables));
  }

  /** Runs a program to its end. Rejects if it fails. */
  async run(command: readonly string[], variables: Variables): Promise<void> {
    await promisify(execFile)('docker', this.#execArguments(command, variables));
  }

  /** Runs a program to its end, and returns its output. */
  runSync(command: readonly string[], variables: Variables, input: string): string {
    return execFileSync('docker', this.#execArguments(command, variables), { input, encoding: 'utf8' });
  }

  /** Signals the server's process group. Docker does not pass on signals that are sent to the process of {@link spawn}. */
  signal(signal: NodeJS.Signals): void {
    // The server may have exited already, so a failure is ignored.
    spawnSync('docker', this.#execArguments(['sh', '-c', `kill -${signal.replace('SIG', '')} -$(cat ${PID_FILE})`], {}));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    process.off('exit', this.#removeAtExit);
    await this.#container.stop({ timeout: 0 });
  }

  #execArguments(command: readonly string[], variables: Variables): string[] {
    const options = Object.entries(variables).map(([name, value]) => `--env=${name}=${value}`);
    return ['exec', '--interactive', ...options, this.#container.getId(), ...command];
  }
}
