/** The registry's log on a broker. It reads and writes the single partition of `_schemas` through its current leader. */

import { backoffMs } from '../../../base/backoff.ts';
import type { Environment } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import { pause } from '../../../base/pause.ts';
import type { MetadataView, TopicImage } from '../../../metadata/image.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { isControlBatch, readBatchHeader, splitBatches } from '../../../record/batch.ts';
import { BatchBuilder } from '../../../record/builder.ts';
import { MAX_INSPECTED_BYTES } from '../../../record/cleaning.ts';
import type { CompressionTable } from '../../../record/compression.ts';
import { decodeInParts } from '../../../record/parts.ts';
import type { Crc32c, Record } from '../../../record/types.ts';
import { type LogPage, type LogPosition, type LogRecord, NO_LOG, type SchemaLog } from '../../../registry/types.ts';
import type { Partitions } from '../../partition/partitions.ts';
import { type CoordinatorTopic, imageOfTopic } from '../topic.ts';
import type { SchemasLeader } from './leader.ts';

/** A read ends once it has this many records, because a compressed batch may have millions. */
const MAX_PAGE_RECORDS = 50_000;

/** The timeout of one call to the leader of `_schemas`. It is long enough for an election to replace a stalled leader. */
const ATTEMPT_MS = 3_000;
/** The pause after an append was rejected because another writer appended first. It gives that writer's batch time to commit. */
const CONFLICT_MS = 5;

/** What the schema registry needs to read and write the topic `_schemas` through its leader. */
export interface TopicLogOptions {
  readonly metadata: Pick<MetadataView, 'image'>;
  readonly environment: Environment;
  readonly compression: CompressionTable;
  readonly crc32c: Crc32c;
  readonly partitions: Pick<Partitions, 'newerLeader'>;
  readonly topic: Pick<CoordinatorTopic, 'ready' | 'isMissing'>;
  readonly leaderAt: (broker: BrokerId) => SchemasLeader;
  /** If true, uses partition 0 of a topic with several partitions. Default: such a topic is refused. */
  readonly ignoresOtherPartitions?: boolean;
}

export class TopicLog implements SchemaLog {
  readonly #options: TopicLogOptions;

  constructor(options: TopicLogOptions) {
    this.#options = options;
  }

  read(from: LogPosition, signal: AbortSignal): Promise<LogPage> {
    return this.#retried(signal, async () => {
      const { metadata, compression, crc32c, topic: missing } = this.#options;
      const topic = imageOfTopic(metadata.image, SCHEMAS_TOPIC);
      if (topic === undefined) {
        if (await missing.isMissing(signal)) return { records: [], next: NO_LOG, startOffset: 0, isEnd: true };
        throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `This broker does not know ${SCHEMAS_TOPIC} yet.`);
      }
      const { topicId } = topic;
      const position = { topicId, offset: from.topicId === topicId ? from.offset : 0 };
      const { chunks, offset, nextOffset, ...bounds } = await this.#leaderOf(topic).read(position, { signal, timeoutMs: ATTEMPT_MS });
      const batches = chunks.flatMap(splitBatches).filter((batch) => !isControlBatch(batch));
      const options = { compression, crc32c, maxBytes: MAX_INSPECTED_BYTES, skipsHeaders: true };
      const records: Record[] = [];
      for (const batch of batches) {
        for (const part of decodeInParts(batch, options, readBatchHeader(batch))) {
          for (const record of part) if (record.offset >= offset) records.push(record);
          if (records.length < MAX_PAGE_RECORDS) continue;
          return { records, next: { topicId, offset: (records.at(-1) as Record).offset + 1 }, ...bounds, isEnd: false };
        }
      }
      return { records, next: { topicId, offset: nextOffset }, ...bounds };
    });
  }

  async append(end: LogPosition, records: readonly LogRecord[], signal: AbortSignal): Promise<boolean> {
    const { environment, crc32c } = this.#options;
    const topic = await this.#retried(signal, () => this.#options.topic.ready());
    if (isMirroring(topic)) throw readOnly(topic.mirror.link);
    // If the caller read a different `_schemas` topic (one that was deleted since), or none, return false to make it read again. It may
    // have chosen its ids before this broker knew the ids that the earlier topic had used.
    if (end.topicId !== topic.topicId) return false;
    const builder = new BatchBuilder({ crc32c });
    for (const { key, value } of records) builder.append(key, value, [], environment.wallMs());
    const position = { topicId: topic.topicId, offset: end.offset };
    try {
      if (await this.#leaderOf(topic).append(position, builder.build(), { signal, timeoutMs: ATTEMPT_MS })) return true;
      await pause(environment, CONFLICT_MS, signal);
    } catch (error) {
      if (!(error instanceof FlotillaError && error.retriable)) throw error;
      // The batch may or may not be in the log. The next read shows which.
      await pause(environment, backoffMs(1, environment), signal);
    }
    return false;
  }

  #leaderOf({ topicId, partitions }: TopicImage): SchemasLeader {
    const [partition] = partitions;
    if (partition === undefined || (partitions.length > 1 && !this.#options.ignoresOtherPartitions)) {
      const advice = 'Create it again with one partition and cleanup.policy=compact.';
      throw new FlotillaError(
        'INVALID_CONFIG',
        `${SCHEMAS_TOPIC} has ${partitions.length} partitions, so its records have no order. ${advice}`,
      );
    }
    const { leader } = this.#options.partitions.newerLeader(topicId, partition) ?? partition;
    if (leader === undefined) throw new FlotillaError('LEADER_NOT_AVAILABLE', `${SCHEMAS_TOPIC} has no leader. Try again.`);
    return this.#options.leaderAt(leader);
  }

  async #retried<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    const { environment } = this.#options;
    for (let failures = 0; ; failures++) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof FlotillaError && error.retriable)) throw error;
        await pause(environment, backoffMs(failures, environment, CONFLICT_MS), signal);
        if (signal.aborted) throw error;
      }
    }
  }
}

function readOnly(link: string): FlotillaError {
  const advice = `Make the change at the source, or run flotilla link promote ${link}.`;
  return new FlotillaError('POLICY_VIOLATION', `The registry is read-only, because ${SCHEMAS_TOPIC} is a mirror. ${advice}`);
}
