import { sleep } from '../../src/client/wait.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import { GroupMember, Ledger } from './group-member.ts';
import { demandProgress } from './progress.ts';

const MAX_MEMBERS = 4;
/** The maximum times between two membership changes and between two commits. */
const CHANGE_MS = 6_000;
const COMMIT_MS = 400;
/** With more partitions than this, each commits less often, so that the world costs no more. */
const BUSY_PARTITIONS = 8;
const SETTLED_MS = 100;

export interface GroupLoadOptions {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly signal: AbortSignal;
  readonly topics: readonly string[];
  /** The total over all topics. */
  readonly partitions: number;
  failed(error: Error): void;
}

/**
 * A consumer group whose members join, leave, die and lose their connections during other faults. Only one member may work on a partition
 * at a time, and a new owner must start at or after the last acknowledged commit.
 */
export class GroupLoad {
  readonly #options: GroupLoadOptions;
  readonly #ledger = new Ledger();
  readonly #members: GroupMember[] = [];
  /** The offset known to be committed for each partition. */
  readonly #floors = new Map<string, number>();
  #born = 0;
  #commits = 0;

  constructor(options: GroupLoadOptions) {
    this.#options = options;
  }

  /** Commits that were acknowledged. */
  get succeeded(): number {
    return this.#commits;
  }

  /** The names of the machines that members run on. */
  get hosts(): readonly string[] {
    return this.#members.map(({ memberId }) => memberId);
  }

  async run(): Promise<void> {
    const { cluster, random, signal } = this.#options;
    const { environment } = cluster.client('groups');
    this.#add();
    while (!signal.aborted) {
      await sleep(environment, random.between(0, CHANGE_MS));
      const member = random.pick(this.#members);
      if (this.#members.length < MAX_MEMBERS && random.chance(0.5)) this.#add();
      else if (random.chance(0.4)) member.breakLink();
      else if (this.#members.length > 1) {
        this.#members.splice(this.#members.indexOf(member), 1);
        if (random.chance(0.5)) member.kill();
        else member.leave();
      }
    }
  }

  /** After all faults are healed, checks that every partition has an owner that can commit, and that no acknowledged commit is lost. */
  async finish(): Promise<void> {
    const { cluster, partitions } = this.#options;
    const { environment } = cluster.client('groups');
    const isWhole = () => this.#members.reduce((sum, { held }) => sum + held.size, 0) === partitions;
    while (!isWhole()) await sleep(environment, SETTLED_MS);
    const keys = this.#members.flatMap(({ held }) => [...held]);
    const places = keys.map((key) => ({ key, topic: key.slice(0, key.indexOf('-')), partition: Number(key.slice(key.indexOf('-') + 1)) }));
    await demandProgress(environment, 'the group load', places, async ({ key }) => {
      const owner = this.#members.find(({ held }) => held.has(key));
      if (owner === undefined) return false;
      const { results, error } = await owner.commit(key, (await this.#begin(owner, key)) + 1);
      return error === undefined && results[0]?.error === undefined;
    });
    for (const member of this.#members) member.kill();
  }

  #add(): void {
    const { cluster, random, topics } = this.#options;
    const member: GroupMember = new GroupMember(cluster, {
      groupId: 'load',
      memberId: `member-${++this.#born}`,
      ledger: this.#ledger,
      topics,
      lettingGoMs: random.pick([0, 0, 300, 2_000]),
      join: { sessionTimeoutMs: random.pick([2_000, 6_000]), rebalanceTimeoutMs: random.pick([1_000, 10_000]) },
      began: (key) => {
        this.#work(member, key).catch((error: unknown) => this.#options.failed(error instanceof Error ? error : new Error(String(error))));
      },
    });
    this.#members.push(member);
  }

  /** Reads and commits for as long as the member owns the partition. */
  async #work(member: GroupMember, key: string): Promise<void> {
    const { random, signal } = this.#options;
    const tenure = member.tenureOf(key);
    const has = () => member.tenureOf(key) === tenure && !signal.aborted;
    for (let next = await this.#begin(member, key); has(); next++) {
      await sleep(member.environment, random.between(0, COMMIT_MS * Math.max(1, this.#options.partitions / BUSY_PARTITIONS)));
      if (!has()) return;
      const { results, error } = await member.commit(key, next + 1);
      // The member may not know yet that it was removed or must release the partition.
      if (error !== undefined || results[0]?.error !== undefined) return;
      this.#commits++;
      this.#floors.set(key, Math.max(next + 1, this.#floors.get(key) ?? 0));
    }
  }

  async #begin(member: GroupMember, key: string): Promise<number> {
    const floor = this.#floors.get(key) ?? 0;
    const [violation] = this.#ledger.violations;
    if (violation !== undefined) this.#options.failed(new Error(violation));
    const committed = await member.committed(key);
    if (committed < floor) this.#options.failed(new Error(`${key} is committed up to ${committed}, and ${floor} was acknowledged`));
    return committed;
  }
}
