import { describe, expect, test } from 'vitest';
import { isForWorker } from '../../src/cli/dev/worker.ts';
import { pluginPlaces, readWorkerConfig } from '../../src/cli/worker/config.ts';
import { workerConfig } from '../../src/worker/config/config.ts';
import { openMemoryMib, workerSetting } from '../../src/worker/config/keys.ts';
import { TemporaryDirectory } from '../processes.ts';
import { writeFiles } from './parts.ts';

/** The settings of config/connect-distributed.properties in Kafka 4.3. */
const KAFKAS = `bootstrap.servers=localhost:9092
group.id=connect-cluster
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=true
value.converter.schemas.enable=true
offset.storage.topic=connect-offsets
offset.storage.replication.factor=1
config.storage.topic=connect-configs
config.storage.replication.factor=1
status.storage.topic=connect-status
status.storage.replication.factor=1
offset.flush.interval.ms=10000
`;

async function read(text: string, env: Record<string, string> = {}, set: string[] = []) {
  using directory = new TemporaryDirectory();
  writeFiles(directory.path, { worker: text });
  return await readWorkerConfig({ config: directory.join('worker'), set }, env);
}

describe("a worker's keys", () => {
  test('by default listen on loopback, and give connectors no file and no variable', () => {
    const { keys, listener, warnings, replicas } = workerConfig({});
    expect([listener, warnings, replicas]).toEqual([{ scheme: 'http', host: '127.0.0.1', port: 8083 }, [], undefined]);
    expect(keys).toMatchObject({ 'flotilla.connect.file.roots': [], 'flotilla.connect.allowed.variables': [] });
  });

  test("come from Kafka's file as it stands, with a warning for those that have no effect", async () => {
    const { keys, defaults, replicas, warnings } = await read(KAFKAS);
    expect([keys['bootstrap.servers'], replicas, defaults['value.converter.schemas.enable']]).toEqual(['localhost:9092', 1, 'true']);
    expect(warnings.map((each) => each.replace(/ ha(s|ve) no effect.*/, ''))).toEqual([
      'group.id',
      'offset.storage.topic, config.storage.topic, status.storage.topic',
      'offset.flush.interval.ms',
    ]);
  });

  test('come from YAML, then variables, then --set', async () => {
    const yaml =
      'session.timeout.ms: 2000\nbootstrap.servers: a:1\nflotilla:\n  connect:\n    file.roots: [/a, /b]\n    memory.limit.mb: 64\n';
    const env = {
      FLOTILLA_SESSION_TIMEOUT_MS: '3000',
      FLOTILLA_CONNECT_MEMORY_LIMIT_MB: '128',
      FLOTILLA_BOOTSTRAP: 'b:1',
      FLOTILLA_VALUE_CONVERTER_SCHEMAS_ENABLE: 'false',
      FLOTILLA_SSL_KEYSTORE_LOCATION: 'of a broker',
      FLOTILLA_CONNECT_ROOTS: '/',
    };
    const { keys, defaults, warnings } = await read(yaml, env, ['session.timeout.ms=4000']);
    expect(keys).toMatchObject({ 'session.timeout.ms': 4000, 'flotilla.connect.memory.limit.mb': 128, 'bootstrap.servers': undefined });
    expect([keys['flotilla.connect.file.roots'], defaults]).toEqual([['/a', '/b'], { 'value.converter.schemas.enable': 'false' }]);
    expect(warnings).toEqual([expect.stringContaining('FLOTILLA_CONNECT_ROOTS')]);
  });

  test.each([
    ['HTTP://:8083', '0.0.0.0', 8083],
    ['http://[::1]:0', '::1', 0],
  ])('take the listener %s', (listeners, host, port) => {
    expect(workerConfig({ listeners }).listener).toEqual({ scheme: 'http', host, port });
  });

  test.each([
    ['listeners', 'http://a:1,https://a:2', /one address/],
    ['listeners', 'https://:8443', /needs listeners.https.ssl.keystore.location/],
    ['listeners.https.ssl.client.auth', 'required', /need an address with https/],
    ['security.protocol', 'SASL_SSL', /Only PLAINTEXT is supported. Use --tls/],
    ['producer.sasl.jaas.config', 'password="hunter2"', /^(?!.*hunter2).*not supported/s],
    ['rest.extension.classes', 'BasicAuthSecurityRestExtension', /ACLs apply/],
    ['connector.client.config.override.policy', 'None', /Only All/],
    ['flotilla.connect.allowed.host', 'db', /Did you mean flotilla.connect.allowed.hosts/],
    ['flotilla.connect.allowed.hosts', 'http://db/', /Write a host as/],
    ['offset.storage.replication.factor', '0', /needs a replica/],
  ])('refuse %s=%s', (key, value, message) => {
    expect(() => workerConfig({ [key]: value })).toThrow(message);
  });

  test('warn about an unknown key with the nearest one', () => {
    expect(workerConfig({ 'plugins.path': '/x' }).warnings).toEqual([expect.stringContaining('Did you mean plugin.path?')]);
    expect(workerSetting('producer.ssl.keystore.location')?.type).toBe('unsupported');
  });

  test("name the user's own plugin directory unless they name others", () => {
    expect(pluginPlaces(workerConfig({}), { HOME: '/home/a' }).path).toEqual(['/home/a/.local/share/flotilla/plugins']);
    expect(pluginPlaces(workerConfig({ 'plugin.path': '~/p, /q' }), { HOME: '/home/a' }).path).toEqual(['/home/a/p', '/q']);
  });

  test('go to the worker of `flotilla dev`, unless brokers have them too', () => {
    const workers = ['plugin.path=p', 'value.converter.schemas.enable=false', 'session.timeout.ms=2000', 'flotilla.connect.typo=1'];
    const brokers = ['listeners=x', 'num.partitions=1', 'ssl.client.auth=none', 'producer.id.expiration.ms=1', 'typo=1'];
    expect([...workers, ...brokers].filter(isForWorker)).toEqual(workers);
  });
});

test("SQL's open queries get a third of a small heap by default, and 512 MiB of a large one", () => {
  expect([560 * 2 ** 20, 4 * 2 ** 30].map(openMemoryMib)).toEqual([186, 512]);
});
