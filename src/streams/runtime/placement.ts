/**
 * Decides which instance runs which task, and which keep copies of its state. Pure.
 *
 * A task stays where it is. If its instance is gone, it goes to one that has its state. To even out the load, a task moves only to an
 * instance whose copy is current. Until then, that instance warms a copy.
 *
 * Instances of different releases read each other's info and data, which are JSON. Add fields, and never change one.
 */
import type { TaskMember, TaskPlacement } from '../../client/index.ts';

/** A task that must be assigned to an instance. */
export interface PlacedTask {
  readonly name: string;
  readonly subtopology: string;
  readonly hasState: boolean;
}

/** Where an instance answers queries, and the key that signs them. */
export interface Peer {
  readonly url?: string | undefined;
  readonly key: string;
}

/** What an instance reports to its group, as the input for the placement. */
export interface InstanceInfo extends Peer {
  /** Identifies the instance's topology. Only the instances with the newest one get tasks. */
  readonly fingerprint: string;
  /** The tasks whose state the instance has up to date (`warm`) or out of date (`stored`), as indexes in the list of tasks. */
  readonly warm: readonly number[];
  readonly stored: readonly number[];
}

/** The result of a placement that every instance receives, so that it can route queries. */
export interface Routes {
  /** The fingerprint of the topology that is running. */
  readonly fingerprint: string;
  readonly peers: readonly Peer[];
  /** For each task, the index of its instance in `peers`. */
  readonly owners: Readonly<Record<string, number>>;
  /** True if no instance can take tasks, because each is outdated. */
  readonly isUnattended?: boolean;
}

/**
 * An instance that may get tasks, with what the placement has given it so far. `before` has its previous assignment, and `copies` the tasks
 * whose state it will follow as a standby or to prepare a move.
 */
interface Candidate {
  readonly memberId: string;
  readonly info: InstanceInfo;
  readonly before: ReadonlySet<string>;
  readonly warm: ReadonlySet<number>;
  readonly stored: ReadonlySet<number>;
  /** The tasks that the instance will have once the planned moves are done, by sub-topology. `count` is their total. */
  readonly planned: Map<string, Set<number>>;
  count: number;
  readonly copies: number[];
}

/**
 * The most tasks whose state one instance restores at a time to prepare for taking them over. It is limited because each reads a whole
 * changelog.
 */
const MAX_WARM_UPS = 2;

/**
 * Returns the name under which a standby is assigned. It includes the member's id, because the group gives each name to only one member.
 */
export function standbyName(task: string, memberId: string): string {
  return `${task}@${memberId}`;
}

export function parseName(name: string): { readonly task: string; readonly isStandby: boolean } {
  const [task = name] = name.split('@');
  return { task, isStandby: task !== name };
}

export function placeTasks(
  tasks: readonly PlacedTask[],
  members: readonly TaskMember[],
  { fingerprint, standbys, standsAside }: { readonly fingerprint: string; readonly standbys: number; readonly standsAside?: boolean },
): Map<string, TaskPlacement> {
  const candidates = members
    .filter(({ info }) => (info as InstanceInfo | undefined)?.fingerprint === fingerprint)
    .sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
    .map(candidateOf);
  const placer = new Placer(tasks, candidates);
  const owners = candidates.length === 0 ? [] : placer.place(standbys);
  const data: Routes = {
    fingerprint,
    peers: candidates.map(({ info: { url, key } }) => ({ url, key })),
    owners: Object.fromEntries(owners.map((owner, task) => [tasks[task]?.name, candidates.indexOf(owner)])),
    // An instance that takes no tasks sets no task list, so it computes the placement only if no member has one. A member without info is
    // new, and may still set one.
    isUnattended: standsAside === true && members.every(({ info }) => info !== undefined),
  };
  return new Map(
    members.map(({ memberId }) => {
      const own = tasks.filter((_, task) => owners[task]?.memberId === memberId).map(({ name }) => name);
      const copies = candidates.find((candidate) => candidate.memberId === memberId)?.copies ?? [];
      return [memberId, { tasks: [...own, ...copies.map((task) => standbyName(tasks[task]?.name as string, memberId))], data }];
    }),
  );
}

function candidateOf({ memberId, tasks, info }: TaskMember): Candidate {
  const { warm, stored } = info as InstanceInfo;
  const known = { before: new Set(tasks), warm: new Set(warm), stored: new Set(stored) };
  return { memberId, info: info as InstanceInfo, ...known, planned: new Map(), count: 0, copies: [] };
}

/** Returns the first item with the lowest scores, which are compared in order. */
function best<Item>(items: Iterable<Item>, scoresOf: (item: Item) => readonly number[]): Item | undefined {
  let found: { readonly item: Item; readonly scores: readonly number[] } | undefined;
  for (const item of items) {
    const scores = scoresOf(item);
    const differs = found === undefined ? -1 : scores.findIndex((score, at) => score !== found?.scores[at]);
    if (found === undefined || (scores[differs] ?? 0) < (found.scores[differs] ?? 0)) found = { item, scores };
  }
  return found?.item;
}

/**
 * Computes one assignment of tasks to instances. It assigns the unowned tasks, and plans moves that balance the load. A planned move is
 * carried out only if the target instance already has the task's state.
 */
class Placer {
  readonly #tasks: readonly PlacedTask[];
  readonly #candidates: readonly Candidate[];
  /** The instance that runs each task after this placement. `#targets` has the instance to which it should move eventually. */
  readonly #owners: Candidate[] = [];
  readonly #targets: Candidate[] = [];

  constructor(tasks: readonly PlacedTask[], candidates: readonly Candidate[]) {
    this.#tasks = tasks;
    this.#candidates = candidates;
  }

  /** Returns the instance that runs each task. It also adds to each instance's `copies` the tasks whose state it must follow. */
  place(standbys: number): Candidate[] {
    const held = this.#tasks.map(({ name }) => this.#candidates.find(({ before }) => before.has(name)));
    for (const [task, holder] of held.entries()) if (holder !== undefined) this.#own(task, holder);
    for (const [task, { subtopology }] of this.#tasks.entries()) {
      const scoresOf = (each: Candidate) => [this.#distance(task, each), tasksOf(each, subtopology).size, each.count];
      if (held[task] === undefined) this.#own(task, best(this.#candidates, scoresOf) as Candidate);
    }
    // Balances each sub-topology by itself first, because they differ in their cost. The totals are balanced afterwards.
    for (const subtopology of new Set(this.#tasks.map((task) => task.subtopology))) while (this.#spread(subtopology));
    while (this.#level());
    for (const [task, target] of this.#targets.entries()) {
      const owner = this.#owners[task] as Candidate;
      // A task that is not running moves at once, unless the target's copy of its state is worse than the owner's.
      const isFree = held[task] === undefined && this.#distance(task, target) <= this.#distance(task, owner);
      if (isFree || this.#distance(task, target) === 0) this.#owners[task] = target;
    }
    this.#copy(standbys, held);
    return this.#owners;
  }

  /** Ranks the candidate's copy of the task's state: 0 if current or not needed, 1 for a standby that is behind, 2 if stored, 3 if none. */
  #distance(task: number, { warm, stored, before, memberId }: Candidate): number {
    const { name, hasState } = this.#tasks[task] as PlacedTask;
    if (!hasState || warm.has(task)) return 0;
    return before.has(standbyName(name, memberId)) ? 1 : stored.has(task) ? 2 : 3;
  }

  #own(task: number, owner: Candidate): void {
    this.#owners[task] = owner;
    this.#plan(task, owner);
  }

  #plan(task: number, target: Candidate): void {
    const { subtopology } = this.#tasks[task] as PlacedTask;
    const previous = this.#targets[task];
    if (previous !== undefined && tasksOf(previous, subtopology).delete(task)) previous.count--;
    this.#targets[task] = target;
    tasksOf(target, subtopology).add(task);
    target.count++;
  }

  #move(tasks: Iterable<number>, to: Candidate): boolean {
    this.#plan(best(tasks, (task) => [this.#owners[task] === to ? -1 : this.#distance(task, to)]) as number, to);
    return true;
  }

  /** Plans one move within a sub-topology. Returns false if its tasks are already balanced. */
  #spread(subtopology: string): boolean {
    const from = best(this.#candidates, (each) => [-tasksOf(each, subtopology).size, -each.count]) as Candidate;
    const to = best(this.#candidates, (each) => [tasksOf(each, subtopology).size, each.count]) as Candidate;
    return tasksOf(from, subtopology).size > tasksOf(to, subtopology).size + 1 && this.#move(tasksOf(from, subtopology), to);
  }

  /** Plans one move that balances the instances' totals and keeps its sub-topology balanced. Returns false if the totals are balanced. */
  #level(): boolean {
    const from = best(this.#candidates, ({ count }) => [-count]) as Candidate;
    const to = best(this.#candidates, ({ count }) => [count]) as Candidate;
    if (from.count <= to.count + 1) return false;
    const spare = [...from.planned].flatMap(([subtopology, own]) => (own.size > tasksOf(to, subtopology).size ? [...own] : []));
    return this.#move(spare, to);
  }

  /**
   * Assigns the standbys. It also makes the target of each planned move restore the task's state (a warm-up copy). A warm-up copy counts as
   * a standby only once it is current, so the existing standbys stay until then.
   */
  #copy(standbys: number, held: readonly (Candidate | undefined)[]): void {
    const warmUps = new Map<Candidate, number>();
    for (const [task, { hasState }] of this.#tasks.entries()) {
      if (!hasState) continue;
      const owner = this.#owners[task];
      const target = this.#targets[task] as Candidate;
      const others = new Set(this.#candidates.filter((each) => each !== owner));
      const scoresOf = (each: Candidate) => [
        each === held[task] ? 0 : this.#distance(task, each),
        each === target ? 0 : 1,
        each.copies.length,
      ];
      for (let count = 0; count < standbys && others.size > 0; count++) {
        const chosen = best(others, scoresOf) as Candidate;
        others.delete(chosen);
        chosen.copies.push(task);
      }
      if (!others.has(target) || (warmUps.get(target) ?? 0) >= MAX_WARM_UPS) continue;
      warmUps.set(target, (warmUps.get(target) ?? 0) + 1);
      target.copies.push(task);
    }
  }
}

function tasksOf({ planned }: Candidate, subtopology: string): Set<number> {
  const tasks = planned.get(subtopology) ?? new Set();
  planned.set(subtopology, tasks);
  return tasks;
}
