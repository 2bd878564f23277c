import { describe, expect, it } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import { type BrokerConfig, loadConfig } from '../../../src/broker/config/config.ts';
import { effectiveConfig, effectiveTopicConfig, topicSettings, validateDynamicConfig } from '../../../src/broker/config/dynamic-config.ts';
import { protectedTopics, unmetNeeds, withNeededSettings } from '../../../src/broker/config/protected-topics.ts';
import { readAssignments } from '../../../src/broker/config/sources.ts';
import { checkTiering } from '../../../src/broker/config/tiering-rules.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import { FEATURE_LEVEL } from '../../../src/metadata/feature-levels.ts';

const ON = 'remote.storage.enable=true';
const STORE = 'flotilla.remote.storage.url=file:///store';
const BY_DEFAULT = 'flotilla.log.remote.storage.enable=true';
const BACKUPS = 'flotilla.backup.interval.ms=1m';

const settings = (text: string) => readAssignments(text.split(' ').filter(Boolean));
const load = (...set: string[]) => loadConfig({ set: ['node.id=1', ...set] });
const withoutStore = load();
const withStore = load(STORE, 'flotilla.remote.storage.encryption.keys=none');
const tiersAll = load(STORE, BY_DEFAULT, 'log.local.retention.ms=1d');

function change({ topicDefaults, remote }: BrokerConfig, after: string, before?: string) {
  const of = (text: string) => topicSettings(settings(text), topicDefaults);
  return () => checkTiering(of(after), before === undefined ? undefined : of(before), remote.url !== undefined);
}

describe('a new topic', () => {
  it.each([
    'cleanup.policy=',
    'local.retention.ms=7d',
    'retention.ms=-1 local.retention.ms=-1 local.retention.bytes=5',
    'remote.log.copy.disable=true local.retention.ms=7d',
    'local.retention.ms=5 remote.copy.lag.ms=5 remote.copy.lag.bytes=1GiB',
  ])('may be tiered with %s', (text) => expect(change(withStore, `${ON} ${text}`)).not.toThrow());

  it.each([
    ['cleanup.policy=compact,delete', /compacted topic cannot .* set cleanup.policy=delete/],
    ['local.retention.ms=8d', /keeps more than retention.ms=604800000\. Raise/],
    ['local.retention.ms=-1', /local.retention.ms=-1 keeps more/],
    ['retention.bytes=5 local.retention.bytes=6', /keeps more than retention.bytes=5/],
    ['remote.log.copy.disable=true local.retention.bytes=5', /stay on the disks .* Set local.retention.bytes=-2/],
    ['remote.copy.lag.ms=8d', /more than the local retention of 604800000/],
    ['local.retention.bytes=5 remote.copy.lag.bytes=6', /Lower it, or raise local.retention.bytes/],
  ])('with %s is refused only if it is tiered, and is obeyed once stored', (text, message) => {
    expect(change(withStore, `${ON} ${text}`)).toThrow(message);
    expect(change(withStore, text)).not.toThrow();
    expect(effectiveTopicConfig(settings(`${ON} ${text}`), withoutStore.topicDefaults).ignored).toEqual([]);
    expect(change(withoutStore, `${ON} ${text} segment.ms=5`, `${ON} ${text}`)).not.toThrow();
  });

  it('needs a store', () => expect(change(withoutStore, ON)).toThrow(/Set flotilla.remote.storage.url/));

  it.each(['cleanup.policy=compact', 'retention.ms=1h', 'remote.storage.enable=false'])('may have %s despite the defaults', (text) => {
    expect(change(tiersAll, text)).not.toThrow();
  });
});

describe('a tiered topic', () => {
  it.each(['', 'remote.storage.enable=false', 'cleanup.policy=compact'])('gets the settings "%s" only by giving up records', (text) => {
    expect(change(withStore, text, ON)).toThrow(/delete.on.disable=true.*copy.disable=true/);
    expect(change(withStore, `${text} remote.storage.enable=false remote.log.delete.on.disable=true`, ON)).not.toThrow();
  });

  it("does not give up records by falling back to the brokers' default", () => {
    expect(change(withStore, 'remote.log.delete.on.disable=true', ON)).toThrow(/set remote.storage.enable=false and/);
  });

  it('follows the same rules if it is tiered by default', () => {
    expect(change(tiersAll, '', ON)).not.toThrow();
    expect(change(tiersAll, 'remote.storage.enable=false', '')).toThrow(/turns tiered storage off/);
    expect(change(tiersAll, 'cleanup.policy=compact', '')).toThrow(/cannot be compacted/);
  });
});

it.each(protectedTopics)('$name is never tiered', (row) => {
  expect(withNeededSettings({ name: row.name, configs: new Map() }, tiersAll.topicDefaults).get('remote.storage.enable')).toBe('false');
  expect(unmetNeeds(row, settings(ON), withStore.topicDefaults).map(({ key }) => key)).toContain('remote.storage.enable');
});

describe('the settings of brokers', () => {
  const ofCluster = (text: string) => new Map([[undefined, settings(text)]]);
  const topic = { topicId: '1' as TopicId, name: 'orders', configs: settings(ON), partitions: [] };

  function set(config: BrokerConfig, text: string, stored = '') {
    const image = {
      ...emptyImage,
      featureLevel: FEATURE_LEVEL,
      topics: new Map([[topic.topicId, topic]]),
      brokerConfigs: ofCluster(stored),
    };
    return () => validateDynamicConfig(config, image, Object.fromEntries(settings(text)), ofCluster(`${stored} ${text}`));
  }

  it.each([BY_DEFAULT, BACKUPS])('refuse %s without a store, unless it is stored already', (text) => {
    expect(() => load(text)).toThrow(/needs a store/);
    expect(set(withoutStore, text)).toThrow(/needs a store/);
    expect(set(withStore, text)).not.toThrow();
    expect(set(withoutStore, 'num.partitions=2', text)).not.toThrow();
    expect(effectiveConfig(withoutStore, ofCluster(text)).ignored).toEqual([]);
  });

  it('cannot compact a tiered topic', () => expect(set(withStore, 'log.cleanup.policy=compact')).toThrow(/topic orders: A compacted/));

  it.each([
    'remote.log.manager.copier.thread.pool.size=-1',
    'remote.log.manager.copier.thread.pool.size=5000',
    'remote.log.manager.task.interval.ms=99999999999',
    'remote.log.manager.copy.max.bytes.per.second=9223372036854775807',
    'log.local.retention.bytes=922337203685477580',
    'log.local.retention.hours=3',
    'remote.log.reader.threads=10',
    'rsm.config.chunk.size=5',
  ])("take %s from Kafka's file", (text) => expect(() => load(text)).not.toThrow());
});
