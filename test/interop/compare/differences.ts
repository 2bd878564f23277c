/** Every difference between the answers of Kafka and Flotilla that stays, with its reason. The comparison run holds both against it. */

export interface Difference {
  /** Kafka's name of it; `*`: any. */
  readonly api: string;
  /** The case. Default: any. */
  readonly what?: string;
  /** The field, with `*` for any text. */
  readonly path: string;
  /** What each says; undefined: whatever it is. */
  readonly kafka?: string;
  readonly flotilla?: string;
  /** For people who move from Kafka. */
  readonly reason: string;
  /** It lies in what the two clusters have gone through: nothing for people. */
  readonly isOfRun?: boolean;
}

const absent = 'absent';
const there = 'there';

export const differences: readonly Difference[] = [
  {
    api: '*',
    path: '*Message',
    kafka: 'null',
    flotilla: 'a text',
    reason: 'Every refusal says why, also where Kafka sends the code alone.',
  },
  {
    api: '*',
    path: '*Message',
    kafka: 'empty',
    flotilla: 'a text',
    reason: 'Every refusal says why, also where Kafka sends the code alone.',
  },
  {
    api: 'ApiVersions',
    path: 'apiKeys*',
    reason: 'Other APIs, or versions of them, are served: see the table of APIs.',
  },
  {
    api: 'ApiVersions',
    path: '*Features[*',
    reason: 'The features are those of Flotilla: `flotilla.version` stands for `metadata.version`, and more come with what they stand for.',
  },
  {
    api: 'Metadata',
    path: 'topics[unmade-*',
    reason: 'A topic that is made on first use is mostly there in the first answer. Kafka says "unknown" once.',
  },
  {
    api: 'CreateTopics',
    path: 'topics[a_topic-*',
    reason: 'Of two names in one request that differ only by `.` and `_`, one is refused. Kafka does so only for topics that exist.',
  },
  ...['CreateTopics', 'DescribeConfigs'].flatMap((api): readonly Difference[] => [
    {
      api,
      path: '*configs[min.insync.replicas].configSource',
      kafka: '3',
      flotilla: '5',
      reason: 'Kafka sets `min.insync.replicas` for the cluster when it is formatted. Here it is a default until somebody sets it.',
    },
    {
      api,
      path: '*configs[*]',
      kafka: absent,
      flotilla: there,
      reason: 'Settings of later releases than Kafka 4.3, and Flotilla’s own, are told as well.',
    },
  ]),
  {
    api: 'DescribeConfigs',
    path: '*.configs[*].synonyms*',
    reason: 'Synonyms are the settings of brokers that count here. Topic settings without effect have none.',
  },
  {
    api: 'DescribeConfigs',
    path: 'results[1]*',
    reason: 'Brokers have other settings, and some with other defaults: see the table of settings. More of them change without a restart.',
  },
  {
    api: 'DescribeConfigs',
    path: 'results[]*',
    reason: 'What is set for the cluster differs: Kafka sets `min.insync.replicas` there when it is formatted.',
  },
  {
    api: 'DescribeConfigs',
    path: 'results[some]*',
    reason: 'Groups, and metrics of clients, have no settings of their own. Groups go by those of the brokers.',
  },
  {
    api: 'ListConfigResources',
    path: 'configResources*',
    reason: 'Levels of single loggers can’t be set. `flotilla.log.level` counts for a broker.',
  },
  {
    api: 'IncrementalAlterConfigs',
    path: 'responses[*].errorCode',
    kafka: '-1',
    flotilla: '42',
    reason: 'An operation that nobody knows is an invalid request, not a failure of the server.',
  },
  {
    api: 'ElectLeaders',
    path: 'replicaElectionResults*',
    reason: 'An election for all partitions names only topics in which one was needed.',
  },
  { api: 'DescribeQuorum', path: '*highWatermark', reason: 'The length of the metadata log.', isOfRun: true },
  { api: 'DescribeQuorum', path: '*logEndOffset', reason: 'The length of the metadata log.', isOfRun: true },
  {
    api: 'DescribeQuorum',
    path: '*replicaDirectoryId',
    kafka: 'none',
    flotilla: 'some',
    reason: 'Controllers are always known by their directories. In Kafka only those of a dynamic quorum are.',
  },
  { api: 'DescribeQuorum', path: 'nodes[*].listeners[*]', reason: 'Controllers listen where brokers do.' },
  {
    api: 'UpdateFeatures',
    path: 'results[*].errorMessage',
    kafka: 'a text',
    flotilla: 'null',
    reason: 'Success has no message.',
  },
  {
    api: 'Produce',
    path: '*.errorCode',
    kafka: '87',
    flotilla: '2',
    reason: 'Half a batch is a damaged one, which a producer sends again. Kafka calls it invalid.',
  },
  {
    api: 'Fetch',
    path: '*.abortedTransactions',
    kafka: 'none',
    flotilla: 'null',
    reason: 'A partition with an error has null for its aborted transactions, where Kafka sends an empty list.',
  },
  ...['AddPartitionsToTxn', 'AddOffsetsToTxn', 'TxnOffsetCommit', 'EndTxn'].map((api) => ({
    api,
    what: 'another producer id',
    path: '*rrorCode',
    kafka: '49',
    reason: 'A producer whose transactional id belongs to another producer id is fenced. Kafka answers INVALID_PRODUCER_ID_MAPPING.',
  })),
  {
    api: 'ListOffsets',
    path: 'topics[a-topic-4].partitions[0].*',
    kafka: '35',
    flotilla: '0',
    reason: 'The newest time is found for clients of every version. Kafka refuses it up to version 6.',
  },
  {
    api: 'ListOffsets',
    path: 'topics[a-topic-4].partitions[0].*',
    kafka: '-1',
    reason: 'The newest time is found for clients of every version. Kafka refuses it up to version 6.',
  },
  {
    api: 'ListOffsets',
    path: '*.leaderEpoch',
    kafka: 'none',
    flotilla: 'some',
    reason: 'The leader epoch is told also where no record is as new as was asked for.',
  },
  {
    api: 'DescribeGroups',
    path: 'groups[*].protocolType',
    kafka: '""',
    flotilla: '"consumer"',
    reason: 'A group that only has offsets is told as one of consumers.',
  },
  {
    api: 'ConsumerGroupDescribe',
    what: 'an empty group',
    path: 'groups*',
    reason: 'A group without members counts as a classic one, so DescribeGroups describes it. Clients ask that next.',
  },
  ...['ConsumerGroupHeartbeat', 'ConsumerGroupDescribe'].map((api) => ({
    ...{ api, path: '*Epoch', kafka: '2', flotilla: '1' },
    reason: 'The first epoch of a group is 1. In Kafka it is 2.',
  })),
  {
    api: 'ConsumerGroupDescribe',
    path: '*.subscribedTopicRegex',
    kafka: '""',
    flotilla: 'null',
    reason: 'A member without a pattern has null, where Kafka sends an empty string.',
  },
  {
    api: 'ConsumerGroupHeartbeat',
    path: 'heartbeatIntervalMs',
    kafka: '5000',
    flotilla: '2000',
    reason: 'By default, members send a heartbeat every 2 s. In Kafka they send one every 5 s.',
  },
  {
    api: 'ConsumerGroupHeartbeat',
    path: 'errorCode',
    kafka: '42',
    flotilla: '24',
    reason: 'An empty group id gets INVALID_GROUP_ID, as in JoinGroup. Kafka answers INVALID_REQUEST.',
  },
];

export type Found = Required<Omit<Difference, 'reason' | 'isOfRun'>>;

export function reasonFor(found: Found): Difference | undefined {
  return differences.find(
    ({ api, what = found.what, path, kafka = found.kafka, flotilla = found.flotilla }) =>
      what === found.what &&
      matches(api, found.api) &&
      matches(path, found.path) &&
      matches(kafka, found.kafka) &&
      matches(flotilla, found.flotilla),
  );
}

function matches(pattern: string, text: string): boolean {
  const parts = pattern.split('*').map((part) => part.replaceAll(/[.[\]]/g, '\\$&'));
  return new RegExp(`^${parts.join('.*')}$`, 's').test(text);
}

/** As it stands in docs/kafka-compatibility.md. */
export function table(): string {
  const byReason = Map.groupBy(
    differences.filter(({ isOfRun = false }) => !isOfRun),
    ({ reason }) => reason,
  );
  const rows = Array.from(byReason, ([reason, all]) => {
    const names = new Set(all.map(({ api }) => (api === '*' ? 'all' : api)));
    return `| ${[...names].join(', ')} | ${reason} |`;
  });
  return ['| API | what differs |', '|---|---|', ...rows, ''].join('\n');
}
