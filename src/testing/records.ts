import type { Environment } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import type { Client } from '../client/client.ts';
import type { ConsumerRecord } from '../client/consumer/fetch-buffer.ts';
import type { Isolation } from '../client/consumer/offsets.ts';
import { afterTimeout } from './timeout.ts';

/** A record with its bytes decoded as text, for comparison in tests. */
export interface TextRecord {
  readonly partition: number;
  readonly offset: number;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: Readonly<Record<string, string | null>>;
}

export interface ReadOptions {
  readonly topic: string;
  /** If undefined, reads the records that currently exist. */
  readonly count: number | undefined;
  readonly withinMs: number;
  readonly isolation: Isolation;
}

/** The maximum number of records that a timeout error lists. */
const MAX_SHOWN = 10;
/** Keeps a leading byte order mark as part of the text. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Reads a topic from its beginning. Throws the consumer's errors, or REQUEST_TIMED_OUT with the records received so far. */
export async function readRecords(
  client: Client,
  environment: Environment,
  { topic, count, withinMs, isolation }: ReadOptions,
): Promise<TextRecord[]> {
  const late = new AbortController();
  const timer = afterTimeout(environment, withinMs, () => late.abort());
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
    const wanted = count === undefined ? 'for the end' : `for ${count} records`;
    throw new FlotillaError('REQUEST_TIMED_OUT', `Waited ${withinMs} ms ${wanted} of ${topic}, and got ${what}.`);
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
