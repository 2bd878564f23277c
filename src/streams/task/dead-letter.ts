/** Builds the dead letter of a failed or late record. It must fit its topic, because a refused record would fail every commit. */
import { messageOf, sentenceOf } from '../../base/errors.ts';
import { causesTextOf, stackOf } from '../../base/failure-text.ts';
import { isError } from '../../base/realms.ts';
import type { Data } from '../../client/index.ts';
import { BATCH_HEADER_BYTES } from '../../record/batch.ts';
import { BatchBuilder, recordsOf } from '../../record/builder.ts';
import { headersOfCopy } from '../../record/job-id.ts';
import type { Compression } from '../../record/types.ts';
import type { Output } from '../topology/node.ts';
import { dataOf, type Failure, StepFailedError } from './policy.ts';
import { batchBytesOf, type TopicLimits } from './topic-limits.ts';

/** A dead-letter topic, with its limits on records. */
export interface DeadLetterTarget extends TopicLimits {
  readonly topic: string;
  /** The codecs that the producer tries on a dead letter that is too large. */
  readonly compressions: readonly Compression[];
}

/** A record's failure after its last attempt. */
export interface FinalFailure extends Failure {
  readonly attempts: number;
  /** The id of the topic that the task read. A run in memory has none. */
  readonly topicId: string | undefined;
}

const DEAD_LETTER_PREFIX = 'dead-letter.';
/** A producer refuses a larger record before it compresses it. */
const MAX_RECORD_BYTES = 32 << 20;
/** The maximum length of an error text in a header. */
const MAX_ERROR_CHARS = 4_000;
/** The length to which the value, key and headers of a dead letter are cut if it is too large. */
const CUT_LENGTH = 256;
const encoder = new TextEncoder();

/**
 * Builds a dead letter that its topic accepts.
 *
 * The letter is left complete if the topic would accept the original record without the added headers, because the producer then compresses
 * it and shortens its headers until it fits. Otherwise its value is truncated. If that is not enough, its key is truncated too, and the
 * record's own headers are dropped. In a compacted topic, a null key is replaced by the record's topic, partition and offset.
 * @throws {@link StepFailedError} if even the truncated letter is too large
 */
export function buildDeadLetter(target: DeadLetterTarget, failure: FinalFailure, nowMs: number): Output {
  const { topic, maxBytes, needsKey } = target;
  let letter = buildCompleteLetter(topic, failure, nowMs);
  if (needsKey && letter.key === null) letter = { ...letter, key: `${failure.topic}-${failure.partition}@${failure.offset ?? nowMs}` };
  if (batchBytesOf(letter) <= maxBytes || canProducerFit(letter, target)) return letter;
  const { key, value } = letter;
  const headers = letter.headers.filter((header) => header.key !== 'dead-letter.stack');
  const marked = [...headers, { key: 'dead-letter.truncated', value: encoder.encode('true') }];
  const cut = <Part extends Data>(part: Part) => (part?.slice(0, CUT_LENGTH) ?? null) as Part;
  const reasons = marked.filter(isReason).map((header) => ({ key: header.key, value: cut(header.value) }));
  const fitting = [
    { ...letter, value: cut(value), headers: marked },
    { ...letter, key: cut(key), value: cut(value), headers: reasons },
  ].find((shorter) => batchBytesOf(shorter) <= maxBytes);
  if (fitting !== undefined) return fitting;
  const message = `${sentenceOf(failure.error)} No dead letter fits in ${topic}. Raise its max.message.bytes.`;
  throw new StepFailedError(failure, 'onError', new RangeError(message, { cause: failure.error }));
}

/** Returns the record with the headers that the SDK's subscriptions give to dead letters, and with `dead-letter.step` and `.key`. */
function buildCompleteLetter(topic: string, { application, record, error, topicId, ...place }: FinalFailure, nowMs: number): Output {
  const reason = {
    ...place,
    timestamp: record.timestamp,
    group: application,
    error: isError(error) ? error.name : undefined,
    message: messageOf(error),
    cause: causesTextOf(error) || undefined,
    stack: stackOf(error, MAX_ERROR_CHARS) || undefined,
    'topic-id': topicId,
  };
  const added = Object.entries(reason)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ({ key: DEAD_LETTER_PREFIX + name, value: encoder.encode(String(value).slice(0, MAX_ERROR_CHARS)) }));
  const headers = [...record.headers.filter((header) => !isReason(header)), ...added];
  return { topic, key: dataOf(record.key), value: dataOf(record.value), timestamp: nowMs, headers, partition: undefined };
}

/**
 * Returns whether the topic accepts the smallest form that the producer tries: without the `dead-letter.` headers, and compressed if that
 * helps.
 */
function canProducerFit(letter: Output, { maxBytes, compressions }: DeadLetterTarget): boolean {
  if (batchBytesOf(letter) > MAX_RECORD_BYTES) return false;
  const headers = headersOfCopy(letter.headers.filter((header) => !isReason(header)));
  if (batchBytesOf({ ...letter, headers }) <= maxBytes) return true;
  // Only the size of the records matters, so the batch needs no checksum.
  const builder = new BatchBuilder({ crc32c: () => 0 });
  builder.append(bytesOf(letter.key), bytesOf(letter.value), headers, letter.timestamp);
  const records = recordsOf(builder.view());
  return compressions.some((codec) => BATCH_HEADER_BYTES + codec.compress(records).length <= maxBytes);
}

function bytesOf(data: Data): Uint8Array | null {
  return typeof data === 'string' ? encoder.encode(data) : data;
}

function isReason({ key }: { readonly key: string }): boolean {
  return key.startsWith(DEAD_LETTER_PREFIX);
}
