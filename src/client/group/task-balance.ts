/**
 * Divides named tasks among members. Pure. The members' counts differ by at most one, and as few tasks move as that allows. Within these
 * two rules, it spreads each family of tasks: those whose names are the same up to the last `/`.
 */
import { must } from '../../base/assert.ts';

interface MemberLoad {
  readonly memberId: string;
  /** The member's tasks, by family. A family is the tasks whose names are the same up to the last `/`. */
  readonly families: Map<string, string[]>;
  count: number;
}

/**
 * Balances the tasks, and returns each member's tasks, sorted. `before` lists every member with its previous tasks. The order of the inputs
 * does not matter.
 */
export function balanceTasks(tasks: Iterable<string>, before: ReadonlyMap<string, readonly string[]>): Map<string, string[]> {
  const free = new Set(tasks);
  const total = free.size;
  const sizes = new Map(Array.from(byFamily(free), ([family, { length }]) => [family, length]));
  const holders = [...before.keys()].sort().map((memberId): MemberLoad => {
    const kept = (before.get(memberId) ?? []).filter((task) => free.delete(task)).sort();
    return { memberId, families: byFamily(kept), count: kept.length };
  });
  if (holders.length === 0) return new Map();
  const least = Math.floor(total / holders.length);
  // The number of members that get one extra task. Those that already have the most keep it, so that fewer tasks move.
  let extras = total % holders.length;
  const receivers = holders.filter(({ count }) => count <= least);
  const pool = byFamily(free);
  for (const donor of holders.filter(({ count }) => count > least).sort((a, b) => b.count - a.count)) {
    const quota = extras > 0 ? least + 1 : least;
    extras -= quota - least;
    if (donor.count > quota) shed(donor, quota, { sizes, members: holders.length, receivers, pool });
  }
  for (const [family, waiting] of [...pool].sort(([a, ofA], [b, ofB]) => ofB.length - ofA.length || (a < b ? -1 : 1))) {
    for (const task of waiting.sort()) {
      const open = receivers.filter(({ count }) => count < least || (count === least && extras > 0));
      const taker = open.reduce((a, b) => ((countOf(b, family) - countOf(a, family) || b.count - a.count) < 0 ? b : a));
      if (taker.count === least) extras--;
      taker.count++;
      add(taker.families, family, task);
    }
  }
  return new Map(holders.map(({ memberId, families }) => [memberId, [...families.values()].flat().sort()]));
}

/** What {@link shed} needs to know about the other members and tasks. */
interface SheddingContext {
  /** The number of tasks in each family (the tasks whose names are the same up to the last `/`). */
  readonly sizes: ReadonlyMap<string, number>;
  readonly members: number;
  readonly receivers: readonly MemberLoad[];
  /** The tasks that have no member yet, by family (their name up to the last `/`). */
  readonly pool: Map<string, string[]>;
}

/**
 * Takes tasks from `donor` until it has `quota` left, and puts them in the pool of unassigned tasks. To keep each family (tasks with the
 * same name prefix) spread out, it first takes tasks of families that the receiving members have few of, and then of families that the
 * donor has most in excess.
 */
function shed(donor: MemberLoad, quota: number, { sizes, members, receivers, pool }: SheddingContext): void {
  const candidates = [...donor.families].flatMap(([family, own]) => {
    const size = must(sizes.get(family), 'a family has a size', family);
    const fairShare = Math.ceil(size / members);
    const room = receivers.reduce((sum, each) => sum + Math.max(0, fairShare - countOf(each, family)), 0);
    const waiting = pool.get(family)?.length ?? 0;
    return own.map((_, gone) => ({ family, own, fits: waiting + gone < room, excess: (own.length - gone) * members - size, waiting }));
  });
  candidates.sort((a, b) => Number(b.fits) - Number(a.fits) || b.excess - a.excess || a.waiting - b.waiting);
  for (const { family, own } of candidates.slice(0, donor.count - quota)) add(pool, family, must(own.pop(), 'a task for each candidate'));
  donor.count = quota;
}

function byFamily(tasks: Iterable<string>): Map<string, string[]> {
  const families = new Map<string, string[]>();
  // The family name includes the slash, so that the task `a` is not in the family of `a/0`. A name without a slash is its own family.
  for (const task of tasks) add(families, task.slice(0, task.lastIndexOf('/') + 1) || task, task);
  return families;
}

function countOf({ families }: MemberLoad, family: string): number {
  return families.get(family)?.length ?? 0;
}

function add(families: Map<string, string[]>, family: string, task: string): void {
  families.getOrInsert(family, []).push(task);
}
