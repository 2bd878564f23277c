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
  /** The group whose members are the instances. Their client ids are their instance ids. */
  instances: (application: string) => `${application}-instances`,
  /** The transactional id of a task. A piece is named after one of its topics, and a task that starts claims the ids of them all. */
  writer: (application: string, topic: string, partition: number) => `${application}/${topic}/${partition}`,
};

export interface Manifest {
  /** The version of the formats of stores and repartition topics. */
  readonly format: number;
  readonly stores: Readonly<Record<string, { readonly layout: string; readonly partitions: number }>>;
  /** The partition counts of the topics between the pieces. */
  readonly repartitions: Readonly<Record<string, number>>;
  readonly pieces: readonly { readonly name: string; readonly partitions: number; readonly inputs: readonly string[] }[];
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
  /** The async calls whose results have not been passed on. */
  readonly pendingCalls: number;
  /** The topics that it reads, while it runs. */
  readonly inputs: readonly InputStatus[];
  readonly records: number;
  /** Records that a step dropped because their key or value is null. */
  readonly dropped: number;
  readonly late: number;
  readonly failed: number;
}

export interface InstanceReport {
  readonly id: string;
  readonly url?: string | undefined;
  /** True if it has an earlier topology than the one that runs. */
  readonly isOutdated: boolean;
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
