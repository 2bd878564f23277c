/** Tests Kafka's topic settings, as its clients know them. */
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { effectiveTopicConfig } from '../../../src/broker/config/dynamic-config.ts';
import { kafkaRanges } from '../../../src/broker/config/kafka-ranges.ts';
import { noEffectTopicKeys } from '../../../src/broker/config/no-effect-topic-keys.ts';
import { plainValue, settingType } from '../../../src/broker/config/setting-type.ts';
import { readSettings, rowOf } from '../../../src/broker/config/sources.ts';
import { topicRows, validateTopicConfig, withoutUnknown } from '../../../src/broker/config/topic-config.ts';
import { refusalOf } from '../../refusal.ts';

/** The key, type and default of each setting in LogConfig of Kafka 4.4. */
const kafkas: readonly (readonly [string, string, string])[] = [
  ['cleanup.policy', 'list', 'delete'],
  ['compression.gzip.level', 'int', '-1'],
  ['compression.lz4.level', 'int', '9'],
  ['compression.type', 'string', 'producer'],
  ['compression.zstd.level', 'int', '3'],
  ['delete.retention.ms', 'long', '86400000'],
  ['errors.deadletterqueue.group.enable', 'boolean', 'false'],
  ['file.delete.delay.ms', 'long', '60000'],
  ['flush.messages', 'long', '9223372036854775807'],
  ['flush.ms', 'long', '9223372036854775807'],
  ['follower.replication.throttled.replicas', 'list', ''],
  ['index.interval.bytes', 'int', '4096'],
  ['leader.replication.throttled.replicas', 'list', ''],
  ['local.retention.bytes', 'long', '-2'],
  ['local.retention.ms', 'long', '-2'],
  ['max.compaction.lag.ms', 'long', '9223372036854775807'],
  ['max.decompressed.message.bytes', 'int', '2147483639'],
  ['max.message.bytes', 'int', '1048588'],
  ['message.timestamp.after.max.ms', 'long', '3600000'],
  ['message.timestamp.before.max.ms', 'long', '9223372036854775807'],
  ['message.timestamp.type', 'string', 'CreateTime'],
  ['min.cleanable.dirty.ratio', 'double', '0.5'],
  ['min.compaction.lag.ms', 'long', '0'],
  ['min.insync.replicas', 'int', '1'],
  ['preallocate', 'boolean', 'false'],
  ['remote.copy.lag.bytes', 'long', '-1'],
  ['remote.copy.lag.ms', 'long', '0'],
  ['remote.log.copy.disable', 'boolean', 'false'],
  ['remote.log.delete.on.disable', 'boolean', 'false'],
  ['remote.storage.enable', 'boolean', 'false'],
  ['retention.bytes', 'long', '-1'],
  ['retention.ms', 'long', '604800000'],
  ['segment.bytes', 'int', '1073741824'],
  ['segment.index.bytes', 'int', '10485760'],
  ['segment.jitter.ms', 'long', '0'],
  ['segment.ms', 'long', '604800000'],
  ['unclean.leader.election.enable', 'boolean', 'false'],
];

const defaults = loadConfig({ set: ['node.id=1'] }).topicDefaults;
const rows = [...topicRows, ...noEffectTopicKeys];
const take = (key: string, value: string) => validateTopicConfig(new Map([[key, value]]), defaults);

describe('each of Kafka’s settings', () => {
  it.each(kafkas)('%s has type %s and default %j, and accepts that default', (key, type, standard) => {
    const row = rows.find((each) => each.key === key)!;
    expect(settingType(row)).toBe(type);
    // The broker settings for retention and roll time are in hours.
    const isInHours = key === 'retention.ms' || key === 'segment.ms';
    expect(plainValue(row, row.default)).toBe(isInHours ? undefined : standard);
    expect(() => take(key, standard)).not.toThrow();
  });

  it('is known, and every setting without effect is one of them and has an explanation', () => {
    const keys = kafkas.map(([key]) => key);
    expect(noEffectTopicKeys.map(({ key }) => key).filter((key) => !keys.includes(key))).toEqual([]);
    expect(noEffectTopicKeys).toHaveLength(keys.length - topicRows.length + 5);
    for (const { noEffect } of noEffectTopicKeys) expect(noEffect).toMatch(/^[A-Zl].*[^.]\.$/);
  });
});

describe('a setting without effect', () => {
  it.each([
    ['compression.type', 'uncompressed'],
    ['compression.gzip.level', '-1'],
    ['compression.zstd.level', '-131072'],
    ['flush.ms', ' 5 '],
    ['flush.messages', '9223372036854775807'],
    ['preallocate', 'TRUE'],
    ['leader.replication.throttled.replicas', '*'],
    ['leader.replication.throttled.replicas', '0:1, 1:2'],
  ])('%s=%s changes nothing', (key, value) => expect(take(key, value)).toEqual(defaults));

  it.each([
    ['compression.type', 'brotli', /one of uncompressed, zstd/],
    ['compression.gzip.level', '0', /one of -1, 1, 2/],
    ['compression.lz4.level', '18', /1 to 17/],
    ['flush.ms', '-1', /at least 0/],
    ['flush.messages', '0', /at least 1/],
    ['segment.index.bytes', '1', /4 to/],
    ['preallocate', 'yes', /one of true, false/],
    ['follower.replication.throttled.replicas', '0:1,*', /a comma-separated list that matches/],
    ['follower.replication.throttled.replicas', 'none', /a comma-separated list that matches/],
    ['local.retention.bytes', '-3', /at least -2/],
    ['message.format.version', '3.0', /There is no setting message\.format\.version \(of a topic\)\. Kafka removed it in 4\.0\. Remove it/],
    ['flush.mss', '1', /Did you mean flush\.ms\?/],
  ])('%s=%s is refused, as Kafka refuses it', (key, value, message) => {
    expect(refusalOf(() => take(key, value))).toMatch(message);
  });
});

describe('a setting that only a newer release knows', () => {
  const configs = new Map([
    ['of.a.newer.release', '1'],
    ['retention.ms', '5'],
  ]);

  it('is ignored by a broker that does not know it, and the other settings still apply', () => {
    const { config, ignored } = effectiveTopicConfig(configs, defaults);
    expect(config).toEqual({ ...defaults, retentionMs: 5 });
    expect(ignored.map(({ key }) => key)).toEqual(['of.a.newer.release']);
  });

  it('does not block changes to other settings, and cannot be set to a new value', () => {
    const before = new Map([['of.a.newer.release', '1']]);
    expect([...withoutUnknown(configs, before).keys()]).toEqual(['retention.ms']);
    expect([...withoutUnknown(configs, new Map([['of.a.newer.release', '2']])).keys()]).toEqual(['of.a.newer.release', 'retention.ms']);
    expect(withoutUnknown(configs)).toEqual(configs);
  });
});

describe('a value that Kafka takes', () => {
  const int = '2147483647';
  const long = '9223372036854775807';
  const nearlyLong = '9223372036854775000';
  /** The least value of each number in LogConfig of Kafka 4.3. The largest is that of its type, unless one is given. */
  const ranges: Readonly<Record<string, readonly [string, string?]>> = {
    'compression.gzip.level': ['-1', '9'],
    'compression.lz4.level': ['1', '17'],
    'compression.zstd.level': ['-131072', '22'],
    'flush.messages': ['1'],
    'local.retention.bytes': ['-2'],
    'local.retention.ms': ['-2'],
    'max.compaction.lag.ms': ['1'],
    'max.decompressed.message.bytes': ['1', '2147483639'],
    'min.cleanable.dirty.ratio': ['0', '1'],
    'min.insync.replicas': ['1'],
    'retention.bytes': ['-9223372036854775000'],
    'retention.ms': ['-1'],
    'segment.bytes': ['1048576'],
    'segment.index.bytes': ['4'],
    'segment.ms': ['1'],
  };

  it.each(kafkas.filter(([, type]) => ['int', 'long', 'double'].includes(type)))('for %s is taken and shown unchanged', (key, type) => {
    const [least = '0', largest = type === 'int' ? int : long] = ranges[key] ?? [];
    const row = rows.find((each) => each.key === key)!;
    for (const value of [least, largest, ...(largest === long ? [nearlyLong] : largest === int ? ['2000000000'] : [])]) {
      expect(() => take(key, value), value).not.toThrow();
      expect(plainValue(row, value)).toBe(value);
    }
  });

  it.each([
    ['max.message.bytes', '52428800', { maxMessageBytes: 32 * 2 ** 20 }],
    ['retention.ms', nearlyLong, { retentionMs: Number.MAX_SAFE_INTEGER }],
    ['retention.bytes', '-2', { retentionBytes: -1 }],
    ['min.insync.replicas', '9', { minInsyncReplicas: 9 }],
    ['cleanup.policy', '', { deletes: false, compacts: false }],
  ])('%s=%s has Kafka’s meaning', (key, value, meaning) => {
    expect(take(key, value)).toMatchObject(meaning);
  });

  it('starts a broker, which says what it uses instead', () => {
    const set = ['node.id=1', 'message.max.bytes=104857600', 'queued.max.request.bytes=-1', 'connections.max.idle.ms=-1'];
    const config = loadConfig({ set });
    expect(config.topicDefaults.maxMessageBytes).toBe(32 * 2 ** 20);
    expect([config.queuedMaxRequestBytes, config.connections.maxIdleMs]).toEqual([2 ** 31 - 1, 2 ** 31 - 1]);
    expect(readSettings({ set }).warnings).toEqual([
      { event: 'config.nearest-values', reason: expect.stringContaining('message.max.bytes=104857600 counts as 33554432') },
    ]);
  });

  it('has a range only for settings that exist', () => {
    expect([...kafkaRanges.keys()].filter((key) => rowOf(key) === undefined && !rows.some((row) => row.key === key))).toEqual([]);
  });
});
