/** What can be said of deploy/ without a Docker engine; with one, test/docker runs it. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { root } from '../../scripts/repository.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import { exposedListeners } from '../../src/broker/config/protection.ts';
import { readSources } from '../../src/cli/files/config.ts';
import { readWorkerConfig } from '../../src/cli/worker/config.ts';
import { flotilla } from '../cli/command-line.ts';
import { TemporaryDirectory } from '../processes.ts';
import { STATE_DIRECTORY } from './queries.ts';

interface Service {
  readonly command?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports?: readonly string[];
  readonly volumes?: readonly string[];
}

const deploy = join(root, 'deploy');

/** With its variables at their defaults. */
function servicesOf(file: string): Readonly<Record<string, Service>> {
  const text = readFileSync(join(deploy, file), 'utf8').replaceAll(/\$\{\w+:-([^}]*)\}/g, '$1');
  return (parse(text, { merge: true }) as { services: Record<string, Service> }).services;
}

const brokersOf = (file: string) => Object.entries(servicesOf(file)).filter(([, { environment }]) => environment?.['FLOTILLA_NODE_ID']);

describe.each(['docker-compose.yaml', 'docker-compose.single.yaml'])('%s', (file) => {
  it('gives each broker a valid configuration, and advertises addresses that clients can reach', () => {
    const brokers = brokersOf(file);
    expect(brokers.length).toBeGreaterThan(0);
    for (const [name, { environment = {}, ports }] of brokers) {
      const { advertisedListeners } = loadConfig({ environment });
      const [internal, host] = advertisedListeners.map((at) => `${at.host}:${at.port}`);
      expect(internal).toBe(`${name}:9101`);
      expect(ports).toEqual([`${host}:7101`]);
    }
  });

  it('gives the worker valid keys, the addresses of brokers, and volumes for its files and its state', async () => {
    const { environment = {}, volumes } = servicesOf(file)['worker'] ?? {};
    const { keys, warnings } = await readWorkerConfig({}, environment);
    expect(warnings).toEqual([]);
    expect(volumes).toEqual([`files:${keys['flotilla.connect.file.roots']}`, `sql-state:${STATE_DIRECTORY}`]);
    const addresses = brokersOf(file).map(([name]) => `${name}:9101`);
    expect(environment['FLOTILLA_BOOTSTRAP']).toBe(addresses.slice(0, 3).join());
  });

  it('mounts only files that exist', () => {
    const mounted = Object.values(servicesOf(file)).flatMap(({ volumes = [] }) => volumes.filter((volume) => volume.startsWith('./')));
    expect(mounted.map((volume) => volume.split(':')[0] ?? '').filter((path) => !existsSync(join(deploy, path)))).toEqual([]);
  });
});

describe('docker-compose.secure.yaml', () => {
  const services = servicesOf('docker-compose.secure.yaml');
  const directory = new TemporaryDirectory();
  const mountsOf = (name: string) => (services[name]?.volumes ?? []).map((volume) => volume.split(':'));

  beforeAll(async () => {
    const command = services['security']?.command?.map((word) => word.replace(/(?<=^|=)\/security/, directory.path)) ?? [];
    expect((await flotilla(command)).code).toBe(0);
  });

  afterAll(() => directory[Symbol.dispose]());

  it.each([1, 2, 3])('gives broker %d only its own folder, secured listeners, and a certificate for both listeners', async (id) => {
    const { environment = {}, ports } = services[`secure-${id}`] ?? {};
    const [[data] = [], [keys, home] = [], ...others] = mountsOf(`secure-${id}`);
    expect([data, others]).toEqual([`secure-data-${id}`, []]);
    expect(mountsOf('security')).toContainEqual([keys, `/security/broker-${id}`]);
    const config = loadConfig(await readSources({ config: directory.join(`broker-${id}`, 'broker.yaml') }, environment));
    expect(exposedListeners(config)).toEqual([]);
    expect(config.security.listeners.get('HOST')?.tls?.keystore.location).toBe(`${home}/keystore.pem`);
    const [internal, host] = config.advertisedListeners;
    expect(config.voters).toContainEqual({ brokerId: config.nodeId, address: `${internal?.host}:${internal?.port}` });
    expect(ports).toEqual([`${host?.host}:${host?.port}:7101`]);
    const certificate = new X509Certificate(readFileSync(directory.join(`broker-${id}`, 'keystore.pem')));
    expect([certificate.checkHost(`secure-${id}`), certificate.checkIP(host?.host ?? '')]).not.toContain(undefined);
  });

  it('gives the worker TLS and its own login, and no volume of a broker or an administrator', async () => {
    const { environment = {} } = services['secure-worker'] ?? {};
    expect(await readWorkerConfig({}, environment)).toMatchObject({ listener: { scheme: 'https' }, warnings: [] });
    expect([environment['FLOTILLA_USER'], environment['FLOTILLA_PASSWORD_FILE']]).toEqual(services['worker-user']?.command);
    expect(mountsOf('secure-worker').map(([volume]) => volume)).toEqual(['secure-worker-keys', 'secure-files', 'secure-sql-state']);
  });

  it('shares no service or volume with the unsecured compose files of the same project', () => {
    const namesIn = (file: string) => {
      const { services, volumes } = parse(readFileSync(join(deploy, file), 'utf8')) as Record<string, object>;
      return Object.keys({ ...services, ...volumes });
    };
    const open = ['docker-compose.yaml', 'docker-compose.single.yaml'].flatMap(namesIn);
    expect(namesIn('docker-compose.secure.yaml').filter((name) => open.includes(name))).toEqual([]);
  });
});

it("SQL's example allows its workers the variables and the hosts that its script uses", async () => {
  const { environment = {} } = servicesOf('../examples/sql/shop/compose.yaml')['worker'] ?? {};
  const { keys, warnings } = await readWorkerConfig({}, environment);
  expect(warnings).toEqual([]);
  const script = readFileSync(join(root, 'examples/sql/shop/pipeline.sql'), 'utf8');
  const used = Array.from(script.matchAll(/'\$\{env:(\w+)\}'/g), ([, name]) => name);
  expect(Object.keys(environment).filter((name) => name.startsWith('SHOP_'))).toEqual(used);
  const { SHOP_DB_HOST: host, SHOP_DB_PORT: port, SHOP_SEARCH_URL: url = '' } = environment;
  expect(keys['flotilla.connect.allowed.hosts']).toEqual([`${host}:${port}`, new URL(url).host]);
});

it('the Dockerfile has the version of package.json', () => {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  expect(readFileSync(join(deploy, 'Dockerfile'), 'utf8')).toContain(`\nARG VERSION=${version}\n`);
});

it("the Dockerfile's default target is the broker", () => {
  expect(readFileSync(join(deploy, 'Dockerfile'), 'utf8')).toMatch(/\nFROM broker\n$/);
});

it("add-user.js grants the rights that the manual lists for a worker's login", () => {
  const rules = (file: string, command: RegExp) =>
    Array.from(readFileSync(join(root, file), 'utf8').matchAll(command), ([, rule]) => rule?.replaceAll("'", ''));
  const granted = rules('deploy/worker/add-user.js', /^ {2}'(.*)',$/gm);
  expect(granted).not.toEqual([]);
  expect(granted).toEqual(rules('docs/connect/security.md', /acl add worker (.*)/g));
});
