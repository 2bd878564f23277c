/** Tells the worker whether the source's topics hold collections, and may be compacted. */
import type { ConnectRecord, RowKind } from 'flotilla/connect';
import type { SourceConfig } from './settings.ts';

/** Implements `describeRow`. All records of one configuration are of one kind. */
export function describeDocument(_: ConnectRecord, config: SourceConfig): RowKind | undefined {
  if (!config['change.stream.document.key.as.key']) return undefined;
  const lookup = config['change.stream.full.document'];
  const hasDocuments = config['publish.full.document.only'] || lookup === 'updateLookup' || lookup === 'required';
  if (hasDocuments) return mergesCollections(config) ? 'change' : 'row';
  // Updates have only the changed fields. Without a first copy, no reader could build the collection from them.
  return config['startup.mode'] === 'copy_existing' || config['copy.existing'] ? 'change' : undefined;
}

/** Whether `topic.namespace.map` may send several collections to one topic, where their ids can clash. */
function mergesCollections(config: SourceConfig): boolean {
  const names: Record<string, string> = JSON.parse(config['topic.namespace.map'] || '{}');
  const targets = Object.values(names);
  return ('*' in names && config.collection === '') || new Set(targets).size < targets.length;
}
