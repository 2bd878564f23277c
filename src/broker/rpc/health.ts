/**
 * The Health call of the Admin service. It reports the state of this broker, its disk and its replicas. The caller combines the responses
 * of all brokers.
 */

import { create } from '@bufbuild/protobuf';
import type { ConnectionUsage } from '../../base/connection-usage.ts';
import { formatGroupName, METADATA_NAME } from '../../base/group-name.ts';
import { METADATA_TOPIC_ID, type TopicId, topicIdToBytes } from '../../base/ids.ts';
import { RELEASE } from '../../base/release.ts';
import type { BalancerReport } from '../../contracts/balancer-status.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import {
  DiskHealthSchema,
  DiskRoom as DiskRoomOnWire,
  FlawSchema,
  type HealthResponse,
  HealthResponseSchema,
  HeldPartitionSchema,
  LaggingVotersSchema,
  LinkProblemSchema,
  RegisteredBrokerSchema,
  ReplicaTroubleKind,
  ReplicaTroubleSchema,
  ScrubProgressSchema,
  type TopicReplicas,
  TopicReplicasSchema,
  UnlistedTroublesSchema,
} from '../../gen/flotilla/v1/health_pb.ts';
import { StoreReportSchema } from '../../gen/flotilla/v1/tiers_pb.ts';
import { FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '../../metadata/feature-levels.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { DiskSpaceLevel, RaftHost } from '../../raft/types.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { Caller } from '../access/caller.ts';
import type { CertificateInUse } from '../access/certificate.ts';
import type { DiskMonitor } from '../maintenance/disk-monitor.ts';
import type { Scrubber } from '../maintenance/scrubber.ts';
import { controllerIds } from '../membership/controllers.ts';
import type { Readiness } from '../membership/readiness.ts';
import type { BrokerContext } from '../operations/context.ts';
import { flawsOf } from '../operations/health/flaws.ts';
import { loadedTopics } from '../operations/health/led-load.ts';
import { minInsyncOf, type ProblemKind, type ReplicaHealth, recoveredAlone, replicaHealth } from '../operations/health/replica-health.ts';
import { type HeldPartition, heldPartitions } from '../operations/transactions/held-partitions.ts';
import type { HotKeys } from '../partition/hot-keys.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import { balancerToWire } from './balancer.ts';
import { topicLoadToWire } from './load.ts';
import { operationHandler } from './operation-handler.ts';

/** How many problems of one kind are listed. The rest are only counted. */
const MAX_PROBLEMS = 1_000;
const MAX_HELD_PARTITIONS = 1_000;

export interface HealthOptions {
  readonly context: BrokerContext;
  readonly host: Pick<RaftHost, 'get' | 'damageOf'>;
  readonly clock: Pick<TrustedClock, 'stampMs'>;
  readonly incarnation: number;
  readonly disk: Pick<DiskMonitor, 'level' | 'space'>;
  readonly scrubber: Pick<Scrubber, 'progress'>;
  /** Returns the id of the active controller, or 0 if it is unknown. */
  readonly controllerId: () => number;
  readonly readiness: () => Readiness;
  /** Returns the balancer's report if this broker is the active controller. */
  readonly balancer: () => BalancerReport | undefined;
  readonly exposedListeners?: readonly string[] | undefined;
  readonly connectionUsage: () => readonly ConnectionUsage[];
  /** Returns the certificates in use. Not set if there is no TLS. */
  readonly certificates?: (() => readonly CertificateInUse[]) | undefined;
}

export function healthHandler(options: HealthOptions): [string, UnaryHandler] {
  const { context } = options;
  return operationHandler(context, Admin.method.health, ({ includeReplicas }, { caller }) => {
    context.authorizer.require(caller, 'describe-health');
    const response = ownHealth(options);
    response.flaws = flawsOf(context, caller).map((flaw) => create(FlawSchema, flaw));
    const balancer = options.balancer();
    response.balancer = balancer && balancerToWire(balancer, (topic) => context.authorizer.allows(caller, 'describe-topic', topic));
    if (includeReplicas) addReplicas(response, caller, options);
    return response;
  });
}

function ownHealth(options: HealthOptions): HealthResponse {
  const { context, clock, incarnation, disk, scrubber, controllerId, readiness, certificates, exposedListeners } = options;
  const { image } = context.metadata;
  const { space, level } = disk;
  return create(HealthResponseSchema, {
    brokerId: context.config.nodeId,
    incarnation: BigInt(incarnation),
    release: RELEASE,
    minFeatureLevel: MIN_FEATURE_LEVEL,
    maxFeatureLevel: FEATURE_LEVEL,
    featureLevel: image.featureLevel,
    metadataIndex: BigInt(image.index),
    controllerId: controllerId(),
    controllers: [...controllerIds(image, context.config)],
    brokers: Array.from(image.brokers.values(), ({ brokerId, fenced, state }) =>
      create(RegisteredBrokerSchema, { brokerId, alive: !fenced, state }),
    ),
    notReady: [...readiness().reasons],
    clockMs: BigInt(clock.stampMs()),
    exposedListeners: [...(exposedListeners ?? [])],
    certificates: (certificates?.() ?? []).map(({ notAfterMs, problem = '', ...names }) => ({
      ...names,
      notAfterMs: BigInt(notAfterMs),
      problem,
    })),
    connectionLimits: options.connectionUsage().map((usage) => ({ ...usage, holders: [...usage.holders] })),
    limitedBy: context.admission.heldTime.limit ?? '',
    quorumRecoveredOn: recoveredAlone(image) ?? 0,
    ...(space !== undefined && {
      disk: create(DiskHealthSchema, {
        freeBytes: BigInt(space.freeBytes),
        totalBytes: BigInt(space.totalBytes),
        watermarkBytes: BigInt(Math.ceil(space.watermarkBytes)),
        room: diskSpaceLevels[level],
      }),
    }),
    scrub: create(ScrubProgressSchema, scrubber.progress),
  });
}

const diskSpaceLevels: Readonly<Record<DiskSpaceLevel, DiskRoomOnWire>> = {
  ample: DiskRoomOnWire.AMPLE,
  low: DiskRoomOnWire.LOW,
  none: DiskRoomOnWire.NONE,
};

const problemKinds: Readonly<Record<ProblemKind, ReplicaTroubleKind>> = {
  opening: ReplicaTroubleKind.OPENING,
  failed: ReplicaTroubleKind.FAILED,
  quarantined: ReplicaTroubleKind.QUARANTINED,
  onProbation: ReplicaTroubleKind.ON_PROBATION,
  damaged: ReplicaTroubleKind.DAMAGED,
};

/** Adds the replicas of the metadata log and of the topics that the caller may describe. */
function addReplicas(response: HealthResponse, caller: Caller, { context, host }: HealthOptions): void {
  const { partitions, authorizer } = context;
  const features = context.late.features.value;
  const isVisible = (of: { readonly topicId: TopicId }) =>
    of.topicId === METADATA_TOPIC_ID || authorizer.allows(caller, 'describe-topic', of);
  const hotKeys: Pick<HotKeys, 'of'> = {
    of: (topicId, partition) => (authorizer.allows(caller, 'see-hot-keys', { topicId }) ? context.hotKeys.of(topicId, partition) : []),
  };
  const visible = [...partitions.all()].filter(isVisible);
  response.loads = loadedTopics(visible, hotKeys).map(topicLoadToWire);
  response.heldPartitions = heldPartitions(visible).slice(0, MAX_HELD_PARTITIONS).map(heldToWire);
  const store = features.storeReport((topic) => authorizer.allows(caller, 'describe-topic', topic));
  response.store =
    store &&
    create(StoreReportSchema, {
      ...store,
      oldStores: [...(store.oldStores ?? [])],
      problems: store.problems.map((each) => ({ ...each, named: [...each.named] })),
    });
  response.linkProblems = features
    .linkProblems(authorizer.allows(caller, 'describe-links'))
    .map((each) => create(LinkProblemSchema, { ...each, named: [...each.named], links: [...each.links] }));
  const topics = new Map<string, TopicReplicas>();
  const replicas = [...replicaHealth(context, host)].filter(isVisible);
  addProblems(response, replicas, context.metadata.image);
  for (const { topicId, partition, status } of replicas) {
    if (status === undefined) continue;
    let topic = topics.get(topicId);
    if (topic === undefined) {
      topic = create(TopicReplicasSchema, {
        topicId: topicIdToBytes(topicId),
        minInsyncReplicas: minInsyncOf(context, topicId, partition),
      });
      topics.set(topicId, topic);
      response.topics.push(topic);
    }
    topic.partitions.push(partition);
    topic.leaders.push(status.leader);
    if (status.lag !== undefined) {
      const { brokers, ...lag } = status.lag;
      topic.lagging.push(create(LaggingVotersSchema, { ...lag, partition, brokers: [...brokers] }));
    }
  }
}

/**
 * Adds the replicas' problems to the response. The limit is per kind, so that thousands of opening replicas do not hide the one that
 * failed.
 */
export function addProblems(response: HealthResponse, replicas: readonly ReplicaHealth[], image: Pick<MetadataImage, 'topics'>): void {
  const counts = new Map<ProblemKind, number>();
  for (const replica of replicas) {
    if (replica.problem === undefined) continue;
    const { kind, detail } = replica.problem;
    const count = (counts.get(kind) ?? 0) + 1;
    counts.set(kind, count);
    response.troubleCount++;
    if (count > MAX_PROBLEMS) continue;
    response.troubles.push(create(ReplicaTroubleSchema, { group: groupName(image, replica), kind: problemKinds[kind], detail }));
  }
  for (const [kind, count] of counts) {
    if (count <= MAX_PROBLEMS) continue;
    response.unlistedTroubles.push(create(UnlistedTroublesSchema, { kind: problemKinds[kind], count: count - MAX_PROBLEMS }));
  }
}

function heldToWire(held: HeldPartition): HealthResponse['heldPartitions'][number] {
  return create(HeldPartitionSchema, {
    group: formatGroupName(held),
    producerId: BigInt(held.producerId),
    ageMs: BigInt(Math.round(held.ageMs)),
    recordsBehind: BigInt(held.recordsBehind),
  });
}

function groupName({ topics }: Pick<MetadataImage, 'topics'>, { topicId, partition }: ReplicaHealth): string {
  return formatGroupName(topicId === METADATA_TOPIC_ID ? METADATA_NAME : { topic: topics.get(topicId)?.name ?? topicId, partition });
}
