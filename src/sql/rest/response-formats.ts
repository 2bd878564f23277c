/** The formats in which a query's rows are sent over HTTP. */

import { byIdentity } from '../../base/cache.ts';
import type { QueryHeader, QuerySummary, SqlFailure } from '../../contracts/sql-http.ts';
import type { EngineCall, QueryFacts } from '../cluster/engine.ts';
import { timestampText } from '../expressions/times.ts';
import { clientTypeOf, withSchemaTypes } from '../formats/carriers.ts';
import { openWriter } from '../formats/index.ts';
import { HTTP_STYLE, jsonWriterOf } from '../formats/json-text.ts';
import type { Layout, Registry } from '../formats/layout.ts';
import { generateProtoFile } from '../formats/protobuf-schema.ts';
import { type Column, columnText, type Row, typeText, type Value } from '../types.ts';
import type { ScriptRequest } from './bodies.ts';
import { fieldOf } from './shapes.ts';
import { WarningsMember } from './warnings.ts';

const YEAR_10000_MS = 253_402_300_800_000;

// The row writer and the type names are cached per list of columns, which all key lookups with the same plan share.
const rowWriter = byIdentity(newRowWriter);
const typeTextsOf = byIdentity((columns: readonly Column[]) => columns.map(({ type }) => typeText(clientTypeOf(type))));

/** Formats the response of one query. Each method returns the text to send, which may be empty. */
export interface ResponseFormat {
  /** Returns the header. Call it as late as possible, because it includes the warnings so far. */
  head(): string;
  /** True if the response ends with a summary of failed rows. */
  readonly hasSummary?: boolean;
  /** Called before a batch of rows. It checks for new warnings, which are then attached to the next row. */
  beginBatch?(): void;
  row(row: Row, isTombstone: boolean): string;
  /**
   * Called about once a second while a push query runs. `isQuiet` is true if the connection has been silent so long that it needs a
   * keep-alive.
   */
  progress?(isQuiet: boolean): string;
  end(failure: SqlFailure | undefined): string;
}

/**
 * The format of `/query-stream`: the header, and then an array for each row. Each is a line, or with `isArray` an item of one JSON array.
 */
export function streamFormat(query: QueryFacts, { hasDetails, hasTombstones }: ScriptRequest, isArray: boolean): ResponseFormat {
  const values = rowWriter(query.columns);
  const item = isArray ? (json: string) => `,${json}` : (json: string) => `${json}\n`;
  const warnings = new WarningsMember(() => query.warnings?.() ?? []);
  let reported = 0;
  const summary = () => {
    const { count, first = null } = query.failures();
    reported = count;
    warnings.restart();
    return item(warnings.addCurrentTo({ failedRows: count, firstFailure: first } satisfies QuerySummary));
  };
  return {
    hasSummary: hasDetails,
    head() {
      const header = warnings.addCurrentTo(headerOf(query, hasDetails));
      return isArray ? `[${header}` : item(header);
    },
    row(row, isTombstone) {
      if (!isTombstone) return item(values(row));
      return hasTombstones ? item(`{"tombstone":${values(row)}}`) : '';
    },
    // The keep-alive is a summary, or a space inside a JSON array. It is never an empty line, because ksqlDB's clients may take that for a
    // row.
    progress: (isQuiet) =>
      hasDetails && (isQuiet || query.failures().count > reported || warnings.refresh()) ? summary() : isArray && isQuiet ? ' ' : '',
    end: (failure) => (failure ? item(JSON.stringify(failure)) : hasDetails ? summary() : '') + (isArray ? ']' : ''),
  };
}

function headerOf({ id, kind, columns, keyPlaces, isTable = false }: QueryFacts, hasDetails: boolean): QueryHeader {
  const header = { queryId: id, columnNames: columns.map(({ name }) => name), columnTypes: typeTextsOf(columns) };
  if (!hasDetails) return header;
  const keys = keyPlaces?.map(([at = -1]) => columns[at]?.name) ?? columns.flatMap(({ name, isKey }) => (isKey ? name : []));
  return { ...header, keyColumns: keys.every((name) => name !== undefined) ? keys : undefined, isTable, isPush: kind === 'push' };
}

/**
 * The format of `/query`: one JSON array, with an item on each line. Clients read it line by line, so the comma comes before the line
 * break.
 */
export function arrayFormat(query: QueryFacts, limit: number | undefined): ResponseFormat {
  const values = rowWriter(query.columns);
  return itemsFormat(query, limit, {}, (row) => `"columns":${values(row)}`);
}

/** As {@link arrayFormat}, but each row is a message of the header's `protoSchema`. @throws SqlError if Protobuf cannot hold the columns */
export async function protobufFormat(
  query: QueryFacts,
  limit: number | undefined,
  registry: Registry,
  { signal }: EngineCall,
): Promise<ResponseFormat> {
  const columns = query.columns.map(({ name, type }) => ({ name, type }));
  const layout: Layout = { topic: '', part: 'value', source: '', format: { name: 'PROTOBUF_NOSR' }, columns, isWrapped: true };
  const write = await openWriter(layout, registry, signal);
  return itemsFormat(
    query,
    limit,
    { protoSchema: generateProtoFile(withSchemaTypes(layout)) },
    (row) => `"protobufBytes":"${(write(row) as Uint8Array).toBase64()}"`,
  );
}

function itemsFormat(query: QueryFacts, limit: number | undefined, more: object, member: (row: Row) => string): ResponseFormat {
  const { id, kind, columns } = query;
  const isPush = kind === 'push';
  const schema = columns
    .map((column) => columnText({ name: column.name, type: clientTypeOf(column.type) }) + (column.isKey ? ' KEY' : ''))
    .join(', ');
  // A push query ends each line at once, so that a client that reads line by line sees each row immediately. A final item always follows,
  // so each line can end with a comma.
  const item = isPush ? (json: string) => `${json},\n` : (json: string) => `,\n${json}`;
  const warnings = new WarningsMember(() => query.warnings?.() ?? []);
  let rows = 0;
  return {
    head() {
      const header = warnings.addCurrentTo({ header: { queryId: id, schema, ...more } });
      return `[${isPush ? item(header) : header}`;
    },
    beginBatch: () => void warnings.refresh(),
    row(row, isTombstone) {
      rows++;
      return item(warnings.addTo(`{"row":{${member(row)}${isTombstone ? ',"tombstone":true' : ''}}}`));
    },
    progress: (isQuiet) => (isQuiet ? '\n' : ''),
    end(failure) {
      const hasNews = warnings.refresh();
      const last = warnings.addCurrentTo(
        failure ? { errorMessage: failure } : { finalMessage: rows === limit ? 'Limit Reached' : 'Query Completed' },
      );
      return `${isPush ? last : failure || hasNews || query.readsStream ? item(last) : ''}]`;
    },
  };
}

/** The format of `/ws/query`: one line for each WebSocket message. The first message lists the columns. */
export function socketFormat(query: QueryFacts): ResponseFormat {
  const values = rowWriter(query.columns);
  const warnings = new WarningsMember(() => (query.kind === 'print' ? [] : (query.warnings?.() ?? [])));
  return {
    head: () => (query.kind === 'print' ? '' : `[${query.columns.map((column) => warnings.addCurrentTo(fieldOf(column))).join(',')}]\n`),
    beginBatch: () => void warnings.refresh(),
    row(row, isTombstone) {
      if (query.kind === 'print') return `${JSON.stringify(printedLine(row))}\n`;
      return `${warnings.addTo(`{"row":{"columns":${values(row)}${isTombstone ? ',"tombstone":true' : ''}}}`)}\n`;
    },
    end(failure) {
      if (failure) return `${JSON.stringify(failure)}\n`;
      return warnings.refresh() ? `${warnings.addCurrentTo({ finalMessage: 'Query Completed' })}\n` : '';
    },
  };
}

/** PRINT: a line of text for each record. */
export function printFormat({ formats }: QueryFacts, showsFormats: boolean): ResponseFormat {
  return {
    head: () => (showsFormats && formats ? `Key format: ${formats.key}\nValue format: ${formats.value}\n` : ''),
    row: (row) => `${printedLine(row)}\n`,
    end: (failure) => (failure ? `${JSON.stringify(failure)}\n` : ''),
  };
}

function printedLine([time, partition, , key, value]: Row): string {
  const when =
    typeof time === 'number' && time >= 0 && time < YEAR_10000_MS
      ? `${timestampText(time).replaceAll('-', '/').replace('T', ' ')} Z`
      : 'N/A';
  const shown = (text: Value = null) =>
    String(text ?? '<null>')
      .replaceAll('\n', '\\n')
      .replaceAll('\r', '\\r');
  return `rowtime: ${when}, key: ${shown(key)}, value: ${shown(value)}, partition: ${partition}`;
}

function newRowWriter(columns: readonly Column[]): (row: Row) => string {
  const writers = columns.map(({ type }) => jsonWriterOf(type, HTTP_STYLE));
  return (row) => {
    let text = '';
    for (const [at, write] of writers.entries()) text += (at === 0 ? '[' : ',') + write(row[at] ?? null);
    return `${text || '['}]`;
  };
}
