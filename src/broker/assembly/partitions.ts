/** Assembles the partitions that this broker holds, and the context that operations on them share. */
import { TRANSACTIONS_TOPIC } from '../../base/internal-topics.ts';
import { Rights } from '../access/rights/rights.ts';
import { GroupCoordinators } from '../groups/coordinators.ts';
import { addressOf } from '../membership/controllers.ts';
import { BatchValidator } from '../operations/batch-validator.ts';
import type { BrokerContext } from '../operations/context.ts';
import { FetchLoad } from '../operations/fetch-load.ts';
import { ProduceLoad } from '../operations/old-reads.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import { AssignedReplicas } from '../partition/assigned-replicas.ts';
import { HotKeys } from '../partition/hot-keys.ts';
import { Partitions } from '../partition/partitions.ts';
import { BrokerChannels } from '../rpc/other-brokers.ts';
import { TrustedClock } from '../time/trusted-clock.ts';
import { DiskRoom } from '../upkeep/disk-room.ts';
import type { Ground } from './ground.ts';
import { hostTransactions, type TransactionRooms } from './transactions.ts';

export interface Held extends ClusterContext, TransactionRooms {
  readonly others: BrokerChannels;
  readonly clock: TrustedClock;
  readonly coordinators: GroupCoordinators;
  readonly diskRoom: DiskRoom;
}

export function holdPartitions(ground: Ground): Held {
  const { options, metadata, dynamic, news, here, switchboard, audit, fatal } = ground;
  const { config, environment, connect, compression, crc32, crc32c, log } = options;
  const { nodeId: brokerId } = config;
  const diskRoom = watchDisk(ground);
  const hotKeys = new HotKeys({
    environment,
    compression,
    get enabled() {
      return dynamic.now.keySampling;
    },
  });
  const clock = new TrustedClock(environment, log);
  const checksum = (payload: Uint8Array) => crc32(payload);
  const groupConfig = () => dynamic.now.groups;
  const coordinators = new GroupCoordinators({
    ...{ metadata, environment, log, clock, checksum, config: groupConfig, failed: fatal },
    hidesTopics: config.security.hasAuthorizer,
  });
  const partitions = new Partitions(brokerId, metadata);
  const others = new BrokerChannels({ brokerId, connect, environment, addressOf: (id) => addressOf(metadata.image, here, id) });
  const transactions = hostTransactions(ground, { partitions, groups: coordinators, others, clock });
  const assignedReplicas = assignReplicas(ground, { partitions, hotKeys, coordinators, diskRoom, ...transactions });
  const broker: BrokerContext = {
    get config() {
      return dynamic.now;
    },
    partitions,
    assignedReplicas,
    transactions: transactions.router,
    validator: new BatchValidator(options),
    metadata,
    rights: new Rights({ security: config.security, metadata, environment, audit }),
    audit,
    quotas: ground.quotas,
    environment,
    produceLoad: new ProduceLoad(),
    fetchLoad: new FetchLoad(),
    hotKeys,
    requests: switchboard.requests,
    autoCreated: new Map(),
    compression,
    crc32: checksum,
    crc32c,
    log,
    fatal,
  };
  audit.follow(() => dynamic.now);
  news.quarantined = (group, replicaId) => assignedReplicas.quarantined(group, replicaId);
  return { broker, others, clock, coordinators, diskRoom, ...transactions };
}

function watchDisk({ options, dynamic, storage, host, news }: Ground): DiskRoom {
  const { config, environment, disk, log } = options;
  const diskRoom = new DiskRoom({
    disk,
    directory: config.dataDirectory,
    environment,
    log,
    get minFreeBytes() {
      return dynamic.now.diskMinFreeBytes;
    },
    get minFreePercent() {
      return dynamic.now.diskMinFreePercent;
    },
    prepareReserve: (atMostBytes) => storage.prepareReserve(atMostBytes),
    changed: (room) => host.setRoom(room),
  });
  news.reserveReleased = () => diskRoom.reserveReleased();
  return diskRoom;
}

function assignReplicas(
  { options, home, metadata, dynamic, storage, outdated, host, news }: Ground,
  rooms: Pick<TransactionRooms, 'transactionCoordinators'> & {
    readonly partitions: Partitions;
    readonly hotKeys: HotKeys;
    readonly coordinators: GroupCoordinators;
    readonly diskRoom: DiskRoom;
  },
): AssignedReplicas {
  const { partitions, hotKeys, coordinators, transactionCoordinators, diskRoom } = rooms;
  const { config, environment, compression, crc32c, log } = options;
  return new AssignedReplicas({
    partitions,
    brokerId: config.nodeId,
    directoryId: home.directoryId,
    incarnation: storage.incarnation,
    held: new Set(storage.groups()),
    replicaOf: (group) => storage.replicaOf(group),
    host,
    metadata,
    get topicDefaults() {
      return dynamic.now.topicDefaults;
    },
    environment,
    crc32c,
    compression,
    checkRoom: () => diskRoom.checkRecords(),
    hotKeys,
    outdated,
    log,
    machineOf: (topic, partition) => (topic === TRANSACTIONS_TOPIC ? transactionCoordinators : coordinators).machineOf(topic, partition),
    leadershipChanged: (partition) => news.leadershipChanged(partition),
    failedChanged: () => news.failedChanged(),
  });
}
