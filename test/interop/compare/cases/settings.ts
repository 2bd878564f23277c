/** Settings of topics, groups, brokers and the cluster. */
import { alterConfigs } from '../../../../src/kafka/api/alter-configs.ts';
import { describeConfigs } from '../../../../src/kafka/api/describe-configs.ts';
import { incrementalAlterConfigs } from '../../../../src/kafka/api/incremental-alter-configs.ts';
import { listConfigResources } from '../../../../src/kafka/api/list-config-resources.ts';
import { ResourceType } from '../../../../src/kafka/settings.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const topicOf = (asked: CaseContext) => ({ resourceType: ResourceType.topic, resourceName: `${asked.topic('a-topic')}-6` });
const brokerOf = ({ brokerId }: CaseContext) => ({ resourceType: ResourceType.broker, resourceName: String(brokerId) });
const loggersOf = (asked: CaseContext) => ({ ...brokerOf(asked), resourceType: ResourceType.brokerLogger });
const groupOf = (asked: CaseContext) => ({ resourceType: ResourceType.group, resourceName: asked.topic('configured') });
const cluster = () => ({ resourceType: ResourceType.broker, resourceName: '' });

type ResourceOf = (asked: CaseContext) => { readonly resourceType: number; readonly resourceName: string };

const describing = (what: string, resourceOf: ResourceOf, keys: readonly string[] | null = null): Case =>
  requestCase(describeConfigs, what, (asked) => ({
    resources: [{ ...resourceOf(asked), configurationKeys: keys }],
    includeSynonyms: true,
    includeDocumentation: true,
  }));

interface Change {
  readonly name: string;
  readonly value: string | null;
  /** Set, delete, append, subtract. */
  readonly configOperation: number;
}

const changing = (what: string, resourceOf: ResourceOf, ...changes: readonly Change[]): Case =>
  requestCase(incrementalAlterConfigs, what, (asked) => ({ resources: [{ ...resourceOf(asked), configs: changes }], validateOnly: false }));

const set = (name: string, value: string | null): Change => ({ name, value, configOperation: 0 });

const replacing = (
  what: string,
  resourceOf: ResourceOf,
  ...configs: readonly { readonly name: string; readonly value: string | null }[]
): Case => requestCase(alterConfigs, what, (asked) => ({ resources: [{ ...resourceOf(asked), configs }], validateOnly: false }));

const changes: readonly Case[] = [
  changing('a value', topicOf, set('retention.ms', '7200000')),
  changing('a value that is none', topicOf, set('retention.ms', 'long')),
  changing('a setting that nobody knows', topicOf, set('retention.mz', '1')),
  changing('a null', topicOf, set('retention.ms', null)),
  changing('a key twice', topicOf, set('retention.ms', '1'), set('retention.ms', '2')),
  changing('more of a list', topicOf, { name: 'cleanup.policy', value: 'compact', configOperation: 2 }),
  changing('less of a list', topicOf, { name: 'cleanup.policy', value: 'delete', configOperation: 3 }),
  changing('more of what is no list', topicOf, { name: 'retention.ms', value: '1', configOperation: 2 }),
  changing('an operation that nobody knows', topicOf, { name: 'retention.ms', value: '1', configOperation: 9 }),
  describing('a topic that sets some', topicOf, ['retention.ms', 'cleanup.policy', 'min.insync.replicas']),
  changing('a deletion', topicOf, { name: 'retention.ms', value: null, configOperation: 1 }),
  changing('a deletion of what is not set', topicOf, { name: 'flush.ms', value: null, configOperation: 1 }),
  changing('a topic that there is not', (asked) => ({ ...topicOf(asked), resourceName: asked.topic('never') }), set('retention.ms', '1')),
  changing('a type that nobody knows', (asked) => ({ ...topicOf(asked), resourceType: 77 }), set('retention.ms', '1')),
  changing('another broker', () => ({ resourceType: ResourceType.broker, resourceName: '4711' }), set('log.cleaner.threads', '1')),
  changing('a broker with a name', () => ({ resourceType: ResourceType.broker, resourceName: 'one' }), set('log.cleaner.threads', '1')),
  changing('what brokers read at their start', brokerOf, set('node.id', '5')),
  changing('a value of the cluster that is none', cluster, set('message.max.bytes', 'much')),
  requestCase(incrementalAlterConfigs, 'a resource twice', (asked) => ({
    resources: [
      { ...topicOf(asked), configs: [set('retention.ms', '1')] },
      { ...topicOf(asked), configs: [set('retention.ms', '2')] },
    ],
    validateOnly: false,
  })),
  replacing('some', topicOf, { name: 'retention.ms', value: '3600000' }),
  describing('a topic after it', topicOf, ['retention.ms', 'cleanup.policy']),
  replacing('a null', topicOf, { name: 'retention.ms', value: null }),
  replacing('a value that is none', topicOf, { name: 'retention.ms', value: 'long' }),
  replacing('a topic that there is not', (asked) => ({ ...topicOf(asked), resourceName: asked.topic('never') })),
  changing('a batch size above 32 MiB', topicOf, set('max.message.bytes', '52428800')),
  changing('nearly the longest time', topicOf, set('retention.ms', '9223372036854775000')),
  changing('no policy', topicOf, set('cleanup.policy', '')),
  changing('a negative size', topicOf, set('retention.bytes', '-5')),
  changing('many replicas in sync', topicOf, set('min.insync.replicas', '1000')),
  changing('a list with a gap', topicOf, set('leader.replication.throttled.replicas', '0:1,')),
  describing('a topic with large values', topicOf, ['max.message.bytes', 'retention.ms', 'cleanup.policy', 'retention.bytes']),
  replacing('nothing', topicOf),
  changing('a group', groupOf, set('consumer.session.timeout.ms', '50000'), set('share.auto.offset.reset', 'by_duration:PT1H')),
  describing('a group that sets some', groupOf),
  changing('a setting that no group has', groupOf, set('retention.ms', '1')),
  changing('a session that is too short', groupOf, set('consumer.session.timeout.ms', '5')),
  changing('a start that is none', groupOf, set('share.auto.offset.reset', 'by_duration:1h')),
  changing('more of what is no list in a group', groupOf, { name: 'share.isolation.level', value: 'a', configOperation: 2 }),
  changing(
    'a group without a name',
    () => ({ resourceType: ResourceType.group, resourceName: '' }),
    set('share.isolation.level', 'read_committed'),
  ),
  requestCase(listConfigResources, 'a group that has settings', () => ({ resourceTypes: [ResourceType.group] })),
  replacing('nothing of a group', groupOf),
  changing('a logger that there is not', loggersOf, set('never.heard.of', 'INFO')),
  changing('a level that there is not', loggersOf, set('root', 'LOUD')),
];

export const settings: readonly Case[] = [
  ...changes,
  describing('a topic', topicOf),
  describing('a topic, some keys', topicOf, ['retention.ms', 'never.heard.of']),
  describing('a topic, no keys', topicOf, []),
  describing('a topic that there is not', (asked) => ({ ...topicOf(asked), resourceName: asked.topic('never') })),
  describing('a topic with a space', () => ({ resourceType: ResourceType.topic, resourceName: 'a b' })),
  describing('a broker', brokerOf),
  describing('another broker', () => ({ resourceType: ResourceType.broker, resourceName: '4711' })),
  describing('the cluster', cluster),
  describing('metrics of clients', () => ({ resourceType: ResourceType.clientMetrics, resourceName: 'some' })),
  describing('a group', () => ({ resourceType: ResourceType.group, resourceName: 'some' })),
  describing('loggers', loggersOf),
  describing('a group without a name', () => ({ resourceType: ResourceType.group, resourceName: '' })),
  describing('a type that nobody knows', () => ({ resourceType: 77, resourceName: 'some' })),
  requestCase(listConfigResources, 'brokers', () => ({ resourceTypes: [ResourceType.broker] })),
  requestCase(listConfigResources, 'groups and metrics', () => ({ resourceTypes: [ResourceType.group, ResourceType.clientMetrics] })),
  requestCase(listConfigResources, 'loggers', () => ({ resourceTypes: [ResourceType.brokerLogger] })),
  requestCase(listConfigResources, 'a type that nobody knows', () => ({ resourceTypes: [77] })),
];
