/**
 * The records that a streams application stores in the cluster about itself: the description of its topology (its manifest), and its
 * instances' status reports. The instances write them, and the command line and the console read them. Both kinds are JSON that other
 * releases also read, so add fields but never change one.
 */

/** The newest {@link Manifest} is the last record with this key in the topology topic. */
export const MANIFEST_KEY = 'manifest';

export const streamsNames = {
  topology: (application: string) => `${application}-topology`,
  /** The topic to which each instance writes an {@link InstanceReport} every few seconds, keyed by the instance's id. */
  status: (application: string) => `${application}-status`,
  changelog: (application: string, store: string) => `${application}-${store}-changelog`,
  /** Holds the watermarks of the tasks. `streams/merge/progress.ts` has its format. */
  progress: (application: string) => `${application}-task-watermarks`,
  /** The topic with the tasks' incidents, which record what has gone wrong. `incidents.ts` has its format. */
  incidents: (application: string) => `${application}-task-incidents`,
  /** The topic with a copy of a user's topic, repartitioned so that each record is in the partition that holds its key's state. */
  copy: (application: string, topic: string) => `${application}-${topic}-copy`,
  /** The topic that gathers the records for each partition of a sink that must be written in order. */
  merge: (application: string) => `${application}-sink-merge`,
  /** The transactional id under which the manifest is written. */
  deployer: (application: string) => `${application}/topology`,
  /** The group whose members are the instances. Their client ids are their instance ids. */
  instances: (application: string) => `${application}-instances`,
  /**
   * The transactional id of a task. A sub-topology is named after one of its input topics, and its task claims this id for each of those
   * topics.
   */
  writer: (application: string, topic: string, partition: number) => `${application}/${topic}/${partition}`,
};

/**
 * The hash that assigns keys to partitions. `murmur2` is the default of Java's client and the SDK, and `crc32` that of librdkafka.
 * `unknown` occurs only for state that was written in format 1.
 */
export type PartitionerName = 'murmur2' | 'crc32' | 'unknown';

/** How many partitions some data has, and which hash assigns keys to them. */
export interface Partitioning {
  readonly partitions: number;
  readonly partitioner?: PartitionerName | undefined;
}

/**
 * The stored description of an application's topology: its stores, internal topics and steps. A manifest with `format` 1 has none of the
 * optional fields.
 */
export interface Manifest {
  /** The version of the formats of stores and repartition topics. */
  readonly format: number;
  /** The value of `format` when the application first ran. */
  readonly firstFormat?: number | undefined;
  /** Distinguishes versions of the steps' code. Only SQL queries set it. */
  readonly revision?: number | undefined;
  readonly stores: Readonly<Record<string, Partitioning & { readonly layout: string }>>;
  /** The partition counts of the topics between the sub-topologies. */
  readonly repartitions: Readonly<Record<string, number>>;
  /** The sub-topologies. */
  readonly pieces: readonly (Partitioning & { readonly name: string; readonly inputs: readonly string[] })[];
  /** The topics that the application reads, in stages. The topics of a stage are computed only from those of earlier stages. */
  readonly stages?: readonly (readonly string[])[] | undefined;
  /**
   * The topics that form a loop: they are read by an earlier sub-topology than the one that writes them. A task that reads such a topic
   * does not delay its other inputs to wait for it.
   */
  readonly feedback?: readonly string[] | undefined;
  /**
   * For each table that a stream looks up, the end offsets that its topic had when the application began to read it. The records before
   * them are read before the stream, so that a backlog joins a table that was loaded after it.
   */
  readonly loaded?: Readonly<Record<string, readonly number[]>> | undefined;
  readonly steps: readonly ManifestStep[];
}

/** One processing step of a topology, such as a source, a join or a sink. */
export interface ManifestStep {
  readonly kind: string;
  readonly name?: string | undefined;
  /** The steps that feed this one, as indexes into the manifest's `steps`. */
  readonly parents: readonly number[];
  readonly tables?: readonly number[] | undefined;
  /** The topic that the step reads or writes, or the topic of the global table that it reads. */
  readonly topic?: string | undefined;
}

/** A task's progress in one input topic: the records that it has processed, and its lag. */
export interface InputStatus {
  readonly topic: string;
  readonly records: number;
  readonly lag: number | undefined;
}

type WithRate<Status> = Status & { readonly recordsPerSecond: number };

/** The status of one task of a streams application. Its counts start when the task starts on this instance. */
export interface TaskStatus {
  /** The task's name, `TOPIC/PARTITION`, where the topic is the first that it reads. */
  readonly task: string;
  readonly state: 'restoring' | 'running' | 'standby';
  /**
   * How many offsets the task has yet to read: in its input topics while it runs, and otherwise in its changelogs. Undefined if that is not
   * known yet.
   */
  readonly lag: number | undefined;
  /** How many offsets of its changelogs the task has restored so far. 0 once it runs. */
  readonly restored: number;
  /**
   * The task's stream time, in milliseconds since the epoch. A window closes when this passes its end plus its grace period. Undefined if
   * no step tracks time.
   */
  readonly streamTime: number | undefined;
  /**
   * The event time up to which the task has processed its inputs, in milliseconds since the epoch. Absent if the task has no watermark yet,
   * or does not need its records in time order.
   */
  readonly watermark?: number | undefined;
  /**
   * The input partition or upstream task that this task is waiting for before it can process records or advance its watermark, as
   * `TOPIC/PARTITION`. Absent if it is not waiting.
   */
  readonly waitingFor?: string | undefined;
  /** About how many bytes the keys and values of the task's state have. Only the tasks of a materialized view report it. */
  readonly stateBytes?: number | undefined;
  /** The number of async calls whose results have not been passed on yet. */
  readonly pendingCalls: number;
  /** The topics that it reads, while it runs. */
  readonly inputs: readonly InputStatus[];
  readonly records: number;
  /** Records that a step dropped because their key or value is null. */
  readonly dropped: number;
  readonly late: number;
  readonly failed: number;
  /** The offsets of its inputs that were deleted before it read them, as by retention. Older releases do not report it. */
  readonly lost?: number | undefined;
  /**
   * The number of records for which a join may have missed its match, because state from an older release holds their keys in another
   * partition.
   */
  readonly misplaced?: number | undefined;
}

/** The status that one running instance of a streams application reports about itself and its tasks. */
export interface InstanceReport {
  readonly id: string;
  readonly url?: string | undefined;
  /** True if the instance has an older topology than the one that the application now runs. */
  readonly isOutdated: boolean;
  /** False while the instance is refused access to its incidents topic. Older releases write neither this field nor that topic. */
  readonly storesIncidents?: boolean | undefined;
  readonly tasks: readonly WithRate<Omit<TaskStatus, 'inputs'> & { readonly inputs: readonly WithRate<InputStatus>[] }>[];
}

export interface StreamsSummary {
  readonly name: string;
  /** `starting` means that some task has no instance yet, or is being restored. */
  readonly state: 'running' | 'starting' | 'stopped';
  readonly instances: number;
  readonly tasks: number;
  /** The sums over the running tasks, as last reported. */
  readonly recordsPerSecond: number;
  readonly lag: number;
}

export interface StreamsDescription extends StreamsSummary {
  readonly topology: Manifest;
  /** The latest report of each instance that has sent one. */
  readonly reports: readonly (InstanceReport & { readonly host: string })[];
}

/** Returns undefined if the text is no manifest. */
export function parseManifest(text: string): Manifest | undefined {
  try {
    const manifest = JSON.parse(text) as Manifest;
    return typeof manifest.format === 'number' && Array.isArray(manifest.pieces) ? manifest : undefined;
  } catch {
    return undefined;
  }
}
