/** Turns a change stream event into a record. The initial copy presents existing documents as such events too. */
import type { Context, Schema, SourceRecord } from 'flotilla/connect';
import type { DocumentFields } from '../bson.ts';
import type { MongoDriver } from '../connection.ts';
import { jsonWriter } from '../json.ts';
import { simpleName } from '../settings.ts';
import type { SourceConfig } from './settings.ts';

const STRING: Schema = { type: 'string' };

export function recordMaker(
  library: MongoDriver,
  { config, reportLoss }: Context<SourceConfig>,
): (event: DocumentFields) => SourceRecord[] {
  const json = jsonWriter(library, simpleName(config['output.json.formatter']));
  const isLookup = /^(?:default|updateLookup)$/.test(config['change.stream.full.document']);
  const isOvertakenByDeletes = isLookup && config['publish.full.document.only.tombstone.on.delete'];
  const names = new Map<string, string>(Object.entries(JSON.parse(config['topic.namespace.map'] || '{}')));
  const topicOf = ({ db = '', coll = '' }: Readonly<Record<string, string>>) => {
    const ofDatabase = names.get(db);
    const mapped = (coll && names.get(`${db}.${coll}`)) || (!ofDatabase && names.get('*'));
    const parts = [config['topic.prefix'], ...(mapped ? [mapped] : [ofDatabase || db, coll]), config['topic.suffix']];
    return parts.filter(Boolean).join(config['topic.separator']);
  };
  return (event) => {
    const { _id, ns, documentKey, fullDocument, operationType } = Object.fromEntries(event);
    if (operationType === 'invalidate') return [];
    // If the pipeline has removed the event's namespace, use the configured one. MongoDB's own connector drops such events.
    const topic = topicOf(ns instanceof Map ? Object.fromEntries(ns) : { db: config.database, coll: config.collection });
    const key = json(config['change.stream.document.key.as.key'] && documentKey ? documentKey : { _id });
    const record = (value: DocumentFields | null) => [
      { topic, keySchema: STRING, key, valueSchema: value ? STRING : undefined, value: value && json(value) },
    ];
    if (!config['publish.full.document.only']) return record(event);
    if (fullDocument instanceof Map) return record(fullDocument);
    if (operationType === 'delete' && config['publish.full.document.only.tombstone.on.delete']) return record(null);
    // An event about a whole collection never had a document, so leaving it out is no loss.
    if (documentKey === undefined) return [];
    // A lookup finds no document after a delete, whose tombstone follows.
    if (fullDocument === null && isOvertakenByDeletes) return [];
    reportLoss({
      kind: 'ignored',
      place: `the event for ${topic} with the key ${key}`,
      cause: 'An event, such as a delete, has no document, and publish.full.document.only is true.',
      remedy: 'To keep deletes, set publish.full.document.only.tombstone.on.delete=true.',
    });
    return [];
  };
}
