/**
 * The SQL text that the sink and the source share. Names from outside reach a statement only through {@link quoted}, and values only
 * through {@link literal}. The session's character set and mode are fixed, so a backslash always escapes.
 */
import { DataError } from 'flotilla/connect';
import type { Column, Session, TableName, TextValue } from '../dialect.ts';
import { StatementRefusedError } from '../dialect.ts';
import { parseTimestamp, timestampText, type Zone } from '../time.ts';

const NUMBER = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;
const NUMBER_TYPES = new Set(['int1', 'int2', 'int4', 'int8', 'float4', 'float8', 'numeric', 'bool']);
/** Maps the first word of a MySQL column type to PostgreSQL's type name. */
const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(?:(?:tiny|small|medium|big)?int|year|bit)$/, 'int8'],
  [/^decimal$/, 'numeric'],
  [/^(?:float|double)$/, 'float8'],
  [/^(?:\w*blob|\w*binary|geom\w+|\w*point|\w*linestring|\w*polygon|vector)$/, 'bytea'],
  [/^datetime$/, 'timestamp'],
  [/^timestamp$/, 'timestamptz'],
];

/**
 * Runs at the start of each session. Strict mode keeps MySQL from truncating or zeroing a value that does not fit, and
 * NO_AUTO_VALUE_ON_ZERO keeps it from replacing an id of 0 with a new one.
 */
export const START_SESSION = `
  SET NAMES utf8mb4, time_zone = '+00:00', autocommit = 1, net_write_timeout = 86400,
    sql_mode = CONCAT_WS(',', NULLIF(TRIM(BOTH ',' FROM REPLACE(CONCAT(',', @@sql_mode, ','), ',NO_BACKSLASH_ESCAPES,', ',')), ''),
      'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO')`;

export function quoted(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

export function qualified({ schema, name }: TableName): string {
  return `${quoted(schema)}.${quoted(name)}`;
}

export function stringLiteral(text: string): string {
  return /['\\]/.test(text) ? `'${text.replace(/['\\]/g, '$&$&')}'` : `'${text}'`;
}

/**
 * Builds a MySQL literal from a value in PostgreSQL's text form. Numbers are not quoted, because MySQL would compare a quoted one as a
 * double.
 * @throws DataError
 */
export function literal(text: TextValue, type: string, zone: Zone): string {
  if (text === null) return 'NULL';
  if (type === 'bytea') return `X'${Buffer.from(text.slice(2), 'hex').toString('hex')}'`;
  if (NUMBER_TYPES.has(type)) {
    const digits = text === 'true' ? '1' : text === 'false' ? '0' : text.trim();
    if (NUMBER.test(digits)) return digits;
    throw new DataError('The value is not a number that MySQL has.');
  }
  const reading = type === 'timestamptz' ? parseTimestamp(text) : undefined;
  // Write instants in UTC, because a server may not know zones by name.
  if (reading !== undefined)
    return `'${withoutEra(timestampText(reading.offset === undefined ? zone.toInstant(reading.local) : reading.local - reading.offset))}'`;
  // Strip the time of day from a date, because MariaDB refuses it.
  if (type === 'date') return stringLiteral(withoutEra(text).replace(/^(\d{4}-\d\d-\d\d)[T ].*/, '$1'));
  return stringLiteral(type === 'timestamp' ? withoutEra(text) : text);
}

/** Rewrites the year 1 BC as MySQL's year 0. @throws DataError for an earlier year, of which MySQL would drop the BC */
function withoutEra(text: string): string {
  if (!text.endsWith(' BC')) return text;
  if (!text.startsWith('0001-')) throw new DataError('The date is before the year 0, which is the first that MySQL has.');
  return `0000${text.slice(4, -' BC'.length)}`;
}

export async function columnsOf(session: Session, table: TableName): Promise<Column[] | undefined> {
  try {
    const { rows } = await session.query(`SHOW COLUMNS FROM ${qualified(table)}`);
    return rows.map(([name, declared, allowsNull, key, fallback, extra]) => {
      const [word = ''] = /^\w+/.exec(textOf(declared).toLowerCase()) ?? [];
      const type = TYPES.find(([pattern]) => pattern.test(word))?.[1] ?? (/^(?:date|time|json)$/.test(word) ? word : 'text');
      return {
        name: textOf(name),
        type,
        declared: textOf(declared),
        isArray: false,
        isRequired: allowsNull === 'NO',
        isKey: textOf(key) === 'PRI',
        isSerial: /auto_increment/i.test(textOf(extra)),
        isGenerated: /(?:VIRTUAL|STORED) GENERATED/i.test(textOf(extra)),
        hasDefault: fallback !== null,
        hasClockDefault: /current_timestamp/i.test(textOf(fallback) + textOf(extra)),
      };
    });
  } catch (error) {
    if (error instanceof StatementRefusedError && error.kind === 'no-table') return undefined;
    throw error;
  }
}

/** Returns a catalog value as text. MySQL labels some of those as binary, so they arrive in hex. */
export function textOf(cell: TextValue | undefined): string {
  return /^\\x[\da-f]*$/.test(cell ?? '') ? Buffer.from(cell?.slice(2) ?? '', 'hex').toString() : (cell ?? '');
}

export function isOn(variable: TextValue | undefined): boolean {
  return variable !== '0' && variable !== 'OFF';
}
