/** What a partition asks of a batch before it takes it, whatever its log holds. */
import { FlotillaError } from '../../base/errors.ts';
import { decodeBatch, stampMaxTimestamp } from '../../record/batch.ts';
import { MAX_LOOKED_INTO_BYTES } from '../../record/cleaning.ts';
import type { CompressionTable } from '../../record/compression.ts';
import type { BatchHeader, Crc32c } from '../../record/types.ts';
import type { TopicConfig } from '../config/config.ts';
import { RefusedRecordsError } from './refused-records.ts';

/** quorum: durable on a majority (and min.insync.replicas). leader: durable here. none: answered at once. */
export type Acks = 'quorum' | 'leader' | 'none';

export function checkKind(header: BatchHeader, acks: Acks, hasTransactionalId: boolean): void {
  if (header.isControl) throw new FlotillaError('INVALID_RECORD', 'Control batches are written by brokers only.');
  if (header.timestampType === 'LogAppendTime') {
    throw new FlotillaError(
      'INVALID_TIMESTAMP',
      'The record batch claims LogAppendTime, which only a broker may write: leave attribute bit 3 unset, and set message.timestamp.type of the topic.',
    );
  }
  // Kafka's code: without the id nobody can check the right to it.
  if (header.isTransactional && !hasTransactionalId) {
    throw new FlotillaError(
      'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
      'The record batch is transactional, but the request has no transactional id. Send the id with it.',
    );
  }
  if (hasTransactionalId && !header.isTransactional) {
    throw new FlotillaError(
      'INVALID_REQUEST',
      'The request has a transactional id, but the record batch is not transactional. Set attribute bit 4 of the batch, or send no id.',
    );
  }
  if (header.producerId >= 0 && acks !== 'quorum') {
    throw new FlotillaError(
      'INVALID_REQUIRED_ACKS',
      `An idempotent producer needs acks=quorum, not acks=${acks}: the others may lose what they acknowledged.`,
    );
  }
}

/** Some producers leave the newest time unset (older releases of Sarama). Kafka's brokers fill it in, and retention and reads by time go by it. */
export function withNewestTime(batch: Uint8Array, header: BatchHeader, compression: CompressionTable, crc32c: Crc32c): BatchHeader {
  if (header.maxTimestamp >= header.baseTimestamp) return header;
  const records = decodeBatch(batch, { compression, maxBytes: MAX_LOOKED_INTO_BYTES }, header);
  const maxTimestamp = records.reduce((newest, { timestamp }) => Math.max(newest, timestamp), header.baseTimestamp);
  stampMaxTimestamp(batch, maxTimestamp, crc32c);
  return { ...header, maxTimestamp };
}

export function checkTimestamps(header: BatchHeader, now: number, config: TopicConfig): void {
  const { timestampBeforeMaxMs, timestampAfterMaxMs } = config;
  // The records are not walked, so the first one's time stands for the earliest.
  const tooOld = now - header.baseTimestamp > timestampBeforeMaxMs;
  if (!tooOld && header.maxTimestamp - now <= timestampAfterMaxMs) return;
  const [time, key, bound] = tooOld
    ? [header.baseTimestamp, 'message.timestamp.before.max.ms', timestampBeforeMaxMs]
    : [header.maxTimestamp, 'message.timestamp.after.max.ms', timestampAfterMaxMs];
  throw new FlotillaError('INVALID_TIMESTAMP', `Timestamp ${time} is more than ${key}=${bound} from the broker's clock, ${now}.`);
}

/** The only batches that are looked into before they are taken. What can't be looked into could never be compacted. */
export function checkKeys(batch: Uint8Array, header: BatchHeader, compression: CompressionTable, topic: string): void {
  const records = decodeBatch(batch, { compression, maxBytes: MAX_LOOKED_INTO_BYTES }, header);
  const keyless = records.flatMap(({ key }, at) => (key === null ? [at] : []));
  if (keyless.length === 0) return;
  throw new RefusedRecordsError(
    `Topic ${topic} is compacted (cleanup.policy), which keeps the newest record of each key: give every record a key, or alter cleanup.policy.`,
    keyless,
  );
}
