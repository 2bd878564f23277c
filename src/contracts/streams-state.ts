/**
 * What a streams application keeps in the cluster about itself. Its instances write it, and the command line and the console read it. Both
 * kinds of record are JSON that other releases read. Add fields, and never change one.
 */

/** The newest {@link Manifest} is the last record with this key in the topology topic. */
export const MANIFEST_KEY = 'manifest';

export const streamsNames = {
  topology: (application: string) => `${application}-topology`,
  /** Holds an {@link InstanceReport} of each instance every few seconds, under the instance's id. */
  status: (application: string) => `${application}-status`,
  changelog: (application: string, store: string) => `${application}-${store}-changelog`,
  /** Holds the watermarks of the tasks. `streams/merge/progress.ts` has its format. */
  progress: (application: string) => `${application}-task-watermarks`,
  /** Holds what has gone wrong. `incidents.ts` has its format. */
  incidents: (application: string) => `${application}-task-incidents`,
  /** Holds the records of a user's topic, in the partitions of their state. */
  copy: (application: string, topic: string) => `${application}-${topic}-copy`,
  /** Gathers the records for each partition of an ordered sink. */
  merge: (application: string) => `${application}-sink-merge`,
  /** The transactional id under which the manifest is written. */
  deployer: (application: string) => `${application}/topology`,
  /** The group whose members are the instances. Their client ids are their instance ids. */
  instances: (application: string) => `${application}-instances`,
  /** The transactional id of a task. A sub-topology is named after one of its topics, and a task claims the ids of them all. */
  writer: (application: string, topic: string, partition: number) => `${application}/${topic}/${partition}`,
};

/** `murmur2` is the default of Java's client and the SDK, and `crc32` that of librdkafka. Only state from format 1 can be `unknown`. */
export type PartitionerName = 'murmur2' | 'crc32' | 'unknown';

export interface Partitioning {
  readonly partitions: number;
  readonly partitioner?: PartitionerName | undefined;
}

/** Format 1 has none of the optional fields. */
export interface Manifest {
  /** The version of the formats of stores and repartition topics. */
  readonly format: number;
  /** The format with which the application began. */
  readonly firstFormat?: number | undefined;
  /** Tells versions of the steps' code apart. Only SQL has one. */
  readonly revision?: number | undefined;
  readonly stores: Readonly<Record<string, Partitioning & { readonly layout: string }>>;
  /** The partition counts of the topics between the sub-topologies. */
  readonly repartitions: Readonly<Record<string, number>>;
  /** The sub-topologies. */
  readonly pieces: readonly (Partitioning & { readonly name: string; readonly inputs: readonly string[] })[];
  /** The topics that it reads, in stages. Each is computed only from earlier stages. */
  readonly stages?: readonly (readonly string[])[] | undefined;
  /** The topics that lead back to a sub-topology before their writer. Their readers' other inputs do not wait for them. */
  readonly feedback?: readonly string[] | undefined;
  readonly steps: readonly ManifestStep[];
}

export interface ManifestStep {
  readonly kind: string;
  readonly name?: string | undefined;
  /** Indexes of earlier steps. */
  readonly parents: readonly number[];
  readonly tables?: readonly number[] | undefined;
  /** The topic that it reads or writes, or whose global table it reads. */
  readonly topic?: string | undefined;
}

export interface InputStatus {
  readonly topic: string;
  readonly records: number;
  readonly lag: number | undefined;
}

type WithRate<Status> = Status & { readonly recordsPerSecond: number };

/** The counts are since the task last started on this instance. */
export interface TaskStatus {
  /** `TOPIC/PARTITION`, after the first of its topics. */
  readonly task: string;
  readonly state: 'restoring' | 'running' | 'standby';
  /** The offsets that it has yet to read: of its topics while it runs, and otherwise of its changelogs. Undefined while that is unknown. */
  readonly lag: number | undefined;
  /** The offsets of its changelogs that it has read so far. 0 once it runs. */
  readonly restored: number;
  /** Milliseconds since the epoch. A window closes when this passes its end and its grace. Undefined if no step keeps a time. */
  readonly streamTime: number | undefined;
  /** The event time up to which it has processed its inputs, in milliseconds since the epoch. Absent if it has none, or needs no order. */
  readonly watermark?: number | undefined;
  /** What holds its records or its watermark back: a partition or an earlier task, as `TOPIC/PARTITION`. Absent if nothing does. */
  readonly waitingFor?: string | undefined;
  /** The async calls whose results have not been passed on. */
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
  /** Records that a join may have missed, because their keys are not where the state from an older release is. */
  readonly misplaced?: number | undefined;
}

export interface InstanceReport {
  readonly id: string;
  readonly url?: string | undefined;
  /** True if it has an earlier topology than the one that runs. */
  readonly isOutdated: boolean;
  /** False while the topic for its incidents is refused. Older releases write neither this nor that topic. */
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
  /** One for each instance that has reported. */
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
