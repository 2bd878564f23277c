import { formatGroupKey, type GroupKey } from '../../src/base/ids.ts';
import type { Configuration } from '../../src/entry/types.ts';
import type { RaftCore } from '../../src/raft/core/raft.ts';
import { RaftReplica } from '../../src/raft/replica/replica.ts';
import type { Replica } from '../../src/raft/types.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import { SimMachine } from '../../src/testing/world/machine.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';
import { watchDuplicateProcesses } from './duplicate-processes.ts';
import { DurableLogs } from './durable-logs.ts';

/** A violation of the cluster's guarantees. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/** A replica's state after the previous step. */
interface Seen {
  commitIndex: number;
  lastIndex: number;
  term: number;
  role: string;
}

/** The furthest that a group is known to have committed. */
interface Committed {
  index: number;
  term: number;
}

/** The invariants that are checked after every step. A step changes the replicas of only one machine, so only those are checked. */
export class Invariants {
  readonly #cluster: SimCluster;
  readonly #alsoLook: ((machine: SimMachine) => void) | undefined;
  readonly #logs = new DurableLogs((message) => this.fail(new Violation(message)));
  readonly #leaders = new Map<string, SimMachine>();
  readonly #seen = new WeakMap<Replica, Seen>();
  readonly #committed = new Map<GroupKey, Committed>();
  /** The identity of each entry that was the last one of a replica's segments. */
  readonly #segments = new Map<string, { readonly term: number; readonly nextOffset: number }>();
  /** The offset at which each term of a group begins, and the lists of terms that were compared with these. */
  readonly #termOffsets = new Map<string, number>();
  readonly #comparedTerms = new WeakSet<object>();
  #violation: Violation | undefined;

  /** `alsoLook` is an additional check of the machine on which an event ran. */
  constructor(cluster: SimCluster, alsoLook?: (machine: SimMachine) => void) {
    this.#cluster = cluster;
    this.#alsoLook = alsoLook;
    cluster.time.afterEvent = (owner) => this.#step(owner);
    watchDuplicateProcesses(cluster, (message) => this.fail(new Violation(message)));
    for (const { id, disk } of cluster.machines) this.#logs.follow(id, disk);
    cluster.onDisk = ({ id, apart }, disk, original) => {
      if (!apart) this.#logs.follow(id, disk, original);
    };
    cluster.onRaftFrame = ({ disk }, frame) => this.#logs.sent(disk, frame);
  }

  /** The number of leaderships so far. */
  get elections(): number {
    return this.#leaders.size;
  }

  /** Throws the recorded violation, if any. */
  check(): void {
    if (this.#violation !== undefined) throw this.#violation;
    const [failure] = this.#cluster.failures;
    if (failure !== undefined) throw new Violation(`a broker ended itself: ${failure.stack}`, { cause: failure });
  }

  #step(owner: VirtualEnvironment | undefined): void {
    const machine = owner?.machine;
    if (!(machine instanceof SimMachine) || machine.apart || machine.broker === undefined || !machine.isUp) return;
    if (this.#violation !== undefined) return;
    try {
      for (const replica of machine.broker.replicas) this.#look(machine, replica);
      this.#alsoLook?.(machine);
    } catch (error) {
      // Do not throw inside the clock. The code that runs the clock calls check().
      this.fail(error instanceof Violation ? error : new Violation(String(error), { cause: error }));
    }
  }

  /** Only the first violation is kept. */
  fail(violation: Violation): void {
    this.#violation ??= violation;
  }

  #look(machine: SimMachine, replica: Replica): void {
    if (!(replica instanceof RaftReplica)) return;
    const { role, term, commitIndex, lastIndex } = replica.core;
    const before = this.#seen.get(replica);
    if (before === undefined) this.#seen.set(replica, { commitIndex, lastIndex, term, role });
    else if (before.commitIndex === commitIndex && before.lastIndex === lastIndex && before.term === term && before.role === role) return;
    this.#checkStep(machine, replica, before);
    if (before !== undefined) Object.assign(before, { commitIndex, lastIndex, term, role });
  }

  #checkStep(machine: SimMachine, replica: RaftReplica, before: Seen | undefined): void {
    const { core, group } = replica;
    const { role, term, commitIndex, lastIndex } = core;
    const name = () => `${formatGroupKey(group)} on ${machine.host}`;
    if (before !== undefined) {
      check(commitIndex >= before.commitIndex, () => `${name()}: commit index went from ${before.commitIndex} to ${commitIndex}`);
      check(term >= before.term, () => `${name()}: term went from ${before.term} to ${term}`);
    }
    check(lastIndex >= commitIndex, () => `${name()}: committed ${commitIndex}, and holds entries up to ${lastIndex}`);
    if (role === 'leader' && (before?.role !== 'leader' || before.term !== term)) this.#leads(machine, replica, name);
    if (commitIndex > (before?.commitIndex ?? 0)) this.#commits(replica, name, role === 'leader' && before?.role === 'leader');
    this.#compareTerms(replica, name);
  }

  /** Every replica knows exactly where each leader epoch begins, whatever it has removed, and however it got its log. */
  #compareTerms({ group, log: { terms } }: RaftReplica, name: () => string): void {
    if (this.#comparedTerms.has(terms)) return;
    this.#comparedTerms.add(terms);
    for (const { term, offset, isUpperBound } of terms) {
      const key = `${group}/${term}`;
      const known = this.#termOffsets.get(key) ?? offset;
      this.#termOffsets.set(key, known);
      check(!isUpperBound, () => `${name()} has lost the offset at which term ${term} begins`);
      check(offset === known, () => `${name()}: term ${term} begins at offset ${offset}, elsewhere at ${known}`);
    }
  }

  /** Election safety and leader completeness. */
  #leads(machine: SimMachine, { group, core }: RaftReplica, name: () => string): void {
    const key = `${group}/${core.term}`;
    const other = this.#leaders.get(key);
    check(other === undefined || other === machine, () => `${name()} and ${other?.host} both lead term ${core.term}`);
    this.#leaders.set(key, machine);
    const committed = this.#committed.get(group);
    if (committed === undefined || committed.term > core.term) return;
    const has = core.lastIndex < committed.index ? 'nothing' : core.termAt(committed.index);
    // Undefined means that the entry is so old that the log only knows that it committed.
    check(
      has === undefined || has === committed.term,
      () =>
        `${name()} leads term ${core.term} with ${has === 'nothing' ? `nothing after entry ${core.lastIndex}` : `term ${has} at ${committed.index}`}, and entry ${committed.index} of term ${committed.term} is committed`,
    );
  }

  /**
   * Checks state machine safety, that a leader commits through its own term (B05), and that committed entries are on a majority of disks.
   */
  #commits({ core, group, log }: RaftReplica, name: () => string, leads: boolean): void {
    const index = core.commitIndex;
    const term = core.termAt(index);
    if (term !== undefined) {
      check(!leads || term === core.term, () => `${name()} leads term ${core.term} and committed entry ${index} of term ${term}`);
      const known = this.#committed.get(group);
      if (known?.index === index)
        check(known.term === term, () => `${name()}: the committed entry ${index} has term ${term}, elsewhere ${known.term}`);
      if (known === undefined || index > known.index) {
        this.#committed.set(group, { index, term });
        this.#logs.mustHold(group, index, term, inForceFor(index, core), name);
      }
    }
    check(log.lastIndex <= index, () => `${name()}: segments reach ${log.lastIndex} beyond the commit index ${index}`);
    const last = log.terms.at(-1);
    if (last === undefined) return;
    const place = `${group}@${log.lastIndex}`;
    const known = this.#segments.get(place);
    if (known === undefined) this.#segments.set(place, { term: last.term, nextOffset: log.nextOffset });
    check(
      known === undefined || (known.term === last.term && known.nextOffset === log.nextOffset),
      () =>
        `${name()}: the committed entry ${log.lastIndex} has ${JSON.stringify({ term: last.term, nextOffset: log.nextOffset })}; elsewhere it has ${JSON.stringify(known)}`,
    );
  }
}

/**
 * A leader may commit and then begin a membership change in one step. Entries committed before the change need only a majority of the old
 * voters (seed 2712).
 */
function inForceFor(index: number, { configuration, configurationIndex }: RaftCore): Configuration {
  const { outgoing } = configuration;
  return outgoing.length > 0 && configurationIndex > index ? { ...configuration, voters: outgoing, outgoing: [] } : configuration;
}

/** This runs after every event, so the message is built only on failure. */
function check(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new Violation(message());
}
