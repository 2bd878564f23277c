/** The programs that steps need besides Node. A step whose tool is missing fails, and says how to get it. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { POSTGRESQL_18_HOME } from '../../test/connectors/postgresql-server.ts';
import { USES_CONTAINERS } from '../../test/connectors/server-container.ts';
import { missingCompiler } from '../../test/faults/preload.ts';
import { SmallFileSystem } from '../../test/faults/small-file-system.ts';
import { Namespaces } from '../../test/jepsen-lite/namespaces.ts';
import { OPENSEARCH_HOME } from '../../test/sql/example/opensearch-server.ts';
import { root } from '../repository.ts';

export interface Tool {
  readonly isPresent: () => boolean;
  /** What to do if it is missing. */
  readonly remedy: string;
}

const PROBE_TIMEOUT_MS = 60_000;
const works = (command: string, ...args: string[]) =>
  spawnSync(command, args, { cwd: root, stdio: 'ignore', timeout: PROBE_TIMEOUT_MS }).status === 0;
/** Debian installs servers in /usr/sbin, which is not on every user's PATH. */
const serverWorks = (name: string) => works(name, '-v') || works(`/usr/sbin/${name}`, '-v');
const debian = (packages: string, isPresent: () => boolean): Tool => ({ isPresent, remedy: `Run apt-get install ${packages}.` });
const installed = (what: string, ...programs: string[]): Tool => ({
  isPresent: () => programs.every((name) => works('sh', '-c', `command -v ${name}`)),
  remedy: `Run .ci/install --all, or install ${what} and put ${programs.join(' and ')} on the PATH.`,
});
/** A server that the tests can also run in a container. Docker is then all that they need. */
const server = ({ isPresent, remedy }: Tool): Tool =>
  USES_CONTAINERS
    ? { isPresent: () => works('docker', 'info'), remedy: 'Start a Docker engine, or unset TEST_SERVERS.' }
    : { isPresent, remedy: `${remedy} Or set TEST_SERVERS=docker to run it in a container.` };
const hasJava = () => works('javac', '--release', '25', '-version') && works('mvn', '-version');
const hasOpenSearch = () => existsSync(`${OPENSEARCH_HOME}/bin/opensearch`);

export const TOOLS = {
  cc: { isPresent: () => missingCompiler() === undefined, remedy: 'Run .ci/install, or install GCC 16.' },
  cxx: debian(
    'g++ make libssl-dev libzstd-dev zlib1g-dev',
    () => works('make', '--version') && works('c++', '-E', '-xc++', '-includeopenssl/ssl.h', '-includezstd.h', '-includezlib.h', '-'),
  ),
  java: { isPresent: hasJava, remedy: 'Run .ci/install, or install JDK 25 and Maven.' },
  python: debian('python3-pip python3-venv', () => works('python3', '-c', 'import ensurepip, pip, venv')),
  kcat: debian('kcat', () => works('kcat', '-V')),
  chromium: debian('chromium-headless-shell', () =>
    [process.env['CHROMIUM'] ?? 'chromium-headless-shell', 'chromium'].some((name) => works(name, '--version')),
  ),
  nginx: debian('nginx libnginx-mod-stream', () => serverWorks('nginx') && existsSync('/usr/lib/nginx/modules/ngx_stream_module.so')),
  haproxy: debian('haproxy', () => serverWorks('haproxy')),
  caddy: debian('caddy', () => works('caddy', 'version')),
  postgresql: server(debian('postgresql', () => works('initdb', '--version') || globSync('/usr/lib/postgresql/*/bin/initdb').length > 0)),
  postgresql18: server({
    isPresent: () => existsSync(`${POSTGRESQL_18_HOME}/bin/initdb`),
    remedy: 'Run .ci/install --all, or install PostgreSQL 18 and name the folder that has its bin in POSTGRESQL_18_HOME.',
  }),
  redis: server(installed('Redis', 'redis-server')),
  mosquitto: server(installed('Mosquitto 2', 'mosquitto', 'mosquitto_passwd')),
  rabbitmq: server(installed('RabbitMQ 4', 'rabbitmq-server', 'epmd')),
  mongodb: server(installed('MongoDB 8', 'mongod')),
  moto: server(installed("Python's moto[sqs], flask and flask-cors", 'moto_server')),
  seaweedfs: server(installed('SeaweedFS 4', 'weed')),
  azurite: { ...installed('Azurite', 'azurite-blob'), remedy: 'Run .ci/install --all, or npm install --global azurite.' },
  mysql: server({
    // MariaDB has a program of the same name.
    isPresent: () => works('sh', '-c', 'mysqld --version | grep -v MariaDB'),
    remedy: "Run .ci/install --all, or install MySQL 8 or later and put it on the PATH before MariaDB's mysqld.",
  }),
  mariadb: server(debian('mariadb-server-core mariadb-client-core', () => works('mariadbd', '--version'))),
  systemd: debian('systemd', () => works('systemd-analyze', '--version')),
  // The command fails if the module needs a newer Go.
  go: { isPresent: () => works('go', '-C', 'test/interop/go', 'list', '-m'), remedy: 'Install Go 1.27 or later from https://go.dev/dl.' },
  helm: installed('Helm 3', 'helm'),
  mount: { isPresent: () => SmallFileSystem.missing() === undefined, remedy: 'Run as root, or allow user namespaces.' },
  namespaces: { isPresent: () => Namespaces.missing() === undefined, remedy: 'Run as root, after apt-get install iproute2.' },
  docker: {
    isPresent: () => works('docker', 'info') && (works('docker', 'compose', 'version') || works('docker-compose', 'version')),
    remedy: 'Start a Docker engine and install compose. On Debian, .ci/install does both.',
  },
  opensearch: {
    isPresent: hasOpenSearch,
    remedy:
      'Unpack OpenSearch 3 without its security plugin in /opt/opensearch, or name its folder in OPENSEARCH_HOME. .ci/install --all does that.',
  },
  search: {
    isPresent: () => (!!process.env['OPENSEARCH_URL'] || hasOpenSearch()) && (!!process.env['ELASTICSEARCH_URL'] || hasJava()),
    remedy: 'Run .ci/install --all, or name servers without a login in OPENSEARCH_URL and ELASTICSEARCH_URL.',
  },
  kubernetes: {
    isPresent: () => {
      const { KUBERNETES_TEST_CONTEXT: context, KUBERNETES_TEST_STOP_NODE: stop, KUBERNETES_TEST_START_NODE: start } = process.env;
      // A test must never run on whichever cluster kubectl happens to point to.
      return !!context && !!stop && !!start && works('kubectl', '--context', context, 'get', 'nodes');
    },
    remedy: 'Name a test cluster with the variables in docs/internals/testing/clusters.md#kubernetes.',
  },
} satisfies Record<string, Tool>;
