import type { Environment } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import type { Client } from '../client/client.ts';
import type { ConsumerRecord } from '../client/consumer/fetch-buffer.ts';
import type { Isolation } from '../client/consumer/offsets.ts';
import { whenLate } from './patience.ts';

/** A record as a test compares it. */
export interface TextRecord {
  readonly partition: number;
  readonly offset: number;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: Readonly<Record<string, string | null>>;
}

export interface ReadOptions {
  readonly topic: string;
  /** Undefined: those that are there. */
  readonly count: number | undefined;
  readonly withinMs: number;
  readonly isolation: Isolation;
}

/** Of an error that says what has come. */
const MAX_SHOWN = 10;
/** A byte order mark at its beginning belongs to a text. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Reads a topic from its beginning. Errors: REQUEST_TIMED_OUT, which says what has come, and the consumer's. */
export async function readRecords(
  client: Client,
  environment: Environment,
  { topic, count, withinMs, isolation }: ReadOptions,
): Promise<TextRecord[]> {
  const late = new AbortController();
  const timer = whenLate(environment, withinMs, () => late.abort());
  const records: TextRecord[] = [];
  const consumer = client.consumer({
    topics: [topic],
    from: 'beginning',
    until: count === undefined ? 'end' : undefined,
    isolation,
    signal: late.signal,
  });
  try {
    if (count !== 0) {
      for await (const record of consumer) {
        records.push(asText(record));
        if (records.length === count) break;
      }
    }
  } catch (error) {
    if (!late.signal.aborted) throw error;
    const shown = records.slice(0, MAX_SHOWN).map(({ key, value }) => `${key}=${value}`);
    const what = records.length === 0 ? 'none' : `${records.length}: ${shown.join(', ')}${records.length > MAX_SHOWN ? ', …' : ''}`;
    const wanted = count === undefined ? 'to its end' : `for ${count} records`;
    throw new FlotillaError('REQUEST_TIMED_OUT', `waited ${withinMs} ms ${wanted} of ${topic}, and got ${what}`);
  } finally {
    timer.cancel();
    await consumer.close();
  }
  return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}

function asText({ partition, offset, key, value, headers }: ConsumerRecord): TextRecord {
  const pairs = headers.map((header) => [header.key, text(header.value)] as const);
  return { partition, offset, key: text(key), value: text(value), headers: Object.fromEntries(pairs) };
}

function text(bytes: Uint8Array | null): string | null {
  return bytes && decoder.decode(bytes);
}
