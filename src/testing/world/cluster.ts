import { must } from '../../base/assert.ts';
import { concat } from '../../base/bytes.ts';
import { type Logger, silentLogger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerOptions } from '../../broker/assembly/options.ts';
import type { Broker, ServedTransport } from '../../broker/broker.ts';
import { type BrokerConfig, loadConfig } from '../../broker/config/config.ts';
import type { WholeBrokerOptions } from '../../features/broker.ts';
import { startBroker } from '../../features/broker.ts';
import { brokerCompressions } from '../../platform/compression/reused/codecs.ts';
import { builtInCrc32 as crc32 } from '../../platform/crc32.ts';
import { crc32c } from '../../platform/crc32c.ts';
import { AesCipher } from '../../platform/object-store/cipher.ts';
import type { Lane, MakeCore, PeerIdentity } from '../../raft/types.ts';
import { inlineCompute } from '../../record/cleaning.ts';
import { CompressionTable } from '../../record/compression.ts';
import { RpcPeerTransport } from '../../rpc/peer-transport.ts';
import { MemoryStateStore } from '../../storage/memory-state-store.ts';
import { seededCryptography } from './cryptography.ts';
import type { SimDisk } from './disk.ts';
import { type DiskContent, SimMachine } from './machine.ts';
import { SimNetwork } from './network.ts';
import { SimStores } from './object-store.ts';
import { diskOfProcess } from './process-disk.ts';
import { SeededRandom } from './random.ts';
import { VirtualEnvironment, VirtualTime } from './virtual-environment.ts';

const PORT = 9000;
const CLIENT_PORT = 9001;
const STOP_DEADLINE_MS = 10_000;
/** Added to the seed once for each earlier cluster that has used the same simulated object stores, so that the clusters' ids differ. */
const SEED_STEP = 1_000_003;

export function hostOf(broker: number): string {
  return `broker-${broker}`;
}

export function rackOf(broker: number): string {
  return `rack-${broker}`;
}

export interface SimClusterOptions {
  readonly seed: number;
  readonly brokers: number;
  /** How many brokers, starting with the first, are voters of the metadata quorum. Default: 3. */
  readonly controllers?: number;
  /** Broker settings with Kafka's keys. They override the simulation's defaults. */
  readonly settings?: Readonly<Record<string, string | number>>;
  /** Settings for one broker, which override the shared ones. Read at each start. */
  readonly settingsOf?: (broker: number) => Readonly<Record<string, string | number>>;
  /** The racks of the brokers, in order. Default: each broker has its own (see {@link rackOf}). */
  readonly racks?: readonly string[];
  /** Additional addresses that brokers may move to. Clients know all of them. */
  readonly elsewhere?: readonly string[];
  /** Gives brokers a separate listener for clients. Default: clients and brokers share one listener. */
  readonly clientListener?: boolean;
  readonly log?: Logger;
  /** Creates the Raft cores of all brokers, for example instrumented ones. */
  readonly makeCore?: MakeCore;
  /** Required if a listener accepts OAUTHBEARER. */
  readonly openTokenVerifier?: BrokerOptions['openTokenVerifier'];
  /** Lets the brokers' health findings cover connectors, SQL queries and stream applications. */
  readonly openFlows?: BrokerOptions['openFlows'];
  /** The object stores of an earlier cluster. This cluster's wall clock then starts at that cluster's time. Default: empty stores. */
  readonly stores?: SimStores;
  /** A running cluster whose clock and network this one shares. It then needs another seed, and a {@link hostPrefix}. */
  readonly beside?: SimCluster | undefined;
  /** A prefix for the host name of each broker's machine. */
  readonly hostPrefix?: string | undefined;
  /** Returns the function with which a broker's process connects to the source clusters of its links. */
  readonly sourcesOf?: (process: SimProcess) => WholeBrokerOptions['openSource'];
}

/** One process of a simulated broker. */
export interface SimProcess extends Pick<BrokerOptions, 'config' | 'cryptography'> {
  /** The process's environment. Its `name` is the host name of its machine. */
  readonly environment: VirtualEnvironment;
}

/** Runs several production brokers on a virtual clock, network and disks. Each seed gives one schedule. */
export class SimCluster {
  readonly time: VirtualTime;
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  /** The buckets that `flotilla.remote.storage.url` can name, such as `s3://sim/flotilla`. */
  readonly stores: SimStores;
  readonly machines: readonly SimMachine[];
  readonly #options: SimClusterOptions;
  /** The extra machines that run on a copy of a broker's disk (see {@link copy}). */
  readonly copies = new Set<SimMachine>();
  /** How many machines with a copied disk have been created. */
  copied = 0;
  /** Every address that a broker has had, or may move to. */
  readonly addresses: readonly string[];
  /** The errors of brokers that stopped themselves without a valid reason. */
  readonly failures: Error[] = [];
  /** Called for each new disk while it is still empty. `original` is the disk that it will be a copy of, if any. */
  onDisk: (machine: SimMachine, disk: SimDisk, original: SimDisk | undefined) => void = () => {};
  /** Called when a broker correctly stopped itself because its disk failed. */
  onDiskFailure: (id: number, error: Error) => void = () => {};
  /** Called when a decommissioned broker has exited. Its disk is then empty. */
  onRemoved: (id: number) => void = () => {};
  /** Called when a process starts. */
  onStart: (machine: SimMachine) => void = () => {};
  /**
   * Called when a process has determined that it may act as its broker, before it does. If this returns false, the process exits and
   * {@link onRefused} is called.
   */
  mayTakePart: (machine: SimMachine, identity: PeerIdentity) => boolean = () => true;
  /** Called when a process correctly stopped itself because another process acts as its broker. */
  onRefused: (machine: SimMachine, error: Error) => void = () => {};
  /** Called for each frame of Raft messages that a broker sends. */
  onRaftFrame: (from: SimMachine, frame: Uint8Array) => void = () => {};
  /** Called for each frame of Raft messages that a broker accepts from another broker's process. */
  onHeard: (from: VirtualEnvironment, lane: Lane, frame: Uint8Array) => void = () => {};
  /** For each broker, when the last machine with a copy of its disk was removed. */
  readonly #duplicatesUntilMs = new Map<number, number>();

  constructor(options: SimClusterOptions) {
    this.#options = options;
    this.time = options.beside?.time ?? new VirtualTime();
    this.stores = options.stores ?? new SimStores(options.seed);
    const { users } = this.stores;
    this.random = new SeededRandom(options.seed + users.length * SEED_STEP);
    this.time.epochMs = Math.max(this.time.epochMs, ...users.map((time) => Math.ceil(time.wallMs())));
    users.push(this.time);
    this.network = options.beside?.network ?? new SimNetwork(this.time, this.random.fork());
    this.machines = Array.from({ length: options.brokers }, (_, i) => {
      // The disk belongs to the machine, so its completions do not depend on one process.
      const completions = new VirtualEnvironment(this.time, this.random.fork());
      const host = (options.hostPrefix ?? '') + hostOf(i + 1);
      completions.name = `the disk of ${host}`;
      return new SimMachine({ id: i + 1, host, address: `${host}:${PORT}`, completions, random: this.random.fork() });
    });
    this.addresses = [...this.machines.map(({ address }) => address), ...(options.elsewhere ?? [])];
  }

  machine(id: number): SimMachine {
    return must(this.machines[id - 1], 'no such machine', id);
  }

  rackOf(id: number): string {
    return this.#options.racks?.[id - 1] ?? rackOf(id);
  }

  /** The settings that all brokers share. */
  get settings(): Readonly<Record<string, string | number>> {
    return this.#options.settings ?? {};
  }

  get bootstrap(): string {
    return this.addresses.map((address) => (this.#options.clientListener ? forClients(address) : address)).join(',');
  }

  /** Returns the `listeners` setting for a broker at an address. */
  listenersAt(address: string): string {
    return `CLIENT://${address}${this.#options.clientListener ? `,OUTSIDE://${forClients(address)}` : ''}`;
  }

  start(id: number): Promise<void> {
    return this.#start(this.machine(id));
  }

  /** Starts a process on a machine that has a copied disk. */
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
    const compression = new CompressionTable(brokerCompressions);
    const config = this.#configOf(machine);
    const cryptography = seededCryptography(environment);
    const { encryptionKeys = [] } = config.store;
    const cipher = encryptionKeys.length === 0 ? undefined : new AesCipher(encryptionKeys, cryptography.randomBytes);
    machine.broker = await startBroker({
      config,
      environment,
      disk: diskOfProcess(disk, environment),
      openStateStore: async (path) => machine.stores.getOrInsertComputed(path, () => new MemoryStateStore()),
      connect: this.network.connectFrom(host, environment),
      createTransport: (options) => {
        if (!machine.apart && !this.mayTakePart(machine, options.identity)) throw new StoppedBeforeJoin();
        machine.incarnation = options.identity.incarnation;
        machine.directoryId = options.identity.directoryId;
        machine.takesPart = true;
        return this.#watched(machine, new RpcPeerTransport(options));
      },
      serve: (options) => {
        machine.operations = options.operations;
        return this.network.serve(host, environment, options);
      },
      openTokenVerifier: this.#options.openTokenVerifier,
      remote: { openStore: async (url) => this.stores.at(url).open(environment), cipher },
      crc32,
      crc32c,
      compression,
      compute: inlineCompute({ compression, crc32c }),
      cryptography,
      log: (this.#options.log ?? silentLogger).child({ broker: id, ...(this.copies.has(machine) && { host }) }),
      makeCore: machine.apart ? undefined : this.#options.makeCore,
      openFlows: this.#options.openFlows,
      openSource: this.#options.sourcesOf?.({ environment, config, cryptography }),
      fatal: (error) => this.#endedItself(machine, error),
    });
    void this.#leave(machine, machine.broker, environment);
  }

  /** The controllers as `id@host:port`, with the address that each uses from its next start on. */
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
        'broker.rack': this.rackOf(id),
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
    if (isRemovalError(error)) this.#retire(machine);
    // A long disk stall also stops the process (hazard B38). That is valid only if the disk really is stalled.
    else if (isDiskFault(error) || (isStallError(error) && stalled)) this.onDiskFailure(machine.id, error);
    else if (error instanceof StoppedBeforeJoin || (isDuplicateProcessError(error) && this.#hadDuplicate(machine)))
      this.onRefused(machine, error);
    else this.failures.push(error);
  }

  /** Stops a broker after its removal, as the CLI does. */
  async #leave(machine: SimMachine, broker: Broker, environment: VirtualEnvironment): Promise<void> {
    await broker.removed;
    if (environment.killed || environment.stopping) return;
    environment.stopping = true;
    await broker.stop(STOP_DEADLINE_MS);
    if (!environment.killed) this.#retire(machine);
  }

  /** Wipes the disk of a removed broker as an operator would, because its data directory cannot rejoin the cluster. */
  #retire(machine: SimMachine): void {
    if (this.copies.has(machine)) {
      this.discard(machine);
      return;
    }
    this.wipe(machine.id);
    this.onRemoved(machine.id);
  }

  /**
   * Creates a machine with a copy of a broker's disk (see {@link SimMachine.copyOf}). Its broker has the same configuration except for
   * `differs`.
   */
  copy(id: number, { unsynced, apart = false, differs }: CopyOptions): SimMachine {
    const host = `${this.#options.hostPrefix ?? ''}copy-${++this.copied}`;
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

  /** Copies the current content of a machine's disk to a new disk, for another machine or the same one. */
  copyDisk(to: SimMachine, from: SimMachine, unsynced: boolean): DiskContent {
    return to.copyOf(from, unsynced, (disk) => this.onDisk(to, disk, from.disk));
  }

  /** Removes a machine that has a copied disk. */
  discard(copy: SimMachine): void {
    this.#kill(copy);
    this.copies.delete(copy);
    if (!copy.apart) this.#duplicatesUntilMs.set(copy.id, this.time.nowMs);
  }

  /** Returns true if another process ran on a copy of the same disk during this process's lifetime. */
  #hadDuplicate(machine: SimMachine): boolean {
    if (machine.apart) return false;
    if (this.copies.has(machine) || (this.#duplicatesUntilMs.get(machine.id) ?? -1) >= machine.startedMs) return true;
    return [...this.copies].some(({ id, apart }) => id === machine.id && !apart);
  }

  async startAll(): Promise<void> {
    await this.time.settle(Promise.all(this.machines.map(({ id }) => this.start(id))), 60_000);
  }

  /** Simulates kill -9. The process is gone, but the page cache survives. */
  kill(id: number): void {
    this.#kill(this.machine(id));
  }

  #kill(machine: SimMachine): void {
    this.#end(machine);
    machine.disk.kill();
  }

  /** Simulates a power failure. Any subset of the unsynced sectors may be lost. */
  powerCut(id: number): void {
    const machine = this.machine(id);
    this.#end(machine);
    const { disk } = machine;
    disk.crash();
    disk.restart();
  }

  /** Replaces the disk with an empty one. */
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

  /** Returns true for a voter of the metadata quorum. */
  isController(id: number): boolean {
    return id <= (this.#options.controllers ?? 3);
  }

  /** Creates the environment and network access for a client on its own machine. */
  client(name: string) {
    const environment = new VirtualEnvironment(this.time, this.random.fork());
    environment.name = name;
    const connect = this.network.connectFrom(name, environment);
    return { environment, connect, crc32c, confidential: true, cryptography: seededCryptography(environment) };
  }

  #watched(from: SimMachine, transport: ServedTransport): ServedTransport {
    if (from.apart) return transport;
    const start = transport.start.bind(transport);
    const send = transport.send.bind(transport);
    transport.start = (receiver) => {
      const frame: typeof receiver.frame = (peer, lane, bytes, checksum) => {
        if (!this.network.isDamaged) this.onHeard(must(this.network.caller, 'a frame has a sender'), lane, bytes);
        receiver.frame(peer, lane, bytes, checksum);
      };
      start({ ...receiver, frame });
    };
    transport.send = (to, lane, frame, checksum) => {
      if (lane === 'raft') this.onRaftFrame(from, concat(frame));
      return send(to, lane, frame, checksum);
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

/** How a simulated broker's disk is copied to another machine. */
export interface CopyOptions {
  /** True if the copy also gets the writes that have not been synced. */
  readonly unsynced: boolean;
  /** True if the machine with the copied disk belongs to another cluster, so that its actions do not count for this cluster. */
  readonly apart?: boolean;
  /** Settings that override those of the original broker. Read at each start. */
  readonly differs?: () => Readonly<Record<string, string | number>>;
}

/** A process was stopped before it joined the cluster. See {@link SimCluster.mayTakePart}. */
class StoppedBeforeJoin extends Error {
  override readonly name = 'StoppedBeforeJoin';
}

/** Returns true if the error was caused by an injected disk error. */
export function isDiskFault(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) if (/\b(?:EIO|ENOSPC): injected/.test(at.message)) return true;
  return false;
}

function isRemovalError(error: Error): boolean {
  return error instanceof FlotillaError && error.code === 'DATA_DIRECTORY' && error.message.includes('was removed from the cluster');
}

function isDuplicateProcessError(error: Error): boolean {
  return error instanceof FlotillaError && error.code === 'DUPLICATE_BROKER_REGISTRATION';
}

function isStallError(error: Error): boolean {
  return error instanceof FlotillaError && error.code === 'STORAGE_ERROR' && error.message.includes('disk has not finished a flush');
}
