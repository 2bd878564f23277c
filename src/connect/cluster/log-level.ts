/**
 * Sets the log level of all running workers (KIP-976). The level is stored in the status topic, because each key in the topic of
 * definitions is a connector.
 */

import type { CompactedLog } from '../../admin/compacted-log.ts';
import type { LogLevel } from '../../base/environment.ts';
import type { Client } from '../../client/index.ts';
import { STATUS_TOPIC } from './names.ts';

/** The record that tells all running workers to change their log level. */
interface Announcement {
  readonly version: 1;
  readonly level: LogLevel;
  /**
   * The end offset of the status topic just before this record was written. A worker that started after that (it saw a higher end offset)
   * ignores the record and keeps its own level.
   */
  readonly end: number;
}

const KEY = JSON.stringify(['logger', 'root']);
const DELIVERY_MS = 10_000;

export async function statusEnd(client: Client, signal: AbortSignal): Promise<number> {
  const [end = 0] = await client.admin.listOffsets([{ topic: STATUS_TOPIC, partition: 0, at: 'end' }], { signal });
  return end;
}

/** Stores a level for all workers. Each applies it when it reads the record. */
export async function announceLogLevel(client: Client, level: LogLevel, signal: AbortSignal): Promise<void> {
  const announcement: Announcement = { version: 1, level, end: await statusEnd(client, signal) };
  await using producer = client.producer({ deliveryTimeoutMs: DELIVERY_MS });
  await producer.send(STATUS_TOPIC, { key: KEY, value: JSON.stringify(announcement) }, { signal });
}

/** Calls `set` for the levels that are announced after `start`, which is a result of {@link statusEnd}. */
export function watchLogLevel(statuses: CompactedLog<unknown>, start: number, set: (level: LogLevel) => void): void {
  let last: Announcement | undefined;
  statuses.watch(() => {
    const next = statuses.entries.get(KEY) as Announcement | undefined;
    if (next !== undefined && next !== last && next.end >= start) set(next.level);
    last = next;
  });
}
