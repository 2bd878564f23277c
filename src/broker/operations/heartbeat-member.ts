/**
 * A member that says something at each heartbeat, and takes what there is in the answer: KIP-848 as Kafka's clients speak it. Inside it is a {@link GroupMember}, like those
 * that are told at once.
 *
 * Several assignments may pass between two answers, and the member hears of the newest alone. What it was never told of it can't let go: that is let go here.
 */

import type { PartitionKey } from '../../coordinator/group/partition-key.ts';
import type { Caller } from '../access/caller.ts';
import type { GivenJoin, GroupMember, MemberMessage, MemberProtocol } from './group-member.ts';

export interface HeartbeatMemberOptions {
  readonly open: (protocol: MemberProtocol) => GroupMember;
  /** The member can have no other partitions in its hands than these. */
  readonly holds: (revision: number, held: ReadonlySet<PartitionKey>) => void;
  /** The coordinator listens to it no more: it has to return, or to join anew. */
  readonly over: (member: HeartbeatMember) => void;
}

/** What an answer has. */
export interface HeartbeatNews {
  readonly epoch: number;
  /** When to say something again. */
  readonly heartbeatIntervalMs: number;
  /** All that it may hold; undefined: as before. */
  readonly assigned: ReadonlySet<PartitionKey> | undefined;
}

interface Waiting {
  readonly sequence: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

interface Assigned {
  readonly revision: number;
  readonly partitions: ReadonlySet<PartitionKey>;
}

const NOTHING: Assigned = { revision: 0, partitions: new Set() };

export class HeartbeatMember implements MemberProtocol {
  readonly #options: HeartbeatMemberOptions;
  readonly #member: GroupMember;
  #waiting: Waiting[] = [];
  #sequence = 0;
  #newest = NOTHING;
  /** What the last answer had, or one before it. */
  #told = NOTHING;
  #toldEpoch = 0;
  /** What it may have in its hands, as far as it says and was told. */
  #known: ReadonlySet<PartitionKey> = new Set();

  constructor(options: HeartbeatMemberOptions) {
    this.#options = options;
    this.#member = options.open(this);
  }

  /** That of the last answer. */
  get toldEpoch(): number {
    return this.#toldEpoch;
  }

  /** It joins or returns; once, before it says anything else. Resolves and errors: see {@link say}. */
  join(join: GivenJoin): Promise<HeartbeatNews> {
    this.#known = new Set(join.held);
    return this.#hear({ join });
  }

  /**
   * `held`: all that it holds by now; undefined: as before. Resolves once what it says counts, a majority has confirmed that this broker still coordinates, and the member has an
   * epoch. Errors: those of a GroupMember.
   */
  say({
    subscription,
    held,
  }: {
    readonly subscription: MemberMessage['subscription'];
    readonly held: ReadonlySet<PartitionKey> | undefined;
  }) {
    if (held === undefined) return this.#hear({ subscription });
    this.#known = new Set([...held, ...this.#told.partitions]);
    return this.#hear({ subscription, held: { revision: this.#told.revision, partitions: held } });
  }

  disconnected(): void {
    this.#member.disconnected();
  }

  replaced(): void {
    this.#member.replaced();
  }

  /** Whether it was opened with the rights of this caller. */
  isOf({ principal, host }: Caller): boolean {
    const { caller } = this.#member;
    return caller.principal === principal && caller.host === host;
  }

  answered(): void {
    const { answered, epoch } = this.#member;
    if (epoch === 0) return;
    const done = this.#waiting.filter(({ sequence }) => sequence <= answered);
    this.#waiting = this.#waiting.filter(({ sequence }) => sequence > answered);
    for (const { resolve } of done) resolve();
  }

  assigned(assignment: Assigned | undefined): void {
    if (assignment !== undefined) {
      this.#newest = assignment;
      this.#options.holds(assignment.revision, new Set([...this.#known, ...assignment.partitions]));
    }
    this.answered();
  }

  /** Only members that bring an assignor of their own are asked. */
  asked(): void {}

  /** It leaves by another operation. */
  left(): void {}

  failed(error: unknown): void {
    this.#member.disconnected();
    this.#options.over(this);
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting = [];
  }

  async #hear(message: Omit<MemberMessage, 'sequence'>): Promise<HeartbeatNews> {
    const sequence = ++this.#sequence;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#waiting.push({ sequence, resolve, reject });
    this.#member.hear({ ...message, sequence });
    await promise;
    return this.#tell();
  }

  #tell(): HeartbeatNews {
    const { epoch, heartbeatIntervalMs } = this.#member;
    this.#toldEpoch = epoch;
    if (this.#newest.revision === this.#told.revision) return { epoch, heartbeatIntervalMs, assigned: undefined };
    this.#told = this.#newest;
    this.#known = new Set([...this.#known, ...this.#told.partitions]);
    return { epoch, heartbeatIntervalMs, assigned: this.#told.partitions };
  }
}
