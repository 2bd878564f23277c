/**
 * Defines the stream of ksqlDB's processing log, and formats its records. A record has no key. Its JSON value has a `message` struct with
 * one field for each of five kinds of error, of which one is set.
 */
import { badRecordCause, incidentOf, KEYLESS_RECORD, shortMessageOf } from '../../streams/task/losses.ts';
import { dataOf, type Failure } from '../../streams/task/policy.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import type { Source } from '../catalog/source.ts';
import { RowError } from '../errors.ts';
import { TimestampError } from '../execution/records.ts';
import { lenientText } from '../formats/scalars.ts';
import { nameText } from '../syntax/names.ts';
import { arrayOf, BIGINT, columnText, INTEGER, type SqlType, STRING, structOf } from '../types.ts';

/** The kinds of error in a record's `message`, each with its fields. `message.type` is the kind's index in this list. */
const PARTS = {
  deserializationError: ['target', 'errorMessage', 'recordB64', 'cause', 'topic'],
  recordProcessingError: ['errorMessage', 'record', 'cause'],
  productionError: ['errorMessage'],
  serializationError: ['target', 'errorMessage', 'record', 'cause', 'topic'],
  kafkaStreamsThreadError: ['errorMessage', 'threadName', 'cause'],
} as const;

const MAX_RECORD_BYTES = 8 << 10;

/** A record that a query failed to process, with the step that failed and the error. */
export type RowFailure = Omit<Failure, 'application'>;

/** One entry of the processing log. Only `detail` and `record` may contain data from a record or a literal. */
export interface ProcessingEntry {
  readonly part: keyof typeof PARTS;
  readonly step?: string;
  readonly summary: string;
  readonly detail?: string | undefined;
  readonly record?: Uint8Array | undefined;
  readonly place?: Pick<Failure, 'topic' | 'partition' | 'offset'> | undefined;
  readonly target?: 'key' | 'value';
  readonly topic?: string | undefined;
  readonly threadName?: string;
}

export function logStreamOf(name: string, topic: string): Source {
  const field = (given: string, type: SqlType) => ({ name: given.toUpperCase(), type });
  const parts = Object.entries(PARTS).map(([part, names]) =>
    field(part, structOf(names.map((each) => field(each, each === 'cause' ? arrayOf(STRING) : STRING)))),
  );
  const message = structOf([field('type', INTEGER), ...parts]);
  const columns = [field('logger', STRING), field('level', STRING), field('time', BIGINT), field('message', message)];
  const properties = `KAFKA_TOPIC='${topic}', VALUE_FORMAT='JSON', KEY_FORMAT='KAFKA'`;
  return {
    name,
    kind: 'STREAM',
    topic,
    columns: columns.map((column) => ({ ...column, role: 'value' })),
    key: { format: { name: 'KAFKA' }, isWrapped: true },
    value: { format: { name: 'JSON' }, isWrapped: true },
    isReadOnly: true,
    statement: `CREATE STREAM ${nameText(name)} (${columns.map(columnText).join(', ')}) WITH (${properties});`,
  };
}

/** Builds the log entry for a row that failed. `sink` is the topic of the query's result. */
export function rowEntryOf(failure: RowFailure, sink: string | undefined, includesRows: boolean): ProcessingEntry {
  const { step, topic, partition, offset, error } = failure;
  const part = partOf(failure);
  const isRead = part === 'deserializationError';
  const isKeyless = error === KEYLESS_RECORD;
  const target = isKeyless || [error, Object(error).cause].some((each) => each instanceof RowError && each.isOfKey) ? 'key' : 'value';
  const data = includesRows ? dataOf(failure.record[isRead ? target : 'value']) : null;
  const bytes = typeof data === 'string' ? utf8Bytes(data.slice(0, MAX_RECORD_BYTES)) : data;
  return {
    part,
    step,
    summary: isKeyless ? KEYLESS_RECORD.message : badRecordCause(failure),
    detail: shortMessageOf(error),
    // Copies the bytes, because a view would keep the record's whole fetch in memory.
    record: bytes ? new Uint8Array(bytes.subarray(0, MAX_RECORD_BYTES)) : undefined,
    place: { topic, partition, offset },
    target,
    topic: isRead ? topic : sink,
  };
}

function partOf({ step, error }: RowFailure): ProcessingEntry['part'] {
  if (error instanceof Error && error.name === 'RecordRefused') return 'productionError';
  if (error instanceof TimestampError) return 'recordProcessingError';
  return step === 'source' || step === 'decode' ? 'deserializationError' : step === 'to' ? 'serializationError' : 'recordProcessingError';
}

export function stopEntryOf(error: unknown, worker: string): ProcessingEntry {
  const { cause, detail, place } = incidentOf(error, 0);
  return { part: 'kafkaStreamsThreadError', summary: cause, detail, place, threadName: worker };
}

/** Serializes an entry as the log record's JSON. Unless `showsData`, the text contains no data from a record or a literal. */
export function entryText(entry: ProcessingEntry, queryId: string, time: number, showsData: boolean): string {
  const { part, step, summary, place, target, topic, threadName } = entry;
  const [detail, record] = showsData ? [entry.detail, entry.record] : [];
  const values = {
    target,
    topic,
    threadName,
    errorMessage: detail ?? summary,
    record: record && lenientText(record),
    recordB64: record ? record.toBase64() : record,
    cause: place?.offset === undefined ? [] : [`The record at offset ${place.offset} of partition ${place.partition} of ${place.topic}.`],
  };
  const fields = Object.fromEntries(PARTS[part].map((name) => [name, values[name] ?? null]));
  const names = Object.keys(PARTS);
  const message = { type: names.indexOf(part), ...Object.fromEntries(names.map((name) => [name, name === part ? fields : null])) };
  return JSON.stringify({ level: 'ERROR', logger: `processing.${queryId}${step === undefined ? '' : `.${step}`}`, time, message });
}
