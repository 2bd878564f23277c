/** Tells the worker which records replace the earlier ones of their key, so that it can compact their topics. */
import type { ConnectRecord, RowKind, Struct } from 'flotilla/connect';
import { isChangeEvent } from './events.ts';
import { compile } from './filters.ts';
import { hasNewRow } from './records.ts';

/** Implements `describeRow` for change events with whole rows. */
export function describeChangeEvent(record: ConnectRecord, config: { readonly 'message.key.columns'?: string }): RowKind | undefined {
  if (record.value !== null && !isChangeEvent({ value: record.value })) return undefined;
  if (record.key === null) return 'change';
  if (!hasNewRow(record)) return 'delete';
  // People also choose such columns to keep related rows in one partition, so they need not be unique.
  return hasChosenKey(record, config['message.key.columns'] ?? '') ? 'change' : 'row';
}

/** Whether `message.key.columns`, given as `list`, has an entry for the record's table. */
function hasChosenKey({ value }: ConnectRecord, list: string): boolean {
  const { schema, db, table } = (value as Struct)['source'] as Struct;
  const patterns = list.split(';').flatMap((entry) => entry.split(':')[0]?.trim() || []);
  return patterns.some((pattern) => compile(pattern).matches(`${schema ?? db}.${table}`));
}
