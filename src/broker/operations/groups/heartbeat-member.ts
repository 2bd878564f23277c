/**
 * A member that polls with heartbeats and gets its updates in the responses, as Kafka clients do under KIP-848. It wraps a
 * {@link GroupMember}, the same class that serves members whose updates are pushed.
 *
 * Several assignments may pass between two responses, and the member sees only the newest. It cannot release partitions that it never heard
 * of, so this class releases them for it.
 */

import type { PartitionKey } from '../../../coordinator/group/state/partition-key.ts';
import { claimKey } from '../../../security/groups.ts';
import type { Caller } from '../../access/caller.ts';
import type { GroupMember, JoinInput, MemberMessage, MemberProtocol } from './group-member.ts';

/** Connects a member that polls with heartbeats (KIP-848) to its group's coordinator. */
export interface HeartbeatMemberOptions {
  readonly open: (protocol: MemberProtocol) => GroupMember;
  /** Tells the coordinator that the member holds at most these partitions, so that the others can be reassigned. */
  readonly holds: (revision: number, held: ReadonlySet<PartitionKey>) => void;
  /** Called when the coordinator has dropped this member's connection. The member must return or join again. */
  readonly closed: (member: HeartbeatMember) => void;
}

/** The content of a heartbeat response. */
export interface HeartbeatResult {
  readonly epoch: number;
  /** The time until the next heartbeat. */
  readonly heartbeatIntervalMs: number;
  /** All partitions that the member may hold. Undefined if unchanged. */
  readonly assigned: ReadonlySet<PartitionKey> | undefined;
}

interface PendingHeartbeat {
  readonly sequence: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The partitions assigned to a member. `revision` numbers the assignment, so that the member can report which one it has applied. */
interface VersionedAssignment {
  readonly revision: number;
  readonly partitions: ReadonlySet<PartitionKey>;
}

const NOTHING: VersionedAssignment = { revision: 0, partitions: new Set() };

/**
 * Adapts a polling member to a {@link GroupMember}. It buffers the newest assignment until the next heartbeat response, and resolves each
 * heartbeat when the coordinator has acknowledged its sequence number.
 */
export class HeartbeatMember implements MemberProtocol {
  readonly #options: HeartbeatMemberOptions;
  readonly #member: GroupMember;
  #waiting: PendingHeartbeat[] = [];
  #sequence = 0;
  #newest = NOTHING;
  /** The most recent assignment that a response contained. */
  #sentAssignment = NOTHING;
  #sentEpoch = 0;
  /** The partitions that the member may be holding, judging by its reports and the responses that it got. */
  #known: ReadonlySet<PartitionKey> = new Set();

  constructor(options: HeartbeatMemberOptions) {
    this.#options = options;
    this.#member = options.open(this);
  }

  get hasOtherSessionTimeout(): boolean {
    return this.#member.hasOtherSessionTimeout;
  }

  /** The epoch in the last response. */
  get sentEpoch(): number {
    return this.#sentEpoch;
  }

  /**
   * Joins the group, as a new member or as one that rejoins. Call it once, before anything else. Resolves and fails like {@link heartbeat}.
   */
  join(join: JoinInput): Promise<HeartbeatResult> {
    this.#known = new Set(join.held);
    return this.#submit({ join });
  }

  /**
   * Handles a heartbeat. `held` is all partitions that the member now holds, or undefined if unchanged. Resolves once the heartbeat is
   * accepted, a majority has confirmed that this broker is still the coordinator, and the member has an epoch.
   * @throws The errors of a GroupMember.
   */
  heartbeat({
    subscription,
    held,
  }: {
    readonly subscription: MemberMessage['subscription'];
    readonly held: ReadonlySet<PartitionKey> | undefined;
  }) {
    if (held === undefined) return this.#submit({ subscription });
    this.#known = new Set([...held, ...this.#sentAssignment.partitions]);
    return this.#submit({ subscription, held: { revision: this.#sentAssignment.revision, partitions: held } });
  }

  disconnected(): void {
    this.#member.disconnected();
  }

  replaced(): void {
    this.#member.replaced();
  }

  /** Whether this member joined as the same caller (principal, host and claimed groups), and so has the same rights. */
  isOf({ principal, host, claim }: Caller): boolean {
    const { caller } = this.#member;
    return caller.principal === principal && caller.host === host && claimKey(caller.claim) === claimKey(claim);
  }

  acknowledge(): void {
    const { acknowledgedSequence, epoch } = this.#member;
    if (epoch === 0) return;
    const done = this.#waiting.filter(({ sequence }) => sequence <= acknowledgedSequence);
    this.#waiting = this.#waiting.filter(({ sequence }) => sequence > acknowledgedSequence);
    for (const { resolve } of done) resolve();
  }

  assigned(assignment: VersionedAssignment | undefined): void {
    if (assignment !== undefined) {
      this.#newest = assignment;
      this.#options.holds(assignment.revision, new Set([...this.#known, ...assignment.partitions]));
    }
    this.acknowledge();
  }

  /** Does nothing, because this protocol has no client-side assignor. */
  requestAssignment(): void {}

  /** Does nothing, because a polling member leaves through HeartbeatMembers and not through this connection. */
  left(): void {}

  failed(error: unknown): void {
    this.#member.disconnected();
    this.#options.closed(this);
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting = [];
  }

  async #submit(message: Omit<MemberMessage, 'sequence'>): Promise<HeartbeatResult> {
    const sequence = ++this.#sequence;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#waiting.push({ sequence, resolve, reject });
    this.#member.receive({ ...message, sequence });
    await promise;
    return this.#buildResult();
  }

  #buildResult(): HeartbeatResult {
    const { epoch, heartbeatIntervalMs } = this.#member;
    this.#sentEpoch = epoch;
    if (this.#newest.revision === this.#sentAssignment.revision) return { epoch, heartbeatIntervalMs, assigned: undefined };
    this.#sentAssignment = this.#newest;
    this.#known = new Set([...this.#known, ...this.#sentAssignment.partitions]);
    return { epoch, heartbeatIntervalMs, assigned: this.#sentAssignment.partitions };
  }
}
