/** An in-memory implementation of the consumer group protocol for client tests. All coordinators share one state. */
import { create } from '@bufbuild/protobuf';
import type { ErrorCode } from '../../src/base/errors.ts';
import {
  type CommitOffsetsRequest,
  CommitOffsetsResponseSchema,
  type CommittedOffset,
  DeleteGroupResponseSchema,
  DescribeGroupResponseSchema,
  FetchOffsetsResponseSchema,
  FindCoordinatorResponseSchema,
  Groups,
  type JoinGroup,
  type MemberRequest,
  type MemberResponse,
  MemberResponseSchema,
  type TopicPartitions,
} from '../../src/gen/flotilla/v1/group_pb.ts';
import { type RpcStream, streamHandler, unaryHandler } from '../../src/rpc/types.ts';
import { type FakeBroker, type FakeCluster, wireError } from './fake-cluster.ts';

const HEARTBEAT_MS = 1_000;
export const SESSION_MS = 6_000;

interface Member {
  readonly id: string;
  epoch: number;
  topics: readonly string[];
  held: Set<string>;
  allowed: Set<string>;
  revision: number;
  stream: RpcStream<MemberResponse> | undefined;
  heardMs: number;
}

/** Returns a `topic/partition` key for each partition. */
const keysOf = (held: readonly TopicPartitions[], names: FakeGroups) =>
  held.flatMap(({ topicId, partitions }) => partitions.map((partition) => `${names.nameOf(topicId)}/${partition}`));

export class FakeGroups {
  readonly cluster: FakeCluster;
  readonly members = new Map<string, Member>();
  readonly offsets = new Map<string, CommittedOffset>();
  readonly commits: CommitOffsetsRequest[] = [];
  /** The id of the coordinator, or 0 if there is none. */
  coordinator = 1;
  /** If true, the coordinator does not respond. */
  mute = false;
  joins = 0;
  /** Groups without members. */
  readonly empty = new Set<string>();
  /** The error that each new member gets. */
  refusal: ErrorCode | undefined;

  constructor(cluster: FakeCluster) {
    this.cluster = cluster;
  }

  nameOf(topicId: Uint8Array): string {
    for (const name of this.cluster.topics.keys()) if (this.cluster.topicId(name).toHex() === topicId.toHex()) return name;
    return '';
  }

  committed(topic: string, partition = 0): number | undefined {
    const found = this.offsets.get(`${topic}/${partition}`);
    return found && Number(found.offset);
  }

  remove(id: string): void {
    this.members.delete(id);
    this.balance();
  }

  service(broker: FakeBroker) {
    const elsewhere = () => {
      if (this.coordinator === broker.id) return undefined;
      return wireError('NOT_COORDINATOR', `ask ${this.coordinator}`);
    };
    const unary = [
      unaryHandler(Groups.method.findCoordinator, async () => {
        const address = this.cluster.brokers[this.coordinator - 1]?.address;
        if (address === undefined) {
          return create(FindCoordinatorResponseSchema, { error: wireError('COORDINATOR_NOT_AVAILABLE', 'none now') });
        }
        return create(FindCoordinatorResponseSchema, { coordinator: { brokerId: this.coordinator, address } });
      }),
      unaryHandler(Groups.method.deleteGroup, async ({ groupId }) => {
        const exists = this.empty.delete(groupId);
        const isLost = this.cluster.answersLost > 0;
        if (isLost) this.cluster.answersLost--;
        if (exists && !isLost) return create(DeleteGroupResponseSchema);
        const error = isLost ? wireError('NOT_COORDINATOR', 'stepped down') : wireError('GROUP_ID_NOT_FOUND', `no group ${groupId}`);
        return create(DeleteGroupResponseSchema, { error });
      }),
      unaryHandler(Groups.method.describeGroup, async () => {
        const missing = this.members.size + this.offsets.size === 0 ? wireError('GROUP_ID_NOT_FOUND', 'no such group') : undefined;
        return create(DescribeGroupResponseSchema, { error: elsewhere() ?? missing });
      }),
      unaryHandler(Groups.method.commitOffsets, async (request) => this.commit(request, elsewhere())),
      unaryHandler(Groups.method.fetchOffsets, async ({ partitions }) => {
        const error = elsewhere();
        if (error) return create(FetchOffsetsResponseSchema, { error });
        return create(FetchOffsetsResponseSchema, { offsets: keysOf(partitions, this).flatMap((key) => this.offsets.get(key) ?? []) });
      }),
    ] as ReturnType<typeof unaryHandler>[];
    const streams = [
      streamHandler(Groups.method.member, (responder) => {
        let id = '';
        return {
          message: (request: MemberRequest) => {
            if (this.mute) return;
            const error = elsewhere();
            if (error) return void responder.send(create(MemberResponseSchema, { error }));
            if (request.join) id = request.join.memberId;
            this.message(id, request, responder);
          },
          closed: () => {
            const member = this.members.get(id);
            if (member?.stream === responder) member.stream = undefined;
          },
          drained: () => {},
        };
      }),
    ] as ReturnType<typeof streamHandler>[];
    return { unary, streams };
  }

  commit(request: CommitOffsetsRequest, error: ReturnType<typeof wireError> | undefined) {
    this.commits.push(request);
    const member = this.members.get(request.memberId);
    if (error === undefined && member === undefined && !request.isStart) error = wireError('UNKNOWN_MEMBER_ID', 'no such member');
    if (error) return create(CommitOffsetsResponseSchema, { error });
    const results = request.offsets.map((offset) => {
      const key = `${this.nameOf(offset.topicId)}/${offset.partition}`;
      if (!request.isStart && !member?.held.has(key)) return { error: wireError('STALE_MEMBER_EPOCH', `${key} is not held`) };
      const before = this.offsets.get(key);
      if (before === undefined || offset.rewind || offset.offset >= before.offset) this.offsets.set(key, offset);
      return { offset: this.offsets.get(key)?.offset ?? 0n };
    });
    return create(CommitOffsetsResponseSchema, { results });
  }

  message(id: string, { sequence, join, held, leave }: MemberRequest, responder: RpcStream<MemberResponse>): void {
    if (join) {
      const refused = this.join(join, responder);
      if (refused) return void responder.send(create(MemberResponseSchema, { error: refused }));
    }
    const member = this.members.get(id);
    if (member === undefined) return void responder.send(create(MemberResponseSchema, { error: wireError('UNKNOWN_MEMBER_ID', 'gone') }));
    member.heardMs = this.cluster.time.nowMs;
    if (held && held.revision === member.revision) member.held = new Set(keysOf(held.partitions, this));
    if (leave) {
      this.remove(id);
      responder.end();
      return;
    }
    this.answer(member, sequence);
    this.balance();
  }

  join({ memberId, memberEpoch, subscription, held }: JoinGroup, stream: RpcStream<MemberResponse>) {
    this.joins++;
    if (this.refusal) return wireError(this.refusal, 'refused');
    const known = this.members.get(memberId);
    if (memberEpoch > 0) {
      if (known === undefined) return wireError('UNKNOWN_MEMBER_ID', 'no such member');
      known.stream = stream;
      known.held = new Set(keysOf(held, this));
      // A new stream has not heard of any assignment.
      known.revision = 0;
      known.allowed = new Set(['?']);
      return undefined;
    }
    const topics = subscription?.topics ?? [];
    const fresh = { id: memberId, epoch: 1, topics, held: new Set<string>(), allowed: new Set(['?']), revision: 0, stream, heardMs: 0 };
    if (this.members.size === 0) this.#watch();
    this.members.set(memberId, fresh);
    return undefined;
  }

  /** Assigns partitions round-robin. A member gets a partition only after its previous owner has released it. */
  balance(): void {
    const members = [...this.members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    const targets = new Map(members.map((member) => [member, new Set<string>()]));
    for (const [topic, partitions] of this.cluster.topics) {
      const takers = members.filter(({ topics }) => topics.includes(topic));
      for (const { partition } of partitions) targets.get(takers[partition % takers.length] as Member)?.add(`${topic}/${partition}`);
    }
    for (const [member, target] of targets) {
      const others = members.filter((each) => each !== member);
      const free = [...target].filter((key) => !others.some(({ held, allowed }) => held.has(key) || allowed.has(key)));
      if (free.length === member.allowed.size && free.every((key) => member.allowed.has(key))) continue;
      member.allowed = new Set(free);
      member.revision++;
      member.epoch++;
      this.answer(member, 0, free);
    }
  }

  answer(member: Member, sequence: number, assigned?: readonly string[]): void {
    if (this.mute) return;
    const message = create(MemberResponseSchema, {
      sequence,
      memberEpoch: member.epoch,
      heartbeatIntervalMs: HEARTBEAT_MS,
      sessionTimeoutMs: SESSION_MS,
      ...(assigned && {
        assignment: {
          revision: member.revision,
          partitions: assigned.map((key) => {
            const [topic = '', partition] = key.split('/');
            return { topic, topicId: this.cluster.topicId(topic), partitions: [Number(partition)] };
          }),
        },
      }),
    });
    member.stream?.send(message);
  }

  /** Removes members that have gone silent. */
  #watch(): void {
    this.cluster.time.schedule(500, () => {
      for (const member of [...this.members.values()]) {
        if (!this.mute && this.cluster.time.nowMs - member.heardMs > SESSION_MS) this.remove(member.id);
      }
      if (this.members.size > 0) this.#watch();
    });
  }
}
