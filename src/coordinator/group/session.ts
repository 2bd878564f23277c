/**
 * A member as its coordinator hears of it: soft state, begun anew by each coordinator. What it is told comes from committed entries alone, and in their order.
 *
 * A member that is silent for its session timeout is given up; a stream that breaks is not silence yet. One that does not let go of what it is to is sent away, and holds
 * what it has until it says otherwise, or is silent: it may not have heard.
 */

import type { Clock, Scheduler, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import type { AssignmentTask } from './client-assignment.ts';
import { assignedOf, isEvicted, type Member, revokedOf } from './image.ts';
import type { PartitionKey } from './partition-key.ts';

const RETRY_MS = 1_000;

/** The member's end of it: a stream. */
export interface MemberConnection {
  /** Whether its pattern may match the topic. Absent: its protocol has no patterns. */
  maySee?(topicId: TopicId): boolean;
  /** `assigned`: all that it may hold; undefined: as before. */
  tell(news: { readonly epoch: number; readonly revision: number; readonly assigned: ReadonlySet<PartitionKey> | undefined }): void;
  /** Asked to assign the group's partitions. */
  ask(task: AssignmentTask): void;
  /** Nothing follows. */
  end(reason: FlotillaError): void;
}

export interface MemberSessionOptions {
  readonly environment: Clock & Scheduler;
  readonly member: Member;
  /** Why it is to be removed. Called again while it is not. */
  readonly gaveUp: (why: string) => void;
}

export class MemberSession {
  readonly #options: MemberSessionOptions;
  #member: Member;
  #connection: MemberConnection | undefined;
  #heardMs: number;
  #timer: Timer | undefined;
  /** What this connection was told last. */
  #told: { readonly revision: number; readonly epoch: number; readonly assigned: ReadonlySet<PartitionKey> } | undefined;
  /** What it was told to let go, and has not yet. */
  #awaited: ReadonlySet<PartitionKey> = new Set();
  #awaitedSinceMs = 0;
  #isSentAway = false;

  constructor(options: MemberSessionOptions) {
    this.#options = options;
    this.#member = options.member;
    this.#heardMs = options.environment.monotonicMs();
    this.#arm();
  }

  get isConnected(): boolean {
    return this.#connection !== undefined;
  }

  get connection(): MemberConnection | undefined {
    return this.#connection;
  }

  /** It may join, and not go on as the member that it was. */
  get isSentAway(): boolean {
    return this.#isSentAway;
  }

  /** The member opened another stream: it listens to no earlier one. */
  connect(connection: MemberConnection, member = this.#member): void {
    this.#isSentAway = false;
    this.#connection = connection;
    this.#told = undefined;
    this.#awaited = new Set();
    this.heard();
    this.changed(member);
  }

  /** Its session timeout runs. */
  disconnected(connection: MemberConnection): void {
    if (this.#connection === connection) this.#connection = undefined;
  }

  heard(): void {
    this.#heardMs = this.#options.environment.monotonicMs();
  }

  /** An entry that has committed changed the member. */
  changed(member: Member): void {
    const isOther = member.sessionTimeoutMs !== this.#member.sessionTimeoutMs;
    this.#member = member;
    if (isOther) this.#arm();
    if (isEvicted(member)) this.#sendAway('its offsets were set anew');
    if (this.#connection === undefined || member.epoch === 0) return;
    const assigned = new Set(assignedOf(member));
    const before = this.#told;
    const isNew = before === undefined || before.assigned.size !== assigned.size || [...assigned].some((key) => !before.assigned.has(key));
    if (!isNew && before.epoch === member.epoch) return;
    const revision = (before?.revision ?? 0) + Number(isNew);
    this.#told = { revision, epoch: member.epoch, assigned };
    if (isNew) this.#await(revokedOf(member));
    this.#connection.tell({ epoch: member.epoch, revision, assigned: isNew ? assigned : undefined });
  }

  /** The member says what it still holds: gives what it has let go of what it was told to. Of an older revision it says nothing, since it may be about to start what came with a newer one. */
  holds(revision: number, held: ReadonlySet<PartitionKey>): ReadonlySet<PartitionKey> {
    if (revision !== this.#told?.revision) return new Set();
    const released = new Set([...this.#awaited].filter((key) => !held.has(key)));
    this.#awaited = new Set([...this.#awaited].filter((key) => held.has(key)));
    return released;
  }

  /** The member is gone, or this broker coordinates no more. */
  end(reason: FlotillaError): void {
    this.#timer?.cancel();
    this.#connection?.end(reason);
    this.#connection = undefined;
  }

  #await(revoked: readonly PartitionKey[]): void {
    if (this.#awaited.size === 0) this.#awaitedSinceMs = this.#options.environment.monotonicMs();
    this.#awaited = new Set(revoked);
    if (revoked.length > 0) this.#arm();
  }

  #arm(): void {
    const { environment } = this.#options;
    this.#timer?.cancel();
    const dueMs = Math.min(this.#silentAtMs, this.#slowAtMs) - environment.monotonicMs();
    this.#timer = environment.after(Math.max(0, dueMs), () => this.#check());
  }

  #check(): void {
    const now = this.#options.environment.monotonicMs();
    const { sessionTimeoutMs, rebalanceTimeoutMs } = this.#member;
    if (now < this.#silentAtMs && now < this.#slowAtMs) {
      this.#arm();
      return;
    }
    if (now < this.#silentAtMs) {
      this.#sendAway(`it did not let go of partitions within ${rebalanceTimeoutMs} ms`);
      this.#arm();
      return;
    }
    this.#timer = this.#options.environment.after(RETRY_MS, () => this.#check());
    this.#options.gaveUp(`nothing was heard of it for ${sessionTimeoutMs} ms`);
  }

  #sendAway(why: string): void {
    this.#isSentAway = true;
    this.#awaited = new Set();
    this.#connection?.end(
      new FlotillaError('UNKNOWN_MEMBER_ID', `Member ${this.#member.memberId} is removed from its group: ${why}. Join again.`),
    );
    this.#connection = undefined;
  }

  get #silentAtMs(): number {
    return this.#heardMs + this.#member.sessionTimeoutMs;
  }

  get #slowAtMs(): number {
    return this.#awaited.size === 0 ? Number.POSITIVE_INFINITY : this.#awaitedSinceMs + this.#member.rebalanceTimeoutMs;
  }
}
