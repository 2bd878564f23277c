import type { DirectoryId } from '../../base/ids.ts';
import type { Broker } from '../../broker/broker.ts';
import type { ServedOperations } from '../../features/operations.ts';
import { MemoryStateStore } from '../../storage/memory-state-store.ts';
import { SimDisk } from './disk.ts';
import type { SeededRandom } from './random.ts';
import type { VirtualEnvironment } from './virtual-environment.ts';

/** The state that a machine keeps while no process runs on it. */
export interface DiskContent {
  readonly disk: SimDisk;
  readonly stores: Map<string, MemoryStateStore>;
}

export interface SimMachineOptions {
  readonly id: number;
  readonly host: string;
  readonly address: string;
  /** Settings for this machine's broker, which override the shared ones. Read at each start. */
  readonly settings?: (() => Readonly<Record<string, string | number>>) | undefined;
  /** True if the broker belongs to a different cluster than the one under test. */
  readonly apart?: boolean;
  /** The environment that delivers the disk's completions to the process. */
  readonly completions: VirtualEnvironment;
  readonly random: SeededRandom;
}

/** One simulated machine. Its disk outlives its processes. */
export class SimMachine {
  /** The id of the machine's broker. */
  readonly id: number;
  /** The name that network faults use for this machine, regardless of its broker's address. */
  readonly host: string;
  /** The `host:port` on which its broker listens from its next start on. */
  address: string;
  readonly settings: () => Readonly<Record<string, string | number>>;
  readonly apart: boolean;
  readonly completions: VirtualEnvironment;
  disk: SimDisk;
  stores: DiskContent['stores'] = new Map();
  /** True if the disk may return data that differs from what was written. */
  hasBitRot = false;
  /** True if the disk was replaced by an empty or an older one. */
  wiped = false;
  environment: VirtualEnvironment | undefined;
  broker: Broker | undefined;
  /** The operations that the broker serves to clients that do not use gRPC. */
  operations: Promise<ServedOperations> | undefined;
  /** The entries of `controller.quorum.voters` that this machine's process was started with. */
  voters: readonly string[] = [];
  /** When the process started. */
  startedMs = 0;
  /** The incarnation of the last process on this machine that joined the cluster, or 0 if none has. */
  incarnation = 0;
  /** The id of the data directory of the last process on this machine that joined the cluster. */
  directoryId: DirectoryId | undefined;
  /** True if the current process has joined the cluster. */
  takesPart = false;
  readonly #random: SeededRandom;

  constructor({ id, host, address, settings = () => ({}), apart = false, completions, random }: SimMachineOptions) {
    this.id = id;
    this.host = host;
    this.address = address;
    this.settings = settings;
    this.apart = apart;
    this.completions = completions;
    completions.machine = this;
    this.#random = random;
    this.disk = this.#newDisk();
  }

  get isUp(): boolean {
    return this.environment !== undefined && !this.environment.killed;
  }

  /** Replaces the disk with an empty one. */
  wipe(born: (disk: SimDisk) => void = () => {}): void {
    const { latencyMs, reorders, sizeBytes } = this.disk;
    const disk = Object.assign(this.#newDisk(), { latencyMs, reorders, sizeBytes });
    born(disk);
    this.replaceDisk({ disk, stores: new Map() });
    this.hasBitRot = false;
    this.wiped = true;
  }

  /**
   * Copies the current disk of a machine, which may be this one, to a new disk for this machine. With `unsynced`, the result is like a file
   * copy. Without it, the result is like a volume snapshot, which is what a power cut would leave. `born` receives the new disk while it is
   * still empty.
   */
  copyOf(original: SimMachine, unsynced: boolean, born: (disk: SimDisk) => void = () => {}): DiskContent {
    const { latencyMs, reorders, sizeBytes } = original.disk;
    const disk = Object.assign(this.#newDisk(), { latencyMs, reorders, sizeBytes });
    born(disk);
    disk.copyFrom(original.disk, unsynced);
    return { disk, stores: new Map([...original.stores].map(([path, store]) => [path, copyOfStore(store)])) };
  }

  /** Replaces the machine's disk and stores. It must not be called while a process runs on this machine. */
  replaceDisk({ disk, stores }: DiskContent): void {
    this.disk.crash();
    this.disk = disk;
    this.stores = stores;
  }

  #newDisk(): SimDisk {
    return new SimDisk(this.completions, this.#random.fork());
  }
}

/** Copies a state store. It reads the entries immediately, and the copy has them before the next event. */
function copyOfStore(store: MemoryStateStore): MemoryStateStore {
  const copy = new MemoryStateStore();
  void store.entries('').then((entries) => copy.write(entries.map(([key, value]) => ({ key, value }))));
  return copy;
}
