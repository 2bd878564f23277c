/** An in-memory cluster with the interface of the SDK's client. */

import { FlotillaError } from '../../src/base/errors.ts';
import type { LineRecord } from '../../src/cli/records/json.ts';
import { featuresOf } from '../../src/client/admin/features.ts';
import { computeLag } from '../../src/client/admin/group-lag.ts';
import type {
  Admin,
  BalancerReport,
  BrokerReportResult,
  BrokerScrub,
  BrokerStateName,
  Client,
  ClusterHealth,
  ConfigDescription,
  ConfigOwner,
  Consumer,
  ConsumerOptions,
  ConsumerRecord,
  CreatedBackup,
  DescribedConfig,
  DescribedConfigSource,
  GroupAdmin,
  GroupDescription,
  OffsetSpec,
  OngoingReassignment,
  PartitionLoad,
  PartitionRecovery,
  PinnedBackup,
  Producer,
  ProducerOptions,
  RaftGroupDescription,
  RaftGroupFilter,
  ReceivedRecord,
  RecoveryPlan,
  SubscribeOptions,
  Subscription,
  TopicInfo,
} from '../../src/client/index.ts';
import { healthy, responseOf } from './fake-health.ts';

const FAKE_KEYS: readonly string[] = ['num.partitions', 'leader.replication.throttled.rate'];
/** This key is listed for the cluster or a topic only if it is set. */
const MIN_INSYNC = 'min.insync.replicas';

export function consumerGroup(group: string, more: Partial<GroupDescription> = {}): GroupDescription {
  return {
    group,
    state: 'empty',
    protocolType: 'consumer',
    coordinator: 2,
    epoch: 1,
    assignor: undefined,
    members: [],
    offsets: [],
    ...more,
  };
}

interface FakeTopic {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly configs: Readonly<Record<string, string>>;
  readonly logs: ConsumerRecord[][];
}

/** Builds a partial fake of an SDK class. A cast is needed, because a fake cannot have the class's private fields. */
function standIn<T extends object>(used: { readonly [Member in keyof T]?: unknown }): T {
  return used as T;
}

export class FakeCluster {
  readonly topics = new Map<string, FakeTopic>();
  /** Records that compaction has removed. */
  readonly compacted = new Set<ConsumerRecord>();
  /** Offsets by `group/topic/partition`. */
  readonly committed = new Map<string, number>();
  readonly producers: ProducerOptions[] = [];
  /** Settings by broker id. The key `undefined` holds the cluster-wide settings. */
  readonly brokerConfigs = new Map<number | undefined, ReadonlyMap<string, string>>();
  /** The problem to report for a broker's num.partitions setting. */
  configProblem: string | undefined;
  groups: RaftGroupDescription[] = [];
  readonly consumerGroups = new Map<string, GroupDescription>();
  plans: RecoveryPlan[] = [];
  readonly recovered = new Map<string, PartitionRecovery[]>();
  backup: CreatedBackup = {
    clusterId: 'c1',
    id: 'b1',
    timeMs: 0,
    staleCount: 0,
    stale: [],
    lostCount: 0,
    lost: [],
    excludedCount: 0,
    excluded: [],
  };
  pinnedBackup: PinnedBackup = {
    clusterId: 'c1',
    id: 'b1',
    timeMs: 0,
    isChanged: true,
    staleCount: 0,
    lostCount: 0,
    lost: [],
    unreadable: undefined,
  };
  scrubs: BrokerScrub[] = [];
  readonly whole: ClusterHealth = healthy();
  /** The results of successive health checks. The last one repeats. */
  health: (ClusterHealth | FlotillaError)[] = [this.whole];
  looked: (looks: number) => void = () => {};
  reports: BrokerReportResult[] = [1, 2, 3].map(responseOf);
  reportsNow: () => BrokerReportResult[] = () => this.reports;
  readonly raised: { level: number; validateOnly: boolean }[] = [];
  readonly transfers: { topic: string; partition: number; to: number }[] = [];
  #looks = 0;
  /** Returns the error for the n-th send from now, if it should fail. */
  failSend: ((sent: number) => FlotillaError | undefined) | undefined;
  controllers: readonly number[] = [1, 2, 3];
  wantedControllers = this.controllers;
  deadBrokers: number[] = [];
  brokerIds = [1, 2, 3];
  machines: readonly (string | undefined)[] = [];
  racks: readonly (string | undefined)[] = [];
  /** Replicas, leaders and sizes by `TOPIC/PARTITION`. Partitions that are not listed get values derived from their number. */
  readonly placed = new Map<string, readonly number[]>();
  readonly led = new Map<string, number>();
  readonly sizes = new Map<string, number>();
  /** Loads by `TOPIC/PARTITION`. Partitions that are not listed have no measurement. */
  readonly loads = new Map<string, PartitionLoad>();
  readonly consumers: ConsumerOptions[] = [];
  readonly topicIds = new Map<string, string>();
  ongoing: OngoingReassignment[] = [];
  /** The pinned partitions, as TOPIC/PARTITION. */
  readonly pinned = new Set<string>();
  balancer: BalancerReport = {
    mode: 'full',
    isDefaultMode: true,
    state: 'balanced',
    waitingFor: undefined,
    blocked: [],
    pinnedPartitions: 0,
    brokers: [],
  };
  /** How many polls show a reassignment as in progress before it completes. */
  looksToMove = 1;
  /** The number of partitions in each reassignment call. */
  readonly reassigned: number[] = [];
  /** Throw from this hook to reject a reassignment. */
  onReassign: (partition: string) => void = () => {};
  readonly removedBrokers: number[] = [];
  readonly brokerStates = new Map<number, BrokerStateName>();
  /** If set, a change of a broker's state is rejected with this reason unless it is forced. */
  risk: string | undefined;
  /** Called after a broker's state changes, so that a test can simulate the effects. */
  onStateChange: () => void = () => {};
  maxUnacknowledged = 0;
  closed = 0;
  #sent = 0;

  add(name: string, partitions = 1, replicas = 3): FakeTopic {
    const topic = { name, partitions, replicas, configs: {}, logs: Array.from({ length: partitions }, () => []) };
    this.topics.set(name, topic);
    return topic;
  }

  append(name: string, partition: number, record: LineRecord, timestamp = record.timestamp ?? 1_000): number {
    const log = this.topic(name).logs[partition]!;
    const { key = null, value, headers = [] } = record;
    return log.push({ topic: name, partition, offset: log.length, timestamp, key, value, headers }) - 1;
  }

  topic(name: string): FakeTopic {
    const topic = this.topics.get(name);
    if (topic === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' does not exist.`);
    return topic;
  }

  async connect(): Promise<Client> {
    const close = async () => {
      this.closed++;
    };
    return standIn<Client>({
      admin: standIn<Admin>({
        ...this.#admin(),
        groups: standIn<GroupAdmin>(this.#groupAdmin()),
        schedules: standIn<Admin['schedules']>({ topics: async () => [] }),
        flows: standIn<Admin['flows']>({
          findings: async () => [],
          describe: async () => ({
            components: [{ type: 'query', name: 'TOTALS', state: 'running', reads: ['orders'], writes: ['totals'], findings: [] }],
            topics: [],
            unknown: [],
            advice: [],
          }),
        }),
      }),
      producer: (options?: ProducerOptions) => this.#producer(options),
      consumer: (options: ConsumerOptions) => this.#consumer(options),
      subscribe: (topic: string, options: SubscribeOptions) => this.#subscribe(topic, options),
      close,
      [Symbol.asyncDispose]: close,
    });
  }

  #consumerGroup(name: string): GroupDescription {
    const prefix = `${name}/`;
    const offsets = [...this.committed]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, offset]) => {
        const [topic = '', partition] = key.slice(prefix.length).split('/');
        return { topic, topicId: '', partition: Number(partition), offset, metadata: '', acknowledged: [], committedAt: 0 };
      });
    const group = this.consumerGroups.get(name) ?? (offsets.length > 0 ? consumerGroup(name, { offsets }) : undefined);
    if (group === undefined) throw new FlotillaError('GROUP_ID_NOT_FOUND', `There is no group ${name}.`);
    return group;
  }

  #producer(options: ProducerOptions = {}): Producer {
    this.producers.push(options);
    let unacknowledged = 0;
    return standIn<Producer>({
      send: async (topic: string, record: LineRecord) => {
        const failure = this.failSend?.(this.#sent++);
        this.maxUnacknowledged = Math.max(this.maxUnacknowledged, ++unacknowledged);
        await new Promise((resolve) => setImmediate(resolve));
        unacknowledged--;
        if (failure !== undefined) throw failure;
        const partition = record.partition ?? 0;
        return { partition, offset: this.append(topic, partition, record) };
      },
      close: async () => {},
      [Symbol.asyncDispose]: async () => {},
    });
  }

  /** Supports only one topic. */
  #consumer(options: ConsumerOptions): Consumer<ConsumerRecord> {
    this.consumers.push(options);
    const { from = 'end', until, signal } = options;
    const [read = ''] = options.topics;
    const { topic, partitions: some } = typeof read === 'string' ? { topic: read } : { partitions: undefined, ...read };
    const { logs } = this.topic(topic);
    const partitions = some ?? logs.map((_, partition) => partition);
    const positions = new Map(partitions.map((partition) => [partition, startOf(logs[partition]!, from)]));
    const { compacted } = this;
    async function* records(): AsyncGenerator<ConsumerRecord> {
      const ends = until === 'end' ? new Map(partitions.map((partition) => [partition, logs[partition]!.length])) : undefined;
      const hasReadAll = () => ends !== undefined && partitions.every((partition) => positions.get(partition)! >= ends.get(partition)!);
      while (!signal?.aborted && !hasReadAll()) {
        const ready = partitions.find((partition) => positions.get(partition)! < logs[partition]!.length);
        if (ready !== undefined) {
          const position = positions.get(ready)!;
          positions.set(ready, position + 1);
          const record = logs[ready]![position]!;
          if (!compacted.has(record)) yield record;
        } else await new Promise((resolve) => setImmediate(resolve));
      }
    }
    return standIn<Consumer<ConsumerRecord>>({ [Symbol.asyncIterator]: records, [Symbol.asyncDispose]: async () => {} });
  }

  /** Subscribes as the only member of the group. */
  #subscribe(topic: string, { group, from = 'beginning' }: SubscribeOptions): Subscription<ReceivedRecord> {
    const { logs } = this.topic(topic);
    const { committed } = this;
    const keys = logs.map((_, partition) => `${group}/${topic}/${partition}`);
    const positions = keys.map((key, partition) => committed.get(key) ?? startOf(logs[partition]!, from));
    let stopped = false;
    async function* records() {
      while (!stopped) {
        const partition = positions.findIndex((position, at) => position < logs[at]!.length);
        if (partition >= 0) {
          const next = positions[partition]! + 1;
          positions[partition] = next;
          yield { ...logs[partition]![next - 1]!, ack: () => void committed.set(keys[partition]!, next) };
        } else await new Promise((resolve) => setImmediate(resolve));
      }
    }
    const stop = () => {
      stopped = true;
    };
    return standIn<Subscription<ReceivedRecord>>({ [Symbol.asyncIterator]: records, stop, [Symbol.asyncDispose]: async () => {} });
  }

  #idOf(name: string): string {
    return this.topicIds.get(name) ?? 'f'.repeat(32);
  }

  #heldBy(topic: string, partition: number, replicas: number): readonly number[] {
    return this.placed.get(`${topic}/${partition}`) ?? Array.from({ length: replicas }, (_, at) => ((partition + at) % 3) + 1);
  }

  #reassign(partitions: readonly { readonly topic: string; readonly partition: number; readonly brokers: readonly number[] }[]): void {
    this.reassigned.push(partitions.length);
    for (const { topic, partition, brokers } of partitions) {
      const held = this.#heldBy(topic, partition, this.topic(topic).replicas);
      const isMoving = this.ongoing.some((each) => each.topic === topic && each.partition === partition);
      if (isMoving || held.join() === brokers.join()) continue;
      this.ongoing = [...this.ongoing, { topic, topicId: this.#idOf(topic), partition, replicas: held, target: brokers }];
    }
  }

  /** Broker 2 sets num.partitions in its file. */
  #describeConfigs(owner: ConfigOwner): ConfigDescription {
    const described = (key: string, value: string | undefined, source: DescribedConfigSource, dynamic = true): DescribedConfig => ({
      key,
      value,
      source,
      sourceKey: undefined,
      dynamic,
      doc: '',
      problem: key === 'num.partitions' && value !== undefined ? this.configProblem : undefined,
    });
    if (owner !== 'cluster' && 'topic' in owner) {
      const own = this.topic(owner.topic).configs['retention.ms'];
      const from = { ...described('retention.ms', '168h', 'default'), sourceKey: 'log.retention.hours' };
      const { configs } = this.topic(owner.topic);
      const more = new Map([
        [MIN_INSYNC, configs[MIN_INSYNC] ?? this.brokerConfigs.get(undefined)?.get(MIN_INSYNC)],
        ['max.message.bytes', configs['max.message.bytes']],
      ]);
      const set = [...more].flatMap(([key, value]) => (value === undefined ? [] : [described(key, value, 'topic')]));
      const flush = configs['flush.ms'];
      const idle = { ...described('flush.ms', flush ?? '5', flush === undefined ? 'default' : 'topic'), noEffect: 'Everything is synced.' };
      return { brokerId: 2, configs: [own === undefined ? from : described('retention.ms', own, 'topic'), ...set, idle] };
    }
    const cluster = this.brokerConfigs.get(undefined);
    const broker = owner === 'cluster' ? undefined : this.brokerConfigs.get(owner.brokerId);
    const configs = FAKE_KEYS.map((key) => {
      if (broker?.has(key)) return described(key, broker.get(key), 'broker');
      if (cluster?.has(key)) return described(key, cluster.get(key), 'cluster');
      if (key === 'num.partitions' && owner !== 'cluster') return described(key, '6', 'file');
      return described(key, key === 'num.partitions' ? '1' : String(Number.MAX_SAFE_INTEGER), 'default');
    });
    if (cluster?.has(MIN_INSYNC)) configs.push(described(MIN_INSYNC, cluster.get(MIN_INSYNC), 'cluster'));
    if (owner !== 'cluster') configs.push(described('broker.rack', undefined, 'default', false));
    return { brokerId: owner === 'cluster' ? undefined : owner.brokerId, configs };
  }

  #groupAdmin(): Omit<GroupAdmin, 'stableOffsets'> {
    return {
      list: async () => [...this.consumerGroups.values()].map(({ members, ...group }) => ({ ...group, members: members.length })),
      describe: async (group) => this.#consumerGroup(group),
      lag: (group) =>
        computeLag(typeof group === 'string' ? this.#consumerGroup(group) : group, async (partitions) =>
          partitions.map(({ topic, partition }) => this.topic(topic).logs[partition]!.length),
        ),
      resetOffsets: async (name, offsets, { evictMembers } = {}) => {
        const group = this.consumerGroups.get(name) ?? consumerGroup(name);
        if (group.members.length > 0 && !evictMembers) throw new FlotillaError('NON_EMPTY_GROUP', `Group ${name} has members.`);
        const kept = group.offsets.filter((each) => !offsets.some((set) => set.topic === each.topic && set.partition === each.partition));
        const set = offsets.map(({ topic, partition, offset }) => {
          return { topic, partition, offset: Number(offset), topicId: '', metadata: '', acknowledged: [], committedAt: 0 };
        });
        this.consumerGroups.set(name, { ...group, members: [], offsets: [...kept, ...set] });
      },
      deleteOffsets: async (name, offsets) => {
        const group = this.#consumerGroup(name);
        this.consumerGroups.set(name, { ...group, offsets: group.offsets.filter((each) => !offsets.includes(each)) });
      },
      delete: async (name) => {
        if (this.#consumerGroup(name).members.length > 0) throw new FlotillaError('NON_EMPTY_GROUP', `Group ${name} has members.`);
        this.consumerGroups.delete(name);
      },
    };
  }

  #infoOf({ name, logs, replicas, configs }: FakeTopic): TopicInfo {
    const partitions = logs.map((_, partition) => {
      const held = this.#heldBy(name, partition, replicas);
      const recoveries = this.recovered.get(`${name}/${partition}`) ?? [];
      const pin = this.pinned.has(`${name}/${partition}`) ? { pinned: true as const } : {};
      return { partition, leader: this.led.get(`${name}/${partition}`) ?? held[0]!, leaderEpoch: 7, replicas: held, recoveries, ...pin };
    });
    return { name, topicId: this.#idOf(name), partitions, configs };
  }

  #admin(): Pick<
    Admin,
    Exclude<
      keyof Admin,
      | 'groups'
      | 'queues'
      | 'schedules'
      | 'flows'
      | 'links'
      | 'metadata'
      | 'users'
      | 'acls'
      | 'quotas'
      | 'schemas'
      | 'survey'
      | 'restoreCluster'
      | 'restoreTopic'
      | 'growTopic'
      | 'listBackups'
      | 'describeRestore'
      | 'whoAmI'
      | `${string}Transaction${string}`
    >
  > {
    return {
      createTopic: async (request) => {
        if (this.topics.has(request.name)) throw new FlotillaError('TOPIC_ALREADY_EXISTS', `Topic '${request.name}' exists already.`);
        const topic = this.add(request.name, request.partitions, request.replicas);
        return this.#infoOf(Object.assign(topic, { configs: request.configs ?? {} }));
      },
      deleteTopic: async (name) => {
        this.topics.delete(this.topic(name).name);
      },
      alterTopicConfigs: async (name, { set, remove = [], validateOnly }) => {
        const topic = this.topic(name);
        if (set?.['retention.ms'] === 'soon') throw new FlotillaError('INVALID_CONFIG', 'retention.ms is not a duration.');
        if (validateOnly === true) return topic.configs;
        const configs = { ...topic.configs, ...set };
        for (const key of remove) delete configs[key];
        return Object.assign(topic, { configs }).configs;
      },
      alterBrokerConfigs: async (brokerId, { set = {}, remove = [], validateOnly }) => {
        for (const key of Object.keys(set))
          if (![...FAKE_KEYS, MIN_INSYNC].includes(key))
            throw new FlotillaError('INVALID_CONFIG', `There is no setting ${key} (of a broker).`);
        if (validateOnly === true) return;
        const configs = new Map(this.brokerConfigs.get(brokerId));
        for (const key of remove) configs.delete(key);
        for (const [key, value] of Object.entries(set)) configs.set(key, value);
        this.brokerConfigs.set(brokerId, configs);
      },
      previewConfigs: async (name, { set }) => ({
        records: set?.['retention.ms'] === '7' ? this.topic(name).logs.flat().length : 0,
        startsCompaction: false,
        unknownPartitions: [],
      }),
      describeConfigs: async (owner) => this.#describeConfigs(owner),
      deleteRecords: async (partitions) =>
        partitions.map(({ topic, partition, before }) => {
          const end = this.topic(topic).logs[partition]!.length;
          if (Number(before) > end) throw new FlotillaError('OFFSET_OUT_OF_RANGE', `${topic}-${partition} can't start at ${before}.`);
          return before === 'end' ? end : Number(before);
        }),
      listTopics: async ({ internal = false } = {}) =>
        [...this.topics.values()].filter(({ name }) => internal || !name.startsWith('__')).map((topic) => this.#infoOf(topic)),
      describeTopic: async (name) => {
        const topic = this.topic(name);
        const info = this.#infoOf(topic);
        const partitions = info.partitions.map((partition) => ({
          ...partition,
          inSync: partition.replicas,
          logStartOffset: 0,
          highWatermark: topic.logs[partition.partition]!.length,
          lastStableOffset: topic.logs[partition.partition]!.length,
          openTransactions: [],
          sizeBytes: this.sizes.get(`${name}/${partition.partition}`) ?? 10,
          load: this.loads.get(`${name}/${partition.partition}`),
          error: undefined,
        }));
        return { ...info, partitions };
      },
      describeCluster: async () => ({
        clusterId: 'c'.repeat(32),
        controllerId: 2,
        controllerEpoch: 4,
        voters: this.controllers,
        wantedControllers: this.wantedControllers,
        quorumRecovery: undefined,
        // A real cluster lists brokers in the order in which they first registered.
        brokers: [...this.brokerIds]
          .reverse()
          .filter((id) => !this.removedBrokers.includes(id))
          .map((id) => ({
            brokerId: id,
            address: `127.0.0.1:${7100 + id}`,
            rack: this.racks[id - 1],
            machine: this.machines[id - 1],
            alive: !this.deadBrokers.includes(id),
            controller: id === 2,
            state: this.brokerStates.get(id) ?? 'active',
          })),
        topics: [...this.topics.values()].map((topic) => this.#infoOf(topic)),
      }),
      changeBrokerState: async (id, state, { force } = {}) => {
        if (this.risk !== undefined && !force) throw new FlotillaError('INELIGIBLE_REPLICA', this.risk);
        this.brokerStates.set(id, state);
        this.onStateChange();
      },
      changeMachineState: async (machine, state) => {
        for (const [at, each] of this.machines.entries()) if (each === machine) this.brokerStates.set(at + 1, state);
        this.onStateChange();
      },
      changeControllers: async ({ add = [], remove = [] }) => {
        const stay = this.wantedControllers.filter((id) => !remove.includes(id));
        this.wantedControllers = [...stay, ...add.filter((id) => !stay.includes(id))];
      },
      listReassignments: async () => {
        const now = this.ongoing;
        if (now.length > 0 && --this.looksToMove < 0) {
          for (const { topic, partition, target } of now) this.placed.set(`${topic}/${partition}`, target);
          this.ongoing = [];
        }
        return this.ongoing;
      },
      balancerStatus: async () => ({ ...this.balancer, moves: this.ongoing }),
      createPartitions: async (name, partitions, { validateOnly } = {}) => {
        const topic = this.topic(name);
        if (partitions < topic.logs.length) throw new FlotillaError('INVALID_PARTITIONS', `${name} has more.`);
        while (!validateOnly && topic.logs.length < partitions) topic.logs.push([]);
      },
      setReplicationFactor: async (name, replicas, { validateOnly } = {}) => {
        if (validateOnly) return;
        const changes = this.#infoOf(this.topic(name)).partitions.map(({ partition, replicas: held }) => {
          const others = this.brokerIds.filter((id) => !held.includes(id));
          return { topic: name, partition, brokers: [...held, ...others].slice(0, replicas) };
        });
        this.#reassign(changes);
      },
      reassignPartitions: async (partitions, { validateOnly } = {}) => {
        for (const { topic, topicId, partition } of partitions) {
          this.onReassign(`${topic}/${partition}`);
          if (topicId !== this.#idOf(topic)) throw new FlotillaError('UNKNOWN_TOPIC_ID', `no topic has the id ${topicId}`);
        }
        if (validateOnly) return;
        for (const { topic, partition, pin } of partitions) if (pin === false) this.pinned.delete(`${topic}/${partition}`);
        this.#reassign(partitions);
      },
      cancelReassignments: async (partitions) => {
        const names = new Set(partitions.map(({ topic, partition }) => `${topic}/${partition}`));
        this.ongoing = this.ongoing.filter(({ topic, partition }) => !names.has(`${topic}/${partition}`));
      },
      planRecovery: async (partition, { from } = {}) => {
        const plan = this.plans.find(({ group }) => group === partition);
        if (plan === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no ${partition}`);
        const asked = plan.replicas.find(({ brokerId, endOffset }) => brokerId === from && endOffset !== undefined);
        return from === undefined ? plan : { ...plan, survivor: asked as RecoveryPlan['survivor'] };
      },
      planRecoveries: async function* (this: FakeCluster) {
        yield* this.plans.filter(({ needless }) => needless === undefined);
      }.bind(this),
      recoverPartition: async ({ group, survivor, needless }, { force, empty }) => {
        if (empty && survivor === undefined) {
          const restart = { startOffset: 1_000_000_000, knownEndOffset: 42, bucketEndOffset: 30 };
          return void this.recovered.set(group, [{ generation: 1, brokerId: 3, endOffset: 0, atMs: 1_790_000_000_000, restart }]);
        }
        if (needless !== undefined && !force) throw new FlotillaError('INELIGIBLE_REPLICA', `${group} needs no recovery: ${needless}`);
        if (survivor === undefined) throw new FlotillaError('INELIGIBLE_REPLICA', `${group} can't be recovered`);
        const { brokerId, endOffset } = survivor;
        this.recovered.set(group, [{ generation: 1, brokerId, endOffset, atMs: 1_790_000_000_000 }]);
      },
      restorePartition: async ({ group, topic, topicId, partition }, { validateOnly }) => {
        const isRepeat = this.recovered.has(group);
        const backup = { backupId: '0001789999990000-0123456789abcdef', capturedAtMs: 1_789_999_990_000 };
        const restart = { startOffset: 1_000_000_000, knownEndOffset: 42, bucketEndOffset: 30, backup };
        if (!validateOnly) this.recovered.set(group, [{ generation: 1, brokerId: 3, endOffset: 30, atMs: 1_790_000_000_000, restart }]);
        const topics = [
          {
            name: topic,
            topicId,
            replicas: 1,
            formerReplicas: 1,
            addedSettings: {},
            partitions: [{ partition, startOffset: 0, endOffset: 30 }],
          },
        ];
        const source = { clusterId: 'c'.repeat(32), backupId: backup.backupId, timeMs: backup.capturedAtMs };
        return { ...source, topics, stale: [], excluded: [], connectors: [], notes: [], lost: [], isRepeat };
      },
      transferLeader: async (topic, partition, to) => {
        if (this.deadBrokers.includes(to)) throw new FlotillaError('REQUEST_TIMED_OUT', `broker ${to} does not answer`);
        this.transfers.push({ topic, partition, to });
        this.led.set(`${topic}/${partition}`, to);
      },
      listRaftGroups: async function* (this: FakeCluster, { topic }: RaftGroupFilter = {}) {
        if (topic !== undefined) this.topic(topic);
        yield* this.groups.filter((group) => topic === undefined || group.topic === topic);
      }.bind(this),
      describeRaftGroup: async (name) => {
        const group = this.groups.find((each) => each.name === name);
        if (group === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name.split('/')[0]}' does not exist.`);
        return group;
      },
      createBackup: async () => this.backup,
      pinBackup: async () => this.pinnedBackup,
      unpinBackup: async () => this.pinnedBackup,
      lostRecords: async () => [],
      acceptLoss: async () => ({ accepted: [], lost: [] }),
      scrub: async ({ now }) => {
        const { scrubs } = this;
        // The pass starts shortly after it is requested.
        if (now) this.scrubs = scrubs.map((scrub) => ({ ...scrub, pass: scrub.pass + 1 }));
        return scrubs;
      },
      clusterHealth: async () => {
        const health = this.health[Math.min(this.#looks++, this.health.length - 1)];
        this.looked(this.#looks);
        if (health === undefined || health instanceof FlotillaError) throw health;
        return health;
      },
      describeFeatures: async () => featuresOf(await this.#admin().brokerReports()),
      brokerReports: async () => this.reportsNow(),
      raiseFeatureLevel: async (level, { validateOnly = false } = {}) => {
        this.raised.push({ level, validateOnly });
      },
      listOffsets: async (queries) => queries.map(({ topic, partition, at }) => offsetOf(this.topic(topic).logs[partition]!, at)),
    };
  }
}

/** Returns -1 if no record is at or after the given time. */
function offsetOf(log: readonly ConsumerRecord[], at: OffsetSpec): number {
  if (typeof at === 'string') return at === 'beginning' ? 0 : log.length;
  return 'offset' in at ? at.offset : log.findIndex(({ timestamp }) => timestamp >= Number(at.time));
}

function startOf(log: readonly ConsumerRecord[], from: OffsetSpec): number {
  const offset = offsetOf(log, from);
  return offset === -1 ? log.length : offset;
}

/** Creates a cluster whose topic `orders` has three partitions. The values are distributed over them round-robin. */
export function ordersWith(...values: string[]): FakeCluster {
  const cluster = new FakeCluster();
  cluster.add('orders', 3);
  values.forEach((value, at) => {
    const record = { key: Buffer.from(`k${at}`), value: Buffer.from(value), headers: [{ key: 'h', value: Buffer.from('x') }] };
    cluster.append('orders', at % 3, record, 1_000 + at);
  });
  return cluster;
}
