/** Reads the records of one file from its start. */
import type { FileHandle } from 'node:fs/promises';
import { type Data, DataError, type FileFormats, type LineReader, type Schema } from 'flotilla/connect';
import { type Config, SAY_HEADER } from './settings.ts';

export interface Reading {
  readonly config: Config;
  readonly formats: FileFormats;
  readonly schema: Schema | undefined;
}

const CHUNK_BYTES = 64 << 10;
const MAX_LINE = 64 << 20;
/** A document of XML is read as a whole. */
const MAX_XML_BYTES = 32 << 20;
const XML_BATCH = 500;
const ENDINGS = { csv: /\.[ct]sv$/i, json: /\.(?:jsonl?|ndjson)$/i, xml: /\.xml$/i };
const MARKS = { efbbbf: 'utf-8', fffe: 'utf-16le', feff: 'utf-16be' };
const NO_TEXT = { '504b0304': 'a ZIP archive or an Excel workbook', d0cf11e0: 'an Excel workbook', '1f8b': 'compressed with gzip' };

export function hasKnownEnding(name: string): boolean {
  return Object.values(ENDINGS).some((ending) => ending.test(name));
}

/** Yields the records in batches. `onBytes` sees the whole file. @throws DataError */
export async function* recordsOf(
  reading: Reading,
  name: string,
  file: FileHandle,
  onBytes?: (bytes: Buffer) => void,
): AsyncGenerator<Data[]> {
  const { config, formats, schema } = reading;
  const { buffer, bytesRead } = await file.read(Buffer.alloc(256), 0, 256, 0);
  const head = buffer.subarray(0, bytesRead);
  const kind = byStart(NO_TEXT, head);
  if (kind !== undefined) throw new DataError(`The file is ${kind}. Save it as CSV, JSON or XML.`);
  const encoding = byStart(MARKS, head) ?? config['file.charset'];
  const format = formatOf(config, name, new TextDecoder(encoding).decode(head));
  if (format === 'xml') {
    const all = formats.xml(await wholeOf(chunksOf(file, onBytes)), schema, config['xml.record.element'] || undefined);
    if (all.length === 0) throw new DataError(`The file has no element ${config['xml.record.element']}. Check xml.record.element.`);
    for (let at = 0; at < all.length; at += XML_BATCH) yield all.slice(at, at + XML_BATCH);
    return;
  }
  const reader = format === 'csv' ? csvReader(reading) : formats.json(schema);
  for await (const lines of linesOf(chunksOf(file, onBytes), encoding)) yield lines.flatMap((line) => reader.take(line));
  reader.end();
}

function byStart(table: Readonly<Record<string, string>>, head: Buffer): string | undefined {
  return Object.entries(table).find(([start]) => head.toString('hex').startsWith(start))?.[1];
}

function formatOf({ 'input.format': given }: Config, name: string, start: string): string {
  if (given !== 'auto') return given;
  const byEnding = Object.entries(ENDINGS).find(([, ending]) => ending.test(name))?.[0];
  return byEnding ?? (/^\s*[[{]/.test(start) ? 'json' : /^\s*</.test(start) ? 'xml' : 'csv');
}

function csvReader({ config, formats, schema }: Reading): LineReader {
  const { 'csv.first.row.as.header': hasHeader, 'csv.separator.char': code, 'csv.skip.lines': skipLines } = config;
  if (schema !== undefined && hasHeader === undefined) throw new DataError(SAY_HEADER);
  return formats.csv({ schema, hasHeader, skipLines, separator: code === undefined ? undefined : String.fromCharCode(code) });
}

async function* chunksOf(file: FileHandle, onBytes: ((bytes: Buffer) => void) | undefined): AsyncGenerator<Buffer> {
  for (let position = 0; ; ) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    onBytes?.(buffer.subarray(0, bytesRead));
    yield buffer.subarray(0, bytesRead);
  }
}

async function wholeOf(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  const all: Buffer[] = [];
  for await (const chunk of chunks)
    if (all.push(chunk) * CHUNK_BYTES > MAX_XML_BYTES)
      throw new DataError(`A file of XML has at most ${MAX_XML_BYTES >> 20} MiB. Split it.`);
  return Buffer.concat(all);
}

/** A line ends with LF, CRLF or CR. */
async function* linesOf(chunks: AsyncIterable<Buffer>, encoding: string): AsyncGenerator<string[]> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Buffer) => {
    try {
      const text = decoder.decode(chunk, { stream: chunk !== undefined });
      // UTF-16 without a mark is often valid UTF-8.
      if (!text.includes('\0')) return text;
    } catch {}
    throw new DataError(`The file is not text in ${decoder.encoding}. Save it as UTF-8, or set file.charset, for example to windows-1252.`);
  };
  let [rest, endsInCr] = ['', false];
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
