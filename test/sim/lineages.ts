import { must } from '../../src/base/assert.ts';
import type { BrokerId, DirectoryId } from '../../src/base/ids.ts';
import type { PeerIdentity } from '../../src/raft/types.ts';
import { type DirectoryIdentity, IDENTITY_FILES } from '../../src/storage/directory/identity.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { SimDisk } from '../../src/testing/world/disk.ts';
import type { SimMachine } from '../../src/testing/world/machine.ts';

/** A process that took part in the cluster. */
interface Life {
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
}

/**
 * How much of a process's writes a disk has. A copy made while the process was running has only the beginning. A rival that was not
 * registered yet has written nothing that counts, until it wins the registration after all.
 */
type Share = 'all' | 'beginning' | 'unless registered';

/** The ground truth of which processes ran on which disk. A disk is *behind* if it lacks what a process did on another copy. */
export class Lineages {
  readonly #cluster: SimCluster;
  readonly #lives: Life[] = [];
  readonly #ofDisk = new WeakMap<SimDisk, ReadonlyMap<Life, Share>>();
  /** By broker: the last process that the cluster registered. */
  readonly #registered = new Map<BrokerId, Life>();
  /** The incarnations that the cluster has registered, in that order. */
  readonly #everRegistered = new Set<number>();
  #newestIndex = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** A disk becomes a copy of another one. */
  copied(original: SimMachine, copy: SimDisk): void {
    const runs = ({ incarnation }: Life) => original.isUp && incarnation === original.incarnation;
    const lives = [...this.#livesOn(original.disk)];
    this.#ofDisk.set(copy, new Map(lives.map(([life, share]) => [life, runs(life) ? 'beginning' : share])));
  }

  /** Records that a process has joined. What its disk lacked is written off, because the broker knows about the loss. */
  began({ disk }: SimMachine, { directoryId, incarnation }: PeerIdentity): void {
    this.look();
    const known = this.#livesOn(disk);
    const isRival = (life: Life) => known.get(life) !== 'all' && !this.#everRegistered.has(life.incarnation);
    const earlier = this.#lives.filter((life) => life.directoryId === directoryId);
    const shares = new Map<Life, Share>(earlier.map((life) => [life, isRival(life) ? 'unless registered' : 'all']));
    const life = { directoryId, incarnation };
    this.#lives.push(life);
    this.#ofDisk.set(disk, shares.set(life, 'all'));
  }

  isBehind(disk: SimDisk): boolean {
    const known = this.#livesOn(disk);
    const directoryId = [...known.keys()].at(-1)?.directoryId;
    // A process that is registered after a rival has replaced what the rival did.
    const order = [...this.#everRegistered];
    const newest = Math.max(...[...known].map(([life, share]) => (share === 'unless registered' ? -1 : order.indexOf(life.incarnation))));
    const has = (life: Life) =>
      known.get(life) === 'all' || (known.get(life) === 'unless registered' && order.indexOf(life.incarnation) <= newest);
    return this.#lives.some((life) => life.directoryId === directoryId && !has(life));
  }

  /**
   * Whether the cluster can tell that a disk is behind. It cannot if the last registered process ran on that disk. In that case, either
   * that process kept running after the copy was made, or the process that the disk lacks never registered.
   */
  isKnownToBeBehind(disk: SimDisk, brokerId: number): boolean {
    this.look();
    const last = this.#registered.get(brokerId as BrokerId);
    // An empty disk is not behind.
    if (this.#livesOn(disk).size === 0) return false;
    return last !== undefined && last.directoryId === identityOn(disk).directoryId && !hasRun(disk, last.incarnation);
  }

  /** Saves the current registrations, because metadata images disappear with their processes. */
  look(): void {
    for (const { broker } of this.#cluster.machines) {
      const image = broker?.metadata;
      if (image === undefined || image.index <= this.#newestIndex) continue;
      this.#newestIndex = image.index;
      // Incarnation 0 means that the quorum has moved and forgotten the process.
      for (const registered of image.brokers.values()) {
        if (registered.incarnation === 0) continue;
        this.#registered.set(registered.brokerId, registered);
        this.#everRegistered.add(registered.incarnation);
      }
    }
  }

  #livesOn(disk: SimDisk): ReadonlyMap<Life, Share> {
    return this.#ofDisk.get(disk) ?? new Map();
  }
}

type Identity = Pick<DirectoryIdentity, 'directoryId' | 'incarnation' | 'earlier' | 'outdated'>;

/** Reads a disk's record of the processes that ran on it. One of its two identity files may be corrupt. */
export function identityOn(disk: SimDisk): Identity {
  const files = IDENTITY_FILES.map((name) => new TextDecoder().decode(disk.bytes(`data/${name}`)));
  const identities = files.flatMap((text): Identity[] => {
    try {
      return [JSON.parse(text).identity];
    } catch {
      return [];
    }
  });
  return must(identities[0], 'one of them can be read');
}

/** Whether a process has found that the disk is an older copy, and has not finished rebuilding it. */
export function isOutdated(disk: SimDisk): boolean {
  return IDENTITY_FILES.every((name) => disk.files().includes(`data/${name}`)) && Boolean(identityOn(disk).outdated);
}

/** Whether the process ran on this disk, or on its original before the copy was made. */
export function hasRun(disk: SimDisk, process: number): boolean {
  const { incarnation, earlier = [] } = identityOn(disk);
  return [incarnation, ...earlier].includes(process);
}
