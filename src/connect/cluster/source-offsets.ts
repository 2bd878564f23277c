/**
 * The offsets of sources. As in Kafka Connect, a key is the JSON `[connector, partition]`, and a value is the offset as JSON. The members
 * of the partition are sorted by name. All offsets of a connector are in one partition of the topic, which its name decides.
 * There, the key `{"losses":connector,"task":number}` has a task's `TaskLosses` as JSON, and the key `{"signals":connector}` has
 * `{"taken":id}` for the last signal that was taken. Partition 0 also has the notices of resyncs (src/contracts/connect-sweeps.ts).
 */

import { readStable } from '../../admin/committed-records.ts';
import type { Access } from '../../admin/compacted-log.ts';
import { abortError } from '../../base/abort.ts';
import { backoffMs } from '../../base/backoff.ts';
import { isObject } from '../../base/json/exact.ts';
import { JsonNumber } from '../../base/json/tree.ts';
import { pause } from '../../base/pause.ts';
import type { ConsumerRecord, RecordToSend } from '../../client/index.ts';
import { parseText } from '../../values/json/format.ts';
import { utf8Of } from '../../values/primitives.ts';
import type { Struct } from '../api/record.ts';
import type { LossUpdate } from '../task/job.ts';
import { OFFSETS_TOPIC } from './names.ts';

export const OFFSETS_PARTITIONS = 8;

export interface SourceOffset {
  readonly partition: Struct;
  readonly offset: Struct;
}

/** An update that gives a task's running total of undelivered data, as opposed to one event or a range of offsets. */
export type LossTotal = Extract<LossUpdate, { readonly total: number }>;

/** The totals of data that one source task has skipped, lost or ignored. They are stored in the topic of offsets. */
export interface TaskLosses {
  /** The connector's first revision (`Definition.created`), which distinguishes it from a deleted connector with the same name. */
  readonly created: number;
  readonly task: number;
  readonly totals: readonly LossTotal[];
}

const lossesPrefix = (connector: string) => `{"losses":${JSON.stringify(connector)},"task":`;

export function lossesRecord(connector: string, losses: TaskLosses): RecordToSend {
  return { key: `${lossesPrefix(connector)}${losses.task}}`, value: JSON.stringify(losses), partition: partitionOf(connector) };
}

const signalsKey = (connector: string) => JSON.stringify({ signals: connector });

export function takenSignalRecord(connector: string, id: string): RecordToSend & { readonly key: string } {
  return { key: signalsKey(connector), value: JSON.stringify({ taken: id }), partition: partitionOf(connector) };
}

export function offsetKey(connector: string, partition: Struct): string {
  return canonicalJson([connector, partition]);
}

/** Builds the record that stores an offset. Null removes the offset. */
export function offsetRecord(connector: string, partition: Struct, offset: Struct | null): RecordToSend & { readonly key: string } {
  const value = offset === null ? null : canonicalJson(offset);
  return { key: offsetKey(connector, partition), value, partition: partitionOf(connector) };
}

/** Writes records to the offsets topic, outside of any transaction. */
export async function appendToOffsets(client: Access['client'], records: readonly RecordToSend[], signal: AbortSignal): Promise<void> {
  const producer = client.producer();
  const results = await producer
    .sendBatch(OFFSETS_TOPIC, records, { signal })
    .finally(() => producer.close({ deadlineMs: 0 }).catch(() => {}));
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/** Returns a connector's offsets by their keys. Fence its tasks first, or the result may be out of date. */
export async function readOffsets(access: Access, connector: string, signal: AbortSignal): Promise<Map<string, SourceOffset>> {
  return (await readSourceState(access, connector, signal)).offsets;
}

export async function readSourceState(
  { client, environment }: Access,
  connector: string,
  signal: AbortSignal,
): Promise<{
  readonly offsets: Map<string, SourceOffset>;
  readonly losses: readonly TaskLosses[];
  readonly takenSignal: string | undefined;
}> {
  const place = { topic: OFFSETS_TOPIC, partition: partitionOf(connector) };
  const prefix = `[${JSON.stringify(connector)},`;
  const newest = new Map<string, string>();
  const ofLosses = lossesPrefix(connector);
  const losses = new Map<string, string>();
  const ofSignals = signalsKey(connector);
  let takenSignal: string | undefined;
  const apply = ({ key, value }: ConsumerRecord) => {
    const text = key === null ? '' : utf8Of(key);
    if (value === null) newest.delete(text);
    else if (text.startsWith(prefix)) newest.set(text, utf8Of(value));
    else if (text.startsWith(ofLosses)) losses.set(text, utf8Of(value));
    else if (text === ofSignals) takenSignal = JSON.parse(utf8Of(value)).taken;
  };
  // Another connector's open transaction hides the committed offsets behind it, so wait until it has ended.
  const [end = 0] = await client.admin.listOffsets([{ ...place, at: 'end' }], { signal, isolation: 'read_uncommitted' });
  for (let from = 0, round = 0; from < end; round++) {
    if (round > 0) await pause(environment, backoffMs(round, environment, 5), signal, abortError);
    from = await readStable(client, { ...place, from, signal }, apply);
  }
  const parsed = (key: string, value: string) => ({
    partition: (parseText(key) as Struct[])[1] as Struct,
    offset: parseText(value) as Struct,
  });
  const offsets = new Map(Array.from(newest, ([key, value]) => [key, parsed(key, value)]));
  return { offsets, losses: Array.from(losses.values(), (value) => JSON.parse(value)), takenSignal };
}

/**
 * Returns the partition of the offsets topic that holds this connector's records. It is the FNV-1a hash of the name's UTF-16 code units.
 */
function partitionOf(connector: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < connector.length; at++) hash = Math.imul(hash ^ connector.charCodeAt(at), 0x01000193);
  return (hash >>> 16) % OFFSETS_PARTITIONS;
}

/** JSON with all digits, and with the members of each object sorted by name. */
export function canonicalJson(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  if (value instanceof JsonNumber) return value.text;
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join()}]`;
  if (!isObject(value) || typeof value['toJSON'] === 'function') return JSON.stringify(value ?? null);
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names
    .sort()
    .map((name) => `${JSON.stringify(name)}:${canonicalJson(value[name])}`)
    .join()}}`;
}
