/** Turns the names of topics and fields into those of tables and columns. */
import { ConnectorError, DataError } from 'flotilla/connect';
import type { TableName } from '../sql.ts';
import { type SinkConfig, TOPIC } from './settings.ts';

/** PostgreSQL cuts longer names. */
const MAX_BYTES = 63;
const PART = /"((?:[^"]|"")*)"|[^.]+/g;

/** Returns the name as PostgreSQL stores it. @throws DataError */
export function identifierOf(given: string, isFolded: boolean): string {
  if (given === '' || given.includes('\0') || !given.isWellFormed())
    throw new DataError(`PostgreSQL does not allow the name ${JSON.stringify(given.slice(0, MAX_BYTES))}. Rename it with a transform.`);
  const name = isFolded ? given.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()) : given;
  if (Buffer.byteLength(name) <= MAX_BYTES) return name;
  return name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(MAX_BYTES)).read);
}

/** @throws ConnectorError; DataError */
export function tableNameOf(
  config: SinkConfig,
  topic: string,
  session: { readonly database: string; readonly schema: string | null },
): TableName {
  const filled = (text: string) => text.replaceAll(TOPIC, () => topic);
  const parts = [...config['table.name.format'].matchAll(PART)].flatMap(([bare, inQuotes]) => {
    if (inQuotes !== undefined) return identifierOf(filled(inQuotes.replaceAll('""', '"')), false);
    return filled(bare)
      .split('.')
      .map((part) => identifierOf(part, config['quote.sql.identifiers'] === 'never'));
  });
  const [name, schema = session.schema, database = session.database] = parts.toReversed();
  if (name === undefined || parts.length > 3 || database !== session.database)
    throw new ConnectorError(
      `${parts.join('.')} is not a table in the database ${session.database}, because a dot ends the name of a database or a schema. ` +
        `Rename the topic with RegexRouter, or keep its dots with table.name.format="${TOPIC}", quotes included.`,
    );
  if (schema === null) throw new ConnectorError("No schema of the search path exists. Create one, or correct the URL's currentSchema.");
  if (schema.startsWith('pg_') || schema === 'information_schema')
    throw new ConnectorError(`The schema ${schema} belongs to PostgreSQL. Choose another one with table.name.format.`);
  return { schema, name };
}
