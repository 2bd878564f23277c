/** Checks a record against the document's own bytes, for `flotilla connect verify`. It uses only MongoDB's library. */
import type { SourceRecord, Struct } from 'flotilla/connect';
import type { MongoDriver } from '../connection.ts';

/** A number in canonical Extended JSON. Plain JSON does not say which of these types a number has. */
const NUMBER = /\{"\$number(?:Int|Long|Double)":"([^"]*?)(?:\.0)?"\}/g;

/** Returns the record, or one with the library's own JSON for the document if the record's JSON says something else. */
export function withStoredDocument({ BSON }: MongoDriver, record: SourceRecord, bytes: Buffer): SourceRecord {
  const canonical = (document: unknown) => BSON.EJSON.stringify(document, { relaxed: false });
  const event = record.value as Struct;
  const stored = canonical(BSON.deserialize(bytes, { promoteValues: false, bsonRegExp: true }));
  const says = (legacy: boolean) => {
    try {
      const recorded = canonical(BSON.EJSON.parse(String(event['after']), { relaxed: false, legacy }));
      return recorded.replace(NUMBER, '$1') === stored.replace(NUMBER, '$1');
    } catch {
      // The library reads only one generation of Extended JSON at a time.
      return false;
    }
  };
  return says(true) || says(false) ? record : { ...record, value: { ...event, after: stored } };
}
