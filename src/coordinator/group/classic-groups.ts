/** Members of Kafka's classic protocol at one coordinator: in groups of their own, or as guests of members of KIP-848. */
import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type {
  ClassicDeparture,
  ClassicDescription,
  ClassicHeartbeat,
  ClassicIdentity,
  ClassicJoin,
  ClassicJoined,
  ClassicSync,
  ClassicSynced,
} from './classic-calls.ts';
import { ClassicGroup, type ClassicGroupSettings } from './classic-group.ts';
import type { ClassicGuests } from './classic-guests.ts';
import { unknownMember } from './classic-roster.ts';
import type { Group, GroupsImage } from './image.ts';
import { CONSUMER } from './membership.ts';
import type { ClassicCommitter, ClassicMembership } from './offsets.ts';
import type { GroupRecord } from './records.ts';

export interface ClassicGroupsOptions {
  readonly environment: Environment;
  readonly log: Logger;
  readonly wallClockMs: () => number;
  readonly settings: () => ClassicGroupSettings;
  readonly guests: ClassicGuests;
  /** With what is about to commit. */
  readonly newest: () => GroupsImage;
  readonly write: (records: readonly GroupRecord[]) => Promise<void>;
  /** Resolves once all that was decided before has committed, and a majority has confirmed that nobody else coordinates. */
  readonly confirmed: () => Promise<void>;
}

/** Of each request: NOT_COORDINATOR, ABORTED, and what the log's runtime says. */
export class ClassicGroups implements ClassicMembership {
  readonly #options: ClassicGroupsOptions;
  readonly #groups = new Map<string, ClassicGroup>();
  #isActive = false;

  constructor(options: ClassicGroupsOptions) {
    this.#options = options;
  }

  /** This broker coordinates from now on, and goes on from what the log has. */
  begin(): void {
    this.#isActive = true;
    for (const groupId of this.#options.newest().groups.keys()) this.#own(groupId);
  }

  /** Somebody joined with another protocol, or nobody is left who speaks one. */
  follow(groupId: string): void {
    if (this.#shared(groupId) === undefined) return void this.#own(groupId);
    const reason = new FlotillaError('REBALANCE_IN_PROGRESS', `Group ${groupId} has a member that speaks another protocol. Join again.`);
    this.#groups.get(groupId)?.end(reason);
    this.#groups.delete(groupId);
  }

  end(reason: FlotillaError): void {
    this.#isActive = false;
    for (const group of this.#groups.values()) group.end(reason);
    this.#groups.clear();
  }

  /** Members, and those that are about to be; no guests. */
  size(groupId: string): number {
    return this.#own(groupId)?.size ?? 0;
  }

  /** Errors: GROUP_ID_NOT_FOUND: they are no consumers, and nobody else can be in a group with them. */
  checkOpen(groupId: string): void {
    const { size = 0, protocolType } = this.#groups.get(groupId) ?? {};
    if (size === 0 || protocolType === CONSUMER) return;
    throw new FlotillaError(
      'GROUP_ID_NOT_FOUND',
      `Group ${groupId} has ${size} members of the type ${protocolType}, which no consumer can join: use another group.`,
    );
  }

  isRebalancing(groupId: string): boolean {
    return this.#own(groupId)?.isRebalancing === true;
  }

  /** Undefined: it has no such members. */
  describe(groupId: string): ClassicDescription | undefined {
    const group = this.#own(groupId);
    return group === undefined || group.size === 0 ? undefined : group.describe();
  }

  /** Resolves with the next generation. Errors: see {@link ClassicGroup.join} and {@link ClassicGuests.join}. */
  join(groupId: string, join: ClassicJoin, signal: AbortSignal): Promise<ClassicJoined> {
    return this.#answered(() => {
      const shared = this.#shared(groupId);
      if (shared !== undefined) return this.#options.guests.join(shared, join, signal);
      const group = join.memberId === '' ? (this.#own(groupId) ?? this.#open(groupId)) : this.#find(groupId, join.memberId);
      try {
        return group.join(join, signal);
      } finally {
        if (group.isDeserted) this.#groups.delete(groupId);
      }
    });
  }

  /** Resolves once the leader has assigned. Errors: see {@link ClassicGroup.sync}. */
  sync(groupId: string, sync: ClassicSync, signal: AbortSignal): Promise<ClassicSynced> {
    return this.#answered(() => {
      const shared = this.#shared(groupId);
      return shared === undefined ? this.#find(groupId, sync.memberId).sync(sync, signal) : this.#options.guests.sync(shared, sync);
    });
  }

  /** Errors: see {@link ClassicGroup.heartbeat}. */
  heartbeat(groupId: string, heartbeat: ClassicHeartbeat): Promise<void> {
    return this.#answered(() => {
      const shared = this.#shared(groupId);
      if (shared === undefined) this.#find(groupId, heartbeat.memberId).heartbeat(heartbeat);
      else this.#options.guests.heartbeat(shared, heartbeat);
    });
  }

  /** What became of each, in their order. */
  leave(groupId: string, identities: readonly ClassicIdentity[]): Promise<readonly ClassicDeparture[]> {
    return this.#answered(() => {
      const shared = this.#shared(groupId);
      if (shared !== undefined) return this.#options.guests.leave(shared, identities);
      const group = this.#own(groupId);
      return group?.leave(identities) ?? identities.map((each) => ({ ...each, error: unknownMember(groupId, each.memberId) }));
    });
  }

  /** Errors: see {@link ClassicGroup.checkCommit}. */
  checkCommit(groupId: string, commit: ClassicCommitter): void {
    const group = this.#own(groupId);
    if (group !== undefined) group.checkCommit(commit);
    else if (commit.generation >= 0) throw unknownMember(groupId, commit.memberId);
  }

  /** Removes all members: they may join again, as new ones. */
  evict(groupId: string): void {
    this.#own(groupId)?.evict();
  }

  /** The group as the log has it, where others than classic members are in. */
  #shared(groupId: string): Group | undefined {
    const group = this.#options.newest().groups.get(groupId);
    return group !== undefined && group.members.size > 0 ? group : undefined;
  }

  /** Undefined: it has no classic members, or they are guests. */
  #own(groupId: string): ClassicGroup | undefined {
    const { classic, members } = this.#options.newest().groups.get(groupId) ?? {};
    const isTheirs = this.#isActive && classic !== undefined && members?.size === 0;
    return this.#groups.get(groupId) ?? (isTheirs ? this.#open(groupId) : undefined);
  }

  #open(groupId: string): ClassicGroup {
    const { newest, ...shared } = this.#options;
    const group: ClassicGroup = new ClassicGroup({
      ...shared,
      groupId,
      newest: () => newest().groups.get(groupId),
      deserted: () => {
        if (this.#groups.get(groupId) === group) this.#groups.delete(groupId);
      },
    });
    this.#groups.set(groupId, group);
    return group;
  }

  #find(groupId: string, memberId: string): ClassicGroup {
    const group = this.#own(groupId);
    if (group === undefined) throw unknownMember(groupId, memberId);
    return group;
  }

  /** A coordinator that another one has taken over from answers nobody, whatever it believes. */
  async #answered<T>(ask: () => T | Promise<T>): Promise<T> {
    if (!this.#isActive)
      throw new FlotillaError('NOT_COORDINATOR', 'This broker coordinates the group no more. Find its coordinator and return.');
    const [outcome] = await Promise.allSettled([new Promise<T>((resolve) => resolve(ask()))]);
    await this.#options.confirmed();
    if (outcome.status === 'fulfilled') return outcome.value;
    throw outcome.reason;
  }
}
