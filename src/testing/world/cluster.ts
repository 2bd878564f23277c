import { must } from '../../base/assert.ts';
import { concat } from '../../base/bytes.ts';
import { type Logger, silentLogger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type Broker, type ServedTransport, startBroker } from '../../broker/broker.ts';
import { type BrokerConfig, loadConfig } from '../../broker/config/config.ts';
import { nodeCompressions } from '../../platform/compression.ts';
import { crc32 } from '../../platform/crc32.ts';
import { nativeCrc32c } from '../../platform/crc32c.ts';
import type { Lane, MakeCore, PeerIdentity } from '../../raft/types.ts';
import { inlineCompute } from '../../record/cleaning.ts';
import { CompressionTable } from '../../record/compression.ts';
import { RpcPeerTransport } from '../../rpc/peer-transport.ts';
import { MemoryStateStore } from '../../storage/memory-state-store.ts';
import { seededCryptography } from './cryptography.ts';
import type { SimDisk } from './disk.ts';
import { type DiskContent, SimMachine } from './machine.ts';
import { SimNetwork } from './network.ts';
import { SeededRandom } from './random.ts';
import { VirtualEnvironment, VirtualTime } from './virtual-environment.ts';

const PORT = 9000;
const CLIENT_PORT = 9001;
const STOP_DEADLINE_MS = 10_000;

export function hostOf(broker: number): string {
  return `broker-${broker}`;
}

export function rackOf(broker: number): string {
  return `rack-${broker}`;
}

export interface SimClusterOptions {
  readonly seed: number;
  readonly brokers: number;
  /** How many of them, from the first on, are voters of the metadata quorum. Default 3. */
  readonly controllers?: number;
  /** Broker settings by Kafka's keys, on top of what the simulation needs. */
  readonly settings?: Readonly<Record<string, string | number>>;
  /** Of one broker, on top of all others. Read at each start. */
  readonly settingsOf?: (broker: number) => Readonly<Record<string, string | number>>;
  /** Of the brokers, from the first on. Default: each has one of its own, see {@link rackOf}. */
  readonly racks?: readonly string[];
  /** Addresses, besides those of the beginning, that brokers may move to: clients know all of them. */
  readonly elsewhere?: readonly string[];
  /** Brokers have a listener for clients, besides the one for each other. Default: one for both. */
  readonly clientListener?: boolean;
  readonly log?: Logger;
  /** Makes the Raft cores of all brokers: ones that tell what they do. */
  readonly makeCore?: MakeCore;
}

/** The production broker, several times over, on a virtual clock, network and disk. One seed, one schedule. */
export class SimCluster {
  readonly time = new VirtualTime();
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  readonly machines: readonly SimMachine[];
  readonly #options: SimClusterOptions;
  /** Machines with copies of these machines' disks. */
  readonly copies = new Set<SimMachine>();
  /** How many there have been. */
  copied = 0;
  /** Every address that a broker has had, or may move to. */
  readonly addresses: readonly string[];
  /** What a broker may not end itself for. */
  readonly failures: Error[] = [];
  /** Told of each further disk while it is empty. `original`: what it is to be a copy of. */
  onDisk: (machine: SimMachine, disk: SimDisk, original: SimDisk | undefined) => void = () => {};
  /** Told when a broker ended itself because its disk failed, as it must. */
  onDiskFailure: (id: number, error: Error) => void = () => {};
  /** Told when a broker's process has ended since it was decommissioned. Its disk is empty now. */
  onRemoved: (id: number) => void = () => {};
  /** Told when a process begins. */
  onStart: (machine: SimMachine) => void = () => {};
  /** Asked when a process has found that it may speak for its broker, before it does. False: it ends there, and {@link onRefused} is told. */
  mayTakePart: (machine: SimMachine, identity: PeerIdentity) => boolean = () => true;
  /** Told when a process ended itself since another one speaks for its broker, as it must. */
  onRefused: (machine: SimMachine, error: Error) => void = () => {};
  /** Told of each frame of Raft messages as a broker sends it. */
  onRaftFrame: (from: SimMachine, frame: Uint8Array) => void = () => {};
  /** Told of each frame that a broker takes from the process of another one. */
  onHeard: (from: VirtualEnvironment, lane: Lane, frame: Uint8Array) => void = () => {};
  /** By broker: when the last machine with a copy of its disk was taken away. */
  readonly #rivalsUntilMs = new Map<number, number>();

  constructor(options: SimClusterOptions) {
    this.#options = options;
    this.random = new SeededRandom(options.seed);
    this.network = new SimNetwork(this.time, this.random.fork());
    this.machines = Array.from({ length: options.brokers }, (_, i) => {
      // The disk belongs to the machine: its completions come while any process of it lives.
      const completions = new VirtualEnvironment(this.time, this.random.fork());
      const host = hostOf(i + 1);
      completions.name = `the disk of ${host}`;
      return new SimMachine({ id: i + 1, host, address: `${host}:${PORT}`, completions, random: this.random.fork() });
    });
    this.addresses = [...this.machines.map(({ address }) => address), ...(options.elsewhere ?? [])];
  }

  machine(id: number): SimMachine {
    return must(this.machines[id - 1], 'no such machine', id);
  }

  /** Those that all brokers were given. */
  get settings(): Readonly<Record<string, string | number>> {
    return this.#options.settings ?? {};
  }

  get bootstrap(): string {
    return this.addresses.map((address) => (this.#options.clientListener ? forClients(address) : address)).join(',');
  }

  /** `listeners` of a broker at an address. */
  listenersAt(address: string): string {
    return `CLIENT://${address}${this.#options.clientListener ? `,OUTSIDE://${forClients(address)}` : ''}`;
  }

  start(id: number): Promise<void> {
    return this.#start(this.machine(id));
  }

  /** A process on a machine with a copy. */
  startCopy(copy: SimMachine): Promise<void> {
    return this.#start(copy);
  }

  async #start(machine: SimMachine): Promise<void> {
    const { id, host, disk } = machine;
    const environment = new VirtualEnvironment(this.time, this.random.fork());
    environment.name = host;
    environment.machine = machine;
    machine.environment = environment;
    machine.startedMs = this.time.nowMs;
    machine.voters = this.voters;
    machine.takesPart = false;
    machine.broker = undefined;
    this.time.pause(machine.completions, 0);
    this.onStart(machine);
    const compression = new CompressionTable(nodeCompressions);
    machine.broker = await startBroker({
      config: this.#configOf(machine),
      environment,
      disk,
      openStateStore: async (path) => {
        const store = machine.stores.get(path) ?? new MemoryStateStore();
        machine.stores.set(path, store);
        return store;
      },
      connect: this.network.connectFrom(host, environment),
      createTransport: (options) => {
        if (!machine.apart && !this.mayTakePart(machine, options.identity)) throw new TakenAway();
        machine.incarnation = options.identity.incarnation;
        machine.takesPart = true;
        return this.#watched(machine, new RpcPeerTransport(options));
      },
      serve: (options) => {
        machine.operations = options.operations;
        return this.network.serve(host, environment, options);
      },
      crc32,
      crc32c: nativeCrc32c,
      compression,
      compute: inlineCompute({ compression, crc32c: nativeCrc32c }),
      cryptography: seededCryptography(environment),
      log: (this.#options.log ?? silentLogger).child({ broker: id, ...(this.copies.has(machine) && { host }) }),
      makeCore: machine.apart ? undefined : this.#options.makeCore,
      fatal: (error) => this.#endedItself(machine, error),
    });
    void this.#leave(machine, machine.broker, environment);
  }

  /** The controllers, each as `id@host:port`, where they are or will be from their next start on. */
  get voters(): readonly string[] {
    return this.machines.filter(({ id }) => this.isController(id)).map(({ id, address }) => `${id}@${address}`);
  }

  #configOf({ id, address, settings, voters }: SimMachine): BrokerConfig {
    return loadConfig({
      file: {
        'node.id': id,
        listeners: this.listenersAt(address),
        'controller.quorum.voters': voters.join(','),
        'log.dirs': '/data',
        'flotilla.disk.reserve.bytes': '64KiB',
        ...this.#options.settings,
        'broker.rack': this.#options.racks?.[id - 1] ?? rackOf(id),
        ...this.#options.settingsOf?.(id),
        ...settings(),
      },
      environment: {},
      set: [],
    });
  }

  #endedItself(machine: SimMachine, error: Error): void {
    const stalled = machine.disk.isStalled;
    this.#kill(machine);
    if (isOfRemoval(error)) this.#retire(machine);
    // A disk that stalls for long enough ends the process too (hazard B38); it must be one that does.
    else if (isOfDisk(error) || (isOfStall(error) && stalled)) this.onDiskFailure(machine.id, error);
    else if (error instanceof TakenAway || (isOfRival(error) && this.#hadRival(machine))) this.onRefused(machine, error);
    else this.failures.push(error);
  }

  /** As the command line does it. */
  async #leave(machine: SimMachine, broker: Broker, environment: VirtualEnvironment): Promise<void> {
    await broker.removed;
    if (environment.killed || environment.stopping) return;
    environment.stopping = true;
    await broker.stop(STOP_DEADLINE_MS);
    if (!environment.killed) this.#retire(machine);
  }

  /** The directory of a broker that was removed takes part no more: somebody empties it. */
  #retire(machine: SimMachine): void {
    if (this.copies.has(machine)) {
      this.discard(machine);
      return;
    }
    this.wipe(machine.id);
    this.onRemoved(machine.id);
  }

  /** A machine of its own with a copy of a broker's disk, see {@link SimMachine.copyOf}. Its broker has the same configuration but for `differs`. */
  copy(id: number, { unsynced, apart = false, differs }: CopyOptions): SimMachine {
    const host = `copy-${++this.copied}`;
    const completions = new VirtualEnvironment(this.time, this.random.fork());
    const copy = new SimMachine({
      id,
      host,
      address: `${host}:${PORT}`,
      settings: differs,
      apart,
      completions,
      random: this.random.fork(),
    });
    copy.replaceDisk(this.copyDisk(copy, this.machine(id), unsynced));
    this.copies.add(copy);
    return copy;
  }

  /** What is on a machine's disk at this moment, on a disk for another machine, or for the same. */
  copyDisk(to: SimMachine, from: SimMachine, unsynced: boolean): DiskContent {
    return to.copyOf(from, unsynced, (disk) => this.onDisk(to, disk, from.disk));
  }

  /** A machine with a copy is taken away. */
  discard(copy: SimMachine): void {
    this.#kill(copy);
    this.copies.delete(copy);
    if (!copy.apart) this.#rivalsUntilMs.set(copy.id, this.time.nowMs);
  }

  /** Another process on a copy of its disk ran at some time in its life. */
  #hadRival(machine: SimMachine): boolean {
    if (machine.apart) return false;
    if (this.copies.has(machine) || (this.#rivalsUntilMs.get(machine.id) ?? -1) >= machine.startedMs) return true;
    return [...this.copies].some(({ id, apart }) => id === machine.id && !apart);
  }

  async startAll(): Promise<void> {
    await this.time.settle(Promise.all(this.machines.map(({ id }) => this.start(id))), 60_000);
  }

  /** kill -9: the process is gone, the page cache stays. */
  kill(id: number): void {
    this.#kill(this.machine(id));
  }

  #kill(machine: SimMachine): void {
    this.#end(machine);
    machine.disk.kill();
  }

  /** The power fails: what was not synced may be lost, in any subset of sectors. */
  powerCut(id: number): void {
    const machine = this.machine(id);
    this.#end(machine);
    const { disk } = machine;
    disk.crash();
    disk.restart();
  }

  /** The disk is replaced by an empty one. */
  wipe(id: number): void {
    const machine = this.machine(id);
    this.#end(machine);
    machine.wipe((disk) => this.onDisk(machine, disk, undefined));
  }

  pause(id: number, ms: number): void {
    const { environment, completions } = this.machine(id);
    if (environment === undefined) return;
    this.time.pause(environment, ms);
    this.time.pause(completions, ms);
  }

  isUp(id: number): boolean {
    return this.machine(id).isUp;
  }

  /** A voter of the metadata quorum. */
  isController(id: number): boolean {
    return id <= (this.#options.controllers ?? 3);
  }

  /** An environment and a network for a client on a machine of its own. */
  client(name: string) {
    const environment = new VirtualEnvironment(this.time, this.random.fork());
    environment.name = name;
    const connect = this.network.connectFrom(name, environment);
    return { environment, connect, confidential: true, cryptography: seededCryptography(environment) };
  }

  #watched(from: SimMachine, transport: ServedTransport): ServedTransport {
    if (from.apart) return transport;
    const start = transport.start.bind(transport);
    const send = transport.send.bind(transport);
    transport.start = (receiver) => {
      const frame: typeof receiver.frame = (peer, lane, bytes) => {
        this.onHeard(must(this.network.caller, 'a frame comes from somebody'), lane, bytes);
        receiver.frame(peer, lane, bytes);
      };
      start({ ...receiver, frame });
    };
    transport.send = (to, lane, frame) => {
      if (lane === 'raft') this.onRaftFrame(from, concat(frame));
      return send(to, lane, frame);
    };
    return transport;
  }

  #end(machine: SimMachine): void {
    const { environment, broker } = machine;
    if (environment === undefined || environment.killed) return;
    environment.kill();
    broker?.kill();
    this.network.kill(environment);
  }
}

function forClients(address: string): string {
  return address.replace(/:\d+$/, `:${CLIENT_PORT}`);
}

export interface CopyOptions {
  readonly unsynced: boolean;
  /** It is part of another cluster: nothing that it does counts for this one. */
  readonly apart?: boolean;
  /** Settings of its broker, over those of the original. Read at each start. */
  readonly differs?: () => Readonly<Record<string, string | number>>;
}

/** A process was ended before it took part: see {@link SimCluster.mayTakePart}. */
class TakenAway extends Error {
  override readonly name = 'TakenAway';
}

/** Whether the error goes back to one that the simulated disk gave. */
export function isOfDisk(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) if (/\b(?:EIO|ENOSPC): injected/.test(at.message)) return true;
  return false;
}

function isOfRemoval(error: Error): boolean {
  return error instanceof FlotillaError && error.code === 'DATA_DIRECTORY' && error.message.includes('was removed from the cluster');
}

function isOfRival(error: Error): boolean {
  return error instanceof FlotillaError && error.code === 'DUPLICATE_BROKER_REGISTRATION';
}

function isOfStall(error: Error): boolean {
  return error instanceof FlotillaError && error.code === 'STORAGE_ERROR' && error.message.startsWith('the disk has not finished a flush');
}
