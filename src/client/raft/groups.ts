/**
 * Describes Raft groups as all brokers see them. Each broker reports only its own replicas, so this module asks all of them and combines
 * the responses. It also works if a group has no leader or its brokers disagree.
 */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { compareGroupNames, formatGroupName, type GroupName, METADATA_NAME, parseGroupName } from '../../base/group-name.ts';
import { METADATA_TOPIC_ID } from '../../base/ids.ts';
import { Admin, type MetadataResponse } from '../../gen/flotilla/v1/admin_pb.ts';
import type { BrokerNode } from '../../gen/flotilla/v1/common_pb.ts';
import { type DescribeReplicasRequest, DescribeReplicasRequestSchema } from '../../gen/flotilla/v1/raft_groups_pb.ts';
import { type CallOptions, fromWire } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callBroker, fetchMetadata, withCancellation } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { linkSignals, throwIfAborted } from '../wait.ts';
import { problemsOf } from './problems.ts';
import {
  type KnownGroup,
  type OwnedReplica,
  type RaftGroupDescription,
  type RaftReplicaDescription,
  readReplica,
  type SilentBroker,
} from './wire.ts';

export interface RaftGroupFilter {
  /** Only the groups of this topic. Default: all groups, starting with the metadata log's. */
  readonly topic?: string | undefined;
}

export async function describeRaftGroup(cluster: Cluster, group: string, options?: CallOptions): Promise<RaftGroupDescription> {
  const name = parseGroupName(group);
  const metadata = await fetchMetadata(cluster, [name.topic ?? NO_TOPIC], options);
  const known = name.topic === undefined ? metadataGroup : partitionNamed(metadata, name.topic, name.partition);
  return withCancellation(cluster, options, async (signal) => {
    const brokers = metadata.brokers.map((broker) => new BrokerReplicas(cluster, broker, { group: formatGroupName(name) }, signal));
    await Promise.all(brokers.map((broker) => broker.fill()));
    return assemble(known, brokers);
  });
}

/** Yields the groups sorted by name. Keeps one page per broker in memory. */
export async function* listRaftGroups(
  cluster: Cluster,
  filter: RaftGroupFilter,
  options?: CallOptions,
): AsyncGenerator<RaftGroupDescription, void> {
  const { topic } = filter;
  const metadata = await fetchMetadata(cluster, topic === undefined ? [] : [topic], options);
  const groups = metadata.topics.flatMap((each) => partitionsOf(each)).sort((a, b) => compareGroupNames(a.name, b.name));
  const { signal, release } = linkSignals(options?.signal, cluster.closing);
  try {
    const brokers = metadata.brokers.map((broker) => new BrokerReplicas(cluster, broker, { topic: topic ?? '' }, signal));
    for (const known of topic === undefined ? [metadataGroup, ...groups] : groups) {
      await Promise.all(brokers.map((broker) => broker.advance(known.name)));
      throwIfAborted(signal);
      yield assemble(known, brokers);
    }
  } finally {
    release();
  }
}

const metadataGroup: KnownGroup = { name: METADATA_NAME, assigned: [], topicId: METADATA_TOPIC_ID, generation: 0 };

function partitionsOf({ name: topic, topicId, partitions }: MetadataResponse['topics'][number]): KnownGroup[] {
  return partitions.map(({ partition, replicas, recoveries }) => ({
    name: { topic, partition },
    assigned: replicas,
    topicId: topicId.toHex(),
    generation: recoveries.at(-1)?.generation ?? 0,
  }));
}

function partitionNamed({ topics }: MetadataResponse, topic: string, partition: number): KnownGroup {
  const groups = topics.flatMap((each) => partitionsOf(each));
  const known = groups.find(({ name }) => name.partition === partition);
  if (known !== undefined) return known;
  throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${topic}' has partitions 0 to ${groups.length - 1}, not ${partition}.`);
}

/** A replica from a broker's page of results, with the parsed name of its group. */
interface NamedReplica extends OwnedReplica {
  readonly name: GroupName;
}

/** Reads one broker's replicas in name order, one page at a time. After a failure the broker is not asked again. */
class BrokerReplicas {
  readonly brokerId: number;
  silent: SilentBroker | undefined;
  readonly #cluster: Cluster;
  readonly #broker: BrokerNode;
  readonly #which: Pick<Partial<DescribeReplicasRequest>, 'group' | 'topic'>;
  readonly #signal: AbortSignal;
  #page: readonly NamedReplica[] = [];
  #at = 0;
  #more = true;

  constructor(cluster: Cluster, broker: BrokerNode, which: Pick<Partial<DescribeReplicasRequest>, 'group' | 'topic'>, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#broker = broker;
    this.brokerId = broker.brokerId;
    this.#which = which;
    this.#signal = signal;
  }

  /** The next replica. */
  get head(): NamedReplica | undefined {
    return this.#page[this.#at];
  }

  /** Advances to the first group at or after `name`. */
  async advance(name: GroupName): Promise<void> {
    for (;;) {
      const { head } = this;
      if (head !== undefined && compareGroupNames(head.name, name) >= 0) return;
      if (head !== undefined) this.#at++;
      else if (this.#more && this.silent === undefined) await this.fill();
      else return;
    }
  }

  /** Requests the next page. */
  async fill(): Promise<void> {
    const { brokerId, alive } = this.#broker;
    const last = this.#page.at(-1);
    const request = create(DescribeReplicasRequestSchema, { ...this.#which, after: last === undefined ? '' : formatGroupName(last.name) });
    const page = await callBroker(this.#cluster, this.#broker, this.#signal, async (channel, options) => {
      const response = await channel.unary(Admin.method.describeReplicas, request, options);
      if (response.error !== undefined) throw fromWire(response.error);
      const pendingDiskBytes = Number(response.pendingDiskBytes);
      const heads = response.replicas.map((wire) => ({
        name: parseGroupName(wire.group),
        ...readReplica(wire, brokerId, pendingDiskBytes),
      }));
      return { heads, more: response.more && heads.length > 0 };
    });
    if (!(page instanceof FlotillaError)) {
      this.#page = page.heads;
      this.#at = 0;
      this.#more = page.more;
      return;
    }
    this.#page = [];
    // A broker that does not know the topic simply has no replicas of it, so it is not reported as failing to respond.
    if (page.code === 'UNKNOWN_TOPIC_OR_PARTITION') this.#more = false;
    else this.silent = { brokerId, alive, error: page };
  }
}

function assemble(known: KnownGroup, brokers: readonly BrokerReplicas[]): RaftGroupDescription {
  const { name, assigned, topicId } = known;
  const reported = brokers.flatMap(({ head }) => (head !== undefined && compareGroupNames(head.name, name) === 0 ? [head] : []));
  const generation = Math.max(known.generation, ...reported.map((each) => each.generation));
  // Ignore replicas of a deleted topic with this name, and those from before the partition's last recovery (an older generation). A broker
  // with stale metadata may still have them.
  const current = reported.filter((each) => each.topicId === topicId && each.generation === generation);
  const replicas = current.map(({ replica }) => replica).sort((a, b) => a.brokerId - b.brokerId);
  const silent = brokers.flatMap((broker) => broker.silent ?? []).sort((a, b) => a.brokerId - b.brokerId);
  const leading = newest(replicas.filter(({ role }) => role === 'leader'));
  const open = replicas.filter(({ role }) => role !== undefined);
  const newestOpen = newest(open);
  const configured = [...open].sort((a, b) => (b.configuration?.index ?? 0) - (a.configuration?.index ?? 0))[0];
  const group = {
    name: formatGroupName(name),
    ...name,
    topicId,
    generation,
    leader: leading === undefined ? leaderFromFollowers(newestOpen, silent) : { brokerId: leading.brokerId, replicaId: leading.replicaId },
    term: (leading ?? newestOpen)?.term ?? 0,
    commitIndex: leading?.commitIndex ?? Math.max(0, ...open.map(({ commitIndex }) => commitIndex)),
    configuration: (leading ?? configured)?.configuration,
    inSync: leading?.inSync,
    replicas,
    silent,
  };
  return { ...group, problems: problemsOf(group, assigned) };
}

function newest(replicas: readonly RaftReplicaDescription[]): RaftReplicaDescription | undefined {
  return replicas.reduce<RaftReplicaDescription | undefined>(
    (best, each) => (best === undefined || each.term > best.term ? each : best),
    undefined,
  );
}

/** Returns the leader that the other replicas follow, if the leader's own broker did not respond. */
function leaderFromFollowers(
  newestOpen: RaftReplicaDescription | undefined,
  silent: readonly SilentBroker[],
): RaftGroupDescription['leader'] {
  const leader = newestOpen?.leader;
  return leader !== undefined && silent.some(({ brokerId }) => brokerId === leader.brokerId) ? leader : undefined;
}
