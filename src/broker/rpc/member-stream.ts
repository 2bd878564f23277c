/** Groups.Member: a member's stream to its coordinator. */
import { create } from '@bufbuild/protobuf';
import type { AssignmentTask } from '../../coordinator/group/assignors/client-assignment.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import {
  AssignmentSchema,
  AssignmentTaskSchema,
  type MemberRequest,
  type MemberResponse,
  MemberResponseSchema,
} from '../../gen/flotilla/v1/group_pb.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { RpcStream, StreamReceiver } from '../../rpc/types.ts';
import type { Caller } from '../access/caller.ts';
import type { GroupMember, MemberProtocol } from '../operations/groups/group-member.ts';
import { keysToWire, messageFromWire, topicPartitions } from './group-wire.ts';

export interface MemberStreamOptions {
  readonly open: (protocol: MemberProtocol) => GroupMember;
  readonly image: () => MetadataImage;
  readonly errorForClient: (error: unknown, caller: Caller) => WireError;
}

export class MemberStream implements StreamReceiver<MemberRequest>, MemberProtocol {
  readonly #options: MemberStreamOptions;
  readonly #responder: RpcStream<MemberResponse>;
  readonly #member: GroupMember;
  #writable = true;

  constructor(options: MemberStreamOptions, responder: RpcStream<MemberResponse>) {
    this.#options = options;
    this.#responder = responder;
    this.#member = options.open(this);
  }

  message(request: MemberRequest): void {
    this.#member.receive(messageFromWire(request));
  }

  closed(): void {
    this.#member.disconnected();
    this.#responder.end();
  }

  drained(): void {
    this.#writable = true;
    if (!this.#member.isClosed) this.#send({});
  }

  /**
   * Acknowledges the member's messages with a response. If the client is not reading, nothing is sent now, and it gets only the newest
   * acknowledgement when it resumes.
   */
  acknowledge(): void {
    if (this.#writable) this.#send({});
  }

  assigned(assignment: Parameters<MemberProtocol['assigned']>[0]): void {
    if (assignment === undefined) {
      this.#send({});
      return;
    }
    const { revision, partitions, data = new Uint8Array() } = assignment;
    this.#send({ assignment: create(AssignmentSchema, { revision, data, partitions: keysToWire(partitions, this.#options.image()) }) });
  }

  requestAssignment({ groupEpoch, members, topics }: AssignmentTask): void {
    const image = this.#options.image();
    const all = [...topics.partitions].map(([topicId, count]) =>
      topicPartitions(
        topicId,
        Array.from({ length: count }, (_, at) => at),
        image,
      ),
    );
    const wireMembers = members.map(({ target, topics: subscribed, ...member }) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      rack: member.rack,
      userData: member.userData.slice(),
      topics: [...subscribed].map((topicId) => image.topics.get(topicId)?.name ?? ''),
      assigned: keysToWire(target, image),
      assignmentData: member.assignmentData ?? new Uint8Array(),
    }));
    this.#send({ task: create(AssignmentTaskSchema, { groupEpoch, members: wireMembers, partitions: all, knowsData: true }) });
  }

  left(): void {
    this.#send({});
    this.#responder.end();
  }

  failed(error: unknown): void {
    this.#send({ error: this.#options.errorForClient(error, this.#member.caller) });
    this.#responder.end();
  }

  #send(fields: Pick<Partial<MemberResponse>, 'assignment' | 'error' | 'task'>): void {
    const { acknowledgedSequence: sequence, epoch: memberEpoch, heartbeatIntervalMs, sessionTimeoutMs } = this.#member;
    const response = create(MemberResponseSchema, { ...fields, sequence, memberEpoch, heartbeatIntervalMs, sessionTimeoutMs });
    this.#writable = this.#responder.send(response);
  }
}
