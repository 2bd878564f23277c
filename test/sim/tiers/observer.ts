/** Watches the bucket of a world: it checks the objects, counts their use, and keeps what a disaster would have left. */
import { decodeGroupKey, formatGroupKey } from '../../../src/base/ids.ts';
import { isInternal } from '../../../src/base/internal-topics.ts';
import { Secret } from '../../../src/base/secret.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import { AesCipher } from '../../../src/platform/object-store/cipher.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import type { SimObject, SimObjectStore, StoreEvent } from '../../../src/testing/world/object-store.ts';
import type { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import { MAX_STORE_DELAY_MS } from '../faults/store.ts';
import type { Span } from '../transactions/committed-log.ts';
import { BucketReader } from './bucket-reader.ts';
import { NamedObjects } from './named-objects.ts';
import { ENCRYPTION_KEY, STORE_URL, type TiersShape } from './shape.ts';

/** A cut without faults is over after this many samples. */
const CUT_SAMPLES = 2;

/** By `TOPIC-PARTITION`. */
export type Offsets = ReadonlyMap<string, number>;

/** The bucket at one moment, and what was true of the cluster. */
export interface Remains {
  readonly objects: ReadonlyMap<string, SimObject>;
  /** Where each partition was known to end before the last backup began. */
  readonly ends: Offsets;
  /** The transactions that were known to commit by then, in the partitions that lacked their markers. */
  readonly committing: readonly Span[];
  /** The highest start that any replica has had. */
  readonly starts: Offsets;
}

export interface BucketObserverOptions {
  readonly cluster: SimCluster;
  readonly shape: TiersShape;
  /** Where each partition is known to end now. */
  readonly ends: () => Offsets;
  /** See {@link Remains.committing}. */
  readonly committing: () => readonly Span[];
  readonly failed: (error: Error) => void;
}

export class BucketObserver {
  readonly store: SimObjectStore;
  /** How often each thing happened. */
  readonly counts = new Map([
    ['worlds', 1],
    ['blocks read', 0],
  ]);
  /** Undefined until {@link keepRemains} has found a backup. */
  remains: Remains | undefined;
  readonly #options: BucketObserverOptions;
  readonly #reader: BucketReader;
  readonly #named: NamedObjects;
  readonly #samples: ({ readonly atMs: number } & Pick<Remains, 'ends' | 'committing'>)[] = [];
  readonly #starts = new Map<string, number>();
  /** The processes whose wall clock has been wrong. */
  readonly #skewed = new Set<VirtualEnvironment>();
  /** The earliest time at which each may have sent its last root. */
  readonly #rootSentMs = new Map<VirtualEnvironment, number>();
  /** Of the backups that were complete, the one that began last. */
  #backup: { readonly beganMs: number; readonly isStale: boolean; readonly cutsCommit: boolean } | undefined;

  constructor(options: BucketObserverOptions) {
    const { cluster, failed } = options;
    this.#options = options;
    this.store = cluster.stores.at(STORE_URL);
    this.#reader = new BucketReader(this.store, { crc32, cipher: new AesCipher([new Secret(ENCRYPTION_KEY)]) });
    this.#named = new NamedObjects(this.store, this.#reader);
    this.store.onEffect = (event, before) => {
      try {
        this.#named.changed(event, before);
        this.#note(event, before);
      } catch (error) {
        failed(error as Error);
      }
    };
  }

  count(event: string, more = 1): void {
    this.counts.set(event, (this.counts.get(event) ?? 0) + more);
  }

  /** Call after each event on this machine. @throws Violation */
  look(machine: SimMachine): void {
    const { environment } = machine;
    if (environment?.wallSkewMs) this.#skewed.add(environment);
    this.#named.look(machine);
  }

  /** Called continually. */
  sample(): void {
    const { cluster, shape, ends, committing } = this.#options;
    if (shape.backupIntervalMs === 0 || this.remains !== undefined) return;
    this.#samples.push({ atMs: cluster.time.nowMs, ends: ends(), committing: committing() });
    for (const { name, log } of this.#replicas()) this.#starts.set(name, Math.max(log.logStartOffset, this.#starts.get(name) ?? 0));
    // Such backups are rare, so the first one is taken.
    if (this.#backup?.isStale || this.#backup?.cutsCommit) this.keepRemains();
  }

  /** Copies the bucket, unless that is done or it has no backup yet. */
  keepRemains(): void {
    if (this.remains !== undefined || this.#backup === undefined) return;
    const { beganMs } = this.#backup;
    const { ends = new Map(), committing = [] } = this.#samples.findLast(({ atMs }) => atMs < beganMs) ?? {};
    if (this.#backup.cutsCommit) this.count('copies amid a commit');
    this.remains = { objects: new Map(this.store.objects), ends, committing, starts: this.#starts };
  }

  /** Says what the bucket lacks of an idle cluster, or returns undefined. It needs a whole backup that began after `sinceMs`. */
  lacking(sinceMs: number): string | undefined {
    for (const { name, group, log, isCompacted } of this.#replicas()) {
      const uploadedTo = Math.max(log.logStartOffset, log.remote?.endOffset ?? 0);
      if (!isCompacted && uploadedTo < log.nextOffset) return `the records of ${name} from ${uploadedTo} to ${log.nextOffset}`;
      if (!this.#named.isComplete(group)) return `a segment of ${formatGroupKey(group)} that it had forgotten`;
    }
    const hasBackup = this.#backup !== undefined && this.#backup.beganMs >= sinceMs && !this.#backup.isStale;
    return hasBackup || this.#options.shape.backupIntervalMs === 0 ? undefined : 'a new backup without stale partitions';
  }

  *#replicas() {
    const { machines, copies } = this.#options.cluster;
    for (const { broker } of [...machines, ...copies].filter(({ isUp, apart }) => isUp && !apart)) {
      for (const { group, log } of broker?.replicas ?? []) {
        const { topicId, partition } = decodeGroupKey(group);
        const topic = broker?.metadata?.topics.get(topicId);
        if (topic === undefined || isInternal(topic.name)) continue;
        yield { name: `${topic.name}-${partition}`, group, log, isCompacted: topic.configs.get('cleanup.policy')?.includes('compact') };
      }
    }
  }

  #note({ request, key, range, by }: StoreEvent, before: SimObject | undefined): void {
    const kind = key.slice(key.lastIndexOf('.') + 1);
    if (request === 'list' || kind === 'probe') return;
    // A segment's last block is its index, which audits read too.
    if (kind === 'segment' && range && range.position + range.length < (before?.bytes.length ?? 0)) this.count('blocks read');
    if (request === 'delete' && before !== undefined) this.count(`${kind}s deleted`);
    if (request !== 'put' || before !== undefined) return;
    this.count(`${kind}s written`);
    if (by.killed) this.count("writes after their sender's death");
    if (kind === 'backup') this.#backedUp(key, by);
  }

  /** A root has its controller's time. If that clock has jumped, it is only known that the backup began after the last root was sent. */
  #backedUp(key: string, by: VirtualEnvironment): void {
    const { epochMs, nowMs } = by.time;
    const { timeMs, stale } = this.#reader.root(key);
    const beganMs = this.#skewed.has(by) ? (this.#rootSentMs.get(by) ?? 0) : timeMs - epochMs;
    this.#rootSentMs.set(by, nowMs - MAX_STORE_DELAY_MS - this.store.latencyMs[1]);
    const at = this.#samples.findLastIndex(({ atMs }) => atMs < beganMs);
    const cutsCommit = this.#samples[at]?.committing.some((span) => this.#samples[at + CUT_SAMPLES]?.committing.includes(span)) ?? false;
    if (this.#backup === undefined || beganMs > this.#backup.beganMs) this.#backup = { beganMs, isStale: stale.length > 0, cutsCommit };
  }
}
