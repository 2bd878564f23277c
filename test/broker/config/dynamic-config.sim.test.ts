import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type LogFields, type Logger, silentLogger } from '../../../src/base/environment.ts';
import type { BrokerId, TopicId } from '../../../src/base/ids.ts';
import { type BrokerConfig, loadConfig } from '../../../src/broker/config/config.ts';
import {
  checkDynamic,
  DynamicConfig,
  effectiveConfig,
  effectiveTopicConfig,
  validateDynamicConfig,
} from '../../../src/broker/config/dynamic-config.ts';
import { brokerKeys } from '../../../src/broker/config/keys.ts';
import type { ConfigKey } from '../../../src/broker/config/value.ts';
import { applyRecords, emptyImage } from '../../../src/metadata/apply.ts';
import { FEATURE_LEVEL } from '../../../src/metadata/feature-levels.ts';
import type { BrokerRegistration, MetadataImage, TopicImage } from '../../../src/metadata/image.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';

const rows: readonly ConfigKey[] = brokerKeys;
const dynamicRows = rows.filter(({ dynamic }) => dynamic);
const file = loadConfig({
  set: ['node.id=7', 'flotilla.remote.storage.url=file:///store'],
});

type Values = Readonly<Record<string, string>>;

function configsOf(cluster: Values, broker: Values = {}, brokerId = 7): MetadataImage['brokerConfigs'] {
  const all: [BrokerId | undefined, Values][] = [
    [undefined, cluster],
    [brokerId as BrokerId, broker],
  ];
  return new Map(all.map(([id, values]) => [id, new Map(Object.entries(values))]));
}

/** Returns an image in which brokers 2 and 7 are registered. */
function imageOf(brokerConfigs: MetadataImage['brokerConfigs'], topics: readonly Values[] = []): MetadataImage {
  const brokers = new Map([2, 7].map((id) => [id as BrokerId, {} as BrokerRegistration]));
  const images = topics.map((configs, at): [TopicId, TopicImage] => [
    String(at) as TopicId,
    { topicId: String(at) as TopicId, name: `topic-${at}`, configs: new Map(Object.entries(configs)), partitions: [] },
  ]);
  return { ...emptyImage, brokerConfigs, brokers, topics: new Map(images) };
}

const settingOf = (config: BrokerConfig, key: string) => {
  const { value, source } = config.settings.find((setting) => setting.key === key)!;
  return `${value} (${source})`;
};

/** A valid value that is not the default. */
function otherValue({ key, type, values, min = 0, default: standard }: ConfigKey): string {
  if (values !== undefined) return values.find((value) => value !== standard)!;
  if (type === 'boolean') return String(standard !== 'true');
  if (type === 'number') return '0.25';
  if (key === 'flotilla.backup.keep') return '1d:14d';
  if (type === 'list') return key.endsWith('.clusters') ? 'a'.repeat(32) : '10.0.0.7:200';
  const raised = Math.max(min, 1) * 2;
  return String(standard === String(raised) ? raised * 2 : raised);
}

describe('changing a setting while brokers run', () => {
  it.each(rows.filter(({ dynamic }) => !dynamic).map(({ key }) => key))('%s is refused because it needs a restart', (key) => {
    expect(() => checkDynamic(key, '1')).toThrow(/needs a restart/);
  });

  it.each(dynamicRows)('$key is accepted and takes effect (default: $default)', (row) => {
    const value = otherValue(row);
    const set = { [row.key]: value };
    const before = configsOf({});
    // Some settings are only valid together with another one.
    const companion: Values = row.key === 'broker.session.timeout.ms' ? { 'broker.heartbeat.interval.ms': '50' } : {};
    const after = configsOf({ ...set, ...companion });
    validateDynamicConfig(file, { ...imageOf(before), featureLevel: FEATURE_LEVEL }, { ...set, ...companion }, after);
    const { config, ignored } = effectiveConfig(file, after);
    expect(ignored).toEqual([]);
    const { settings: _now, ...now } = config;
    const { settings: _then, ...then } = effectiveConfig(file, configsOf(companion)).config;
    expect(now).not.toEqual(then);
    expect(settingOf(config, row.key)).toBe(`${value} (cluster)`);
  });

  it.each([
    ['num.partition', '6', /no setting num\.partition .*Did you mean num\.partitions\?/],
    ['num.partitions', 'six', /num\.partitions=six is not valid\. Set num\.partitions to a whole number, 1 to 100000/],
    [
      'listeners',
      'PLAINTEXT://0.0.0.0:1',
      /listeners cannot change while a broker runs, and needs a restart\. Change it in each broker's file/,
    ],
    ['log.retention.hours', '3', /Set log\.retention\.ms instead\./],
    ['leader.replication.throttled.rate', '-1', /a size like .*at least 1048576/],
  ])('%s=%s is refused', (key, value, message) => {
    expect(() => checkDynamic(key, value)).toThrow(message);
  });
});

describe('the order of sources', () => {
  it('is Kafka’s: default, file, environment, --set, the cluster, the broker (KIP-226)', () => {
    const key = 'num.partitions';
    const sources = { file: { 'node.id': 7, [key]: 2 }, environment: { FLOTILLA_NUM_PARTITIONS: '3' }, set: [`${key}=4`] };
    const own = loadConfig(sources);
    const seen = [
      effectiveConfig(file, configsOf({})),
      effectiveConfig(own, configsOf({})),
      effectiveConfig(own, configsOf({ [key]: '5' })),
      effectiveConfig(own, configsOf({ [key]: '5' }, { [key]: '6' })),
      effectiveConfig(own, configsOf({ [key]: '5' }, { [key]: '6' }, 8)),
    ].map(({ config }) => [config.numPartitions, settingOf(config, key)]);
    expect(seen).toEqual([
      [1, '1 (default)'],
      [4, '4 (command line)'],
      [5, '5 (cluster)'],
      [6, '6 (broker)'],
      [5, '5 (cluster)'],
    ]);
  });

  it('puts a dynamic log.retention.ms before log.retention.hours from the broker’s own configuration', () => {
    const own = loadConfig({ set: ['node.id=7', 'log.retention.hours=1'] });
    expect(effectiveConfig(own, configsOf({ 'log.retention.ms': '1d' })).config.topicDefaults.retentionMs).toBe(86_400_000);
  });

  it('holds for any values, and invalid values never crash a broker', async () => {
    const keys = fc.constantFrom(...dynamicRows.map(({ key }) => key), 'node.id', 'no.such.key');
    const values = fc.oneof(fc.constantFrom('1', '2', '0.5', '1GiB', '7d', 'compact', '-1', '', 'x'), fc.nat(2 ** 31).map(String));
    const layer = fc.dictionary(keys, values, { maxKeys: 8 });
    await fc.assert(
      fc.property(layer, layer, (cluster, broker) => {
        const { config, ignored } = effectiveConfig(file, configsOf(cluster, broker));
        const left = ({ key, value }: { key: string; value: string }) => ignored.some((each) => each.key === key && each.value === value);
        for (const { key } of dynamicRows) {
          const layers: readonly (readonly [string, string | undefined])[] = [
            ['broker', broker[key]],
            ['cluster', cluster[key]],
          ];
          const counts = layers.find(([, value]) => value !== undefined && !left({ key, value }));
          const expected = counts === undefined ? settingOf(file, key) : `${counts[1]} (${counts[0]})`;
          expect(settingOf(config, key)).toBe(expected);
        }
        // The effective settings must also be valid as a file.
        const set = config.settings.flatMap(({ key, value, source }) => (source === 'default' ? [] : [`${key}=${value}`]));
        expect(() => loadConfig({ set })).not.toThrow();
      }),
    );
  });
});

describe('a value that conflicts with a broker’s own configuration', () => {
  it('is ignored on that broker, and all other values apply', () => {
    const { config, ignored } = effectiveConfig(file, configsOf({ 'broker.heartbeat.interval.ms': '4s', 'num.partitions': '6' }));
    expect([config.numPartitions, config.heartbeatIntervalMs]).toEqual([6, 500]);
    const reason = expect.stringContaining('broker.session.timeout.ms');
    expect(ignored).toEqual([{ key: 'broker.heartbeat.interval.ms', value: '4s', reason }]);
  });

  it('is cut to the largest batch that the write-ahead log of that broker can hold', () => {
    const small = loadConfig({ set: ['node.id=7', 'flotilla.wal.file.bytes=4MiB'] });
    expect(effectiveConfig(small, configsOf({ 'message.max.bytes': '8MiB' })).config.topicDefaults.maxMessageBytes).toBe(2 * 2 ** 20);
  });

  it('applies if another dynamic value resolves the conflict', () => {
    const heartbeat = { 'broker.heartbeat.interval.ms': '4s' };
    expect(effectiveConfig(file, configsOf(heartbeat)).ignored).toHaveLength(1);
    const { config, ignored } = effectiveConfig(file, configsOf(heartbeat, { 'broker.session.timeout.ms': '9s' }));
    expect([config.heartbeatIntervalMs, config.sessionTimeoutMs, ignored]).toEqual([4_000, 9_000, []]);
  });
});

describe('the controller', () => {
  const nothing = configsOf({});
  const refuse = (set: Values, after = configsOf(set), before = nothing, topics: Values[] = []) => {
    return () => validateDynamicConfig(file, imageOf(before, topics), set, after);
  };

  it('refuses settings that conflict on any broker', () => {
    expect(refuse({ 'broker.heartbeat.interval.ms': '2s' })).toThrow(/more than half of broker\.session\.timeout\.ms/);
    expect(refuse({ 'log.cleaner.min.compaction.lag.ms': '2d', 'log.cleaner.max.compaction.lag.ms': '1d' })).toThrow(/is more than max/);
    const set = { 'broker.session.timeout.ms': '2s' };
    expect(refuse(set)).not.toThrow();
    const before = configsOf({}, { 'broker.heartbeat.interval.ms': '1400ms' }, 2);
    expect(refuse(set, configsOf(set, { 'broker.heartbeat.interval.ms': '1400ms' }, 2), before)).toThrow(/half/);
    // This setting belongs to a broker that no longer exists.
    expect(refuse(set, configsOf(set, { 'broker.heartbeat.interval.ms': '1400ms' }, 9), before)).not.toThrow();
  });

  it('refuses a value that conflicts with a topic’s settings, and names the topic', () => {
    const set = { 'log.cleaner.max.compaction.lag.ms': '1d' };
    const topics = [{ 'retention.ms': '-1' }, { 'min.compaction.lag.ms': '2d', 'retention.ms': '-1' }];
    expect(refuse(set, configsOf(set), nothing, topics)).toThrow(/conflicts with a setting of topic topic-1: .*min\.compaction\.lag\.ms/);
    expect(refuse(set, configsOf(set), nothing, topics.slice(0, 1))).not.toThrow();
    // An existing conflict must not block other changes.
    const broken = configsOf({ ...set, 'num.partitions': '2' });
    expect(refuse({ 'num.partitions': '2' }, broken, configsOf(set), topics)).not.toThrow();
  });

  it('refuses a new retention of 0, but keeps one that is already set', () => {
    const zero = configsOf({ 'log.retention.ms': '0' });
    expect(refuse({ 'log.retention.ms': '0' })).toThrow(/log\.retention\.ms=0 deletes all records/);
    expect(refuse({ 'num.partitions': '2' }, configsOf({ 'log.retention.ms': '0', 'num.partitions': '2' }), zero)).not.toThrow();
    expect(effectiveConfig(file, zero)).toMatchObject({ ignored: [], config: { topicDefaults: { retentionMs: 0 } } });
  });

  it('validates only newly set keys, since a newer release may have set keys that this one does not know', () => {
    const before = configsOf({ 'of.a.newer.release': '1' });
    expect(refuse({ 'num.partitions': '2' }, configsOf({ 'of.a.newer.release': '1', 'num.partitions': '2' }), before)).not.toThrow();
  });
});

describe('a topic', () => {
  it('ignores settings that are unknown or conflict with inherited ones, and applies the others', () => {
    const defaults = loadConfig({ set: ['node.id=7', 'log.cleaner.max.compaction.lag.ms=1d'] }).topicDefaults;
    const configs = new Map([
      ['min.compaction.lag.ms', '2d'],
      ['retention.ms', '-1'],
      ['of.a.newer.release', '1'],
    ]);
    const { config, ignored } = effectiveTopicConfig(configs, defaults);
    expect(config).toEqual({ ...defaults, retentionMs: -1 });
    expect(ignored.map(({ key }) => key)).toEqual(['min.compaction.lag.ms', 'of.a.newer.release']);
  });
});

describe('a broker', () => {
  function world() {
    const metadata = new MetadataStore();
    const logged: [string, LogFields][] = [];
    const note = (event: string, fields: LogFields = {}) => void logged.push([event, fields]);
    const log: Logger = { ...silentLogger, info: note, warn: note };
    const dynamic = new DynamicConfig(file, metadata, log);
    const set = (key: string, value: string | undefined, brokerId?: number) => {
      const record = { type: 'brokerConfig', brokerId: brokerId as BrokerId | undefined, key, value } as const;
      metadata.publish(applyRecords(metadata.image, metadata.image.index + 1, [record]));
    };
    return { metadata, dynamic, logged, set };
  }

  it('applies each change before other metadata subscribers see it, and notifies its watchers', () => {
    const { metadata, dynamic, logged, set } = world();
    const seen: number[] = [];
    metadata.subscribe(() => void seen.push(dynamic.now.numPartitions));
    let told = 0;
    dynamic.watch(() => told++);
    set('num.partitions', '5');
    set('num.partitions', '6', 7);
    set('num.partitions', undefined, 7);
    set('num.partitions', undefined);
    expect(seen).toEqual([1, 5, 6, 5, 1]);
    expect(told).toBe(4);
    expect(dynamic.now).toBe(file);
    expect(logged[0]).toEqual(['config.changed', { 'num.partitions': '5 (cluster)' }]);
  });

  it('does not notify watchers of changes that are for other brokers or have no effect', () => {
    const { dynamic, logged, set } = world();
    let told = 0;
    dynamic.watch(() => told++);
    set('num.partitions', '5', 8);
    set('num.partitions', '6', 7);
    set('num.partitions', '4');
    expect([told, dynamic.now.numPartitions]).toEqual([1, 6]);
    expect(logged).toHaveLength(1);
  });

  it('ends with the latest settings and notifies watchers of each change, even if a checkpoint skipped some', async () => {
    const keys = fc.constantFrom('num.partitions', 'broker.heartbeat.interval.ms', 'broker.session.timeout.ms', 'no.such.key');
    const change = fc.tuple(keys, fc.constantFrom('1', '200', '9000', undefined), fc.constantFrom(7, 8, undefined));
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 12 }), fc.nat(12), (changes, seen) => {
        const { metadata, dynamic } = world();
        const all = world();
        let obeyed = dynamic.now;
        dynamic.watch(() => {
          expect(dynamic.now.settings).not.toEqual(obeyed.settings);
          obeyed = dynamic.now;
        });
        for (const [at, [key, value, brokerId]] of changes.entries()) {
          all.set(key, value, brokerId);
          if (at < seen) metadata.correct(all.metadata.image);
        }
        metadata.correct(all.metadata.image);
        expect([dynamic.now, dynamic.ignored]).toEqual([all.dynamic.now, all.dynamic.ignored]);
        expect(obeyed).toBe(dynamic.now);
      }),
    );
  });

  it('warns about a retention of 0 that is already set', () => {
    const { logged, set } = world();
    set('log.retention.ms', '0');
    expect(logged[0]).toEqual(['config.no-retention', { reason: expect.stringContaining('log.retention.ms=0 deletes all records') }]);
  });

  it('logs a setting that it cannot apply', () => {
    const { dynamic, logged, set } = world();
    set('broker.heartbeat.interval.ms', '1m');
    expect(dynamic.ignored).toMatchObject([{ key: 'broker.heartbeat.interval.ms' }]);
    expect(logged.map(([event]) => event)).toContain('config.not-obeyed');
    set('broker.heartbeat.interval.ms', undefined);
    expect(dynamic.ignored).toEqual([]);
  });
});
