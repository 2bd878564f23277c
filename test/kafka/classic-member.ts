/**
 * A classic-protocol member that behaves like Java's consumer. Members join, the leader assigns, and all send heartbeats until the
 * coordinator asks them to join again.
 */
import type { Timer } from '../../src/base/environment.ts';
import { heartbeat } from '../../src/kafka/api/heartbeat.ts';
import { joinGroup } from '../../src/kafka/api/join-group.ts';
import { leaveGroup } from '../../src/kafka/api/leave-group.ts';
import { syncGroup } from '../../src/kafka/api/sync-group.ts';
import type { Read } from '../../src/kafka/wire/codec.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { Ledger } from '../sim/group-member.ts';
import { GroupLink } from './group-link.ts';

const BACKOFF_MS = 100;
/** Kafka's clients wait this much longer for a JoinGroup response than the members have to join. */
const JOIN_SLACK_MS = 5_000;
const COORDINATOR_LOAD_IN_PROGRESS = 14;
const ILLEGAL_GENERATION = 22;
const UNKNOWN_MEMBER_ID = 25;
const REBALANCE_IN_PROGRESS = 27;
const MEMBER_ID_REQUIRED = 79;
const PROTOCOL = { protocolType: 'consumer', protocolName: 'turns' };

export interface ClassicMemberOptions {
  readonly groupId: string;
  /** The name of the member's machine, and the prefix of its member id. */
  readonly memberId: string;
  readonly ledger: Ledger;
  /** All partitions that the group shares, by their names in the ledger. */
  readonly partitions: readonly string[];
  readonly sessionTimeoutMs: number;
  /** Must be at least the session timeout. Otherwise others may work on the member's partitions before it can know. */
  readonly rebalanceTimeoutMs: number;
  /** How long the member takes to release partitions. */
  readonly lettingGoMs: number;
  /** Called for each partition that the member starts to work on. */
  readonly began?: (key: string) => void;
  /** Called for a response that no member should get. */
  readonly failed: (error: unknown) => void;
}

type Joined = Read<typeof joinGroup.response>;

export class ClassicMember {
  readonly memberId: string;
  readonly held = new Set<string>();
  readonly link: GroupLink;
  readonly #options: ClassicMemberOptions;
  /** The member id at the coordinator. */
  #id = '';
  #generation = -1;
  #isOver = false;
  /** The member owns its partitions until this timer fires. */
  #lease: Timer | undefined;

  constructor(cluster: SimCluster, options: ClassicMemberOptions) {
    this.#options = options;
    this.memberId = options.memberId;
    this.link = new GroupLink(cluster, options);
    void this.#live();
  }

  get identity() {
    return { memberId: this.#id, epoch: this.#generation };
  }

  /** Simulates a crash. The coordinator is not told. */
  kill(): void {
    this.#isOver = true;
    this.#drop();
    this.link.kill();
  }

  async leave(): Promise<void> {
    this.#isOver = true;
    this.#drop();
    const members = [{ memberId: this.#id, groupInstanceId: null, reason: null }];
    await this.link.ask(leaveGroup, 5, { groupId: this.#options.groupId, members });
  }

  async #live(): Promise<void> {
    while (!this.#isOver) {
      const joined = await this.#join();
      const assigned = joined && (await this.#sync(joined));
      if (this.#isOver) return;
      if (assigned === undefined) {
        await this.link.pause(BACKOFF_MS);
        continue;
      }
      for (const key of assigned) this.#take(key);
      await this.#beat();
      if (this.held.size > 0) await this.link.pause(this.#options.lettingGoMs);
      this.#drop();
    }
  }

  async #join(): Promise<Joined | undefined> {
    const { groupId, sessionTimeoutMs, rebalanceTimeoutMs } = this.#options;
    const protocols = [{ name: PROTOCOL.protocolName, metadata: new Uint8Array() }];
    const terms = { sessionTimeoutMs, rebalanceTimeoutMs, protocolType: PROTOCOL.protocolType, protocols };
    const asked = { groupId, memberId: this.#id, ...terms };
    const answer = await this.link.ask(joinGroup, 9, asked, rebalanceTimeoutMs + JOIN_SLACK_MS);
    if (answer === undefined) return undefined;
    if (answer.errorCode === MEMBER_ID_REQUIRED) {
      this.#id = answer.memberId;
      return this.#isOver ? undefined : this.#join();
    }
    if (this.#fails('JoinGroup', answer.errorCode)) return undefined;
    this.#generation = answer.generationId;
    return answer;
  }

  /** Returns the partitions that the member is assigned. */
  async #sync({ leader, generationId, members, skipAssignment }: Joined): Promise<readonly string[] | undefined> {
    const assigns = leader === this.#id && !skipAssignment;
    const assignments = assigns ? this.#assign(members.map(({ memberId }) => memberId)) : [];
    const sentMs = this.link.environment.monotonicMs();
    const asked = { groupId: this.#options.groupId, generationId, memberId: this.#id, ...PROTOCOL, assignments };
    const answer = await this.link.ask(syncGroup, 5, asked, this.#options.rebalanceTimeoutMs + JOIN_SLACK_MS);
    if (answer === undefined || this.#fails('SyncGroup', answer.errorCode) || !this.#extend(sentMs)) return undefined;
    const text = Buffer.from(answer.assignment).toString();
    return text === '' ? [] : text.split(' ');
  }

  /** Assigns the partitions round-robin. */
  #assign(members: readonly string[]): { readonly memberId: string; readonly assignment: Uint8Array }[] {
    const { partitions } = this.#options;
    return members.map((memberId, turn) => {
      const share = partitions.filter((_, at) => at % members.length === turn);
      return { memberId, assignment: Buffer.from(share.join(' ')) };
    });
  }

  /** Sends heartbeats until the member must join again, or may have lost its partitions. */
  async #beat(): Promise<void> {
    const { groupId, sessionTimeoutMs } = this.#options;
    while (!this.#isOver && this.#lease !== undefined) {
      await this.link.pause(sessionTimeoutMs / 3);
      const sentMs = this.link.environment.monotonicMs();
      const answer = await this.link.ask(heartbeat, 4, { groupId, generationId: this.#generation, memberId: this.#id });
      // A lease that ran out meanwhile took the partitions with it. Only a new join brings them back (seed 253443).
      if (answer === undefined || this.#lease === undefined) continue;
      if (answer.errorCode === 0) this.#extend(sentMs);
      else if (this.#fails('Heartbeat', answer.errorCode)) {
        if (answer.errorCode === REBALANCE_IN_PROGRESS) return;
        if (answer.errorCode === ILLEGAL_GENERATION || answer.errorCode === UNKNOWN_MEMBER_ID) return this.#drop();
      }
    }
  }

  #fails(what: string, errorCode: number): boolean {
    if (errorCode === 0) return false;
    if (errorCode === UNKNOWN_MEMBER_ID) this.#id = '';
    const isKnown = [COORDINATOR_LOAD_IN_PROGRESS, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS].includes(errorCode);
    if (!isKnown && !this.link.isElsewhere(errorCode)) this.#options.failed(new Error(`${what} was refused with ${errorCode}`));
    return true;
  }

  /** Extends the lease to one session timeout after `sentMs`, when the answered request was sent. Returns false if that has passed. */
  #extend(sentMs: number): boolean {
    const { environment } = this.link;
    const leftMs = sentMs + this.#options.sessionTimeoutMs - environment.monotonicMs();
    if (leftMs <= 0) return false;
    this.#lease?.cancel();
    this.#lease = environment.after(leftMs, () => this.#drop());
    return true;
  }

  #take(key: string): void {
    this.held.add(key);
    this.#options.ledger.take(key, this);
    this.#options.began?.(key);
  }

  #drop(): void {
    this.#lease?.cancel();
    this.#lease = undefined;
    for (const key of this.held) this.#options.ledger.release(key, this);
    this.held.clear();
  }
}
