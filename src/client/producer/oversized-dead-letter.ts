/**
 * Makes a dead letter fit its topic. The original record may have fitted only because it was compressed, and the headers with the reason
 * add several kilobytes. If the dead letter were refused, its partition could not continue.
 */
import { decodeBatch, readBatchHeader } from '../../record/batch.ts';
import { BatchBuilder, compressedBatch, recordsOf } from '../../record/builder.ts';
import { MAX_DECOMPRESSED_BYTES } from '../../record/compression.ts';
import type { Record, RecordHeader } from '../../record/types.ts';
import type { Cluster, Codecs } from '../cluster/cluster.ts';
import { DEAD_LETTER_PREFIX, LONG_DEAD_LETTER_HEADERS, ORIGIN_DEAD_LETTER_HEADERS } from '../topics/dead-letter-headers.ts';
import { headerText } from '../topics/header-text.ts';

/** The length to which the long headers are truncated. If the dead letter is still too large, they are removed. */
const SHORT_HEADER_BYTES = 200;

/**
 * Returns a smaller form of a batch with one record, which a broker has refused as too large. It tries, in order: compression, truncated
 * headers, only the headers that name the origin, and no dead-letter headers at all. Returns undefined if the record is not a dead letter,
 * or cannot get any smaller.
 */
export function shrinkDeadLetter(
  { codecs, observer }: Pick<Cluster, 'codecs' | 'observer'>,
  topic: string,
  batch: Uint8Array,
): Uint8Array | undefined {
  const [record] = decodeBatch(batch, { compression: codecs.compression, maxBytes: MAX_DECOMPRESSED_BYTES });
  if (record === undefined || !record.headers.some(isReasonHeader)) return undefined;
  const { isTransactional } = readBatchHeader(batch);
  const own = record.headers.filter((header) => !isReasonHeader(header));
  const origin = record.headers.filter(({ key }) => ORIGIN_DEAD_LETTER_HEADERS.includes(key));
  const forms = [record.headers, record.headers.map(shortenHeader), [...own, ...origin], own];
  for (const headers of forms) {
    const smaller = smallestBatch(codecs, { ...record, headers }, isTransactional);
    if (smaller.length >= batch.length) continue;
    if (headers !== record.headers) {
      const part = (name: string) => headerText(record, `${DEAD_LETTER_PREFIX}${name}`);
      const position = `${part('topic')}-${part('partition')} at offset ${part('offset')}`;
      const loss = headers === own ? 'left out' : 'shortened';
      const advice = `The headers of the dead letter of ${position} are ${loss}, so that it fits. Raise max.message.bytes of ${topic}.`;
      observer.log.warn('dead-letter.shortened', { topic, advice });
    }
    return smaller;
  }
  return undefined;
}

function isReasonHeader({ key }: RecordHeader): boolean {
  return key.startsWith(DEAD_LETTER_PREFIX);
}

function shortenHeader(header: RecordHeader): RecordHeader {
  const { key, value } = header;
  return value !== null && LONG_DEAD_LETTER_HEADERS.includes(key) ? { key, value: value.subarray(0, SHORT_HEADER_BYTES) } : header;
}

/** Encodes the record as the smallest possible batch, using only the codecs that come with Node. */
function smallestBatch({ compression, crc32c }: Codecs, { key, value, headers, timestamp }: Record, isTransactional: boolean): Uint8Array {
  const builder = new BatchBuilder({ crc32c, isTransactional });
  builder.append(key, value, headers, timestamp);
  const plain = builder.view();
  const available = (['gzip', 'zstd'] as const).filter((name) => compression.has(name));
  const compressed = available.map((name) => compressedBatch(plain, name, compression.get(name).compress(recordsOf(plain))));
  return compressed.reduce((smallest, each) => (each.length < smallest.length ? each : smallest), plain);
}
