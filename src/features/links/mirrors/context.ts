/**
 * The dependencies that all mirrors on a broker share. A mirror is a read-only partition that a cluster link copies from another cluster.
 */
import type { Environment, Logger } from '../../../base/environment.ts';
import type { FlotillaError } from '../../../base/errors.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import type { BatchRules } from './batches.ts';
import type { OpenSource } from './source.ts';

/**
 * A fetcher's queue in the broker's admission control, where copied batches wait their turn among producers
 * (operations/produce/admission.ts).
 */
export interface AdmissionIntake {
  /** Resolves once batches of this size may be appended, or with undefined if the queue has closed. Call the result when they end. */
  admit(bytes: number): Promise<((isCommitted: boolean) => void) | undefined>;
  close(): void;
}

/** The broker's services that are needed to copy partitions from other clusters. */
export interface MirrorContext extends BatchRules {
  readonly environment: Environment;
  readonly log: Logger;
  readonly metadata: MetadataView;
  readonly openSource: OpenSource;
  readonly openIntake: () => AdmissionIntake;
  /** @throws STORAGE_ERROR while this broker's disk has no room for records. */
  readonly checkRoom: () => void;
  /**
   * Call it before a mirror deletes its records below `offset`. It finds the local groups that have not read them yet. Once the log starts
   * at that offset, call the returned function to record that those groups have lost records.
   */
  readonly beforeDeletion: (partition: Partition, offset: number) => Promise<((start: number) => Promise<void>) | undefined>;
  /** Converts a caught error to a FlotillaError. Ends the process instead if the error is a broken invariant. */
  readonly failureOf: (error: unknown) => FlotillaError;
  /** The bytes that each link has copied to this broker since it started. */
  readonly copiedBytes: Map<string, number>;
}
