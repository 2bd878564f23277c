/**
 * Resyncs, which repair the copies of a table that has changed without change events. A source notes the end of the table's topic (the
 * mark), writes every row again, and deletes the keys that have no record since the mark (the sweep). docs/connect/resync.md is the manual.
 */
import type { ResyncProgress } from '../../contracts/connect-stale.ts';
import { RESYNC_HEADER } from '../../contracts/table-topics.ts';
import type { TopicCursor } from './destination.ts';
import type { ConnectRecord, Data, SinkRecord, SourceRecord } from './record.ts';

export { RESYNC_HEADER, SUPERSEDED_HEADER } from '../../contracts/table-topics.ts';

/** Whether a record is a delete or a tombstone that a source's sweep has written. */
export function isSweepRecord({ headers }: { readonly headers: readonly { readonly key: string }[] }): boolean {
  return headers.some(({ key }) => key === RESYNC_HEADER);
}

/** Says that a resync has ended: every live row of its tables has a record in the topic at or after `from`. It is plain JSON. */
export interface ResyncNotice {
  /** The resync's id, which is also the value of {@link RESYNC_HEADER} in its sweep's records. */
  readonly id: string;
  /** The source's tables, such as `public.orders`. There are several if a transform routes them into one topic. */
  readonly tables: readonly string[];
  /** The topic, after the source's transforms. */
  readonly topic: string;
  readonly topicId: string;
  /** The mark: the end offsets when the resync began, indexed by partition. A partition that was added later counts as 0. */
  readonly from: readonly number[];
  /** Offsets behind the last record of the snapshot and of the sweep, indexed by partition. */
  readonly to: readonly number[];
  /**
   * Whether the topic also has records of other writers. Their rows have no record since the mark although they are live, so a sink must
   * not sweep its destination. It applies the sweep's records instead.
   */
  readonly isShared: boolean;
}

/** What a sink gets to remove the rows that a resync has not written again. See `SinkDefinition.sweep`. */
export interface SinkResync {
  readonly notice: ResyncNotice;
  /**
   * Reads all partitions of the topic again, from the mark to their present end, and yields the records as `write` would get them:
   * converted and transformed, and in order within each partition. A further call continues where the last one has ended, so it yields only
   * what has been written meanwhile. The records are not acknowledged, and they include those of the sweep (see {@link isSweepRecord}).
   * @throws an outage; ConnectorError if retention has removed records since the mark, or one of them cannot be converted, so that live
   * rows would be missing. Do not catch that error: the worker reports it, and the task continues.
   */
  read(): AsyncIterable<readonly SinkRecord[]>;
  /**
   * Yields the records of this resync's sweep, and of earlier ones that this sink has not finished. A sink needs them if it leaves such
   * records to its own sweep, and then may delete only the rows that they name.
   * @throws as {@link read} does
   */
  readSweeps(): AsyncIterable<readonly SinkRecord[]>;
  /** Whether the topic's oldest records have been deleted. The source's sweep then has no record for a key that only those had. */
  readonly mayHaveLostKeys: boolean;
}

/** A header as a topic stores it. */
export interface StoredHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** The value and the headers of a record that a sweep has read, or is to write. The value has passed the source's transforms. */
export interface SweptValue extends Data {
  readonly headers: readonly StoredHeader[];
}

/** Tells the worker how to sweep a topic. */
export interface SweepRequest {
  /** The resync's id, for {@link RESYNC_HEADER}. */
  readonly id: string;
  /** The topics of the resync's tables before the transforms, and the one topic that they become. */
  readonly sourceTopics: readonly string[];
  readonly topic: string;
  readonly mark: TopicCursor;
  /**
   * Decides about a key that has no record since the mark, from its last record. That is no tombstone. Its value is null if the value
   * converter cannot read it. Return the records that delete the key, or none to leave it alone.
   */
  deletesOf(last: SweptValue): readonly SweptValue[];
  /** Called with the number of deleted keys, whenever it has grown. */
  onProgress(deleted: number): void;
  /** Ends the sweep. Once it has fired, the sweep queues no more records. */
  readonly signal: AbortSignal;
}

export interface SweepResult {
  readonly topicId: string;
  /** The topic's end offsets after the sweep, indexed by partition. */
  readonly to: readonly number[];
  readonly deleted: number;
}

/** What a source's transforms have made of a made-up record. */
export interface ProbeResult {
  readonly record: ConnectRecord;
  /** Whether a transform has dropped it. The later ones have still got it. */
  readonly isDropped: boolean;
  /** Whether it has met a transform that turns rows into events. */
  readonly isEvent: boolean;
}

/** Where a table's topic begins. It is plain JSON. */
export type TopicStart = {
  /** The topic, after the source's transforms. */
  readonly topic: string;
  /** It is empty if the topic does not exist. */
  readonly topicId: string;
  /** The sum of the partitions' first offsets. It grows when old records are deleted, but not by compaction. */
  readonly start: number;
};

/** What the worker does for a source's resyncs. Its calls use the rights of the connector's owner. */
export interface ResyncSupport {
  /** Whether the source has a transform that turns rows into events, as the outbox router does. */
  readonly makesEvents: boolean;
  /**
   * Shows what the source's transforms make of a made-up record, without writing it. A transform that fails on it is passed over.
   */
  probe(record: SourceRecord): Promise<ProbeResult>;
  /**
   * Returns the topic that the transforms make of a source's topic, and its end offsets. Call it once all earlier batches are stored. The
   * mark's `topicId` is empty if the topic does not exist.
   * @throws ConnectorError if the transforms have routed that topic's records by their content; FlotillaError TOPIC_AUTHORIZATION_FAILED
   */
  mark(sourceTopic: string): Promise<{ readonly topic: string; readonly mark: TopicCursor }>;
  /** Names the tables' topics before the transforms, so that the worker knows which will share one. Call it before any record. */
  expectTables(sourceTopics: readonly string[]): Promise<void>;
  /**
   * Gives the topics of these tables the settings that keep their rows, and returns where each begins, by its name before the transforms.
   * Resync a table whose topic has lost rows. The result lacks an outbox, and a topic whose user has limited its retention.
   * @throws an outage; FlotillaError TOPIC_AUTHORIZATION_FAILED if compaction would lose rows, and the owner may not turn it off
   */
  review(sourceTopics: readonly string[]): Promise<ReadonlyMap<string, TopicStart>>;
  /** Returns the `topic.prefix` of each other source connector that has written to a topic. It is empty for one without that key. */
  otherSources(topic: string): Promise<readonly string[]>;
  /**
   * Deletes the keys that have no record since the mark, while the source's batches continue. Call it once the snapshot's last batch is
   * stored. After a crash, call it again: it does not repeat what is stored. Resolves with `missing` if the topic does not exist, and with
   * `outdated` if it was created again since the mark, so that the resync must start again.
   * @throws as {@link mark} does; ConnectorError if a record of the snapshot was skipped; an outage
   */
  sweep(request: SweepRequest): Promise<SweepResult | 'missing' | 'outdated'>;
  /** Shows the progress of the running resync in the status, or clears it with undefined. */
  report(progress: ResyncProgress | undefined): void;
}
