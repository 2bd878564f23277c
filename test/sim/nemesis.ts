import type { PeerIdentity } from '../../src/raft/types.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import { isDiskFault } from '../../src/testing/world/cluster.ts';
import type { DiskContent, SimMachine } from '../../src/testing/world/machine.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import { Claims } from './claims.ts';
import { allIntact } from './convergence.ts';
import { canLose } from './faults/copies.ts';
import type { Fault, Occurrence } from './faults/fault.ts';
import { FAULTS } from './faults/faults.ts';
import type { Steps } from './faults/steps.ts';
import { isOutdated, Lineages } from './lineages.ts';
import type { PermanentFaults } from './permanent-faults.ts';
import { applyPermanentFaults } from './permanent-faults.ts';
import type { FaultProfile } from './world.ts';

/** The longest time until a supervisor restarts a process that exited by itself. */
const SUPERVISOR_MS = 5_000;
/** The longest time until a machine with a failed disk comes back. */
const REPAIR_MS = 3_000;

interface Pending {
  readonly atMs: number;
  end(): void;
}

export interface NemesisOptions {
  readonly cluster: SimCluster;
  readonly profile: FaultProfile;
  readonly random: SeededRandom;
  /** The names of the machines that clients run on now. */
  readonly clients: () => readonly string[];
  readonly steps?: Steps | undefined;
  readonly log: (text: string) => void;
  /** Called if a process joined the cluster although it was not allowed to. */
  readonly failed: (message: string) => void;
}

/** Injects the seed's faults and heals them. */
export class Nemesis {
  /** Counts the occurrences that took effect, by fault, and their consequences for brokers. */
  readonly effects = new Map<string, number>();
  /** Counts all injected occurrences, whether or not they took effect. */
  inflicted = 0;
  /** Counts disks that were lost, or are older than what their brokers acknowledged. */
  losses = 0;
  readonly #cluster: SimCluster;
  readonly #profile: FaultProfile;
  readonly #random: SeededRandom;
  readonly #clients: () => readonly string[];
  readonly #steps: Steps | undefined;
  readonly #log: (text: string) => void;
  readonly #pending = new Set<Pending>();
  readonly #lineages: Lineages;
  readonly #claims: Claims;
  /** The contents of disks that were replaced by older copies. */
  readonly #newest = new Map<SimMachine, DiskContent>();
  #occurrences = 0;
  #storming = false;

  constructor({ cluster, profile, random, clients, steps, log, failed }: NemesisOptions) {
    this.#cluster = cluster;
    this.#profile = profile;
    this.#random = random;
    this.#clients = clients;
    this.#steps = steps;
    this.#log = log;
    this.#lineages = new Lineages(cluster);
    this.#claims = new Claims(cluster, this.#lineages, failed);
    cluster.onDiskFailure = (id, error) => this.#diskFailed(id, error);
    cluster.onRemoved = (id) => this.#removed(id);
    cluster.onRefused = (machine, error) => this.#refused(machine, error);
    cluster.mayTakePart = (machine, identity) => this.#mayTakePart(machine, identity);
  }

  /**
   * Called when a process has decided that it may act as its broker. One case is excluded, because it is indistinguishable from a move: the
   * disk lacks what another process did, and no reachable registered broker knows of that process (all may have moved). Such a process is
   * restarted later on another disk.
   */
  #mayTakePart(machine: SimMachine, identity: PeerIdentity): boolean {
    const claim = this.#claims.check(machine, identity);
    const own = this.#cluster.machine(machine.id);
    if (claim !== 'alone') this.#count(claim);
    if (claim === 'untold') this.#replaceUntold(machine);
    if (claim === 'untold' || (claim === 'outdated' && !own.wiped && !canLose(this.#cluster, own))) return false;
    if (claim === 'outdated') this.#lose(own);
    if (this.#cluster.copies.has(machine)) this.#count('takeover');
    this.#lineages.began(machine, identity);
    this.#newest.delete(own);
    return true;
  }

  /**
   * Restores the newest disk once the refused process has exited. If that disk is gone, wipes the older one, provided that other brokers
   * have all its data, or that it already counts as lost.
   */
  #replaceUntold(machine: SimMachine): void {
    if (this.#cluster.copies.has(machine)) return;
    const newest = this.#newest.get(machine);
    this.#newest.delete(machine);
    this.#after(0, () => {
      this.#cluster.kill(machine.id);
      if (newest !== undefined) machine.replaceDisk(newest);
      else if (machine.wiped || canLose(this.#cluster, machine)) {
        this.#cluster.wipe(machine.id);
        this.#lose(machine);
      }
    });
  }

  /** Called continually. */
  look(): void {
    this.#lineages.look();
    const { machines, copies } = this.#cluster;
    if (!machines.some(({ wiped }) => wiped) || !allIntact(this.#cluster)) return;
    // A broker without replicas looks whole before it has noticed its older disk (seed 8903080).
    if (machines.some(({ wiped, takesPart }) => wiped && !takesPart)) return;
    // The replicas of a cut-off original look whole, although an outdated copy is about to take its place.
    if ([...machines, ...copies].some(({ apart, disk }) => !apart && isOutdated(disk))) return;
    for (const machine of machines) machine.wiped = false;
  }

  /** Occurrences that took effect. */
  get effective(): number {
    let sum = 0;
    for (const [name, count] of this.effects) if (FAULTS.has(name)) sum += count;
    return sum;
  }

  /** No fault is in force. */
  get isCalm(): boolean {
    return this.#pending.size === 0;
  }

  /** A broker may not find out that its disk is an older copy until all faults are healed. */
  get mayLose(): boolean {
    const { copies, machines } = this.#cluster;
    // If no disk may be lost, then none is behind, and its data could not be replaced anyway.
    if (machines.length < 3) return false;
    return [...copies].some(({ apart }) => !apart) || machines.some(({ disk }) => this.#lineages.isBehind(disk));
  }

  start(): void {
    this.#storming = true;
    if (this.#profile.faults.length > 0) this.#next();
  }

  /** Heals all faults. The machines and links that `broken` names stay broken instead. */
  heal(broken?: PermanentFaults): void {
    this.#storming = false;
    while (this.#pending.size > 0) {
      for (const pending of [...this.#pending]) {
        this.#pending.delete(pending);
        pending.end();
      }
    }
    const { network, machines } = this.#cluster;
    network.heal();
    for (const { id, disk, environment } of machines) {
      this.#cluster.pause(id, 0);
      disk.intercept = undefined;
      if (environment !== undefined) environment.turnMs = undefined;
      this.#up(id);
    }
    if (broken !== undefined)
      for (const end of applyPermanentFaults(this.#cluster, broken)) this.#pending.add({ atMs: Number.POSITIVE_INFINITY, end });
  }

  #next(): void {
    this.#after(this.#random.between(0, 2 * this.#profile.everyMs), () => {
      if (!this.#storming) return;
      this.#strike();
      this.#next();
    });
  }

  #strike(): void {
    const name = this.#random.pick(this.#profile.faults);
    const ms = this.#random.between(0, this.#profile.lastMs);
    // Each occurrence has its own random source, so that omitting one does not change the others.
    const random = this.#random.fork();
    const number = ++this.#occurrences;
    if (this.#profile.muted.has(number) || this.#profile.without.has(name)) return;
    const fault = FAULTS.get(name);
    if (fault === undefined) throw new Error(`no fault ${name}`);
    this.#log(`fault ${number}: ${name} for ${ms.toFixed(0)} ms`);
    this.#inflict(fault, ms, random);
  }

  #inflict(fault: Fault, ms: number, random: SeededRandom): void {
    let took = false;
    this.inflicted++;
    const occurrence: Occurrence = {
      cluster: this.#cluster,
      random,
      clients: this.#clients(),
      steps: this.#steps,
      ms,
      bite: () => {
        if (took) return;
        took = true;
        this.#count(fault.name);
      },
      until: (end, afterMs = ms) => this.#until(end, afterMs),
      up: (id) => this.#up(id),
      startCopy: (copy) => this.#startCopy(copy),
      lineages: this.#lineages,
      lose: (machine, newest) => this.#lose(machine, newest),
    };
    fault.inflict(occurrence);
  }

  #count(effect: string): void {
    this.effects.set(effect, (this.effects.get(effect) ?? 0) + 1);
  }

  #until(end: () => void, ms: number): void {
    const pending = { atMs: this.#cluster.time.nowMs + ms, end };
    this.#pending.add(pending);
    this.#after(ms, () => {
      if (this.#pending.delete(pending)) end();
    });
  }

  /** The broker exited after a disk failure, as it must. Restarts it, sometimes with a power cut. */
  #diskFailed(id: number, error: Error): void {
    this.#log(`broker ${id} ended itself: ${error.message}`);
    if (this.#random.chance(0.3)) this.#cluster.powerCut(id);
    this.#until(() => this.#up(id), this.#random.between(0, REPAIR_MS));
  }

  /** The broker was decommissioned and has exited. Its machine rejoins as a new broker. */
  #removed(id: number): void {
    this.#log(`broker ${id} was removed`);
    this.#count('removal');
    this.#until(() => this.#up(id), this.#random.between(0, REPAIR_MS));
  }

  /** The process exited because another one is acting as its broker. Its supervisor restarts it. */
  #refused(machine: SimMachine, error: Error): void {
    this.#log(`${machine.host} ended itself: ${error.message}`);
    const again = () => (this.#cluster.copies.has(machine) ? this.#startCopy(machine) : this.#up(machine.id));
    this.#until(again, this.#random.between(SUPERVISOR_MS / 5, SUPERVISOR_MS));
  }

  #startCopy(copy: SimMachine): void {
    if (!this.#cluster.copies.has(copy) || copy.isUp) return;
    this.#cluster.startCopy(copy).catch((error: Error) => this.#cluster.failures.push(error));
  }

  #lose(machine: SimMachine, newest?: DiskContent): void {
    machine.wiped = true;
    if (newest !== undefined) this.#newest.set(machine, newest);
    this.losses++;
  }

  #up(id: number): void {
    if (this.#cluster.isUp(id)) return;
    this.#cluster.start(id).catch((error: Error) => {
      if (!isDiskFault(error)) {
        this.#cluster.failures.push(error);
        return;
      }
      this.#cluster.kill(id);
      this.#diskFailed(id, error);
    });
  }

  #after(ms: number, task: () => void): void {
    this.#cluster.time.schedule(ms, task);
  }
}
