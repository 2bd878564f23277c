/** Measures this broker's disk and replicas for the balancer. The heartbeats carry the reports to the controller. */
import type { Environment } from '../../base/environment.ts';
import type { TopicId } from '../../base/ids.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { DiskReport, UsageReport } from '../../controller/types.ts';
import type { MetadataView } from '../../metadata/image.ts';
import type { DiskMonitor } from '../maintenance/disk-monitor.ts';
import type { Partition } from '../partition/partition.ts';
import type { Partitions } from '../partition/partitions.ts';

/** The interval between reports while the metadata does not change. */
export const USAGE_INTERVAL_MS = 10_000;
/** The shortest interval between reports. It applies after a change of the metadata, which includes a change of controller. */
export const MIN_USAGE_INTERVAL_MS = 1_000;
/**
 * The minimum interval between reports grows by this much for each replica in the cluster, because the controller must read all brokers'
 * reports.
 */
const INTERVAL_PER_REPLICA_MS = 0.03;
/** No report is taken while this many replicas wait to be opened, because it would count their files as the data of other programs. */
const MAX_BACKLOG = 100;

/** What a broker needs to measure its disk and its replicas for the balancer. */
export interface UsageReporterOptions {
  readonly partitions: Pick<Partitions, 'all'>;
  readonly disk: Pick<DiskMonitor, 'measure'>;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  /**
   * Returns BrokerStorage.overheadGrowthBytes. It is added to the space that the report says must stay free (the watermark), because
   * replicas cannot use it.
   */
  readonly overheadGrowthBytes: () => number;
  /** Returns the number of replicas that wait to be opened or removed. See AssignedReplicas.backlog. */
  readonly backlog: () => number;
  /** Returns log.segment.delete.delay.ms, after which the space of a removed replica is freed. */
  readonly deleteDelayMs: () => number;
  /** Called with each new report. */
  readonly report: (usage: UsageReport) => void;
}

/**
 * Takes a report periodically, and soon after each change of the metadata.
 *
 * It reads the sizes of the replicas first and the free space afterwards. If a replica grows in between, the controller therefore counts
 * the growth twice, and never misses it.
 */
export class UsageReporter {
  readonly #options: UsageReporterOptions;
  readonly #task: PeriodicTask;
  #unsubscribe: (() => void) | undefined;
  /** True if the next report should follow after the shortest interval. */
  #isOutdated = true;
  /** The size of each replica in the last report. */
  #sizes = new Map<Partition, number>();
  /** The replicas that have been removed and still occupy space, with the time at which it is freed. */
  #removed: { readonly bytes: number; readonly freedAtMs: number }[] = [];

  constructor(options: UsageReporterOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => this.#intervalMs(),
      () => this.#takeReport(),
    );
  }

  start(): void {
    this.#unsubscribe = this.#options.metadata.subscribe(() => {
      if (this.#isOutdated) return;
      this.#isOutdated = true;
      this.#task.reschedule();
    });
    this.#task.runNow();
  }

  stop(): Promise<void> {
    this.#unsubscribe?.();
    return this.#task.stop();
  }

  #intervalMs(): number {
    const replicasInCluster = this.#sizes.size * this.#options.metadata.image.brokers.size;
    const shortestMs = Math.max(MIN_USAGE_INTERVAL_MS, INTERVAL_PER_REPLICA_MS * replicasInCluster);
    return this.#isOutdated ? shortestMs : Math.max(shortestMs, USAGE_INTERVAL_MS);
  }

  async #takeReport(): Promise<void> {
    const { partitions, disk, backlog, report } = this.#options;
    // Report again soon if replicas still wait to be opened or removed, since they change the usage without a change of the metadata.
    this.#isOutdated = backlog() > 0;
    if (backlog() >= MAX_BACKLOG) return;
    const sizes = new Map<Partition, number>();
    const topics = new Map<TopicId, { topicId: TopicId; partitions: number[]; bytes: number[]; endOffsets: number[] }>();
    for (const partition of partitions.all()) {
      const { topicId, replica } = partition;
      const topic = topics.getOrInsertComputed(topicId, () => ({ topicId, partitions: [], bytes: [], endOffsets: [] }));
      topic.partitions.push(partition.partition);
      topic.bytes.push(replica.log.sizeBytes);
      topic.endOffsets.push(replica.nextOffset);
      sizes.set(partition, replica.log.sizeBytes);
    }
    const reclaimableBytes = this.#trackRemoved(sizes);
    const growthBytes = this.#options.overheadGrowthBytes();
    const space = await disk.measure();
    if (this.#task.signal.aborted) return;
    const measured: DiskReport | undefined = space && {
      device: space.device ?? '',
      freeBytes: space.freeBytes,
      watermarkBytes: Math.ceil(space.watermarkBytes) + growthBytes,
      reclaimableBytes,
    };
    report({ disk: measured, topics: [...topics.values()] });
  }

  /** Notes the replicas that have gone since the last report, and returns the bytes that all removed replicas still occupy. */
  #trackRemoved(sizes: Map<Partition, number>): number {
    const nowMs = this.#options.environment.monotonicMs();
    let bytes = 0;
    for (const [partition, size] of this.#sizes) if (!sizes.has(partition)) bytes += size;
    this.#sizes = sizes;
    if (bytes > 0) this.#removed.push({ bytes, freedAtMs: nowMs + this.#options.deleteDelayMs() });
    this.#removed = this.#removed.filter(({ freedAtMs }) => freedAtMs > nowMs);
    return this.#removed.reduce((sum, removed) => sum + removed.bytes, 0);
  }
}
