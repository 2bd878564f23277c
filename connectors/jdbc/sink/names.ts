/** Turns the name of a topic into that of a table. */
import { ConnectorError } from 'flotilla/connect';
import type { SinkDialect, TableName } from '../dialect.ts';
import { type GivenConfig, TOPIC } from './settings.ts';

const PART = /"((?:[^"]|"")*)"|(?:\$\{source\.\w+\}|[^.])+/g;

/** @throws ConnectorError; DataError */
export function tableNameOf(config: GivenConfig, topic: string, dialect: SinkDialect): Promise<TableName> {
  const filled = (text: string) => text.replaceAll(TOPIC, () => topic);
  return formattedTable(config, filled, dialect);
}

/**
 * Resolves `table.name.format` to a table. `filled` replaces the placeholders in one part of the format.
 * @throws ConnectorError or DataError.
 */
export function formattedTable(config: GivenConfig, filled: (text: string) => string, dialect: SinkDialect): Promise<TableName> {
  const parts = [...config['table.name.format'].matchAll(PART)].flatMap(([bare, inQuotes]) => {
    if (inQuotes !== undefined) return dialect.identifierOf(filled(inQuotes.replaceAll('""', '"')), false);
    return filled(bare)
      .split('.')
      .map((part) => dialect.identifierOf(part, config['quote.sql.identifiers'] === 'never'));
  });
  return dialect.tableOf(parts);
}

export function notATable(parts: readonly string[], database: string): ConnectorError {
  return new ConnectorError(
    `${parts.join('.')} is not a table in the database ${database}, because a dot ends the name of a database or a schema. ` +
      `Rename the topic with RegexRouter, or keep its dots with table.name.format="${TOPIC}", quotes included.`,
  );
}
