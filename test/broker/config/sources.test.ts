/** Tests the input that operators bring: Kafka settings, misspelt settings, and environment variables of other programs. */
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { kafkaSettings } from '../../../src/broker/config/kafka.ts';
import { brokerKeys } from '../../../src/broker/config/keys.ts';
import { type ConfigSources, readSettings } from '../../../src/broker/config/sources.ts';
import { refusalOf } from '../../refusal.ts';

const load = (file: Readonly<Record<string, unknown>>, more: ConfigSources = {}) =>
  loadConfig({ file: { 'node.id': '1', ...file }, ...more });
const refused = (...given: Parameters<typeof load>) => refusalOf(() => load(...given));
const warned = (sources: ConfigSources) => Object.fromEntries(readSettings(sources).warnings.map(({ event, reason }) => [event, reason]));

describe('Kafka settings', () => {
  it('that have no effect produce one warning, which names their replacements', () => {
    const file = { 'num.io.threads': '8', 'num.network.threads': '3', 'host.name': 'a', 'authorizer.class.name': '' };
    expect(refused(file)).toBe('none');
    expect(warned({ file })).toEqual({
      'config.kafka-settings':
        'These Kafka settings have no effect: num.io.threads, num.network.threads (not needed in Flotilla); host.name (set listeners).',
    });
  });

  it.each([
    [{ 'principal.builder.class': 'com.example.Builder' }, /loads no classes/],
    [{ 'remote.log.storage.system.enable': 'true' }, /set flotilla\.remote\.storage\.url/],
    [{ 'remote.log.storage.system.enable': 'true', 'flotilla.remote.storage.url': 'file:///store' }, /^none$/],
    [{ 'delete.topic.enable': 'false' }, /can always be deleted/],
    [{ 'zookeeper.connect': 'a:2181' }, /controller\.quorum\.voters/],
    [{ 'remote.log.storage.system.enable': 'false', 'delete.topic.enable': 'TRUE', 'ssl.client.auth': 'none' }, /^none$/],
  ])('%j', (file, message) => expect(refused(file)).toMatch(message));

  it('broker.id is used if node.id is not set', () => {
    expect(loadConfig({ file: { 'broker.id': '7' } }).nodeId).toBe(7);
    expect(load({ 'broker.id': '7' }).nodeId).toBe(1);
  });

  it('in KAFKA_ variables are named in the error if node.id is missing', () => {
    const environment = { KAFKA_NODE_ID: '1', KAFKA_HEAP_OPTS: '-Xmx1G', KAFKA_LISTENERS: 'A://a:1' };
    expect(refusalOf(() => loadConfig({ environment }))).toMatch(
      /node\.id is not set.* Replace KAFKA_ with FLOTILLA_ in KAFKA_NODE_ID, KAFKA_LISTENERS\.$/,
    );
    expect(refused({}, { environment })).toBe('none');
  });

  it('listed as foreign do not overlap with Flotilla’s own settings', () => {
    const own: readonly string[] = brokerKeys.map(({ key }) => key);
    expect(kafkaSettings.flatMap(({ names }) => names.filter((name) => own.includes(name)))).toEqual([]);
  });

  it('all errors are reported at once', () => {
    const message = refused({ 'num.partiton': '3', 'security.providers': 'a', 'retention.ms': '5', foo: 'bar', 'num.partitions': 'six' });
    expect(message.split('\n')).toEqual([
      'INVALID_CONFIG: These settings are wrong:',
      '  There is no setting num.partiton (in the file). Did you mean num.partitions?',
      '  There is no setting retention.ms (in the file). Did you mean log.retention.ms?',
      '  There is no setting foo (in the file).',
      '  security.providers cannot be used: Flotilla loads no classes, so remove the setting if the built-in behaviour is enough.',
      '  num.partitions=six is not valid. Set num.partitions to a whole number, 1 to 100000.',
    ]);
  });

  it.each([
    ['numPartitions', 'num.partitions'],
    ['BROKER_RACK', 'broker.rack'],
    ['FLOTILLA_LOG_DIRS', 'log.dirs'],
    ['rack', 'broker.rack'],
    ['max.message.bytes', 'message.max.bytes'],
    ['controller.listener.name', 'controller.listener.names'],
    ['num.netwrok.threads', 'num.network.threads'],
    ['completely.different', undefined],
  ])('the suggestion for %s is %s', (key, meant) => {
    const hint = meant === undefined ? '' : ` Did you mean ${meant}?`;
    expect(refused({ [key]: '1' })).toBe(`INVALID_CONFIG: There is no setting ${key} (in the file).${hint}`);
  });
});

describe('listeners for controllers', () => {
  const file = {
    listeners: 'CONTROLLER://127.0.0.1:9093,PLAINTEXT://127.0.0.1:9092',
    'controller.listener.names': 'CONTROLLER',
    'advertised.listeners': 'PLAINTEXT://broker-1:9092',
  };

  it('need no advertised address, and are not used as the inter-broker listener', () => {
    expect(load(file)).toMatchObject({ interBrokerListener: 'PLAINTEXT', voters: [{ brokerId: 1, address: 'broker-1:9092' }] });
    expect(refused({ ...file, 'controller.listener.names': '' })).toMatch(/advertised\.listeners lacks CONTROLLER/);
  });

  it('a controller whose only bootstrap server is its own controller listener forms a quorum by itself', () => {
    const alone = load({ ...file, 'controller.quorum.bootstrap.servers': 'localhost:9093' });
    expect([alone.voters.length, alone.bootstrapServers]).toEqual([1, []]);
    for (const servers of ['localhost:9093,other:9093', 'localhost:9092', 'other:9093']) {
      expect(load({ ...file, 'controller.quorum.bootstrap.servers': servers }).voters).toEqual([]);
    }
  });
});

it('a listener without a host listens on loopback and produces a warning', () => {
  const { 'config.loopback-only': reason = '' } = warned({
    set: ['listeners=A://:9092,B://0.0.0.0:1', 'advertised.listeners=A://:9092,B://b:1'],
  });
  expect(reason).toMatch(/^listeners=A:\/\/:9092 is reachable only from this machine.* write A:\/\/0\.0\.0\.0:9092/);
  expect(reason).toContain('advertised.listeners=A://:9092 sends clients and brokers to 127.0.0.1');
  expect(load({ listeners: 'A://:9092' }).listeners).toEqual([{ name: 'A', host: '127.0.0.1', port: 9092 }]);
  expect(warned({ set: ['listeners=A://127.0.0.1:1'] })).toEqual({});
});

describe('the environment', () => {
  it('unknown variables produce one warning, which suggests the right names', () => {
    const environment = {
      FLOTILLA_RETENTION_MS: '1',
      FLOTILLA_NUM_IO_THREADS: '8',
      FLOTILLA_PORT: '9092',
      FLOTILLA_CLEANER_BACKOFF: '1s',
      flotilla_num_partitions: '6',
      'flotilla.num.partitions': '6',
    };
    expect(refused({}, { environment })).toBe('none');
    expect(warned({ environment })).toEqual({
      'config.unknown-variables':
        'These variables are not settings and are ignored: FLOTILLA_RETENTION_MS (write FLOTILLA_LOG_RETENTION_MS), ' +
        'FLOTILLA_NUM_IO_THREADS (a Kafka setting: not needed in Flotilla), FLOTILLA_PORT (a Kafka setting: set listeners), ' +
        'FLOTILLA_CLEANER_BACKOFF (did you mean FLOTILLA_LOG_CLEANER_BACKOFF_MS?), flotilla_num_partitions (write FLOTILLA_NUM_PARTITIONS), ' +
        'flotilla.num.partitions (write FLOTILLA_NUM_PARTITIONS).',
    });
  });

  it('variables set by Kubernetes or for Flotilla’s own commands produce no warning', () => {
    const environment = {
      FLOTILLA_BOOTSTRAP: 'a:1',
      FLOTILLA_SERVICE_HOST: '10.0.0.1',
      FLOTILLA_SERVICE_PORT: '9400',
      FLOTILLA_SERVICE_PORT_CLIENTS: '9400',
      FLOTILLA_PORT: 'tcp://10.0.0.1:9400',
      FLOTILLA_PORT_9400_TCP: 'tcp://10.0.0.1:9400',
      FLOTILLA_PORT_9400_TCP_ADDR: '10.0.0.1',
      FLOTILLA_EXTERNAL_0_PORT_9400_TCP_PROTO: 'tcp',
      FLOTILLA_EMPTY: '',
      FLOTILLATION: '1',
    };
    expect(warned({ environment })).toEqual({});
  });

  it.each([
    ['"/data"', '/data'],
    ["'/data'", '/data'],
    ['/data \r', '/data'],
    ['""/data""', '""/data""'],
    ['"/da"ta"', '"/da"ta"'],
  ])('%j is read as %j', (value, directory) => {
    expect(load({}, { environment: { FLOTILLA_LOG_DIRS: value } }).dataDirectory).toBe(directory);
  });

  it('a trailing comment is refused, unless it can be part of the value', () => {
    expect(refused({}, { environment: { FLOTILLA_LOG_DIRS: '/data # the large disk' } })).toMatch(/FLOTILLA_LOG_DIRS=.* has a comment/);
    expect(load({}, { environment: { FLOTILLA_BROKER_RACK: 'row 3 #2' } }).rack).toBe('row 3 #2');
  });
});

describe('a retention of 0', () => {
  it.each(['ms', 'minutes', 'hours'])('is recognised in %s', (unit) => {
    const { topicDefaults } = load({ [`log.retention.${unit}`]: '0' });
    expect(topicDefaults.retentionMs).toBe(0);
  });
});
