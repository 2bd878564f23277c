/** The format DELIMITED: one line of CSV. */

import { quotedCell } from '../../base/csv-cells.ts';
import { many } from '../../base/format-value.ts';
import { within } from '../../schema/mismatch.ts';
import { RowSplitter } from '../../values/csv/rows.ts';
import { RowError } from '../errors.ts';
import { parseStandardBoolean } from '../expressions/casts.ts';
import type { SqlType } from '../types.ts';
import type { Layout, Reader, Writer } from './layout.ts';
import { unfit } from './row-errors.ts';
import { lenientText, scalarParser, scalarPrinter } from './scalars.ts';

export function delimitedReader({ columns, isExact, format: { delimiter = ',' } }: Layout): Reader['read'] {
  // ksqlDB reads every text but `true` as false.
  const parserOf = (type: SqlType) =>
    isExact && type.kind === 'BOOLEAN' ? (text: string) => parseStandardBoolean(text) ?? unfit(type, text) : scalarParser(type);
  const fields = columns.map(({ name, type }, index) => ({ name, index, parse: parserOf(type) }));
  return (bytes, row, at) => {
    const cells = new RowSplitter().take(lenientText(bytes, 0, bytes.length - Number(bytes.at(-1) === 0x0a)), delimiter, 'The line');
    if (cells === undefined) throw new RowError('The line has a quote that is not closed.');
    if (cells.length !== fields.length) throw new RowError(`The line has ${many(cells.length, 'field')}, and not ${fields.length}.`);
    for (const { name, index, parse } of fields) {
      const cell = cells[index];
      try {
        row[at + index] = cell ? parse(cell) : null;
      } catch (error) {
        throw within(name, error);
      }
    }
    return true;
  };
}

export function delimitedWriter({ part, columns, format: { delimiter = ',' } }: Layout): Writer {
  const fields = columns.map(({ type }, index) => ({ index, print: scalarPrinter(type) }));
  const isBareKey = part === 'key' && columns.length === 1;
  return (values) => {
    if (isBareKey && values[0] === null) return null;
    let line = '';
    for (const { index, print } of fields) {
      if (index > 0) line += delimiter;
      const value = values[index] ?? null;
      if (value === null) continue;
      const text = print(value);
      line += needsQuotes(text, index === 0, delimiter) ? quotedCell(text) : text;
    }
    return line;
  };
}

/**
 * Whether to quote a field. Like ksqlDB, it quotes more than CSV requires: also a first field that starts with neither a letter nor a
 * digit, and a field that could look like a comment.
 */
function needsQuotes(text: string, isFirst: boolean, delimiter: string): boolean {
  return (isFirst && !/^[0-9A-Za-z]/.test(text)) || /^[\0-#]|["\r\n]|[\0- ]$/.test(text) || text.includes(delimiter);
}
