import { create } from '@bufbuild/protobuf';
import type { Environment, Timer } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import {
  type CommitOffsetsResponse,
  Groups,
  type JoinGroup,
  type MemberRequest,
  MemberRequestSchema,
  type MemberResponse,
  type TopicPartitions,
  TopicPartitionsSchema,
} from '../../src/gen/flotilla/v1/group_pb.ts';
import type { Connect, RpcChannel, RpcStream } from '../../src/rpc/types.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import { loggedIn } from './security.ts';

const CALL_MS = 2_000;

interface Worker {
  readonly memberId: string;
}

/** Tracks which member works on each partition. There must never be two at a time. */
export class Ledger {
  readonly holders = new Map<string, Worker>();
  readonly violations: string[] = [];
  /** How often a partition got another holder. */
  moves = 0;
  readonly #last = new Map<string, Worker>();

  take(key: string, member: Worker): void {
    const holder = this.holders.get(key);
    if (holder !== undefined && holder !== member) this.violations.push(`${key}: ${member.memberId} while ${holder.memberId} works on it`);
    this.holders.set(key, member);
    if (this.#last.get(key) !== member) this.moves++;
    this.#last.set(key, member);
  }

  release(key: string, member: Worker): void {
    if (this.holders.get(key) === member) this.holders.delete(key);
  }
}

export interface GroupMemberOptions {
  readonly groupId: string;
  readonly memberId: string;
  readonly ledger: Ledger;
  readonly join?: Partial<Pick<JoinGroup, 'instanceId' | 'rack' | 'sessionTimeoutMs' | 'rebalanceTimeoutMs'>>;
  readonly topics?: readonly string[];
  readonly pattern?: string;
  readonly assignor?: string;
  /** How long the member takes to release partitions. */
  readonly lettingGoMs?: number;
  /** Called for each partition that the member starts to work on. */
  readonly began?: (key: string) => void;
}

/** A member that implements only what group.proto specifies, as a client in another language would. */
export class GroupMember {
  readonly memberId: string;
  readonly held = new Set<string>();
  readonly assignments: string[][] = [];
  readonly errors: FlotillaError[] = [];
  readonly environment: Environment;
  epoch = 0;
  joins = 0;
  isDead = false;
  hasLeft = false;
  isMute = false;
  onTask: ((response: MemberResponse) => MemberRequest['computed']) | undefined;
  readonly #options: GroupMemberOptions;
  readonly #connect: Connect;
  readonly #brokers: readonly string[];
  readonly #topicIds = new Map<string, Uint8Array>();
  #stream: RpcStream<MemberRequest> | undefined;
  #channel: RpcChannel | undefined;
  #sequence = 0;
  #heartbeat: Timer | undefined;
  #attempt = 0;
  readonly #tenures = new Map<string, number>();
  /** When each message of the stream was sent. */
  #sentMs: number[] = [];
  /** The member owns its partitions until this time. */
  #ownUntilMs = 0;
  #lease: Timer | undefined;

  constructor(cluster: SimCluster, options: GroupMemberOptions) {
    const { environment, connect } = cluster.client(options.memberId);
    this.environment = environment;
    this.#connect = loggedIn(cluster, 'app', connect);
    this.#brokers = cluster.bootstrap.split(',');
    this.#options = options;
    this.memberId = options.memberId;
    void this.#open();
  }

  /** Identifies the current period of ownership of the partition. 0 if the member does not own it. */
  tenureOf(key: string): number {
    return this.held.has(key) ? (this.#tenures.get(key) ?? 0) : 0;
  }

  /** Kills the process without notifying the coordinator. */
  kill(): void {
    this.isDead = true;
    this.#heartbeat?.cancel();
    this.#lease?.cancel();
    this.#stream?.cancel();
    for (const key of [...this.held]) this.#release(key);
  }

  leave(returning = false): void {
    this.hasLeft = true;
    for (const key of [...this.held]) this.#release(key);
    this.#send({ leave: { returning } });
  }

  subscribe(topics: readonly string[]): void {
    this.#send({ subscription: { topics: [...topics] } });
  }

  /** Breaks the connection. The member reconnects. */
  breakLink(): void {
    this.#stream?.cancel();
  }

  async commit(
    key: string,
    offset: number,
    more: { readonly rewind?: boolean; readonly epoch?: number } = {},
  ): Promise<CommitOffsetsResponse> {
    const [topicId, partition] = this.#split(key);
    return this.#call((channel, options) =>
      channel.unary(
        Groups.method.commitOffsets,
        create(Groups.method.commitOffsets.input, {
          groupId: this.#options.groupId,
          memberId: this.memberId,
          memberEpoch: more.epoch ?? this.epoch,
          offsets: [{ topicId, partition, offset: BigInt(offset), leaderEpoch: -1, rewind: more.rewind ?? false }],
        }),
        options,
      ),
    );
  }

  /** Returns the partition's committed offset, or 0 if there is none. */
  async committed(key: string): Promise<number> {
    const [topicId, partition] = this.#split(key);
    const { groupId } = this.#options;
    const request = create(Groups.method.fetchOffsets.input, { groupId, partitions: [{ topicId, partitions: [partition] }] });
    const { offsets, error } = await this.#call((channel, options) => channel.unary(Groups.method.fetchOffsets, request, options));
    if (error !== undefined) throw FlotillaError.fromNumber(error.code, error.message);
    return Number(offsets[0]?.offset ?? 0n);
  }

  /** Tries brokers until the group's coordinator responds. */
  async #call<R extends { readonly error?: { readonly retriable: boolean } | undefined }>(
    call: (channel: RpcChannel, options: { timeoutMs: number }) => Promise<R>,
  ): Promise<R> {
    for (;;) {
      const address = await this.#coordinator();
      try {
        const response = await call(this.#connect(address), { timeoutMs: CALL_MS });
        if (response.error?.retriable !== true) return response;
      } catch (error) {
        if (!(error instanceof FlotillaError && error.retriable)) throw error;
      }
      await this.#pause(50);
    }
  }

  async #coordinator(): Promise<string> {
    for (;;) {
      const address = this.#brokers[this.#attempt++ % this.#brokers.length] ?? '';
      try {
        const request = create(Groups.method.findCoordinator.input, { groupId: this.#options.groupId });
        const { coordinator, error } = await this.#connect(address).unary(Groups.method.findCoordinator, request, { timeoutMs: CALL_MS });
        if (error?.retriable === false) {
          this.errors.push(FlotillaError.fromNumber(error.code, error.message));
          this.isDead = true;
          return '';
        }
        if (coordinator !== undefined && coordinator.address !== '') return coordinator.address;
      } catch (error) {
        if (!(error instanceof FlotillaError && error.retriable)) throw error;
      }
      await this.#pause(50);
    }
  }

  async #open(): Promise<void> {
    const address = await this.#coordinator();
    if (this.isDead || this.hasLeft) return;
    this.#channel = this.#connect(address);
    this.#sequence = 0;
    this.#sentMs = [];
    const stream: RpcStream<MemberRequest> = this.#channel.stream(
      Groups.method.member,
      {
        message: (response) => this.#stream === stream && this.#message(response),
        closed: () => this.#stream === stream && this.#closed(),
        drained: () => undefined,
      },
      {},
    );
    this.#stream = stream;
    this.joins += Number(this.epoch === 0);
    const { groupId, memberId, join = {}, topics = [], pattern = '', assignor = '' } = this.#options;
    const subscription = { topics: [...topics], pattern, assignor };
    this.#send({ join: { groupId, memberId, ...join, memberEpoch: this.epoch, subscription, held: this.#wire(this.held) } });
  }

  #message(response: MemberResponse): void {
    if (response.error !== undefined) {
      const error = FlotillaError.fromNumber(response.error.code, response.error.message);
      this.errors.push(error);
      if (error.code === 'UNKNOWN_MEMBER_ID' || error.code === 'FENCED_MEMBER_EPOCH') this.#drop();
      return;
    }
    // A response that was in flight when the member left must not give it partitions again.
    if (this.isDead || this.hasLeft) return;
    this.#extend(response);
    if (this.environment.monotonicMs() >= this.#ownUntilMs) return;
    if (response.memberEpoch > 0) this.epoch = response.memberEpoch;
    if (response.task !== undefined) {
      const computed = this.onTask?.(response);
      if (computed !== undefined) this.#send({ computed });
    }
    if (response.assignment !== undefined) this.#follow(response.assignment.revision, response.assignment.partitions);
    if (this.#heartbeat === undefined) this.#beat(response.heartbeatIntervalMs);
  }

  /** The session timeout runs from the time when the answered request was sent. */
  #extend({ sequence, sessionTimeoutMs }: MemberResponse): void {
    const sentMs = this.#sentMs[sequence];
    if (sentMs === undefined || sentMs + sessionTimeoutMs <= this.#ownUntilMs) return;
    this.#ownUntilMs = sentMs + sessionTimeoutMs;
    this.#lease?.cancel();
    this.#lease = this.environment.after(this.#ownUntilMs - this.environment.monotonicMs(), () => {
      // Another member may own the partitions from now on.
      this.#drop();
      this.#stream?.cancel();
    });
  }

  #follow(revision: number, partitions: readonly TopicPartitions[]): void {
    const wanted = new Set<string>();
    for (const { topicId, topic, partitions: numbers } of partitions) {
      this.#topicIds.set(topicId.toHex(), topicId);
      for (const number of numbers) wanted.add(`${topicId.toHex()}-${number}`);
      if (topic === '') throw new Error('a topic without a name');
    }
    this.assignments.push([...wanted]);
    for (const key of wanted) {
      if (this.held.has(key)) continue;
      this.held.add(key);
      this.#tenures.set(key, (this.#tenures.get(key) ?? 0) + 1);
      this.#options.ledger.take(key, this);
      this.#options.began?.(key);
    }
    const surplus = [...this.held].filter((key) => !wanted.has(key));
    const done = () => {
      if (this.isDead || this.hasLeft) return;
      for (const key of surplus) if (!this.#isWanted(key)) this.#release(key);
      this.#send({ held: { revision, partitions: this.#wire(this.held) } });
    };
    if (surplus.length > 0) this.environment.after(this.#options.lettingGoMs ?? 0, done);
    else done();
  }

  #isWanted(key: string): boolean {
    return this.assignments.at(-1)?.includes(key) === true;
  }

  #release(key: string): void {
    this.held.delete(key);
    this.#options.ledger.release(key, this);
  }

  #drop(): void {
    for (const key of [...this.held]) this.#release(key);
    this.epoch = 0;
  }

  #closed(): void {
    this.#stream = undefined;
    this.#heartbeat?.cancel();
    this.#heartbeat = undefined;
    if (!this.isDead && !this.hasLeft) this.environment.after(100, () => void this.#open());
  }

  #beat(intervalMs: number): void {
    this.#heartbeat = this.environment.after(intervalMs, () => {
      if (!this.isMute) this.#send({});
      this.#beat(intervalMs);
    });
  }

  #send(message: Omit<Parameters<typeof create<typeof MemberRequestSchema>>[1] & object, '$typeName'>): void {
    this.#sentMs[++this.#sequence] = this.environment.monotonicMs();
    this.#stream?.send(create(MemberRequestSchema, { ...message, sequence: this.#sequence }));
  }

  #wire(keys: Iterable<string>): TopicPartitions[] {
    return [...keys].map((key) => {
      const [topicId, partition] = this.#split(key);
      return create(TopicPartitionsSchema, { topicId, partitions: [partition] });
    });
  }

  #split(key: string): [Uint8Array, number] {
    const [topic = '', number] = key.split('-');
    return [this.#topicIds.get(topic) ?? new Uint8Array(Buffer.from(topic, 'hex')), Number(number)];
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.environment.after(ms, resolve));
  }
}
