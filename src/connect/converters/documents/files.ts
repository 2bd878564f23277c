/** Gives source connectors the parsers for whole files, such as for lines, CSV, JSON and Avro. */
import { FlotillaError } from '../../../base/errors.ts';
import { fieldFinder } from '../../../values/cells.ts';
import { CsvFile } from '../../../values/csv/file.ts';
import { ValueError } from '../../../values/errors.ts';
import { JsonFile } from '../../../values/json/file.ts';
import { PLAIN, parseText } from '../../../values/json/format.ts';
import { fromJson } from '../../../values/json/read.ts';
import { JSON_TYPE } from '../../../values/types.ts';
import { readXml, readXmlElements } from '../../../values/xml/read.ts';
import { DataError } from '../../api/errors.ts';
import type { CsvOptions, FileFormats, LineReader } from '../../api/formats.ts';
import type { Data, Schema, Value } from '../../api/record.ts';
import { markedEncoding } from '../../api/text.ts';
import { createAvroReader } from '../avro/values.ts';
import { typeOf } from './types.ts';

const MAX_LINE = 64 << 20;
const NO_TEXT = { '504b0304': 'a ZIP archive or an Excel workbook', d0cf11e0: 'an Excel workbook', '1f8b': 'compressed with gzip' };

const TEXT: Schema = { type: 'string', optional: true };

export const FILE_FORMATS: FileFormats = {
  csv,
  encodingOf,
  lines: linesOf,
  avro: createAvroReader,
  json(schema) {
    const file = new JsonFile();
    const parse = (text: string) => (schema === undefined ? parseText(text) : fromJson(typeOf(schema), parseText(text), PLAIN));
    return reader(file, (line) => file.take(line).map((text) => ({ schema, value: parse(text) as Value })));
  },
  xml(bytes, schema, element) {
    const type = schema === undefined ? JSON_TYPE : typeOf(schema);
    const values = attempt(undefined, () => (element === undefined ? [readXml(type, bytes)] : readXmlElements(type, bytes, element)));
    return values.map((value) => ({ schema, value: value as Value }));
  },
};

function csv({ schema, hasHeader = true, ...options }: CsvOptions): LineReader {
  const file = new CsvFile({ ...options, names: hasHeader ? undefined : schema?.fields?.map(({ name }) => name) });
  const findField = fieldFinder(new Map(schema?.fields?.map((field) => [field.name, field])));
  let asText: Schema | undefined;
  return reader(file, (line) => {
    const cells = file.take(line);
    if (cells === undefined) return [];
    const names = file.names ?? [];
    if (schema !== undefined && !names.some(findField))
      throw new DataError(`The first row names no field of the schema. ${file.titleAdvice}`);
    if (schema !== undefined) return [{ schema, value: fromJson(typeOf(schema), file.toJson(typeOf(schema), cells), PLAIN) as Value }];
    asText ??= { type: 'struct', fields: names.map((name) => ({ name, schema: TEXT })) };
    // Some programs quote every cell, so an empty one is null with or without quotes.
    const textOf = (cell: string | null = null) => (cell === '' || file.isNullValue(cell) ? null : cell);
    return [{ schema: asText, value: Object.fromEntries(names.map((name, at) => [name, textOf(cells[at])])) }];
  });
}

function reader(file: { end(): void }, take: (line: string) => readonly Data[]): LineReader {
  let lines = 0;
  return { take: (line) => attempt(++lines, () => take(line)), end: () => attempt(undefined, () => file.end()) };
}

function attempt<Result>(line: number | undefined, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    if (!(error instanceof ValueError)) throw new DataError(error.message);
    const reason = error.path.length === 0 ? error.reason : error.message;
    throw new DataError(`${line === undefined ? 'The file' : `Line ${line}`} cannot be read: ${reason.replace(/\.$/, '')}.`);
  }
}

/** Splits a file of text into lines. */
function encodingOf(head: Uint8Array, fallback: string): string {
  const start = head.subarray(0, 4).toHex();
  const [, kind] = Object.entries(NO_TEXT).find(([magic]) => start.startsWith(magic)) ?? [];
  if (kind !== undefined) throw new DataError(`The file is ${kind}. Save it as CSV, JSON or XML.`);
  return markedEncoding(head) ?? fallback;
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>, encoding: string): AsyncGenerator<string[]> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Uint8Array) => {
    let text: string;
    try {
      text = decoder.decode(chunk, { stream: chunk !== undefined });
    } catch {
      throw new DataError(
        `The file is not text in ${decoder.encoding}. Save it as UTF-8, or set file.charset, for example to windows-1252.`,
      );
    }
    // Refuses NUL, the sign of UTF-16 without a byte order mark. Such a file is often valid UTF-8, so decoding does not detect it.
    if (text.includes('\0')) throw new DataError('The file has the character NUL. Remove it, or set file.charset if the file is UTF-16.');
    return text;
  };
  let rest = '';
  let endsInCr = false;
  for await (const chunk of chunks) {
    const text: string = decode(chunk);
    const lines = (endsInCr && text.startsWith('\n') ? text.slice(1) : text).split(/\r\n?|\n/);
    endsInCr = text.endsWith('\r');
    lines[0] = rest + lines[0];
    rest = lines.pop() as string;
    if (rest.length > MAX_LINE) throw new DataError(`A line has more than ${MAX_LINE} characters. Put each record on a line of its own.`);
    yield lines;
  }
  rest += decode();
  if (rest !== '') yield [rest];
}
