/**
 * Three replicas run on the real storage with simulated disks, under load and with cleaning. One disk damages a file while its process is
 * running or down. Meanwhile, reads from that replica must return the written data or an error. A trial ends when nothing is left to
 * repair, and no replica may then lack acknowledged data. A replica that asks to be replaced loses all its data and copies it from the
 * others.
 */
import { must } from '../../../src/base/assert.ts';
import { FlotillaError, messageOf } from '../../../src/base/errors.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import { encodeLogStart } from '../../../src/storage/log/start.ts';
import { encodeTombstoneFloor } from '../../../src/storage/log/tombstone-floor.ts';
import { batchMaxTimestampAt } from '../../../src/storage/payload.ts';
import type { BatchRun } from '../../../src/storage/types.ts';
import type { SimDisk } from '../../../src/testing/world/disk.ts';
import { brokers, groupKey } from '../../raft/host/cluster.ts';
import { StoredCluster } from '../../raft/host/stored-cluster.ts';
import { batchesIn, batchPayload, cleanBy, fateOf, hex, seeded } from '../fixture.ts';
import { damage, KINDS, type Kind, type Outcome } from './damage.ts';
import { StateProcess } from './state-process.ts';
import { isStateClass, STATE_CLASSES, StateTrials } from './state-trials.ts';

export const CLASSES = {
  wal: /\/wal\/\d{8}\.wal$/,
  log: /\/groups\/[^/]+\/\d{20}-\d{20}\.log$/,
  entries: /\/groups\/[^/]+\/\d{20}-\d{20}\.entries$/,
  control: /\/groups\/.*\.control$/,
  cleaned: /\/groups\/[^/]+\/\d{20}-\d{20}\.\d+\.(log|entries)$/,
  snapshot: /\/groups\/.*\.snapshot$/,
  replica: /\/groups\/.*\/replica$/,
  identity: /\/directory(\.copy)?\.json$/,
} as const;
export type FileClass = keyof typeof CLASSES;
const GROUP_CLASSES = Object.keys(CLASSES) as FileClass[];
export const FILE_CLASSES: readonly string[] = [...GROUP_CLASSES, ...STATE_CLASSES];

const GROUP = groupKey(0);
/** The time limit for all repairs, in simulated milliseconds. */
const REPAIR_MS = 60_000;

export class Trials {
  readonly #cluster: StoredCluster;
  readonly #draw: (bound: number) => number;
  /** Commands that were seen to commit. */
  readonly #acknowledged = new Set<number>();

  private constructor(cluster: StoredCluster, seed: number) {
    const random = seeded(seed);
    this.#cluster = cluster;
    this.#draw = (bound) => random.uint32() % bound;
  }

  static async begin(seed: number): Promise<Trials> {
    const trials = new Trials(await StoredCluster.start(seed, {}, false, true), seed);
    await trials.#cluster.elected();
    for (let i = 0; i < 6; i++) await trials.#load();
    return trials;
  }

  /** Returns undefined if there was no such file, or if the damage changed nothing. */
  async run(file: FileClass, kind: Kind): Promise<Outcome | undefined> {
    const cluster = this.#cluster;
    const victim = brokers[this.#draw(brokers.length)] as BrokerId;
    const disk = cluster.disks.get(victim) as SimDisk;
    const whileDown = this.#draw(2) === 0;
    await this.#load();
    if (this.#draw(2) === 0) await this.#flush();
    try {
      if (file === 'cleaned' || this.#draw(4) === 0) await this.#clean(victim);
    } catch (error) {
      return { whileDown: false, repaired: false, lost: 0, why: `not cleaned: ${messageOf(error)}` };
    }
    if (whileDown) {
      cluster.kill(victim);
      await this.#load();
    }
    const paths = disk.files().filter((path) => CLASSES[file].test(path) && disk.sizeOf(path) > 0);
    const path = paths[this.#draw(Math.max(1, paths.length))];
    const changed = path !== undefined && (await cluster.settle(damage(disk, path, kind, this.#draw)));
    let why: string | undefined;
    let lost = 0;
    try {
      await this.#load();
      if (!whileDown) await this.#readAll(victim);
      // A directory's identity is checked only when a process starts.
      if (!whileDown && (file === 'identity' || this.#draw(2) === 0)) cluster.kill(victim);
      if (!cluster.nodes.has(victim)) await cluster.boot(victim);
      await this.#load();
      await this.#repair(victim);
      await cluster.converge();
      lost = this.#lost();
      const unreadable = await this.#readAll(victim);
      if (unreadable !== undefined) throw unreadable;
      if (cluster.fatal.length > 0) why = String(cluster.fatal[0]);
    } catch (error) {
      why = messageOf(error);
    }
    if (!changed && why === undefined) return undefined;
    return { whileDown, repaired: why === undefined, lost, why };
  }

  async #load(): Promise<void> {
    const cluster = this.#cluster;
    cluster.propose(1 + this.#draw(8));
    if (this.#draw(3) === 0) this.#propose(EntryKind.setLogStart, encodeLogStart(0));
    if (this.#draw(3) === 0) this.#propose(EntryKind.tombstoneFloor, encodeTombstoneFloor(this.#draw(4)));
    await cluster.environment.run(60);
    for (const broker of cluster.nodes.keys()) for (const number of cluster.owner(broker).numbers) this.#acknowledged.add(number);
  }

  #propose(kind: EntryKind, payload: Uint8Array): void {
    const leader = this.#cluster.leader();
    try {
      if (leader !== undefined) this.#cluster.replica(leader).propose({ kind, payload, recordCount: 0, payloadChecksum: crc32(payload) });
    } catch (error) {
      if (!(error instanceof FlotillaError && error.retriable)) throw error;
    }
  }

  /** Compacts part of the broker's segments. The damage of earlier trials is repaired, so this must succeed. */
  async #clean(broker: BrokerId): Promise<void> {
    const { log } = this.#cluster.replica(broker);
    await this.#cluster.settle(log.flush());
    const cleanable = log.cleanable();
    const through = cleanable[this.#draw(Math.max(1, cleanable.length))]?.lastIndex ?? 0;
    await this.#cluster.settle(log.clean(through, cleanBy(fateOf), new AbortController().signal));
  }

  /**
   * Reads the broker's log from its start, as consumers do. Returns the first error.
   * @throws if the read returns wrong data or misses data.
   */
  async #readAll(broker: BrokerId): Promise<Error | undefined> {
    const { log } = this.#cluster.replica(broker);
    const { cleanedTo, nextOffset: end } = log;
    const isDue = (offset: number) => offset >= cleanedTo || fateOf(offset) !== 'gone';
    let refused: Error | undefined;
    for (let offset = 0; offset < end;) {
      let run: BatchRun;
      try {
        run = await this.#cluster.settle(log.read(offset, end, 1 + this.#draw(3_000)));
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
        refused ??= error;
        offset++;
        continue;
      }
      const got = run.chunks.flatMap(batchesIn);
      for (const batch of got) {
        while (offset < end && !isDue(offset)) offset++;
        const due = batchPayload(offset, 1, 200, batchMaxTimestampAt(batch, 0));
        if (hex(batch) !== hex(due)) throw new Error(`wrong bytes served at offset ${offset}`);
        offset++;
      }
      while (offset < run.nextOffset && !isDue(offset)) offset++;
      if (run.nextOffset !== offset && got.length > 0) throw new Error(`offsets ${offset} to ${run.nextOffset} skipped`);
      if (got.length === 0) {
        while (offset < end && !isDue(offset)) offset++;
        if (offset < end) throw new Error(`nothing served at offset ${offset}`);
      }
    }
    return refused;
  }

  async #flush(): Promise<void> {
    for (const broker of this.#cluster.nodes.keys()) await this.#cluster.settle(this.#cluster.replica(broker).log.flush());
  }

  /** Checks and repairs as the scrubber does, until no damage is left. */
  async #repair(victim: BrokerId): Promise<void> {
    const cluster = this.#cluster;
    const { environment } = cluster;
    const end = environment.monotonicMs() + REPAIR_MS;
    const { host, storage } = cluster.nodes.get(victim)!;
    // A replica that finds that it lost acknowledged entries stops participating. It returns on probation when its process restarts.
    await environment.run(2_000);
    if (cluster.replica(victim).quarantined !== undefined) return this.#replace(victim);
    await environment.until(() => cluster.replica(victim)?.core.probation === 0, 'the probation ends', REPAIR_MS);
    for (;;) {
      const repair = storage.repairOf(GROUP)!;
      let damages = await cluster.settle(repair.renewSnapshots(async () => {}));
      for (const firstIndex of repair.segments()) {
        const found = await cluster.settle(repair.check(firstIndex, async () => {}));
        if (found.length > 0) host.repair(GROUP, firstIndex);
        damages = [...damages, ...found];
      }
      if (damages.length === 0) return;
      if (environment.monotonicMs() > end) throw new Error(`still damaged: ${JSON.stringify(damages[0])}`);
      const canBe = await cluster.settle(host.untilRepaired(GROUP));
      if (!canBe && cluster.quarantined.some(({ broker }) => broker === victim)) return this.#replace(victim);
      cluster.propose(1);
      await environment.run(50);
    }
  }

  /** Replaces a replica that asked for it. Its data never counts again, and everything is copied from the others. */
  async #replace(victim: BrokerId): Promise<void> {
    const cluster = this.#cluster;
    cluster.kill(victim);
    cluster.quarantined.length = 0;
    await cluster.boot(victim);
    if (cluster.replica(victim).core.probation === 0) throw new Error('a replica that must be replaced counts again');
    return this.#repair(victim);
  }

  #lost(): number {
    let lost = 0;
    for (const broker of brokers) {
      const has = this.#cluster.owner(broker).numbers;
      for (const number of this.#acknowledged) if (!has.has(number)) lost++;
    }
    return lost;
  }
}

export interface Tally {
  trials: number;
  repaired: number;
  lost: number;
}

export interface TrialsResult {
  readonly rows: Map<string, Tally>;
  readonly failures: string[];
  readonly total: Tally;
  /** The number of processes that died because of what they read, and were restarted. */
  deaths: number;
}

/** The number of sequential trials per cluster. A cluster that could not be repaired is abandoned. */
const TRIALS_A_CLUSTER = 20;

/** Runs `count` trials, starting at `seed`. Calls `told` after each cluster. */
export async function runTrials(count: number, seed: number, told: (result: TrialsResult) => void = () => {}): Promise<TrialsResult> {
  const rows = new Map<string, Tally>();
  const result: TrialsResult = { rows, failures: [], total: { trials: 0, repaired: 0, lost: 0 }, deaths: 0 };
  using process = new StateProcess();
  for (let at = seed; result.total.trials < count; at++) {
    const trials = await Trials.begin(at);
    using state = await StateTrials.begin(at, process);
    const random = seeded(at + 1_000_000);
    for (let i = 0; i < TRIALS_A_CLUSTER && result.total.trials < count; i++) {
      const file = must(FILE_CLASSES[random.uint32() % FILE_CLASSES.length], 'a class');
      const kind = KINDS[random.uint32() % KINDS.length] as Kind;
      const outcome = await (isStateClass(file) ? state.run(file, kind) : trials.run(file as FileClass, kind));
      if (outcome === undefined) continue;
      result.deaths += outcome.deaths ?? 0;
      for (const tally of [result.total, tallyOf(rows, `${file} ${kind}`)]) {
        tally.trials++;
        tally.lost += outcome.lost;
        if (outcome.repaired) tally.repaired++;
      }
      if (outcome.repaired && outcome.lost === 0) continue;
      const where = outcome.whileDown ? 'while it was down' : 'while it ran';
      result.failures.push(`seed ${at}, trial ${i}: ${file}, ${kind}, ${where}: ${outcome.why ?? `${outcome.lost} lost`}`);
      break;
    }
    told(result);
  }
  return result;
}

function tallyOf(rows: Map<string, Tally>, key: string): Tally {
  let tally = rows.get(key);
  if (tally === undefined) {
    tally = { trials: 0, repaired: 0, lost: 0 };
    rows.set(key, tally);
  }
  return tally;
}
