/** Decides which connectors share a thread. It starts none, so a `Group` stands for each. */

/** A connector on this worker, under one owner. */
export interface Member {
  readonly key: string;
  readonly name: string;
  readonly owner: string;
  group: Group;
  jobs: number;
  /** Since the last {@link Placement.balance}. */
  records: number;
}

/** The connectors of one thread. */
export class Group {
  readonly owner: string;
  /** In the order in which they came. */
  readonly members = new Set<Member>();
  takesOthers = true;
  /** The share of the time for which its thread has lately worked. */
  load = 0;

  constructor(owner: string) {
    this.owner = owner;
  }
}

/** With four parts, two splits find one connector among sixteen. Each split restarts its neighbours, and each part costs a thread. */
const PARTS = 4;
const FULL_LOAD = 0.75;
/** A connector with fewer records between two looks gains nothing from another core. */
const BUSY_RECORDS = 500;
const MAX_KEPT_ALONE = 1_000;

export class Placement {
  readonly #threads: number;
  readonly #cores: number;
  readonly #members = new Map<string, Member>();
  /** The keys of the connectors that share no thread, also after a restart. */
  readonly #keptAlone = new Set<string>();

  /** @param threads how many groups there are before connectors share one */
  constructor(threads: number, cores: number) {
    this.#threads = threads;
    this.#cores = cores;
  }

  /** Call it for each job that starts. `created` tells the connector from an earlier one of its name. */
  enter(name: string, created: number, owner: string): Member {
    const key = JSON.stringify([name, created, owner]);
    let member = this.#members.get(key);
    if (member === undefined) {
      const isAlone = this.#keptAlone.has(key);
      member = { key, name, owner, group: isAlone ? new Group(owner) : this.#groupFor(owner), jobs: 0, records: 0 };
      member.group.members.add(member);
      member.group.takesOthers = !isAlone;
      this.#members.set(key, member);
    }
    member.jobs++;
    return member;
  }

  /** Call it for each job that has ended. */
  leave(member: Member): void {
    if (--member.jobs > 0) return;
    member.group.members.delete(member);
    this.#members.delete(member.key);
  }

  /** Its group is its own from now on. Call it only if no other connector has run in the group's thread. */
  keepAlone(member: Member): void {
    member.group.takesOthers = false;
    for (const arriving of member.group.members) if (arriving !== member) move(arriving, this.#groupFor(arriving.owner));
    this.#keptAlone.delete(member.key);
    this.#keptAlone.add(member.key);
    for (const oldest of this.#keptAlone) if (this.#keptAlone.size > MAX_KEPT_ALONE) this.#keptAlone.delete(oldest);
  }

  /** Gives it a new group for itself. */
  setApart(member: Member): void {
    move(member, new Group(member.owner));
    this.keepAlone(member);
  }

  /** Deals the members of a group whose thread has failed to new groups. Whichever did it is alone after a few splits. */
  split(group: Group): void {
    for (const part of Map.groupBy([...group.members], (_, at) => at % PARTS).values()) {
      const to = new Group(group.owner);
      for (const member of part) {
        if (part.length === 1) this.setApart(member);
        else move(member, to);
      }
    }
  }

  /** Moves one of several busy connectors out of a full thread, if a core is free. Call it after setting the loads. Returns who moved. */
  balance(): Member | undefined {
    const full = this.#groups().filter(({ load }) => load >= FULL_LOAD);
    const busy = full.map(({ members }) => [...members].filter(({ records }) => records >= BUSY_RECORDS));
    for (const member of this.#members.values()) member.records = 0;
    // The first to come is the least likely to be in a snapshot, which a move would interrupt.
    const first = busy.find(({ length }) => length > 1)?.[0];
    if (first === undefined || full.length >= this.#cores) return undefined;
    const [idlest] = this.#sharedBy(first.owner).sort((a, b) => a.load - b.load);
    move(first, idlest !== undefined && idlest.load < FULL_LOAD / 2 ? idlest : new Group(first.owner));
    return first;
  }

  #groupFor(owner: string): Group {
    if (this.#groups().filter(({ takesOthers }) => takesOthers).length < this.#threads) return new Group(owner);
    const isFull = ({ load }: Group) => Number(load >= FULL_LOAD);
    return this.#sharedBy(owner).sort((a, b) => isFull(a) - isFull(b) || a.members.size - b.members.size)[0] ?? new Group(owner);
  }

  /** Owners never share: a library's caches would hold both their logins, and one could restart the other's connectors. */
  #sharedBy(owner: string): Group[] {
    return this.#groups().filter((group) => group.takesOthers && group.owner === owner);
  }

  #groups(): Group[] {
    return [...new Set(Array.from(this.#members.values(), ({ group }) => group))];
  }
}

function move(member: Member, to: Group): void {
  member.group.members.delete(member);
  member.group = to;
  to.members.add(member);
}
